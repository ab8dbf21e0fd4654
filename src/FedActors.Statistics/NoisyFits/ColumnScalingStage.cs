using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Estimates the centre and scale of each numeric column, and of a numeric outcome, from two differentially
/// private histograms. The second zooms in on the first estimate, so a wide declared range costs little accuracy. The
/// first sum also counts the patients and events.</summary>
internal sealed class ColumnScalingStage(NoisyColumns columns, INoisyFamily family) : IAnalysis
{
    private const int CountParts = 12, HistogramParts = 18;
    private const int Bins = NoisyHistogram.Bins;

    // The patients without an event, and those with one.
    private const int Counts = 2;

    // The second histogram reaches this many scales from the centre.
    private const double WindowHalfWidth = 4;

    // The columns, the offset, and the outcome.
    private readonly ValueRange?[] _ranges = [.. columns.Ranges, columns.Offset, family.OutcomeRange];

    public AnalysisLimits Limits => field ??= new(MaxRounds: 2)
    {
        Sums = ["counts of patients by outcome, and in ranges of each number, with differential privacy"],
        Noise = [Cohort.PlanNoise(CountParts + HistogramParts, rounds: 1)],
    };

    public MaxVectorLengths MaxVectorLengths => new(Bins * Numbers.Length + Counts);

    private NoisyCohort Cohort => columns.Cohort;

    private int[] Numbers => field ??= [.. Enumerable.Range(0, _ranges.Length).Where(k => _ranges[k] is not null)];

    private double CountWeight => Math.Sqrt((double)CountParts / CountBudgetParts(isFirst: true));

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= (Numbers.Length == 0 ? 1 : 2))
            return null;
        var isFirst = state.Sums == 0;
        var windows = ChooseWindows(state);
        var length = Bins * Numbers.Length + (isFirst ? Counts : 0);
        var question = Cohort.CreateQuestion(length, () => CreateQuery(windows, isFirst));
        return Cohort.CreateSumStep("locate", CountBudgetParts(isFirst), question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var isFirst = state.Sums == 0;
        var counted = isFirst ? ReadCount(sum) : state.Find<ColumnLocationScales>()!.Count;
        if (isFirst)
            DroppedPatients.RequireMostUsed(state, counted.Patients, counted.Noise * Math.Sqrt(Counts));
        var weight = GetHistogramWeight(isFirst);
        var windows = ChooseWindows(state);
        ColumnScale[] scales = [.. _ranges.Select(_ => ColumnScale.OfIndicator)];
        foreach (var (k, column) in Numbers.Index())
        {
            double[] counts = [.. sum.Totals.Slice(k * Bins, Bins).Select(total => total / weight)];
            var clear = NoisyHistogram.Denoise(counts, sum.Noise / weight, counted.Patients);
            scales[column] = EstimateLocationAndScale(clear, windows[k]);
        }
        return state.With(new ColumnLocationScales(counted, scales));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var count = state.Find<ColumnLocationScales>()!.Count;
        double? events = family.OutcomeRange is null ? count.Events : null;
        return Cohort.AddPatients(result, count.Patients, events, count.Noise * Math.Sqrt(events is null ? 1 : Counts));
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

    private int CountBudgetParts(bool isFirst) =>
        (Numbers.Length > 0 ? HistogramParts : 0) + (isFirst ? CountParts : 0);

    private double GetHistogramWeight(bool isFirst) =>
        Math.Sqrt((double)HistogramParts / CountBudgetParts(isFirst) / Math.Max(1, Numbers.Length));

    private FirstCount ReadCount(DecryptedSum sum)
    {
        var noise = sum.Noise / CountWeight;
        var others = Math.Max(sum.Totals[^Counts] / CountWeight, noise);
        var events = family.OutcomeRange is null ? Math.Max(sum.Totals[^1] / CountWeight, noise) : 0;
        var noiseOfPart = sum.Noise * Math.Sqrt(CountBudgetParts(isFirst: true));
        return new FirstCount(others + events, events, noise, noiseOfPart, HospitalSlots.Create(Cohort.Context, sum));
    }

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
        new(family, [.. Numbers], [.. windows], GetHistogramWeight(isFirst), isFirst ? CountWeight : null);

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
                    vector[Bins * Windows.Length + (Family.HasEvent(row) ? 1 : 0)] += row.Weight * countWeight;
            }
        }
    }
}

/// <param name="Scale">Above 0.</param>
public sealed record ColumnScale(double Centre, double Scale)
{
    // A range has a long tail if it reaches this many times as far from the centre on one side as on the other.
    private const double MaxAsymmetry = 5;

    // Values that stay this many scales away from both ends only have a generous range.
    private const double MaxNearEnd = 8;

    public static ColumnScale OfIndicator { get; } = new(0.5, 0.5);

    /// <summary>Whether the values heap at one end of their range, which is the sign of a long tail.</summary>
    public bool IsLopsidedIn(ValueRange range)
    {
        var near = Math.Min(Centre - range.Low, range.High - Centre);
        return range.Width - near > MaxAsymmetry * near && near <= MaxNearEnd * Scale;
    }

    public double Standardise(double value) => (value - Centre) / Scale;
}

/// <summary>What the job's first sum has found. No count is below its noise.</summary>
/// <param name="Events">0 unless the outcome is an event.</param>
/// <param name="Noise">The standard deviation of the events, and of the other patients.</param>
/// <param name="NoiseOfPart">The same for a count that would take one part of the budget.</param>
internal sealed record FirstCount(
    double Patients, double Events, double Noise, double NoiseOfPart, HospitalSlots Hospitals)
{
    /// <summary>The standard deviation of a count that takes so many parts of the budget.</summary>
    public double ComputeNoise(int parts) => NoiseOfPart / Math.Sqrt(parts);
}

/// <summary>The state part that is written by <see cref="ColumnScalingStage"/>.</summary>
/// <param name="Scales">Of each column, of the offset, and of the outcome.</param>
[StatePart("located-columns")]
internal sealed record ColumnLocationScales(FirstCount Count, ColumnScale[] Scales);

/// <summary>The columns that all fits of a job choose from.</summary>
/// <param name="Ranges">Of each column of the cohort's design; null for an indicator.</param>
/// <param name="Offset">The range of the offset; null if there is none.</param>
internal sealed record NoisyColumns(NoisyCohort Cohort, ValueRange?[] Ranges, ValueRange? Offset);
