using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Describe;

/// <summary>Two rows of a Table 1 that read the same column, such as two cuts of the age. A reader can subtract one
/// from the other, so their cross-table has cells too.</summary>
public sealed record ColumnPair(TableColumn First, TableColumn Second)
{
    /// <summary>The counts of one line. Each column has one more place, its first, for a missing value.</summary>
    public int Length => (First.Levels.Length + 1) * Width;

    private int Width => Second.Levels.Length + 1;

    public static IEnumerable<ColumnPair> List(ImmutableArray<TableColumn> columns, DataDictionary dictionary)
    {
        var readers = from column in columns
                      let declared = dictionary.Find(column.Input.Column)
                      where declared is { Type: not ColumnType.File }
                      from source in Expression.Read(declared).Columns
                      group column by source;
        var pairs = from same in readers
                    from first in same.Index()
                    from second in same.Skip(first.Index + 1)
                    select new ColumnPair(first.Item, second);
        return pairs.DistinctBy(pair => (pair.First.Input.Column, pair.Second.Input.Column));
    }

    public double[] Count(Records records)
    {
        var counter = new PatientCounter(Length);
        var first = First.ListLevels(records);
        var second = Second.ListLevels(records);
        for (var i = 0; i < first.Length; i++)
            counter.Add(Locate(first[i], second[i]), records.Patients[i]);
        return counter.Counts;
    }

    /// <summary>The place of two levels in <see cref="Count"/>. A missing value has the level -1.</summary>
    public int Locate(int first, int second) => (first + 1) * Width + second + 1;
}

/// <param name="Lines">The counts of each group, and then of all patients.</param>
public sealed record PairCounts(ColumnPair Pair, double[][] Lines);
