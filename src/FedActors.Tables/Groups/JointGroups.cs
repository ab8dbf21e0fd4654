using FedActors.Core.Numerics;

namespace FedActors.Tables.Groups;

/// <summary>Counts the patients who are in a group of one term, and in a group of another. The inverse of a covariance
/// matrix holds these counts.</summary>
public sealed class JointGroups(IReadOnlyList<Grouping> terms)
{
    public static JointGroups None { get; } = new([]);

    /// <summary>The groups of all terms together.</summary>
    public double Groups { get; } = terms.Sum(term => term.Cells);

    /// <summary>The number of counts.</summary>
    public int Length => PackedUpper.Length((int)Groups);

    /// <summary>The patients in each group of one term and each group of another.</summary>
    /// <param name="counts">The <see cref="CohortCounts.Joint"/> of all hospitals.</param>
    /// <param name="first">The place of a term.</param>
    public IEnumerable<double> ListPairs(double[] counts, int first, int second) =>
        from one in ListGroups(first)
        from other in ListGroups(second)
        select counts[PackedUpper.Locate((int)Groups, one, other)];

    /// <summary>Adds the patients of one part. Both groups must hold the same row of a patient.</summary>
    internal void AddPatients(GroupSets part, Span<double> counts)
    {
        var groups = new List<GroupSet>();
        var first = 0;
        foreach (var term in terms)
        {
            groups.AddRange(part.List(term).Select(group => group with { Cell = first + group.Cell }));
            first += (int)term.Cells;
        }
        for (var a = 0; a < groups.Count; a++)
        {
            for (var b = a + 1; b < groups.Count; b++)
            {
                var place = PackedUpper.Locate((int)Groups, groups[a].Cell, groups[b].Cell);
                counts[place] += part.CountPatients(groups[a], groups[b]);
            }
        }
    }

    private IEnumerable<int> ListGroups(int term) =>
        Enumerable.Range((int)terms.Take(term).Sum(earlier => earlier.Cells), (int)terms[term].Cells);
}
