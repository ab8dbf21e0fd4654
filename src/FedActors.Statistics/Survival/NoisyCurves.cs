//  Kaplan-Meier curves from noisy counts
//      A patient adds 1 to one cell of their group: censored or dead in an interval, or observed until the last time.
//      Negative counts stay, so the noise has the mean 0.
//  Error: the delta method. A cell's variance is its count plus that of the noise. Without differential privacy, this
//            is Greenwood's formula.

using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Survival;

/// <summary>The analysis <c>survival</c> with differential privacy.</summary>
internal sealed class NoisyCurves
{
    // A point is published only if the count of patients observed beyond it is this many standard deviations of its
    // noise.
    private const double MinSignalToNoise = 5;

    // A reader sees a difference of one percentage point.
    private const double VisibleBias = 0.01;

    private readonly SurvivalJob _survival;
    private readonly TimeGrid _grid;
    private readonly NoisyCohort _cohort;

    /// <exception cref="FaultException">The job has a part that no proof covers.</exception>
    public NoisyCurves(SurvivalJob survival)
    {
        _survival = survival;
        _grid = survival.Grid ?? throw NoiseFaults.RefuseUnproven(
            "times", "times that the job chooses, or the log-rank test",
            "Write times = [30, 90, 180] for curves. A regression with family = piecewise-exponential tests a ratio.");
        if (survival.Formula.HasHospitalStrata || !survival.Formula.Strata.IsEmpty)
            throw NoiseFaults.RefuseUnproven("formula", "strata(), which only the log-rank test reads", "Remove it.");
        if (survival.Causes > 1)
            throw NoiseFaults.RefuseUnproven("formula", "competing risks",
                "Compare the status with one value, or with a list of values.");
        _cohort = new NoisyCohort(
            survival.Context, survival.Selection, RepeatedSum.PlanBudget(survival.Context), GetRequiredSampleSize)
        {
            Columns = new(survival.Context)
            {
                Outcome = survival.Outcome.Event,
                Values = [survival.BindGroup(), survival.Outcome.Time],
            },
        };
    }

    // A group's cells: a pair (censored, events) for each interval, then the patients observed until the last time.
    private int GroupLength => 2 * _grid.Intervals + 1;

    public IEnumerable<IAnalysis> ListParts()
    {
        var cells = _cohort.CreateQuestion(_survival.Groups * GroupLength, () => new CellsQuery(_grid, GroupLength));
        var counts =
            new RepeatedSum(_cohort, "curves", TimeSearch.Sums, _ => cells) { MaxVectorLengths = new(cells.Length) };
        var limits = CurveReport.DescribeLimits(_survival);
        return
        [
            _cohort, _survival.Description, counts, new PublicationStage(limits, Publish),
        ];
    }

    /// <summary>The survival at the end of each interval, as long as enough patients are observed.</summary>
    /// <param name="cells">Of one group.</param>
    /// <param name="noise">The standard deviation of each cell.</param>
    public static IEnumerable<NoisyEstimate> Estimate(double[] cells, double noise, int minimum)
    {
        // The derivative of log survival with respect to each cell.
        var logGradient = new double[cells.Length];
        var survival = 1.0;
        for (var index = 0; index + 2 < cells.Length; index += 2)
        {
            var laterCells = cells[(index + 2)..];
            var atRisk = cells[index..].Sum();
            var surviving = atRisk - cells[index + 1];
            var minObserved = Math.Max(minimum, MinSignalToNoise * noise * Math.Sqrt(laterCells.Length));
            if (Math.Min(laterCells.Sum(), Math.Min(atRisk, surviving)) < minObserved)
                yield break;
            survival *= surviving / atRisk;
            for (var cell = index; cell < cells.Length; cell++)
                logGradient[cell] += (cell == index + 1 ? 0 : 1 / surviving) - 1 / atRisk;
            var squaredGradient = Array.ConvertAll(logGradient, slope => survival * survival * slope * slope);
            var samplingVariance = squaredGradient.Zip(cells, (square, count) => square * Math.Max(0, count)).Sum();
            yield return new NoisyEstimate(survival, samplingVariance, squaredGradient.Sum() * noise * noise);
        }
    }

    // Noise can make a curve rise. Each point becomes the middle of the highest later value and the lowest earlier one.
    private static double MakeMonotone(List<NoisyEstimate> curve, int k) =>
        (curve[k..].Max(point => point.Value) + curve[..(k + 1)].Min(point => point.Value)) / 2;

    private static JobResult WarnOfRounding(JobResult result, double bias) => bias > VisibleBias
        ? result.Warn(AnalysisFaults.AssumptionDoubtful, "Many patients are censored between two times of the grid, so "
            + $"the survival can be too high by up to {NumberText.RoundUp(100 * bias, 2)} percentage points. List more "
            + "times.")
        : result;

