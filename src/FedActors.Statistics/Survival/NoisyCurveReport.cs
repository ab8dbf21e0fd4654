using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Survival;

/// <summary>Publishes noisy curves, medians and restricted means, in the tables of the exact analysis.</summary>
internal sealed class NoisyCurveReport
{
    private const int MaxChosenTimes = 10;

    private const string Remedies = "include more patients, or raise privacy.epsilon.";

    private readonly SurvivalJob _survival;
    private readonly NoisyLifeTable[] _counts;
    private readonly NoisyCurve[] _curves;
    private readonly double[] _times;
    private readonly List<NamedEstimate> _shown = [];

    /// <param name="tables">Of each group, with any weights.</param>
    /// <param name="counts">The same without weights.</param>
    public NoisyCurveReport(SurvivalJob survival, NoisyLifeTable[] tables, NoisyLifeTable[] counts)
    {
        _survival = survival;
        _counts = counts;
        _curves = Array.ConvertAll(tables, table => new NoisyCurve(table, survival.Context.MinimumCount));
        _times = [.. survival.Grid?.Times.Select(SurvivalOutcome.KeepTenDigits) ?? ChooseTimes()];
    }

    private int CurveCount => _survival.Groups * _survival.Causes;

    public JobResult AddCurves(JobResult result)
    {
        var groups = Enumerable.Range(0, _curves.Length).ToList();
        var traces = Enumerable.Range(1, _survival.Causes)
            .SelectMany(cause => groups.Select(group => CreateTrace(group, cause))).ToList();
        result = traces.Aggregate(result, AddPoints);
        result = traces.Aggregate(result, AddDrawing);
        result = groups.Aggregate(result, WarnOfEarlyEnd);
        var medians = groups.Select(group => _curves[group].FindMedian(_survival.GetGroupName(group)));
        return result.Add(MedianRow.Table.Write(medians)).Explain(DescribeMethod());
    }

    /// <summary>Adds any restricted means, and then the noise of all estimates.</summary>
    /// <param name="isConfounded">Whether differences between the curves are those of their hospitals.</param>
    public JobResult AddMeans(JobResult result, bool isConfounded)
    {
        if (_survival.Rmean is { } end)
            result = AddMeans(result, end, isConfounded);
        return NoisyEstimate.AddNoiseTable(result, _shown);
    }

    private IEnumerable<double> ChooseTimes()
    {
        var last = _curves.Max(curve => curve.End);
        if (last < 0)
            return [];
        var perGroup = CurveReport.SharedCells / _survival.Groups - MedianRow.Cells;
        var most = Math.Clamp(
            perGroup / (_survival.Causes * SurvivalPoint.Cells), CurveReport.MinPoints, MaxChosenTimes);
        return [.. _counts[0].Grid.Split(0, last, most).Where(time => time > 0), last];
    }

    private Trace CreateTrace(int group, int cause)
    {
        var isSurvival = _survival.Causes == 1;
        var name = _survival.GetGroupName(group) + (isSurvival ? "" : $"; {_survival.GetCauseName(cause)}");
        return new Trace(group, name, _curves[group].Trace(isSurvival ? 0 : cause, _times));
    }

    private JobResult AddPoints(JobResult result, Trace trace)
    {
        var points = new List<SurvivalPoint>();
        var counts = _counts[trace.Group];
        var atRisk = Math.Max(0, Math.Round(counts.Patients.Value));
        foreach (var (time, estimate) in trace.Points.IntersectBy(_times, point => point.Time))
        {
            var (value, low, high) = estimate.ClampInterval(ValueRange.YesOrNo);
            var observed = Math.Clamp(Math.Round(counts.CountObserved(time)), 0, atRisk);
            var remaining = Math.Clamp(Math.Round(counts.CountBeyond(time)), 0, observed);
            points.Add(new SurvivalPoint(time, value, estimate.StandardError, low, high,
                PublishedCount.Unrounded(atRisk), PublishedCount.Unrounded(remaining),
                PublishedCount.Unrounded(observed)));
            atRisk = remaining;
            if (estimate.Variance > 0)
                _shown.Add(new NamedEstimate($"{trace.Name}, time {NumberText.Of(time)}", estimate));
        }
        var schema = _survival.Causes == 1 ? SurvivalPoint.Survival : SurvivalPoint.Incidence;
        return result.Add(schema.Write(points) with { Group = trace.Name });
    }

