using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Protocol.Studies;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Describe;

/// <summary>One column of a Table 1, or the column that divides its patients. Each patient counts once: for each level
/// that they have, and with the mean of their numbers.</summary>
public sealed record TableColumn(DeclaredColumn Input)
{
    /// <summary>The levels of a number.</summary>
    public const int Yes = 1, Other = 2;

    public bool IsCategory => Input.Type == ColumnType.Category;

    /// <summary>Whether it can have a mean that is more than a share.</summary>
    public bool IsNumber => Input.Type == ColumnType.Number;

    /// <summary>The last level holds all values that the others do not name.</summary>
    public ImmutableArray<string> Levels => IsCategory ? Input.Values.Add(Others) : ["no", "yes", "other"];

    // Many tables have a value "other" of their own.
    private string Others => Input.Values.Contains("other", StringComparer.OrdinalIgnoreCase) ? "rare values" : "other";

    /// <summary>The patients with any value, and then those with each level.</summary>
    public double[] CountLevels(PatientRecords records)
    {
        var counter = new PatientCounter(1 + Levels.Length);
        var levels = ListLevels(records);
        for (var i = 0; i < levels.Length; i++)
        {
            if (levels[i] < 0)
                continue;
            counter.Add(0, records.Patients[i]);
            counter.Add(1 + levels[i], records.Patients[i]);
        }
        return counter.Counts;
    }

    /// <summary>The records of each level.</summary>
    public IEnumerable<PatientRecords> SplitByLevel(PatientRecords records)
    {
        var levels = ListLevels(records);
        return Levels.Select((_, level) => records.Keep(Array.ConvertAll(levels, own => own == level)));
    }

    /// <summary>One number for each patient who has a value.</summary>
    public double[] ListMeans(PatientRecords records)
    {
        var values = ValueReader.ReadNumbers(records.Table.Find(Input.Name)!).Read(records);
        if (!records.HasSeveralRows)
            return KnownValues.Of(values);
        var known = records.Patients.Zip(values).Where(record => double.IsFinite(record.Second));
        return [.. known.GroupBy(record => record.First, record => record.Second, (_, own) => FindMean([.. own]))];
    }

    // A value that never changes stays exactly as it is.
    private static double FindMean(double[] values) => values[0] + values.Average(value => value - values[0]);

    /// <summary>The level of each record; -1 for a missing value.</summary>
    internal int[] ListLevels(PatientRecords records)
    {
        var column = records.Table.Find(Input.Name)!;
        if (IsCategory)
            return Array.ConvertAll(column.ReadLevels(Input.Values).Read(records), GetCategoryLevel);
        return Array.ConvertAll(ValueReader.ReadNumbers(column).Read(records), GetNumberLevel);
    }

    private static int GetNumberLevel(double number) => number switch
    {
        0 => 0,
        1 => Yes,
        _ => double.IsFinite(number) ? Other : -1,
    };

    private int GetCategoryLevel(double level) => level switch
    {
        double.NaN => -1,
        InputValues.NoLevel => Input.Values.Length,
        _ => (int)level,
    };
}
