using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Four sums with the same coordinates and limits. One step of Newton's method from their mean gives the
/// estimate.</summary>
internal sealed class FinalNewtonSteps(NoisyModel model) : IAnalysis
{
    public const int PartsOfStep = 37;
    public const int Parts = Steps * PartsOfStep;

    /// <inheritdoc cref="AnalysisLimits.Sums"/>
    public const string Sums = "weighted sums of the inputs, and of their products with each other and the outcome, "
        + "with differential privacy";

    private const int Steps = 4;

    public static SumShares Shares { get; } = new(Score: 0.82, Meat: 0.1);

    public AnalysisLimits Limits => field ??= new(Steps)
    {
        Sums = [Sums],
        Noise = [model.Cohort.PlanNoise(PartsOfStep, Steps)],
    };

    // The gradient, the Hessian and the products of the scores. The rough steps are shorter.
    public MaxVectorLengths MaxVectorLengths => new(model.Size + model.Size * (model.Size + 1));

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Steps)
            return null;
        var sum = Plan(state);
        return model.CreateSumStep("fit", sum.Length, PartsOfStep, () => sum.CreateQuery(model.Family, state));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var whitening = state.Find<Whitening>()!;
        var found = Plan(state).Read(sum);
        var measured = state.Find<AveragedDerivatives>()?.Add(whitening.Point, found)
            ?? new AveragedDerivatives(1, whitening.Point, found);
        var point =
            whitening.TakeStep(measured.Point, measured.FindStep(), model, state.Find<ColumnLocationScales>()!.Census);
        return state.With(measured).With(whitening with { Point = point });
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private DerivativeSum Plan(AnalysisState state) => new(model.Size, state.Find<RowClipNorms>()!, Shares);
}

/// <summary>The state part that is written by <see cref="FinalNewtonSteps"/>: the means of its sums so far, and of
/// their points.</summary>
[StatePart("noisy-derivatives")]
internal sealed record AveragedDerivatives(int Sums, double[] Point, NoisyDerivatives Mean)
{
    /// <summary>The inverse of the information. An eigenvalue counts as at least the noise.</summary>
    public SymmetricMatrix Invert() =>
        Mean.Information.Value.Apply(value => 1 / Math.Max(value, Mean.Information.Edge));

    public double[] FindStep() => Invert().Multiply(Mean.Score);

    public AveragedDerivatives Add(double[] point, NoisyDerivatives next)
    {
        var added = 1.0 / (Sums + 1);
        var kept = 1 - added;
        var mean = new NoisyDerivatives(
            [.. Mean.Score.Zip(next.Score, Mix)], MixNoise(Mean.ScoreNoise, next.ScoreNoise),
            MixMatrix(Mean.Information, next.Information), MixMatrix(Mean.Meat, next.Meat));
        return new AveragedDerivatives(Sums + 1, [.. Point.Zip(point, Mix)], mean);

        double Mix(double old, double fresh) => kept * old + added * fresh;

        double MixNoise(double old, double fresh) => Math.Sqrt(Mix(kept * old * old, added * fresh * fresh));

        NoisyMatrix MixMatrix(NoisyMatrix old, NoisyMatrix fresh) =>
            new(old.Value.Multiply(kept).Add(fresh.Value.Multiply(added)), MixNoise(old.Noise, fresh.Noise));
    }
}
