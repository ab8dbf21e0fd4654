using FedActors.Core.Results;
using FedActors.Reports.Wording;

namespace FedActors.Reports.TableOne;

/// <summary>The Table 1 of a training: the patients that trained the model.</summary>
internal static class TrainingTable
{
    /// <param name="figures">The result's table <c>patients</c>.</param>
    public static TextTable Write(ResultTable figures, bool hasSeveralRecords)
    {
        var rows = new TableOneRows();
        foreach (var row in figures.Rows)
            Add(rows, row);
        var note = TableOneRows.Legend;
        if (hasSeveralRecords)
            note += " A patient counts once for each value that the patient has. Means are over records.";
        return rows.ToTable("training-patients", "Table 1", ["all"]) with { Note = note };
    }

    private static void Add(TableOneRows rows, ResultRow row)
    {
        if (row is not { Labels: [var column, var value, var unit], Values: [var count, var share, var mean, var sd] })
            return;
        if (value.Length > 0)
            rows.AddShares($"{column}: {value}", [new CountAndShare(count, share)]);
        else if (share >= 0)
            rows.AddShares(column, [new CountAndShare(count, share)]);
        else
            rows.AddMeans(TableOneRows.NameWithUnit(column, unit), [new MeanAndDeviation(mean, sd)]);
    }
}
