using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Five cautious steps of Newton's method approach the estimate. Each one also improves the
/// <see cref="Whitening"/>.</summary>
internal sealed class WarmUpNewtonSteps(NoisyModel model) : IAnalysis
{
    public const int Parts = Steps * PartsOfStep;

    private const int Steps = 5, PartsOfStep = 7;

    // The first steps are long, and must not overshoot.
    private const int StepsWithOneWeight = 2;

    // The limit of a score, as a multiple of its expected length.
    private const double ScoreClipFactor = 2.8;

    // The score's noise may add this share to the variance. The information's noise may be this share of it.
    private const double ScoreNoise = 0.35;
    private const double InformationNoise = 0.2;

    // One step lowers the assumed information of a direction to at most this share.
    private const double MaxFall = 0.01;

    // A rare level may add this share of its limit to the information of a row.
    private const double HeadroomOfLevel = 0.3;

    private static readonly SumShares Shares = new(Score: 0.45, Meat: 0);

    public AnalysisLimits Limits => field ??= new(Steps)
    {
        Sums = [FinalNewtonSteps.Sums],
        Noise = [model.Cohort.PlanNoise(PartsOfStep, Steps)],
    };

    public AnalysisState Start(AnalysisState before)
    {
        var located = before.Find<ColumnLocationScales>()!;
        var counts = located.Census;
        var offset = model.Offset is null ? 0 : located.Scales[model.Columns.Length].Centre;
        double[] point =
            [.. counts.Intercepts.Select(intercept => intercept - offset), .. new double[model.Columns.Length]];
        var shape = SymmetricMatrix.FromDiagonal([.. counts.Variances, .. model.Columns.Select(_ => counts.Variance)]);
        return before.With(new Whitening(point, shape));
    }

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Steps)
            return null;
        var sum = Plan(state);
        return model.CreateSumStep("approach", sum.Length, PartsOfStep, () => sum.CreateQuery(model.Family, state));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var located = state.Find<ColumnLocationScales>()!;
        var counts = located.Census;
        var whitening = state.Find<Whitening>()!;
        var found = Plan(state).Read(sum);
        var information = ShrinkInformation(found.Information, counts.Patients);
        var min = Math.Min(counts.Patients, 2 * found.Information.Edge);
        var step = information.Apply(value => 1 / Math.Max(value, min)).Multiply(ShrinkScore(found));
        var shape = whitening.Shape.Apply(Math.Sqrt).Sandwich(information).Multiply(1 / counts.Patients);
        var point = whitening.TakeStep(whitening.Point, step, model, counts);
        return state.With(new Whitening(point, LimitRareLevelNorms(shape, located)));
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    // Of the gap to the assumed information, only the part beyond the noise counts.
    private static SymmetricMatrix ShrinkInformation(NoisyMatrix found, double patients)
    {
        var size = found.Value.Size;
        var gap = found.Value.AddToDiagonal(-patients);
        var ofNoise = found.Noise * found.Noise * size * (size + 1) / 2;
        var belief = Math.Max(0, 1 - ofNoise / gap.SquaredNorm);
        var min = Math.Clamp(belief * found.Edge / 2, MaxFall * patients, patients / 2);
        return gap.Multiply(belief).AddToDiagonal(patients).Apply(value => Math.Max(value, min));
    }

    private DerivativeSum Plan(AnalysisState state)
    {
        var located = state.Find<ColumnLocationScales>()!;
        var counts = located.Census;
        var whitening = state.Find<Whitening>()!;
        var needed =
            Math.Max(ScoreClipFactor * counts.Deviation * Math.Sqrt(model.Size), whitening.GetMinimumClipNorm(counts));
        var noise = located.ComputeNoise(PartsOfStep);
        var cheap = counts.Deviation * Math.Sqrt(ScoreNoise * counts.Patients * Shares.Score) / noise;
        var limits = new RowClipNorms(RowClipNorms.Widen(needed, cheap), ChooseHeadroom(located), Meat: 0);
        return new DerivativeSum(model.Size, limits, Shares)
        {
            UsesCommonClipFactor = state.Sums < StepsWithOneWeight,
        };
    }

    private double ChooseHeadroom(ColumnLocationScales located) =>
        RowClipNorms.ChooseHeadroom(
            model.Size, located.Census.Patients, located.ComputeNoise(PartsOfStep), InformationNoise);

    // A step must not follow a score that is mostly noise.
    private double[] ShrinkScore(NoisyDerivatives found)
    {
        if (model.Family.IsLinear)
            return found.Score;
        var ofNoise = model.Size * found.ScoreNoise * found.ScoreNoise;
        var factor = Math.Max(0, 1 - ofNoise / DeterministicSum.Dot(found.Score, found.Score));
        return Array.ConvertAll(found.Score, value => factor * value);
    }

    // Otherwise the rows of a rare level would get ever longer, until the limits clip them all.
    private SymmetricMatrix LimitRareLevelNorms(SymmetricMatrix shape, ColumnLocationScales located)
    {
        var min = located.Census.Variance / (HeadroomOfLevel * ChooseHeadroom(located));
        var inverse = shape.Apply(value => 1 / value);
        var added = new double[model.Size];
        foreach (var k in model.Indicators)
            added[k] = Math.Max(0, min - 1 / inverse.Rows[k][k]);
        return shape.Add(SymmetricMatrix.FromDiagonal(added));
    }
}
