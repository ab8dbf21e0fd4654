using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Estimates the centre and scale of each numeric column, and of a numeric outcome, from two differentially
/// private histograms. The second zooms in on the first estimate, so a wide declared range costs little accuracy. The
/// first sum also counts the patients and events.</summary>
internal sealed class ColumnScalingStage(NoisyModel model) : IAnalysis
{
    public const int Parts = CountParts + 2 * HistogramParts;

    private const int CountParts = 2, HistogramParts = 3;
    private const int Bins = 32, MinBins = 4;

    // A bin counts if it is this many times as large as its noise.
    private const double MinSignalToNoise = 3;

    // Neighbouring bins are joined until the clear ones hold this share of the patients.
    private const double MinCoverage = 0.6;

    // The second histogram reaches this many scales from the centre.
    private const double WindowHalfWidth = 4;

    // The columns, the offset, and the outcome.
    private readonly ValueRange?[] _ranges = [.. model.Columns, model.Offset, model.Family.OutcomeRange];

    public AnalysisLimits Limits => field ??= new(MaxRounds: 2)
    {
        Sums = ["counts of patients by outcome, and in ranges of each number, with differential privacy"],
        Noise = [model.Cohort.PlanNoise(CountParts + HistogramParts, rounds: 1)],
    };

    public MaxVectorLengths MaxVectorLengths => new(Bins * Numbers.Length + model.Family.HistogramBins);

    private int[] Numbers => field ??= [.. Enumerable.Range(0, _ranges.Length).Where(k => _ranges[k] is not null)];

    private double CountWeight =>
        Numbers.Length == 0 ? 1 : Math.Sqrt((double)CountParts / CountBudgetParts(isFirst: true));

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= (Numbers.Length == 0 ? 1 : 2))
            return null;
        var isFirst = state.Sums == 0;
        var windows = ChooseWindows(state);
        var length = Bins * Numbers.Length + (isFirst ? model.Family.HistogramBins : 0);
        return model.CreateSumStep("locate", length, CountBudgetParts(isFirst), () => CreateQuery(windows, isFirst));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var isFirst = state.Sums == 0;
        var counted = isFirst ? ReadCount(sum) : state.Find<ColumnLocationScales>()!.Count;
        var patients = counted.Cells.Sum();
        var weight = GetHistogramWeight(isFirst);
        var windows = ChooseWindows(state);
        ColumnScale[] scales = [.. _ranges.Select(_ => ColumnScale.OfIndicator)];
        foreach (var (k, column) in Numbers.Index())
        {
            double[] counts = [.. sum.Totals.Slice(k * Bins, Bins).Select(total => total / weight)];
            scales[column] =
                EstimateLocationAndScale(DenoiseHistogram(counts, sum.Noise / weight, patients), windows[k]);
        }
        var nullModelCounts = model.Family.EstimateNullModel(counted.Cells, counted.Noise, outcome: scales[^1]);
        return state.With(new ColumnLocationScales(counted, nullModelCounts, scales));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var (count, counts, _) = state.Find<ColumnLocationScales>()!;
        return model.Cohort.AddPatients(
            result, counts.Patients, counts.Events, count.Noise * Math.Sqrt(model.Family.HistogramBins));
    }

    private static int CountBudgetParts(bool isFirst) => HistogramParts + (isFirst ? CountParts : 0);

    // Zeroes the bins that do not stand out from the noise. Merges neighbouring bins until the remaining bins cover
    // enough patients, so that a chance peak cannot decide alone. The result has a positive total.
    private static double[] DenoiseHistogram(double[] counts, double noise, double patients)
    {
        var significantCounts = Array.ConvertAll(counts, count => count > MinSignalToNoise * noise ? count : 0);
        if (significantCounts.Sum() > Math.Max(0, MinCoverage * patients))
            return significantCounts;
        if (counts.Length == MinBins)
            return Array.ConvertAll(counts, count => Math.Max(0, count) + noise);
        return DenoiseHistogram([.. counts.Chunk(2).Select(pair => pair.Sum())], noise * Math.Sqrt(2), patients);
    }

    private static ColumnScale EstimateLocationAndScale(double[] counts, ValueRange window)
    {
        var total = counts.Sum();
        var mean = counts.Select((count, bin) => count * (bin + 0.5)).Sum() / total;
        var variance = counts.Select((count, bin) => count * (bin + 0.5 - mean) * (bin + 0.5 - mean)).Sum() / total;
        var step = window.Width / counts.Length;
        return new ColumnScale(window.Low + step * mean, step * Math.Sqrt(variance + 0.25));
    }

    private static double ReadNumber(PatientRow row, int number)
    {
        if (number < row.Terms.Length)
            return row.Terms[number];
        return number == row.Terms.Length ? row.Offset : row.Outcome;
    }

    private double GetHistogramWeight(bool isFirst) =>
        Math.Sqrt((double)HistogramParts / CountBudgetParts(isFirst) / Numbers.Length);

    private FirstCount ReadCount(DecryptedSum sum) => new(
        [.. sum.Totals[^model.Family.HistogramBins..].Select(total => total / CountWeight)], sum.Noise / CountWeight,
        NoiseOfPart: sum.Noise * Math.Sqrt(CountBudgetParts(isFirst: true)));

    private ValueRange[] ChooseWindows(AnalysisState state) => Array.ConvertAll(Numbers, column =>
    {
        var range = _ranges[column]!.Value;
        if (state.Find<ColumnLocationScales>()?.Scales[column] is not { } scaling)
            return range;
        var (centre, scale) = scaling;
        return new ValueRange(
            Math.Max(range.Low, centre - WindowHalfWidth * scale),
            Math.Min(range.High, centre + WindowHalfWidth * scale));
    });

    private Histograms CreateQuery(ValueRange[] windows, bool isFirst) =>
        new(model.Family, [.. Numbers], [.. windows], GetHistogramWeight(isFirst), isFirst ? CountWeight : null);

    /// <param name="CountWeight">Null if the sum does not count the patients.</param>
    private sealed record Histograms(
        INoisyFamily Family, ImmutableArray<int> Numbers, ImmutableArray<ValueRange> Windows, double Weight,
        double? CountWeight) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                for (var k = 0; k < Windows.Length; k++)
                {
                    var position = Bins * (ReadNumber(row, Numbers[k]) - Windows[k].Low) / Windows[k].Width;
                    vector[k * Bins + Math.Clamp((int)position, 0, Bins - 1)] += row.Weight * Weight;
                }
                if (CountWeight is { } countWeight)
                    vector[Bins * Windows.Length + Family.GetBin(row)] += row.Weight * countWeight;
            }
        }
    }
}

/// <param name="Scale">Above 0.</param>
public sealed record ColumnScale(double Centre, double Scale)
{
    public static ColumnScale OfIndicator { get; } = new(0.5, 0.5);
}

/// <summary>The patients in each cell of the family.</summary>
/// <param name="Noise">The standard deviation of each cell.</param>
/// <param name="NoiseOfPart">The same for a count that would take one part of the budget.</param>
internal sealed record FirstCount(double[] Cells, double Noise, double NoiseOfPart);

/// <summary>The state part that is written by <see cref="ColumnScalingStage"/>.</summary>
/// <param name="Scales">Of each column, of the offset, and of the outcome.</param>
[StatePart("located-columns")]
internal sealed record ColumnLocationScales(FirstCount Count, NullModelEstimate Census, ColumnScale[] Scales)
{
    /// <summary>The standard deviation of a count that takes so many parts of the budget.</summary>
    public double ComputeNoise(int parts) => Count.NoiseOfPart / Math.Sqrt(parts);
}
