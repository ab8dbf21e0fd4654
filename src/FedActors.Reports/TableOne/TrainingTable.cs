using FedActors.Analyses.Evaluation;
using FedActors.Reports.Wording;

namespace FedActors.Reports.TableOne;

/// <summary>The Table 1 of a training: the patients that trained the model.</summary>
internal static class TrainingTable
{
    public static TextTable Write(IEnumerable<TrainedPatientsRow> figures, bool hasSeveralRecords)
    {
        var rows = new TableOneRows();
        foreach (var row in figures)
            Add(rows, row);
        var note = TableOneRows.Legend;
        if (hasSeveralRecords)
            note += " A patient counts once for each value that the patient has. Means are over records.";
        return rows.ToTable("training-patients", "Table 1", ["all"]) with { Note = note };
    }

    private static void Add(TableOneRows rows, TrainedPatientsRow row)
    {
        var (column, value, unit, count, share, mean, sd) = row;
        if (value.Length > 0)
            rows.AddShares($"{column}: {value}", [new CountAndShare(count, share)]);
        else if (share >= 0)
            rows.AddShares(column, [new CountAndShare(count, share)]);
        else
            rows.AddMeans(TableOneRows.NameWithUnit(column, unit), [new MeanAndDeviation(mean, sd)]);
    }
}
