using System.Collections.Immutable;
using System.Text;
using FedActors.Datasets.Faults;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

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

    /// <exception cref="FaultException">FA-8115: the file cannot be read.</exception>
    public static OptOutList Read(HospitalNode node)
    {
        var file = node.Settings.OptedOut;
        try
        {
            var lines = file is null ? [] : File.ReadLines(file);
            return new OptOutList([.. lines]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(DataFaults.OptOutsUnusable,
                "The opt-out list cannot be read.", file!,
                "Write one id per line. The file may be empty, but it must exist."));
        }
    }

    /// <summary>Says that an approval's snapshot may hold a patient of today's list; null if it cannot.</summary>
    public static Fault? FindChange(HospitalNode node, StudyEvent.StudyApproved approval)
    {
        try
        {
            return Read(node).Hash == approval.OptOuts ? null : new Fault(DataFaults.OptOutsUnusable,
                "The opt-out list has changed since the snapshot was taken, but the study's jobs still use that "
                    + "snapshot.",
                "", $"To apply the list, renew the snapshot in the console or with 'study renew {approval.Study}'.");
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
    }
}
