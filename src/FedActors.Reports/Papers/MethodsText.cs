using FedActors.Core.Results;
using FedActors.Protocol.Identity;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Papers;

/// <summary>The paragraphs of a paper's methods.</summary>
public static class MethodsText
{
    /// <summary>How the figures were computed.</summary>
    public static string DescribeAnalysis(JobResult result) => result.NameQuoted(string.Join(' ', result.Methods));

    /// <summary>Who took part, and what protected the patients. An analysis with noise describes that itself.</summary>
    public static string DescribeFederation(JobResult result)
    {
        var masks = result.SecureAggregation is { Enabled: true }
            ? "The sums were added by secure aggregation, so nobody saw a hospital’s own sums, and the hub saw no "
                + "total. "
            : "This simulation left out the masks. Real nodes always mask their sums. ";
        var counts = result.Privacy.Epsilon is null
            ? $"No noise was added. Counts below {result.MinimumCount} are hidden, but estimates and curves can imply "
                + "them. "
            : "";
        return $"{masks}{counts}The hospitals that took part were {string.Join(", ", result.Hospitals)}. "
            + $"FedActors computed the figures, and its version {SoftwareVersion.Text} made this report.";
    }
}