    private RequiredSampleSize GetRequiredSampleSize(double noise) => new(
        "for the noise to be smaller than the sampling error at the last time",
        _survival.Groups * Math.Max(2 * _grid.Intervals * noise * noise, 2 * MinSignalToNoise * noise),
        _survival.Groups * _grid.Intervals * noise * noise);

    private JobResult Publish(AnalysisState state, JobResult result)
    {
        var (totals, noise) = RepeatedSum.Read(state)!;
        var groups = totals.Chunk(GroupLength).ToList();
        var events = groups.Sum(cells => cells.Where((_, cell) => cell % 2 == 1).Sum());
        result = _cohort.AddPatients(result, totals.Sum(), events, noise * Math.Sqrt(totals.Length));

        var estimates = new List<NamedEstimate>();
        var medians = new List<MedianRow>();
        var bias = 0.0;
        foreach (var (group, cells) in groups.Index())
        {
            var name = _survival.GetGroupName(group);
            var curve = Estimate(cells, noise, result.MinimumCount).ToList();
            estimates.AddRange(curve.Select((point, k) => new NamedEstimate($"{name}, time {FormatTime(k)}", point)));
            var points = CreatePoints(cells, curve);
            result = result.Add(SurvivalPoint.Survival.Write(points) with { Group = name });
            medians.Add(FindMedian(name, points));
            bias = Math.Max(bias, BoundDiscretisationBias(cells, curve));
            if (curve.Count < _grid.Intervals)
                result = result.Warn(NoiseFaults.HiddenByNoise, $"The noise hides the curve of {name} at and after "
                    + $"time {FormatTime(curve.Count)}, because too few of its patients were observed for that long. "
                    + "List fewer or earlier times, include more patients, or raise privacy.epsilon.");
        }
        result = result.Add(MedianRow.Table.Write(medians));
        return WarnOfRounding(NoisyEstimate.AddNoiseTable(result, estimates), bias).Explain(
            $"Survival was estimated by Kaplan-Meier from noisy counts. Each time was rounded up to a grid of "
            + $"{_grid.Intervals} times, and the curves were made monotone. The pointwise 95% intervals (delta "
            + "method) account for the noise. The numbers at risk contain noise, and the groups were not tested. A "
            + "median is the first grid time at which its curve reaches 0.5.");
    }

    private string FormatTime(int interval) => NumberText.Of(_grid.Times[interval]);

    // How much lower the curve would be if the censored patients had left at the start of their interval.
    private static double BoundDiscretisationBias(double[] cells, List<NoisyEstimate> curve)
    {
        var lowest = 1.0;
        for (var index = 0; index < 2 * curve.Count; index += 2)
            lowest *= 1 - cells[index + 1] / Math.Max(1, cells[(index + 1)..].Sum());
        return curve.Count == 0 ? 0 : curve[^1].Value - lowest;
    }

    // A curve reaches one half somewhere before a time of the grid. So the interval begins one time earlier.
    private static MedianRow FindMedian(string group, List<SurvivalPoint> points)
    {
        var firstLowIndex = points.FindIndex(point => point.Low <= 0.5);
        var low = firstLowIndex switch
        {
            < 0 => double.NaN,
            0 => 0,
            _ => points[firstLowIndex - 1].Time,
        };
        return new MedianRow(
            group,
            points.Find(point => point.Share <= 0.5)?.Time ?? double.NaN,
            low,
            points.Find(point => point.High <= 0.5)?.Time ?? double.NaN);
    }

    private List<SurvivalPoint> CreatePoints(double[] cells, List<NoisyEstimate> curve)
    {
        var points = curve.Select((point, k) =>
        {
            var smooth = point with { Value = MakeMonotone(curve, k) };
            var (value, low, high) = smooth.ClampInterval(ValueRange.YesOrNo);
            var atRisk = PublishedCount.Unrounded(Math.Round(cells[(2 * k)..].Sum()));
            var remaining = PublishedCount.Unrounded(Math.Round(cells[(2 * k + 2)..].Sum()));
            return new SurvivalPoint(_grid.Times[k], value, point.StandardError, low, high, atRisk, remaining, atRisk);
        });
        return [.. points];
    }

    private sealed record CellsQuery(TimeGrid Grid, int GroupLength) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var group = (int)row.Values[0];
                vector[group * GroupLength + FindCell(time: row.Values[1], hasEvent: row.Outcome == 1)] += row.Weight;
            }
        }

        private int FindCell(double time, bool hasEvent)
        {
            var isObservedToEnd = hasEvent ? time > Grid.Times[^1] : time >= Grid.Times[^1];
            if (isObservedToEnd)
                return GroupLength - 1;
            return 2 * Grid.Find(time) + (hasEvent ? 1 : 0);
        }
    }
}
