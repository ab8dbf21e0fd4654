using System.Collections.Immutable;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Groups;

/// <summary>The counts of a <see cref="Selection"/>, at one hospital or at all. They hold no measurement. All count
/// patients, except <see cref="Rows"/>.</summary>
internal sealed class CohortCounts(Selection selection, double[] numbers)
{
    private const int ListsAt = 6;

    /// <summary>Those that the filter keeps.</summary>
    public double Selected => numbers[0];

    /// <summary>Those that the filter excludes.</summary>
    public double Excluded => numbers[1];

    /// <summary>Those with a row that the analysis uses.</summary>
    public double Used => numbers[2];

    /// <summary>The rows that the analysis uses.</summary>
    public double Rows => numbers[3];

    public double WithEvent => numbers[4];

    /// <summary>Those who are used, but not with all their rows.</summary>
    public double WithLostRows => numbers[5];

    /// <summary>For each rule for rows: those without a usable row.</summary>
    public double[] LeftOut => numbers[ListsAt..UncomputableAt];

    /// <summary>For each needed value: those with a row that has all its columns, and yet no value.</summary>
    public double[] Uncomputable => numbers[UncomputableAt..WrongAt];

    /// <summary>For each rule for values: those who break it.</summary>
    public double[] Wrong => numbers[WrongAt..CellsAt];

    private int UncomputableAt => ListsAt + selection.RowRules.Count;

    private int WrongAt => UncomputableAt + selection.Needed.Count;

    private int CellsAt => WrongAt + selection.ValueRules.Count;

    /// <summary>The length of <see cref="Count"/>.</summary>
    public static int Measure(Selection selection) =>
        new CohortCounts(selection, []).CellsAt + (int)selection.Groupings.Sum(grouping => grouping.Cells);

    /// <summary>One hospital's numbers.</summary>
    public static double[] Count(Selection selection, JobPatients patients)
    {
        var all = patients.Train;
        var used = selection.Apply(patients);
        var leftOut = new double[selection.RowRules.Count];
        var withLostRows = 0;
        var reasons = all.Rows.Select(selection.BindReasons(all.Table));
        foreach (var patient in reasons.Zip(all.Patients).GroupBy(row => row.Second, row => row.First))
        {
            if (patient.Min() >= 0)
                leftOut[patient.Min()]++;
            else if (patient.Max() >= 0)
                withLostRows++;
        }
        var withEvent = selection.Event is null ? 0 : CountWhere(used, selection.Event);
        return
        [
            all.Count, patients.Excluded, used.Count, used.Rows.Length, withEvent, withLostRows,
            .. leftOut,
            .. selection.Needed.Select(value => CountUncomputable(all, value)),
            .. selection.ValueRules.Select(rule => CountWhere(used, rule.IsWrong)),
            .. selection.Groupings.SelectMany(grouping => grouping.Count(used)),
        ];
    }

    /// <summary>Each grouping with the patients of its groups.</summary>
    public IEnumerable<(Grouping Grouping, double[] Patients)> ListGroups()
    {
        var at = CellsAt;
        foreach (var grouping in selection.Groupings)
        {
            yield return (grouping, numbers[at..(at + (int)grouping.Cells)]);
            at += (int)grouping.Cells;
        }
    }

    /// <summary>The patients of each group. The selection counts this grouping.</summary>
    public double[] Read(params Variable[] variables)
    {
        var wanted = new Grouping("", variables);
        return ListGroups().First(one => one.Grouping.Name == wanted.Name && one.Grouping.Cells == wanted.Cells)
            .Patients;
    }

    /// <summary>The levels of a category that patients have. As in R, a condition always has both.</summary>
    public ImmutableArray<int> ListLevels(Variable variable) => variable.Value.Kind == ValueKind.Condition
        ? [0, 1]
        : [.. Read(variable).Index().Where(level => level.Item > 0).Select(level => level.Index)];

    /// <summary>The first group with more than 0 and fewer than so many patients; null if there is none.</summary>
    public (Grouping Grouping, int Cell)? FindSmallGroup(int minimum)
    {
        foreach (var (grouping, patients) in ListGroups())
        {
            if (Array.FindIndex(patients, new SmallCounts(minimum).IsSmall) is >= 0 and var cell)
                return (grouping, cell);
        }
        return null;
    }

    private static double CountWhere(Records records, Expression condition)
    {
        var value = condition.Bind(records.Table);
        return records.Where(row => value(row) == 1).Count;
    }

    private static double CountUncomputable(Records records, Expression expression)
    {
        if (!expression.HasArithmetic)
            return 0;
        var value = expression.Bind(records.Table);
        var columns = expression.Columns.Select(name => records.Table.Find(name)!).ToList();
        return records.Where(row => double.IsNaN(value(row)) && !columns.Exists(one => one.IsMissing(row))).Count;
    }
}
