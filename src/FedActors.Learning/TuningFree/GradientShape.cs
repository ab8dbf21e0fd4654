//  The gradients of a program
//      The node cannot centre a script's inputs. But inputs that are not centred give all gradients nearly the same
//      direction, up to its sign. That direction would use up the clip, so it is damped. This equals centring.
//  Direction: two steps of a power iteration. Each patient adds her normalised gradient, turned towards the last guess.
//  Lengths:  along and across the direction. A mean of logarithms finds their size, and a plain mean refines it.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Numerics;
using FedActors.Tables.Numerics;

namespace FedActors.Learning.TuningFree;

/// <summary>The next sum that a <see cref="GradientShape"/> needs.</summary>
internal enum ShapeStage { RoughDirection, Direction, Size, Lengths, Done }

/// <summary>The preconditioner of a program, as far as noisy sums have measured it.</summary>
/// <param name="Direction">Of the length 1. Empty if the noise would drown it.</param>
[StatePart("gradient-shape")]
internal sealed record GradientShape(ShapeStage Stage, double[] Direction) : IPreconditioner
{
    // The first mean finds lengths from 2^-12 to 2^12. The second one cuts at 6 times the first.
    private const double LogReach = 12 * 0.6931471805599453;
    private const double Reach = 6;

    // Two numbers from -1 to 1 with this weight have a length of at most 1. The first pair leaves room for a count.
    private const double Half = 0.7;
    private const double BesideCount = 0.9;
    private const double CountWeight = 0.45;

    // After the damping, a gradient is this share as long along the direction as across it.
    private const double KeptShare = 0.4;

    /// <summary>The mean length of a gradient along the direction.</summary>
    public double Along { get; init; } = 1;

    /// <summary>The mean length of the rest.</summary>
    public double Across { get; init; } = 1;

    /// <summary>The share of the patients that give a gradient, at most.</summary>
    public double Answering { get; init; } = 1;

    /// <summary>The numbers in the next sum.</summary>
    public int Length => Stage switch
    {
        ShapeStage.Size => 3,
        ShapeStage.Lengths => 2,
        _ => Direction.Length,
    };

    private double Weight => Stage == ShapeStage.Size ? BesideCount * Half : Half;

    private double Damping => Direction.Length > 0 ? Math.Min(1, KeptShare * Across / Along) : 1;

    // A residual of 1/2 times this length gives a typical gradient.
    private double Scale => 2 * Math.Sqrt(Across * Across + Damping * Damping * Along * Along);

    /// <summary>Begins with a direction that has no pattern.</summary>
    /// <param name="weights">0 leaves the direction out.</param>
    public static GradientShape Begin(int weights)
    {
        var random = new SplitMix64(1);
        double[] guess = [.. Enumerable.Range(0, weights).Select(_ => random.NextUniform() - 0.5)];
        return weights > 1 ? new(ShapeStage.RoughDirection, Normalise(guess)) : new(ShapeStage.Size, []);
    }

    /// <summary>Writes what a patient adds to the next sum, before the clip. A failed patient adds nothing.</summary>
    public void Describe(ReadOnlySpan<double> gradient, Span<double> vector)
    {
        var square = EightLanes.Dot(gradient, gradient);
        if (square == 0)
            return;
        var along = MeasureAlong(gradient);
        if (Stage < ShapeStage.Size)
        {
            TensorPrimitives.Multiply(gradient, Math.CopySign(1 / Math.Sqrt(square), along), vector);
            return;
        }
        vector[0] = Describe(Math.Abs(along), Along);
        vector[1] = Describe(Math.Sqrt(Math.Max(0, square - along * along)), Across);
        if (Stage == ShapeStage.Size)
            vector[2] = CountWeight;
    }

    /// <summary>The shape after its next sum.</summary>
    public GradientShape Update(NoisyMeans means)
    {
        var next = this with { Stage = Stage + 1 };
        if (Stage < ShapeStage.Size)
            return next with { Direction = Normalise(means.Values) };
        var plain = new NoisyMeans(Array.ConvertAll(means.Values, mean => mean / Weight), means.Noise / Weight);
        if (Stage == ShapeStage.Size)
            next = next with { Answering = (means.Values[2] + 3 * means.Noise) / CountWeight };
        return next with { Along = ReadLength(plain, 0, Along), Across = ReadLength(plain, 1, Across) };
    }

    public IQuestion CreateQuestion(TrainingJob job, State state, Func<double[]> point, double clip) =>
        ScriptQuestion.AboutGradients(job, state, job.Model.Layout.Length, point, (gradient, vector) =>
        {
            TensorPrimitives.Divide(gradient, clip, vector);
            MapBack(vector);
        });

    // P is symmetric.
    public void MapBack(Span<double> vector)
    {
        if (Direction.Length > 0)
            TensorPrimitives.MultiplyAdd(Direction, (Damping - 1) * MeasureAlong(vector), vector, vector);
        TensorPrimitives.Divide(vector, Scale, vector);
    }

    private static double[] Normalise(double[] vector)
    {
        var length = Math.Sqrt(EightLanes.Dot(vector, vector));
        return length > 0 ? Array.ConvertAll(vector, value => value / length) : vector;
    }

    private double MeasureAlong(ReadOnlySpan<double> vector) =>
        Direction.Length > 0 ? EightLanes.Dot(vector, Direction) : 0;

    private double Describe(double length, double guess)
    {
        var value = Stage == ShapeStage.Size ? Math.Log(length) / LogReach : length / (Reach * guess);
        return Weight * Math.Clamp(value, -1, 1);
    }

    private double ReadLength(NoisyMeans means, int index, double guess) => Stage == ShapeStage.Size
        ? PortableMath.Exp(LogReach * Math.Clamp(means.Values[index], -1, 1))
        : Reach * guess * means.ReadShare(index);
}
