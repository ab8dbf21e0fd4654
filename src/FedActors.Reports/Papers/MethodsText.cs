using FedActors.Core.Results;
using FedActors.Protocol.Identity;

namespace FedActors.Reports.Papers;

/// <summary>The paragraphs of a paper's methods.</summary>
internal static class MethodsText
{
    /// <summary>How the figures were computed.</summary>
    public static string DescribeAnalysis(JobResult result) => string.Join(' ', result.Methods);

    /// <summary>Who took part, what protected the patients, and the software.</summary>
    public static string DescribeFederation(JobResult result) =>
        string.Join(' ', ListProtections(result).Append(NameSoftware()));

    /// <summary>The sentences that follow from a result's own record. An analysis with differential privacy describes
    /// that itself.</summary>
    internal static IEnumerable<string> ListProtections(JobResult result)
    {
        yield return $"The hospitals that took part were {string.Join(", ", result.Hospitals)}.";
        yield return result.SecureAggregation is { Enabled: true }
            ? "Each hospital masked its sums, and a hub added them without the keys to read them (secure aggregation)."
            : "This simulation left out the masks. Real nodes always mask their sums.";
        if (result.Privacy.Epsilon is not null)
            yield break;
        yield return "No noise was added, so no mathematical guarantee limits what the figures reveal.";
        yield return result.MinimumCount > 1 ? "Exact estimates can imply a hidden count." : "All counts are exact.";
    }

    internal static string NameSoftware() =>
        $"FedActors computed the figures, and its version {SoftwareVersion.Text} made this report.";
}
