using FedActors.Analyses.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Analyses.NoisyFits;

/// <summary>Four sums with the same coordinates and limits. One step of Newton's method from their mean gives the
/// estimate.</summary>
internal sealed class FineSteps(NoisyModel model) : IAnalysis
{
    public const int PartsOfStep = 38;
    public const int Parts = Steps * PartsOfStep;

    /// <summary>With more patients, the limits widen.</summary>
    public const double ManyPatients = 2500;

    /// <inheritdoc cref="Disclosure.Sums"/>
    public const string Sums = "weighted sums of the inputs, and of their products with each other and the outcome, "
        + "with noise";

    private const int Steps = 4;

    // The score's noise may add this share to the variance. The information's noise may be this share of it.
    private const double ScoreNoise = 0.25;
    private const double InformationNoise = 0.12;

    // As a multiple of the usual limit.
    private const double AmpleRoom = 5;

    // The longest residual of a linear regression is about this many standard deviations.
    private const double UsualReach = 5;

    public Disclosure Limits => field ??= new(Steps)
    {
        Sums = [Sums],
        Noise = [model.Cohort.PlanNoise(PartsOfStep, Steps)],
    };

    private SumShares Shares => model.Family.HasDispersion ? new(0.58, 0.34, 0.06, 0.02) : new(0.60, 0.34, 0.06);

    // Weights shift the target of a wrong model. With many patients that matters, and noise is cheap. Longer limits
    // leave more weights at 1.
    public State Start(State before)
    {
        var (census, _, _, noiseOfBudget) = before.Find<Located>()!;
        var frame = before.Find<Frame>()!;
        var (score, trace) = frame.Limits;
        var noise = noiseOfBudget * Math.Sqrt((double)NoisyModel.Parts / Parts);
        var widening = Math.Sqrt(Math.Max(1, census.Patients / ManyPatients));
        var deviation = model.Family.IsLinear ? census.Residual / UsualReach : 1;
        var cheapScore = deviation * Math.Sqrt(ScoreNoise * census.Patients * Shares.Score) / noise;
        var cheapTrace = InformationNoise * census.Patients * Math.Sqrt(Shares.Information / (2 * model.Size)) / noise;
        var limits = new RowLimits(Widen(score * Math.Sqrt(widening), cheapScore), Widen(trace * widening, cheapTrace));
        return before.With(frame with { Limits = limits });
    }

    public Step? NextStep(State state)
    {
        if (state.Sums >= Steps)
            return null;
        var sum = Plan(state);
        return model.Ask("fit", sum.Length, PartsOfStep, sum.Bind);
    }

    public State Fold(State state, OpenSum sum)
    {
        var frame = state.Find<Frame>()!;
        var found = Plan(state).Read(sum);
        var measured = state.Find<Measured>()?.Add(frame.Point, found) ?? new Measured(1, frame.Point, found);
        var point = frame.Move(measured.Point, measured.FindStep(), model, state.Find<Located>()!.Census);
        return state.With(measured).With(frame with { Point = point });
    }

    public JobResult Finish(State state, JobResult result) => result;

    // Far beyond the usual limit, hardly a weight is below 1. A larger epsilon must then lower the noise instead.
    private static double Widen(double usual, double cheap) =>
        Math.Max(usual, Math.Min(cheap, Math.Sqrt(AmpleRoom * usual * cheap)));

    private DerivativeSum Plan(State state) => new(model, state.Find<Located>()!.Scales, state.Find<Frame>()!, Shares);
}

/// <summary>The finding of <see cref="FineSteps"/>: the means of its sums so far, and of their points.</summary>
[Finding("noisy-derivatives")]
internal sealed record Measured(int Sums, double[] Point, NoisyDerivatives Mean)
{
    /// <summary>The inverse of the information. An eigenvalue counts as at least the noise.</summary>
    public SymmetricMatrix Invert() => Mean.Information.Apply(value => 1 / Math.Max(value, Mean.Edge));

    public double[] FindStep() => Invert().Multiply(Mean.Score);

    public Measured Add(double[] point, NoisyDerivatives next)
    {
        var added = 1.0 / (Sums + 1);
        var kept = 1 - added;
        var mean = new NoisyDerivatives(
            [.. Mean.Score.Zip(next.Score, Mix)], MixNoise(Mean.ScoreNoise, next.ScoreNoise),
            MixMatrix(Mean.Information, next.Information), MixNoise(Mean.InformationNoise, next.InformationNoise),
            MixMatrix(Mean.Meat, next.Meat), Mix(Mean.Residuals, next.Residuals));
        return new Measured(Sums + 1, [.. Point.Zip(point, Mix)], mean);

        double Mix(double old, double fresh) => kept * old + added * fresh;

        double MixNoise(double old, double fresh) => Math.Sqrt(Mix(kept * old * old, added * fresh * fresh));

        SymmetricMatrix MixMatrix(SymmetricMatrix old, SymmetricMatrix fresh) =>
            old.Multiply(kept).Add(fresh.Multiply(added));
    }
}
