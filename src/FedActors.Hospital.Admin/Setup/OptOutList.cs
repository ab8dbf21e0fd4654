using System.Collections.Immutable;
using System.Text;
using FedActors.Datasets.Faults;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>The patients who have opted out: <c>node.hospital.opted-out</c>.</summary>
/// <param name="Lines">The lines of the file.</param>
public sealed record OptOutList(ImmutableArray<string> Lines)
{
    /// <summary>As in the column patient.</summary>
    public IReadOnlySet<string> Ids { get; } = Lines.Select(line => line.Trim()).Where(id => id.Length > 0).ToHashSet();

    /// <summary>Names the list; default if it is empty.</summary>
    public Digest Hash =>
        Ids.Count == 0
            ? default
            : Digest.Of(Encoding.UTF8.GetBytes(string.Join('\n', Ids.Order(StringComparer.Ordinal))));

    /// <exception cref="FaultException">FA-8115: the file cannot be read. FA-1013: it is not in UTF-8.
    /// </exception>
    public static OptOutList Read(HospitalNode node)
    {
        var file = node.Settings.OptedOut;
        try
        {
            var text = file is null ? "" : TypedText.Decode(File.OpenRead(file), file).ReplaceLineEndings("\n");
            return new OptOutList(text.Length == 0 ? [] : [.. text.TrimEnd('\n').Split('\n')]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(DataFaults.OptOutsUnusable,
                "The opt-out list cannot be read.", file!,
                "Write one id per line. The file may be empty, but it must exist."));
        }
    }

    /// <summary>Why an approved study's new jobs wait for today's list; null if they do not.</summary>
    public static Fault? FindChange(HospitalNode node, StudyEntry study)
    {
        try
        {
            return study.Follows(Read(node).Hash) ? null : new Fault(DataFaults.OptOutsUnusable,
                "The study's snapshot may contain a patient who has opted out, so new jobs wait. Renewing the snapshot "
                    + "can reveal that patient by difference, because researchers could compare an exact result from "
                    + "before with one from after. Results with differential privacy keep their guarantee.", "",
                $"Renew the snapshot in the console or with 'study renew {study.Plan.Name}', or withdraw from the "
                    + "study. You can also wait until more patients have changed.");
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
    }
}
