using System.Runtime.CompilerServices;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Evaluation;

/// <summary>One column in the table of patients. Counts are of patients. Means are over rows.</summary>
/// <param name="input">Without a transform: readers want the measurement.</param>
/// <param name="countsAt">The place of its first count in the tally.</param>
/// <param name="realsAt">The place of its sum and its sum of squares.</param>
internal sealed class ColumnTally(InputPlan input, int countsAt, int realsAt)
{
    // Patients with a value, rows with a value, and patients with each level. Numbers have the levels 0, 1 and other.
    private const int KnownAt = 0, RowsAt = 1, LevelsAt = 2;

    public int Counts => LevelsAt + Levels;

    private bool IsCategory => input.Kind == ColumnKind.Category;

    private int Levels => IsCategory ? input.Values.Length + 1 : 3;

    // Sums of distances from the centre lose fewer digits.
    private double Centre => input.Centre ?? 0;

    /// <param name="values">A buffer with one number for each row.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Count(Records records, double[] values, Tally tally)
    {
        Read(records, values);
        var counts = tally.Counts.AsSpan(countsAt, Counts);
        var lastPatients = new int[Counts];
        Array.Fill(lastPatients, -1);
        double sum = 0, squares = 0;
        for (var i = 0; i < values.Length; i++)
        {
            var value = values[i];
            if (!double.IsFinite(value))
                continue;
            var patient = records.Patients[i];
            var level = LevelsAt + (IsCategory || value is 0 or 1 ? (int)value : 2);
            if (lastPatients[KnownAt] != patient)
                counts[KnownAt]++;
            if (lastPatients[level] != patient)
                counts[level]++;
            lastPatients[KnownAt] = lastPatients[level] = patient;
            counts[RowsAt]++;
            sum += value - Centre;
            squares += (value - Centre) * (value - Centre);
        }
        tally.Reals[realsAt] += sum;
        tally.Reals[realsAt + 1] += squares;
    }

    public Spread ReadSpread(Tally tally)
    {
        var rows = Math.Max(1, tally.Counts[countsAt + RowsAt]);
        var distance = tally.Reals[realsAt] / rows;
        var squares = Math.Max(0, tally.Reals[realsAt + 1] - rows * distance * distance);
        return new Spread(Centre + distance, Math.Sqrt(squares / Math.Max(1, rows - 1)));
    }

    public IEnumerable<TrainedPatientsRow> ListRows(Tally tally, double patients, SmallCounts small)
    {
        var known = tally.Counts[countsAt + KnownAt];
        var levels = tally.Counts[(countsAt + LevelsAt)..(countsAt + Counts)];
        var shown = small.HideParts([.. levels, patients - known]);
        var missing = shown[^1];
        if (IsCategory)
        {
            foreach (var (level, name) in input.Values.Add(input.Others).Index().Where(one => levels[one.Index] > 0))
                yield return Share(name, shown[level]);
        }
        else if (levels[^1] == 0)
        {
            yield return Share("yes", shown[1]);
        }
        else
        {
            missing = small.HidePart(patients - known, patients);
            // If nearly all values are 0 or 1, the mean tells the values of the few others.
            var spread = small.IsSmall(levels[^1]) ? new Spread(double.NaN, double.NaN) : ReadSpread(tally);
            yield return new TrainedPatientsRow(
                input.Column, "", input.Unit, patients - missing, double.NaN, spread.Mean, spread.Deviation);
        }
        if (known < patients)
            yield return Share("missing", missing);

        // A share of the patients with a value would reveal a hidden number of missing values.
        TrainedPatientsRow Share(string value, double count) =>
            new(input.Column, value, "", count, count / patients, double.NaN, double.NaN);
    }

    // Reads in the order of the table, which is fast. The values stand in the order of the records, which depends only
    // on their content. So their sum has the same bits in a simulation and at a node.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Read(Records records, double[] values)
    {
        var column = records.Table.Find(input.Column)!;
        var rows = records.InTableOrder.Rows;
        var places = records.InTableOrder.Places;
        if (!IsCategory)
        {
            for (var i = 0; i < rows.Length; i++)
                values[places[i]] = input.ReadNumber(column, rows[i]);
            return;
        }
        int[] levelsOfWords = [.. column.Words.Select(word => input.Values.IndexOf(word))];
        double[] numbers = [.. input.Values.Select(Column.NumberOf)];
        Array.Fill(values, double.NaN);
        for (var i = 0; i < rows.Length; i++)
        {
            var row = rows[i];
            if (column.IsMissing(row))
                continue;
            var level = column.IsText ? levelsOfWords[column.Code(row)] : Array.IndexOf(numbers, column.Number(row));
            values[places[i]] = level < 0 ? input.Values.Length : level;
        }
    }
}