    private JobResult AddDrawing(JobResult result, Trace trace)
    {
        var maxDrawn = Math.Max(1, CurveReport.SharedCells / (DrawnPoint.Cells * CurveCount));
        var points = trace.Points.FindAll(point => point.Time <= _times[^1]);
        var drawn = NoisyTimeGrid.Thin(points, maxDrawn).Select(point =>
        {
            var (value, low, high) = point.Estimate.ClampInterval(ValueRange.YesOrNo);
            return new DrawnPoint(point.Time, value, low, high);
        });
        return result.Add(DrawnPoint.Curve.Write(drawn) with { Group = trace.Name });
    }

    // For times that the job has chosen, it warns only if the curve is empty.
    private JobResult WarnOfEarlyEnd(JobResult result, int group)
    {
        var name = _survival.GetGroupName(group);
        var end = _curves[group].End;
        if (end < 0)
            return result.Warn(NoiseFaults.HiddenByNoise,
                $"The noise hides the curve of {name}, which has too few patients. Use fewer groups, {Remedies}");
        if (_survival.Grid is null || _times[^1] <= end)
            return result;
        var first = NumberText.Of(_times.First(time => time > end));
        return result.Warn(NoiseFaults.HiddenByNoise, $"The noise hides the curve of {name} at and after time {first}, "
            + $"because too few of its patients were observed for that long. List earlier times, {Remedies}");
    }

    private JobResult AddMeans(JobResult result, double end, bool isConfounded)
    {
        var areas = Array.ConvertAll(_curves, curve => curve.Integrate(end));
        var groups = Enumerable.Range(0, areas.Length).Where(group => _curves[group].End >= 0).ToList();
        foreach (var group in groups)
        {
            var mean = Publish($"mean:{_survival.GetLevelNames(group)}", areas[group]);
            result = result.AddEffect(mean with { P = null });
        }
        foreach (var group in groups.Skip(1))
        {
            var difference = !isConfounded && areas[group] is { } own && areas[0] is { } first ? own - first : null;
            result = result.AddEffect(Publish($"difference:{_survival.GetLevelNames(group)}", difference));
        }
        result = result.AddLabel(ResultRoles.Horizon, NumberText.Of(end))
            .Explain($"The restricted mean is the area under the curve up to {NumberText.Of(end)}.");
        string[] hidden = [.. groups.Where(group => areas[group] is null).Select(_survival.GetGroupName)];
        if (hidden.Length == 0)
            return result;
        return result.Warn(NoiseFaults.HiddenByNoise, "The noise hides the restricted mean of "
            + $"{TruncatedList.Quote(hidden)}, because too few patients were observed until {NumberText.Of(end)}. "
            + $"Lower rmean, {Remedies}");
    }

    private JobResult.Term Publish(string name, NoisyNumber? number)
    {
        if (number is null || _counts[0].Errors.Read(number) is not { Variance: > 0 } estimate)
            return JobResult.Term.Hide(name);
        _shown.Add(new NamedEstimate(name, estimate));
        return estimate.Publish(name);
    }

    private string DescribeMethod()
    {
        var subject = _survival.Causes == 1 ? "Survival" : "The cumulative incidence of each cause";
        var weights = _survival.HasWeights
            ? " The numbers at risk count patients without their weights. Rare large weights were capped, and the "
                + "intervals allow for that."
            : "";
        var median = _survival.Causes == 1 ? "survival" : "time to the first event of any cause";
        return $"{subject} was estimated by the actuarial method from noisy counts in {_counts[0].Grid.Intervals} "
            + "intervals of time, and the curves were interpolated and made monotone. They pool the patients of all "
            + "hospitals. The pointwise 95% intervals (delta method) account for the noise and the interpolation. The "
            + $"median {median} and its interval are the times at which the curve and its band reach 0.5. All counts "
            + $"contain noise.{weights}";
    }

    private sealed record Trace(int Group, string Name, List<(double Time, NoisyEstimate Estimate)> Points);
}
