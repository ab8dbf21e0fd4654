using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Five cautious steps of Newton's method approach the estimate. Each one also improves the
/// <see cref="Frame"/>.</summary>
internal sealed class RoughSteps(NoisyModel model) : IAnalysis
{
    public const int Parts = Steps * PartsOfStep;

    private const int Steps = 5, PartsOfStep = 7;

    // The first steps are long, and must not overshoot.
    private const int StepsWithOneWeight = 2;

    // The limit of a score, as a multiple of its expected length.
    private const double Reach = 2.8;

    // The score's noise may add this share to the variance. The information's noise may be this share of it.
    private const double ScoreNoise = 0.35;
    private const double InformationNoise = 0.2;

    // One step lowers the assumed information of a direction to at most this share.
    private const double LargestFall = 0.01;

    // A rare level may add this share of its limit to the information of a row.
    private const double RoomOfLevel = 0.3;

    private static readonly SumShares Shares = new(Score: 0.45, Meat: 0);

    public Disclosure Limits => field ??= new(Steps)
    {
        Sums = [FineSteps.Sums],
        Noise = [model.Cohort.PlanNoise(PartsOfStep, Steps)],
    };

    public State Start(State before)
    {
        var located = before.Find<Located>()!;
        var census = located.Census;
        var offset = model.Offset is null ? 0 : located.Scales[model.Columns.Length].Centre;
        double[] point = [.. census.Intercepts.Select(one => one - offset), .. new double[model.Columns.Length]];
        var shape = SymmetricMatrix.FromDiagonal([.. census.Variances, .. model.Columns.Select(_ => census.Variance)]);
        return before.With(new Frame(point, shape));
    }

    public Step? NextStep(State state)
    {
        if (state.Sums >= Steps)
            return null;
        var sum = Plan(state);
        return model.Ask("approach", sum.Length, PartsOfStep, () => sum.CreateQuery(model.Family, state));
    }

    public State Update(State state, OpenSum sum)
    {
        var located = state.Find<Located>()!;
        var census = located.Census;
        var frame = state.Find<Frame>()!;
        var found = Plan(state).Read(sum);
        var information = Believe(found.Information, census.Patients);
        var least = Math.Min(census.Patients, 2 * found.Information.Edge);
        var step = information.Apply(value => 1 / Math.Max(value, least)).Multiply(Shrink(found));
        var shape = frame.Shape.Apply(Math.Sqrt).Surround(information).Multiply(1 / census.Patients);
        var point = frame.Move(frame.Point, step, model, census);
        return state.With(new Frame(point, KeepRareLevelsShort(shape, located)));
    }

    public JobResult Finish(State state, JobResult result) => result;

    // Of the gap to the assumed information, only the part beyond the noise counts.
    private static SymmetricMatrix Believe(NoisyMatrix found, double patients)
    {
        var size = found.Value.Size;
        var gap = found.Value.AddToDiagonal(-patients);
        var ofNoise = found.Noise * found.Noise * size * (size + 1) / 2;
        var belief = Math.Max(0, 1 - ofNoise / gap.SquaredNorm);
        var least = Math.Clamp(belief * found.Edge / 2, LargestFall * patients, patients / 2);
        return gap.Multiply(belief).AddToDiagonal(patients).Apply(value => Math.Max(value, least));
    }

    private DerivativeSum Plan(State state)
    {
        var located = state.Find<Located>()!;
        var census = located.Census;
        var frame = state.Find<Frame>()!;
        var needed = Math.Max(Reach * census.Deviation * Math.Sqrt(model.Size), frame.MeasureOutcomeStep(census));
        var noise = located.ComputeNoise(PartsOfStep);
        var cheap = census.Deviation * Math.Sqrt(ScoreNoise * census.Patients * Shares.Score) / noise;
        var limits = new RowLimits(RowLimits.Widen(needed, cheap), ChooseRoom(located), Meat: 0);
        return new DerivativeSum(model.Size, limits, Shares)
        {
            HasOneWeight = state.Sums < StepsWithOneWeight,
        };
    }

    private double ChooseRoom(Located located) =>
        RowLimits.ChooseRoom(model.Size, located.Census.Patients, located.ComputeNoise(PartsOfStep), InformationNoise);

    // A step must not follow a score that is mostly noise.
    private double[] Shrink(NoisyDerivatives found)
    {
        if (model.Family.IsLinear)
            return found.Score;
        var ofNoise = model.Size * found.ScoreNoise * found.ScoreNoise;
        var factor = Math.Max(0, 1 - ofNoise / EightLanes.Dot(found.Score, found.Score));
        return Array.ConvertAll(found.Score, value => factor * value);
    }

    // Otherwise the rows of a rare level would get ever longer, until the limits clip them all.
    private SymmetricMatrix KeepRareLevelsShort(SymmetricMatrix shape, Located located)
    {
        var least = located.Census.Variance / (RoomOfLevel * ChooseRoom(located));
        var inverse = shape.Apply(value => 1 / value);
        var added = new double[model.Size];
        foreach (var k in model.Indicators)
            added[k] = Math.Max(0, least - 1 / inverse.Rows[k][k]);
        return shape.Add(SymmetricMatrix.FromDiagonal(added));
    }
}
