using FedActors.Core.Numerics;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Groups;

/// <summary>Counts the patients who are in a group of one term, and in a group of another. The inverse of a covariance
/// matrix holds these counts.</summary>
public sealed class JointGroups(IReadOnlyList<Grouping> terms)
{
    public static JointGroups None { get; } = new([]);

    /// <summary>The groups of all terms together.</summary>
    public double Groups { get; } = terms.Sum(term => term.Cells);

    /// <summary>The length of <see cref="Count"/>.</summary>
    public int Length => PackedUpper.Length((int)Groups);

    public double[] Count(Records records)
    {
        var counter = new PatientCounter(Length);
        var own = new List<int>();
        var visits = terms.Select((term, k) =>
        {
            var first = (int)terms.Take(k).Sum(earlier => earlier.Cells);
            return term.Bind(records, (_, cell) => own.Add(first + cell));
        }).ToArray();
        for (var i = 0; i < records.Rows.Length; i++)
        {
            own.Clear();
            foreach (var visit in visits)
                visit(i);
            AddPairs(counter, own, records.Patients[i]);
        }
        return counter.Counts;
    }

    private void AddPairs(PatientCounter counter, List<int> groups, int patient)
    {
        for (var a = 0; a < groups.Count; a++)
        {
            for (var b = a + 1; b < groups.Count; b++)
                counter.Add(PackedUpper.Locate((int)Groups, groups[a], groups[b]), patient);
        }
    }
}
