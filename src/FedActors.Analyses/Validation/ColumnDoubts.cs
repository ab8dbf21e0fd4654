using System.Runtime.CompilerServices;
using FedActors.Analyses.Describe;
using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Validation;

/// <summary>
/// Counts for each column the hospitals that filled in values, or that doubt their values. The warnings name columns,
/// but no hospital, value or number of patients.
/// </summary>
internal sealed class ColumnDoubts
{
    private const int GapAt = 0, NoLogarithmAt = 1, FarGroupAt = 2, FarHospitalAt = 3, CountsOfColumn = 4;

    // Among fewer values, chance makes wide gaps.
    private const int EnoughForGroups = 50;

    private const int RowsInSample = 4096;

    private readonly List<InputPlan> _columns;
    private readonly HashSet<string> _scaledByJob;
    private readonly long _allRows;
    private readonly string _fill;

    /// <param name="job">As it was submitted.</param>
    /// <param name="plan">With its inputs decided.</param>
    public ColumnDoubts(JobPlan job, JobPlan plan)
    {
        _columns = [.. ListColumns(plan)];
        _scaledByJob = ListColumns(job).Where(input => input is not { Centre: null, Scale: null })
            .Select(input => input.Column).ToHashSet(StringComparer.OrdinalIgnoreCase);
        _allRows = plan.Patients;
        _fill = job.Model.IsDecided ? "a constant of the job" : "the mean of the training rows";
    }

    public int Length => CountsOfColumn * _columns.Count;

    /// <param name="into">Length <see cref="Length"/>, all zeros. Receives 1 for each doubt of this hospital.</param>
    public void Count(Records used, Records heldOut, Span<double> into)
    {
        var buffer = new double[Math.Max(used.Rows.Length, heldOut.Rows.Length)];
        foreach (var (k, input) in _columns.Index())
        {
            var counts = into.Slice(k * CountsOfColumn, CountsOfColumn);
            var column = used.Table.Find(input.Column)!;
            if (input.Kind == ColumnKind.Category)
            {
                if (used.InTableOrder.Rows.Any(column.IsMissing) || heldOut.InTableOrder.Rows.Any(column.IsMissing))
                    counts[GapAt] = 1;
                continue;
            }
            Scan(input, column, heldOut, buffer, counts);
            var range = Scan(input, column, used, buffer, counts);
            if (HasFarGroup(input, column, used, range))
                counts[FarGroupAt] = 1;
            if (IsFarHospital(input, used))
                counts[FarHospitalAt] = 1;
        }
    }

    /// <param name="hospitals">The sum of all hospitals' counts.</param>
    public JobResult Warn(JobResult result, double[] hospitals)
    {
        const string Drop = "To leave such rows out, give the input missing = drop.";
        if (Find(NoLogarithmAt) is [_, ..] logarithms)
            result = result.Warn(FaultNumber.ValuesFilledIn, $"Values of 0 or less in {Name(logarithms)} have no "
                + "logarithm, so they count as missing. Add a constant in the query, or remove the transform.");
        var gaps = Find(GapAt);
        if (gaps.FindAll(input => input.Kind != ColumnKind.Category) is [_, ..] numbers)
        {
            var filled = $"Missing values of {Name(numbers)} were replaced by {_fill}";
            result = result.Warn(FaultNumber.ValuesFilledIn, $"{filled}. This can bias coefficients. {Drop}")
                .Explain($"{filled} (single imputation).");
        }
        foreach (var input in gaps.Where(input => input is { Kind: ColumnKind.Category, MarksMissing: false }))
            result = result.Warn(FaultNumber.ValuesFilledIn,
                $"Missing values of '{input.Column}' count as the reference '{input.Values[0]}'. {Drop}");
        if (gaps.FindAll(input => input.MarksMissing) is [_, ..] marked)
            result = result.Explain($"Further inputs mark the missing values of {Name(marked)}.");
        if (Find(FarGroupAt) is [_, ..] groups)
            result = result.Warn(FaultNumber.ColumnDoubtful, $"In {Name(groups)}, some training values of a hospital "
                + "lie far from the rest. They count as they are. Ask the hospitals whether they are codes or errors.");
        if (Find(FarHospitalAt) is [_, ..] units)
            result = result.Warn(FaultNumber.ColumnDoubtful, $"In {Name(units)}, the training values differ widely "
                + "between hospitals. Ask the hospitals to check the unit.");
        return result;

        List<InputPlan> Find(int doubt) => [.. _columns.Where((_, k) => hospitals[k * CountsOfColumn + doubt] > 0)];
    }

    private static string Name(List<InputPlan> inputs) =>
        HospitalChecks.Some([.. inputs.Select(input => $"'{input.Column}'")], CensusQuestion.MostInputs);

    private static IEnumerable<InputPlan> ListColumns(JobPlan plan)
    {
        // A program prepares its columns itself.
        if (plan.Model.Kind == ModelKind.External)
            yield break;
        var (inputs, target) = Preparation.Of(plan.Model);
        foreach (var input in inputs)
            yield return input;
        if (target.Kind == OutcomeKind.Real)
            yield return new InputPlan(target.Column) { Centre = target.Centre, Scale = target.Scale };
    }

    // Notes the gaps, and returns the range of the other numbers.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static (double Low, double High) Scan(
        InputPlan input, Column column, Records records, double[] buffer, Span<double> counts)
    {
        var rows = records.InTableOrder.Rows;
        PreparedTable.NumbersOf(input, column, rows, buffer.AsSpan(0, rows.Length));
        var (low, high) = (double.PositiveInfinity, double.NegativeInfinity);
        for (var i = 0; i < rows.Length; i++)
        {
            if (buffer[i] < low)
                low = buffer[i];
            if (buffer[i] > high)
                high = buffer[i];
            if (!double.IsNaN(buffer[i]))
                continue;
            counts[GapAt] = 1;
            if (input.Transform == Transform.Log && column.Number(rows[i]) <= 0)
                counts[NoLogarithmAt] = 1;
        }
        return (low, high);
    }

    // The order of the records depends only on their content, so a simulation and a node take the same sample.
    private static bool HasFarGroup(InputPlan input, Column column, Records records, (double, double) range)
    {
        var sample = new List<double>();
        for (var i = 0; i < records.Rows.Length; i += 1 + records.Rows.Length / RowsInSample)
            sample.Add(PreparedTable.NumberOf(input, column, records.Rows[i]));
        sample.RemoveAll(double.IsNaN);
        if (sample.Count < EnoughForGroups)
            return false;
        sample.Sort();
        (sample[0], sample[^1]) = range;
        return NumberChecks.HasFarGroup(sample);
    }

    private bool IsFarHospital(InputPlan input, Records records)
    {
        // Only a centre and a scale that a sum has decided tell of the other hospitals.
        if (_scaledByJob.Contains(input.Column) || input is { Centre: 0, Scale: 1 })
            return false;
        var own = new ColumnQuestion(input).SummaryOf(records);
        return PreparationStatistics.LiesFar(input, own, (double)records.Rows.Length / _allRows);
    }
}
