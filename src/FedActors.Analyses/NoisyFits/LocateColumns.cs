using FedActors.Analyses.Formulas;
using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Analyses.NoisyFits;

/// <summary>Two histograms find the centre and the scale of each number. The second looks closer. The first sum also
/// counts the patients and their outcomes.</summary>
internal sealed class LocateColumns(NoisyModel model) : IAnalysis
{
    public const int Parts = CountParts + 2 * HistogramParts;

    private const int CountParts = 2, HistogramParts = 3;
    private const int Bins = 24;

    // A bin counts if it is this many times as large as its noise.
    private const double Clear = 3;

    // The second histogram reaches this many scales from the centre.
    private const double Reach = 4;

    // The columns, and then the offset.
    private readonly ValueRange?[] _ranges = [.. model.Columns, model.Offset];

    public Disclosure Limits => field ??= new(MostRounds: 2)
    {
        Sums = ["counts of patients by outcome, and in ranges of each number, with noise"],
        Noise = [model.Cohort.PlanNoise(CountParts + HistogramParts, rounds: 1)],
    };

    private int[] Numbers => field ??= [.. Enumerable.Range(0, _ranges.Length).Where(k => _ranges[k] is not null)];

    public Step? NextStep(State state)
    {
        if (state.Sums >= (Numbers.Length == 0 ? 1 : 2))
            return null;
        var isFirst = state.Sums == 0;
        var windows = ChooseWindows(state);
        var length = Bins * Numbers.Length + (isFirst ? model.Family.Cells : 0);
        return model.Ask("locate", length, CountSpent(isFirst), () => Bind(windows, isFirst));
    }

    public State Fold(State state, OpenSum sum)
    {
        var isFirst = state.Sums == 0;
        var windows = ChooseWindows(state);
        ColumnScale[] scales = [.. _ranges.Select(_ => ColumnScale.OfIndicator)];
        foreach (var (k, column) in Numbers.Index())
            scales[column] = Measure([.. sum.Totals.Slice(k * Bins, Bins)], sum.Noise, windows[k]);
        if (!isFirst)
            return state.With(state.Find<Located>()! with { Scales = scales });

        double[] cells = [.. sum.Totals[^model.Family.Cells..].Select(total => total / CountWeight)];
        var noise = sum.Noise / CountWeight;
        var ofBudget = sum.Noise * Math.Sqrt((double)CountSpent(isFirst) / NoisyModel.Parts);
        return state.With(new Located(model.Family.Read(cells, noise), scales, noise, ofBudget));
    }

    public JobResult Finish(State state, JobResult result)
    {
        var (census, _, noise, _) = state.Find<Located>()!;
        return model.Cohort.AddPatients(result, census.Patients, census.Events, noise * Math.Sqrt(model.Family.Cells));
    }

    private static int CountSpent(bool isFirst) => HistogramParts + (isFirst ? CountParts : 0);

    private static ColumnScale Measure(double[] counts, double noise, ValueRange window)
    {
        var clear = Array.ConvertAll(counts, count => count > Clear * noise ? count : 0);
        if (clear.Sum() == 0)
            Array.Fill(clear, 1);
        var total = clear.Sum();
        var mean = clear.Select((count, bin) => count * (bin + 0.5)).Sum() / total;
        var variance = clear.Select((count, bin) => count * (bin + 0.5 - mean) * (bin + 0.5 - mean)).Sum() / total;
        var step = window.Width / Bins;
        return new ColumnScale(window.Low + step * mean, step * Math.Sqrt(variance + 0.25));
    }

    private double CountWeight => Numbers.Length == 0 ? 1 : Math.Sqrt((double)CountParts / CountSpent(isFirst: true));

    private ValueRange[] ChooseWindows(State state) => Array.ConvertAll(Numbers, column =>
    {
        var range = _ranges[column]!.Value;
        if (state.Find<Located>()?.Scales[column] is not var (centre, scale))
            return range;
        return new ValueRange(
            Math.Max(range.Low, centre - Reach * scale), Math.Min(range.High, centre + Reach * scale));
    });

    private ModelRowWriter Bind(ValueRange[] windows, bool isFirst)
    {
        var weight = Math.Sqrt((double)HistogramParts / CountSpent(isFirst) / Numbers.Length);
        return (row, vector) =>
        {
            for (var k = 0; k < windows.Length; k++)
            {
                var value = Numbers[k] < row.Columns.Length ? row.Columns[Numbers[k]] : row.Offset;
                var place = Bins * (value - windows[k].Low) / windows[k].Width;
                vector[k * Bins + Math.Clamp((int)place, 0, Bins - 1)] += weight;
            }
            if (isFirst)
                model.Family.Count(row, CountWeight, vector[^model.Family.Cells..]);
        };
    }
}

/// <param name="Scale">Above 0.</param>
internal sealed record ColumnScale(double Centre, double Scale)
{
    public static ColumnScale OfIndicator { get; } = new(0.5, 0.5);
}

/// <summary>The finding of <see cref="LocateColumns"/>.</summary>
/// <param name="Scales">Of each column, and then of the offset.</param>
/// <param name="NoiseOfCount">The standard deviation of each count of the census.</param>
/// <param name="NoiseOfBudget">The same for a count that would take the whole budget.</param>
[Finding("located-columns")]
internal sealed record Located(Census Census, ColumnScale[] Scales, double NoiseOfCount, double NoiseOfBudget);
