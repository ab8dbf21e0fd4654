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

    /// <summary>The patients in each group of one term and each group of another.</summary>
    /// <param name="counts">The sum of <see cref="Count"/>.</param>
    /// <param name="first">The place of a term.</param>
    public IEnumerable<double> ListPairs(double[] counts, int first, int second) =>
        from one in ListGroups(first)
        from other in ListGroups(second)
        select counts[PackedUpper.Locate((int)Groups, one, other)];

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

    private IEnumerable<int> ListGroups(int term) =>
        Enumerable.Range((int)terms.Take(term).Sum(earlier => earlier.Cells), (int)terms[term].Cells);

    private void AddPairs(PatientCounter counter, List<int> groups, int patient)
    {
        for (var a = 0; a < groups.Count; a++)
        {
            for (var b = a + 1; b < groups.Count; b++)
                counter.Add(PackedUpper.Locate((int)Groups, groups[a], groups[b]), patient);
        }
    }
}
