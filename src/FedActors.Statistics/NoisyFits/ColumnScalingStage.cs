using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Two histograms find the centre and the scale of each number, and of an outcome that is no event. The second
/// looks closer. So a generous range costs little. The first sum also counts the patients and their events.</summary>
internal sealed class ColumnScalingStage(NoisyModel model) : IAnalysis
{
    public const int Parts = CountParts + 2 * HistogramParts;

    private const int CountParts = 2, HistogramParts = 3;
    private const int Bins = 32, MinBins = 4;

    // A bin counts if it is this many times as large as its noise.
    private const double Clear = 3;

    // Neighbouring bins are joined until the clear ones hold this share of the patients.
    private const double Max = 0.6;

    // The second histogram reaches this many scales from the centre.
    private const double Reach = 4;

    // The columns, the offset, and the outcome.
    private readonly ValueRange?[] _ranges = [.. model.Columns, model.Offset, model.Family.Outcomes];

    public AnalysisLimits Limits => field ??= new(MaxRounds: 2)
    {
        Sums = ["counts of patients by outcome, and in ranges of each number, with noise"],
        Noise = [model.Cohort.PlanNoise(CountParts + HistogramParts, rounds: 1)],
    };

    public MaxVectorLengths MaxVectorLengths => new(Bins * Numbers.Length + model.Family.Cells);

    private int[] Numbers => field ??= [.. Enumerable.Range(0, _ranges.Length).Where(k => _ranges[k] is not null)];

    private double CountWeight => Numbers.Length == 0 ? 1 : Math.Sqrt((double)CountParts / CountSpent(isFirst: true));

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= (Numbers.Length == 0 ? 1 : 2))
            return null;
        var isFirst = state.Sums == 0;
        var windows = ChooseWindows(state);
        var length = Bins * Numbers.Length + (isFirst ? model.Family.Cells : 0);
        return model.Ask("locate", length, CountSpent(isFirst), () => Bind(windows, isFirst));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var isFirst = state.Sums == 0;
        var counted = isFirst ? ReadCount(sum) : state.Find<ColumnLocationScales>()!.Count;
        var patients = counted.Cells.Sum();
        var weight = WeighHistogram(isFirst);
        var windows = ChooseWindows(state);
        ColumnScale[] scales = [.. _ranges.Select(_ => ColumnScale.OfIndicator)];
        foreach (var (k, column) in Numbers.Index())
        {
            double[] counts = [.. sum.Totals.Slice(k * Bins, Bins).Select(total => total / weight)];
            scales[column] = Measure(KeepClearBins(counts, sum.Noise / weight, patients), windows[k]);
        }
        var nullModelCounts = model.Family.Read(counted.Cells, counted.Noise, outcome: scales[^1]);
        return state.With(new ColumnLocationScales(counted, nullModelCounts, scales));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var (count, counts, _) = state.Find<ColumnLocationScales>()!;
        return model.Cohort.AddPatients(
            result, counts.Patients, counts.Events, count.Noise * Math.Sqrt(model.Family.Cells));
    }

    private static int CountSpent(bool isFirst) => HistogramParts + (isFirst ? CountParts : 0);

    // Otherwise one bin that stands out by chance could decide alone. The counts that it gives add up to more than 0.
    private static double[] KeepClearBins(double[] counts, double noise, double patients)
    {
        var clear = Array.ConvertAll(counts, count => count > Clear * noise ? count : 0);
        if (clear.Sum() > Math.Max(0, Max * patients))
            return clear;
        if (counts.Length == MinBins)
            return Array.ConvertAll(counts, count => Math.Max(0, count) + noise);
        return KeepClearBins([.. counts.Chunk(2).Select(pair => pair.Sum())], noise * Math.Sqrt(2), patients);
    }

    private static ColumnScale Measure(double[] counts, ValueRange window)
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

    private double WeighHistogram(bool isFirst) =>
        Math.Sqrt((double)HistogramParts / CountSpent(isFirst) / Numbers.Length);

    private FirstCount ReadCount(DecryptedSum sum) => new(
        [.. sum.Totals[^model.Family.Cells..].Select(total => total / CountWeight)], sum.Noise / CountWeight,
        NoiseOfPart: sum.Noise * Math.Sqrt(CountSpent(isFirst: true)));

    private ValueRange[] ChooseWindows(AnalysisState state) => Array.ConvertAll(Numbers, column =>
    {
        var range = _ranges[column]!.Value;
        if (state.Find<ColumnLocationScales>()?.Scales[column] is not var (centre, scale))
            return range;
        return new ValueRange(
            Math.Max(range.Low, centre - Reach * scale), Math.Min(range.High, centre + Reach * scale));
    });

    private Histograms Bind(ValueRange[] windows, bool isFirst) =>
        new(model.Family, [.. Numbers], [.. windows], WeighHistogram(isFirst), isFirst ? CountWeight : null);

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
                    var place = Bins * (ReadNumber(row, Numbers[k]) - Windows[k].Low) / Windows[k].Width;
                    vector[k * Bins + Math.Clamp((int)place, 0, Bins - 1)] += row.Weight * Weight;
                }
                if (CountWeight is { } ofCount)
                    vector[Bins * Windows.Length + Family.FindCell(row)] += row.Weight * ofCount;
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
internal sealed record ColumnLocationScales(FirstCount Count, NullModelCounts Census, ColumnScale[] Scales)
{
    /// <summary>The standard deviation of a count that takes so many parts of the budget.</summary>
    public double ComputeNoise(int parts) => Count.NoiseOfPart / Math.Sqrt(parts);
}
