using FedActors.Analyses.Numerics;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Analyses.NoisyFits;

/// <summary>Four cautious steps of Newton's method approach the estimate. Each one also improves the
/// <see cref="Frame"/>.</summary>
internal sealed class RoughSteps(NoisyModel model) : IAnalysis
{
    public const int Parts = Steps * PartsOfStep;

    private const int Steps = 4, PartsOfStep = 10;

    // One step lowers the assumed information of a direction to at most this share.
    private const double LargestFall = 0.01;

    private static readonly SumShares Shares = new(Score: 0.35, Information: 0.65);

    public Disclosure Limits => field ??= new(Steps)
    {
        Sums = [FineSteps.Sums],
        Noise = [model.Cohort.PlanNoise(PartsOfStep, Steps)],
    };

    // The limits are the lengths of a usual patient.
    public State Start(State before)
    {
        var (census, scales, _, _) = before.Find<Located>()!;
        var offset = model.Offset is null ? 0 : scales[^1].Centre;
        double[] point = [.. census.Intercepts.Select(one => one - offset), .. new double[model.Columns.Length]];
        var shape = SymmetricMatrix.FromDiagonal([.. census.Variances, .. model.Columns.Select(_ => census.Variance)]);
        var score = census.Residual * Math.Sqrt(model.Size / census.Variance);
        return before.With(new Frame(point, shape, new RowLimits(score, model.Family.TraceRoom * model.Size)));
    }

    public Step? NextStep(State state)
    {
        if (state.Sums >= Steps)
            return null;
        var sum = Plan(state);
        return model.Ask("approach", sum.Length, PartsOfStep, sum.Bind);
    }

    public State Fold(State state, OpenSum sum)
    {
        var census = state.Find<Located>()!.Census;
        var frame = state.Find<Frame>()!;
        var found = Plan(state).Read(sum);
        var information = Believe(found, census.Patients);
        var least = Math.Min(census.Patients, 2 * found.Edge);
        var step = information.Apply(value => 1 / Math.Max(value, least)).Multiply(Shrink(found));
        var shape = frame.Shape.Apply(Math.Sqrt).Surround(information).Multiply(1 / census.Patients);
        return state.With(frame with
        {
            Point = frame.Move(frame.Point, step, model, census),
            Shape = KeepRareLevelsShort(shape, census),
        });
    }

    public JobResult Finish(State state, JobResult result) => result;

    // Of the gap to the assumed information, only the part beyond the noise counts.
    private static SymmetricMatrix Believe(NoisyDerivatives found, double patients)
    {
        var size = found.Score.Length;
        var gap = found.Information.AddToDiagonal(-patients);
        var ofNoise = found.InformationNoise * found.InformationNoise * size * (size + 1) / 2;
        var belief = Math.Max(0, 1 - ofNoise / gap.SquaredNorm);
        var least = Math.Clamp(belief * found.Edge / 2, LargestFall * patients, patients / 2);
        return gap.Multiply(belief).AddToDiagonal(patients).Apply(value => Math.Max(value, least));
    }

    private DerivativeSum Plan(State state) => new(model, state.Find<Located>()!.Scales, state.Find<Frame>()!, Shares);

    // A step must not follow a score that is mostly noise.
    private double[] Shrink(NoisyDerivatives found)
    {
        if (model.Family.IsLinear)
            return found.Score;
        var ofNoise = 1.5 * model.Size * found.ScoreNoise * found.ScoreNoise;
        var factor = Math.Max(0, 1 - ofNoise / EightLanes.Dot(found.Score, found.Score));
        return Array.ConvertAll(found.Score, value => factor * value);
    }

    // Otherwise the rows of a rare level would get ever longer, and their weights ever smaller.
    private SymmetricMatrix KeepRareLevelsShort(SymmetricMatrix shape, Census census)
    {
        var inverse = shape.Apply(value => 1 / value);
        var added = new double[model.Size];
        foreach (var k in model.Indicators)
            added[k] = Math.Max(0, census.Variance / (2 * model.Size) - 1 / inverse.Rows[k][k]);
        return shape.Add(SymmetricMatrix.FromDiagonal(added));
    }
}
