using System.Collections.Immutable;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Describe;

/// <summary>Counts of patients for one column, among all patients or in one group of the target.</summary>
/// <param name="Values">Patients with each word, the last being "other"; or patients in each range of a
/// number.</param>
/// <param name="Known">Patients with any value.</param>
/// <param name="Patients">Patients with or without a value.</param>
internal sealed record CrossTableLine(ImmutableArray<long> Values, long Known, long Patients)
{
    /// <summary>The line of patients who have one record each.</summary>
    /// <param name="records">The records in each group of an <see cref="CountAxis"/>.</param>
    public static CrossTableLine Of(ImmutableArray<long> records) =>
        new(records[..^1], records[..^1].Sum(), records.Sum());
}

/// <summary>
/// How many patients have each value of a column, if patients have several records. A patient counts once for each
/// value that the patient has. So the totals do not follow from the cells, and they are counted too.
/// </summary>
/// <param name="Target">Divides the records into groups; null if there are no groups.</param>
/// <param name="Column">Words, or numbers with one or two edges.</param>
public sealed record CrossTableQuestion(CountAxis? Target, CountAxis Column) : Question
{
    // One line for each group of the target, then one for all patients.
    private int Lines => (Target?.Groups ?? 0) + 1;

    // The column's values, then the patients with any value, then all patients.
    private int Width => Column.Groups + 1;

    public override int Length => checked(Lines * Width);

    internal override IEnumerable<string> Columns =>
        Target is null ? [Column.Input.Column] : [Target.Input.Column, Column.Input.Column];

    public override void Count(Records records, Span<double> into)
    {
        var column = records.Table.Find(Column.Input.Column)!;
        var target = Target is null ? null : records.Table.Find(Target.Input.Column)!;
        var counts = new long[Lines * Width];
        var lastPatient = new int[Lines * Width];
        Array.Fill(lastPatient, -1);
        for (var i = 0; i < records.Rows.Length; i++)
        {
            var patient = records.Patients[i];
            var value = Column.GroupOf(column, records.Rows[i]);
            AddToLine(Lines - 1, value, patient);
            if (Target is not null)
                AddToLine(Target.GroupOf(target!, records.Rows[i]), value, patient);
        }
        for (var cell = 0; cell < counts.Length; cell++)
            into[cell] = counts[cell];

        void AddToLine(int line, int value, int patient)
        {
            var end = (line + 1) * Width;
            AddOnce(end - 1, patient);
            if (value == Column.Groups - 1)
                return;
            AddOnce(end - 2, patient);
            AddOnce(line * Width + value, patient);
        }

        // The records of one patient follow each other.
        void AddOnce(int cell, int patient)
        {
            counts[cell] += lastPatient[cell] == patient ? 0 : 1;
            lastPatient[cell] = patient;
        }
    }

    /// <summary>The counts over all hospitals: one line for each group of the target, then one for all
    /// patients.</summary>
    internal CrossTableLine[] Read(ReadOnlySpan<double> sums)
    {
        var counts = new long[Lines * Width];
        for (var cell = 0; cell < counts.Length; cell++)
            counts[cell] = (long)sums[cell];
        return [.. counts.Chunk(Width).Select(cells => new CrossTableLine([.. cells[..^2]], cells[^2], cells[^1]))];
    }
}
