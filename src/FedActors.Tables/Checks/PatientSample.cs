using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Checks;

/// <summary>Some thousand of a hospital's used patients, with all their rows. The checks judge only large differences,
/// so more patients would add nothing but time.</summary>
internal sealed class PatientSample
{
    private const int MaxPatients = 4096;

    public PatientSample(PatientRecords used)
    {
        // The order of the records depends only on their content, so a simulation and a node take the same sample.
        var stride = 1 + used.Count / MaxPatients;
        int[] indices = [.. Enumerable.Range(0, used.Rows.Length).Where(i => used.Patients[i] % stride == 0)];
        Records = new PatientRecords(
            used.Table, Array.ConvertAll(indices, i => used.Rows[i]),
            [.. indices.Select(i => used.Patients[i] / stride)]);
    }

    public PatientRecords Records { get; }

    /// <summary>One number for each row; NaN if it is missing. A category gives the number of its level.</summary>
    public double[] Read(Expression expression) => expression.Columns.Any(name => Records.Table.Find(name) is null)
        ? [.. Records.Rows.Select(_ => double.NaN)]
        : expression.Evaluate(Records);

    /// <summary>The patients who have a value in at least one row.</summary>
    public int CountPatients(double[] values)
    {
        var count = 0;
        var last = -1;
        for (var row = 0; row < values.Length; row++)
        {
            if (double.IsNaN(values[row]) || Records.Patients[row] == last)
                continue;
            last = Records.Patients[row];
            count++;
        }
        return count;
    }

    /// <summary>The two values that most patients have in at least one row. Of equally frequent values, the one in the
    /// earlier row comes first.</summary>
    public List<(double Value, int Patients)> ListMostFrequent(double[] values)
    {
        var order = CountingSort.OrderOf(values);
        (int Row, int Patients) best = default, second = default;
        for (int first = 0, end; first < order.Length; first = end)
        {
            var own = (Row: order[first], Patients: 1);
            for (end = first + 1; end < order.Length && values[order[end]] == values[own.Row]; end++)
                own.Patients += Records.Patients[order[end]] == Records.Patients[order[end - 1]] ? 0 : 1;
            if (!double.IsNaN(values[own.Row]) && Precedes(own, second))
                (best, second) = Precedes(own, best) ? (own, best) : (best, own);
        }
        return [.. from item in new[] { best, second }
                   where item.Patients > 0
                   select (values[item.Row], item.Patients)];

        static bool Precedes((int Row, int Patients) value, (int Row, int Patients) other) =>
            value.Patients > other.Patients || value.Patients == other.Patients && value.Row < other.Row;
    }
}
