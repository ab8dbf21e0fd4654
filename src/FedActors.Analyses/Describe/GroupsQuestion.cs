using System.Collections.Immutable;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Describe;

/// <summary>One side of a table of counts: a column, divided into groups.</summary>
/// <param name="Input">The column. The groups of a category are its values, then all others.</param>
/// <param name="Edges">The groups of a number: below the first edge, between two edges, and from the last one
/// on.</param>
public sealed record CountAxis(InputPlan Input, ImmutableArray<double> Edges)
{
    /// <summary>The number of groups. The last one holds the records without a value.</summary>
    public int Groups => (Edges.IsDefaultOrEmpty ? Input.Values.Length : Edges.Length) + 2;

    /// <summary>Numbers below 0 or above 1 count as missing. So a column of 1 and 2 is not yes for everybody.</summary>
    internal static CountAxis YesOrNo(string column) =>
        new(new InputPlan(column) { Kind = ColumnKind.Number, Minimum = 0, Maximum = 1 }, [0.5]);

    internal static CountAxis OfWords(string column, ImmutableArray<string> words) =>
        new(new InputPlan(column) { Kind = ColumnKind.Category, Values = words }, []);

    internal int GroupOf(Column column, int row)
    {
        if (column.IsMissing(row))
            return Groups - 1;
        if (!Edges.IsDefaultOrEmpty)
        {
            var value = Input.ReadNumber(column, row);
            if (double.IsNaN(value))
                return Groups - 1;
            var at = Edges.BinarySearch(value);
            return at >= 0 ? at + 1 : ~at;
        }
        var place = Input.Values.IndexOf(column.Text(row)!);
        return place >= 0 ? place : Input.Values.Length;
    }
}

/// <summary>
/// How many records are in each combination of groups. One column gives a histogram. Two give a cross-table. A time and
/// an event give a survival curve.
/// </summary>
/// <param name="Axes">At least one. The groups of the last column change first in the answer.</param>
public sealed record GroupsQuestion(ImmutableArray<CountAxis> Axes) : Question
{
    /// <summary>Whether the axes are an event and its time, and each patient counts once: at the first event, or else
    /// at the latest time.</summary>
    public bool IsSurvival { get; init; }

    private int Cells => Axes.Aggregate(1, (cells, axis) => checked(cells * axis.Groups));

    public override int Length => Cells;

    internal override IEnumerable<string> Columns => Axes.Select(axis => axis.Input.Column);

    internal override (InputPlan Input, CountAxis? By)? Subject =>
        IsSurvival ? null : (Axes[^1].Input, Axes.Length > 1 ? Axes[0] : null);

    public override void Count(Records records, Span<double> into)
    {
        var cellOf = CellsOf(records.Table);
        var counts = new long[Cells];
        var own = new List<int>();
        for (var i = 0; i < records.Rows.Length; i++)
        {
            own.Add(cellOf(records.Rows[i]));
            if (i + 1 < records.Rows.Length && records.Patients[i + 1] == records.Patients[i])
                continue;
            KeepCounted(own);
            foreach (var cell in own)
                counts[cell]++;
            own.Clear();
        }
        for (var cell = 0; cell < counts.Length; cell++)
            into[cell] = counts[cell];
    }

    /// <summary>Finds the cell of a row.</summary>
    private Func<int, int> CellsOf(Table table)
    {
        var columns = Axes.Select(axis => table.Find(axis.Input.Column)!).ToArray();
        return row =>
        {
            var cell = 0;
            for (var k = 0; k < columns.Length; k++)
                cell = cell * Axes[k].Groups + Axes[k].GroupOf(columns[k], row);
            return cell;
        };
    }

    /// <summary>Removes the cells that do not count from the cells of one patient's records. At least one cell
    /// stays.</summary>
    private void KeepCounted(List<int> cells)
    {
        if (cells.Count > 1 && Axes is [var target, var axis])
            KeepCounted(cells, target.Groups, axis.Groups);
    }

    // A method of its own, so that a patient with one record allocates no closure.
    private void KeepCounted(List<int> cells, int lines, int width)
    {
        // The last line has no target. In a survival question, the last cell of a line has no time.
        bool IsUnknown(int cell) => cell / width == lines - 1 || IsSurvival && cell % width == width - 1;
        if (!cells.TrueForAll(IsUnknown))
            cells.RemoveAll(IsUnknown);
        if (!IsSurvival)
            return;
        var counted = cells.Where(cell => cell / width == 1).DefaultIfEmpty(cells.Max()).Min();
        cells.Clear();
        cells.Add(counted);
    }

    /// <summary>The counts over all hospitals, in the order of the cells. </summary>
    public ImmutableArray<long> Read(ReadOnlySpan<double> sums)
    {
        var counts = ImmutableArray.CreateBuilder<long>(Cells);
        for (var cell = 0; cell < Cells; cell++)
            counts.Add((long)Math.Round(sums[cell]));
        return counts.MoveToImmutable();
    }

    /// <summary>The counts of the second axis in each group of the first axis, the target. Empty if there is only one
    /// axis. Records without a target are in no group. </summary>
    /// <param name="counts">From <see cref="Read"/>.</param>
    internal (string Name, ImmutableArray<long> Counts)[] ByTarget(ImmutableArray<long> counts)
    {
        if (Axes is not [var target, var axis])
            return [];
        var rows = counts.Chunk(axis.Groups).Select(row => row.ToImmutableArray()).ToArray();
        var names = target.Input.Values;
        if (!target.Edges.IsDefaultOrEmpty)
            names = ["no", "yes"];
        else if (rows[^2].Sum() > 0)
            names = names.Add(target.Input.Others);
        return [.. names.Zip(rows)];
    }
}
