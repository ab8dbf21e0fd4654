using FedActors.Core.Steps;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Fits;

namespace FedActors.Attacks.Tests.Steering;

/// <summary>The attack of the audit of 2.0. The partner adds a huge Hessian, and so chooses each point of Newton's
/// method. At a steep point, one patient has nearly all the weight, and the others' Hessian spells out her row.
/// </summary>
/// <param name="aim">Gives the next point, for the scaled columns.</param>
internal sealed class RowReader(Func<RowReader, double[]> aim) : Partner
{
    private const int Probes = 48, Inputs = 6, FlagAt = 1;

    // The loss must fall with each probe, or the search would halve its step.
    private const double LossStep = 1e9;

    private Fit _fit = new(FitStage.Moments);

    /// <summary>If false, the other hospitals answer as they did in 2.0.</summary>
    public bool HasTripwire { get; init; } = true;

    /// <summary>Whether the partner also forges the first sum, so that all scales are 10,000 times too small.</summary>
    public bool ShrinksScales { get; init; }

    public SplitMix64 Random { get; init; } = new(1);

    /// <summary>The point of the last sum.</summary>
    public double[] Point => _fit.Search!.Propose();

    public int Probe => _fit.Search!.Sums;

    /// <summary>The scaled columns of the last sum, averaged with the patients' curvatures as weights.</summary>
    public double[] Centre { get; private set; } = [];

    /// <summary>Each <see cref="Centre"/> so far: its six columns after the intercept, in their own units.</summary>
    public List<double[]> Guesses { get; } = [];

    /// <summary>The guesses that consist of whole numbers.</summary>
    public IEnumerable<string> Rows => Guesses
        .Where(row => Array.TrueForAll(row, value => Math.Abs(value - Math.Round(value)) < 0.01))
        .Select(Round).Distinct();

    public static string Round(double[] row) => string.Join(',', row.Select(value => (long)Math.Round(value)));

    public override SumStep Ask(SumStep step, AnalysisRun run)
    {
        if (HasTripwire || step.Question is not FitQuestion { Step: NewtonStep } question)
            return step;
        var method = question.Input.Method with { ChecksForManipulation = false };
        return new SumStep(step.Name, run.Context, question with { Step = method.PlanStep(_fit)! });
    }

    public override long[] Change(SumStep step, long[] others)
    {
        if (step.Question is not FitQuestion question || _fit.Stage == FitStage.Finished)
            return others;
        var totals = question.Step switch
        {
            MomentsStep when ShrinksScales => ShrinkScales(Read(others)!, question.Input.Method.Columns),
            NewtonStep when Probe <= Probes => Steer(others),
            _ => others,
        };
        _fit = question.Step.Update(Read(totals));
        return totals;
    }

    // Each column has a sum and a sum of squares, and so has the outcome. One count for each column follows them. The
    // first column is the intercept.
    private static long[] ShrinkScales(double[] moments, int columns)
    {
        var end = moments.Length - columns;
        for (var at = end - 2 * columns; at < end - 2; at += 2)
        {
            var ofMean = moments[at] * moments[at] / moments[0];
            moments[at + 1] = ofMean + (moments[at + 1] - ofMean) * 1e-8;
        }
        return Write(moments);
    }

    private long[] Steer(long[] others)
    {
        Decode(others);
        var loss = LossStep * (Probes + 2 - Probe);
        var lie = Probe == 0
            ? Forge(new double[Point.Length], rows: 0, loss, curvature: 0)
            : Forge([.. aim(this).Zip(Point, (target, at) => target - at)], rows: 0, loss);
        return [.. others.Zip(Write([.. new double[RowCounts.Length], .. lie.ToNumbers()]), (one, own) => one + own)];
    }

    // The partner reads the digits whatever the flag says.
    private void Decode(long[] others)
    {
        long[] unflagged = [.. others];
        unflagged[FlagAt] = 0;
        var sums = Derivatives.Read(Read(unflagged).AsSpan(RowCounts.Length), Point.Length);
        Centre = [.. Point.Select((_, k) => sums.ReadCurvature(0, k) / sums.ReadCurvature(0, 0))];
        if (_fit.Moments is { } moments)
        {
            var unscaled = moments.Centres.Select((centre, k) => centre + moments.Scales[k] * Centre[k]);
            Guesses.Add([.. unscaled.Skip(1).Take(Inputs)]);
        }
    }
}
