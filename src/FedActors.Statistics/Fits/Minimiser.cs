//  The exact fit of a regression
//      Newton's method, or L-BFGS for a wide model. A step that raises the objective is halved. ExactFit.md explains
//      the rules for convergence and separation.
//  Source:   Nocedal, Wright, "Numerical Optimization", 2006, ch. 3; Boyd, Vandenberghe, "Convex Optimization", 2004,
//            9.5 (the decrement); Albert, Anderson, Biometrika 1984;71:1 (separation).
//  Repeats:  only the basic operations and square roots, in a fixed order. Every platform gives the same bits.

using FedActors.Core.Numerics;
using FedActors.Core.Quantization;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Fits;

/// <summary>Finds the minimum of an objective from sums. It does not know where the sums come from.</summary>
/// <param name="maxSums">The fit is unfinished if it needs more.</param>
public sealed class Minimiser(Objective objective, int maxSums)
{
    // Squared lengths of the last step, in standard errors.
    private const double NewtonTolerance = 1e-13, FirthTolerance = 1e-15, LbfgsTolerance = 1e-10;

    // Relative to the objective.
    private const double RoundingError = 1e-11, SettledDecrement = 1e-9;

    // In the scale of the first Hessian. A step of a separated parameter has about 0.5 or more.
    private const double LongStep = 0.01;

    // Relative to the initial curvature. Below it, the model is certain about all patients with this input.
    private const double LostCurvature = 1e-6;

    // Relative to the initial objective.
    private const double MinLoss = 1e-4;

    // Relative to the objective. The product of gradient and Newton step is twice the decrease of the quadratic model.
    private const double MaxPredictedDecrease = 2;

    private const int MaxHalvings = 50;

    // In one search. Bisection is slow, so it must not use up the sums.
    private const int MaxBisections = 6;

    private const int MaxNewtonSums = 100;

    // One step solves a linear regression. Further steps only remove rounding errors.
    private const int MaxQuadraticSums = 4;

    /// <summary>Returns the state after one more iteration, which takes one secure sum.</summary>
    /// <param name="sums">At <see cref="MinimiserState.Propose"/>; null if a number was too large or not
    /// finite.</param>
    /// <exception cref="FaultException">FA-4063, FA-2006: the first sum cannot be used.</exception>
    public MinimiserState Advance(MinimiserState state, Derivatives? sums)
    {
        if (state.Sums == 0)
            state = Initialize(state, sums);
        state = state with { Sums = state.Sums + 1 };
        var next = TryAccept(state, sums) ?? HalveStep(state);
        var limit = objective.IsWide ? maxSums : Math.Min(maxSums, MaxNewtonSums);
        if (next.Status == FitStatus.Running && (next.Sums >= limit || next.Halvings > MaxHalvings))
            next = next with { Status = FitStatus.Unfinished };
        return next.Status == FitStatus.Running ? next : next with { History = [] };
    }

    private MinimiserState Initialize(MinimiserState state, Derivatives? sums)
    {
        if (sums is null)
            throw CreateScaleFault("large");
        if (sums.Rows == 0)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital, "No patients are left to train on.",
                "job.target", "Check the job's filter, and that the target has values."));
        double[] curvatures = [.. state.Point.Select((_, i) => sums.ReadCurvature(i, i))];
        if (curvatures.Append(sums.Loss).Any(number => number > 0 && number < MultiWordEncoding.MinExact))
            throw CreateScaleFault("small");
        return state with
        {
            FirstCurvatures = curvatures,
            FirstValue = sums.Loss,
            MeanLoss = sums.Loss / sums.Rows,
            Aliased = objective.FindAliased(sums),
        };
    }

    private static MinimiserState HalveStep(MinimiserState state) =>
        ScaleStep(state, 0.5) with { Halvings = state.Halvings + 1 };

    private static MinimiserState ScaleStep(MinimiserState state, double factor) =>
        state with { Step = Array.ConvertAll(state.Step, step => step * factor) };

    // Null if the step was too long.
    private MinimiserState? TryAccept(MinimiserState state, Derivatives? sums)
    {
        if (sums is null)
            return null;
        var point = state.Propose();
        var value = objective.Evaluate(point, sums);
        var canOvershoot = objective.IsWide || !objective.IsQuadratic;
        // The loss of a perfect fit is only a rounding error of its terms.
        var size = Math.Max(Math.Abs(state.Value), MinLoss * state.FirstValue);
        if (canOvershoot && value > state.Value + RoundingError * size)
            return null;
        var gradient = objective.Differentiate(point, sums);
        var moved = state with
        {
            Point = point,
            Value = value,
            MeanLoss = sums.Loss / sums.Rows,
            Gradient = gradient,
            Halvings = 0,
            History = objective.IsWide ? Lbfgs.Remember(state, gradient) : [],
        };
        var next = objective.IsWide ? PlanLbfgsStep(moved, sums) : PlanNewtonStep(moved, sums);
        if (!canOvershoot || next is not { Status: FitStatus.Running })
            return next;
        if (state.Sums == 1)
            return LimitFirstStep(next);
        return objective.IsWide ? LimitGrowth(next) : LimitReversal(next, state.Step);
    }

    // Shortens a first step whose predicted decrease far exceeds the whole loss. With a rare outcome, that step can be
    // a thousand times too long, and would trigger the hospitals' manipulation checks.
    private static MinimiserState LimitFirstStep(MinimiserState state)
    {
        var predictedDecrease = Math.Abs(DeterministicSum.Dot(state.Gradient, state.Step));
        var max = MaxPredictedDecrease * state.Value;
        // An objective below 0, as Firth's can be, bounds no gain.
        return predictedDecrease > max && max > 0 ? ScaleStep(state, max / predictedDecrease) : state;
    }

    // Limits an L-BFGS step to half the norm of the parameters. Where the curvature is nearly 0, the step is
    // unreliable.
    private static MinimiserState LimitGrowth(MinimiserState state)
    {
        var length = Math.Sqrt(ScaledDot(state, state.Step, state.Step));
        var max = Math.Sqrt(ScaledDot(state, state.Point, state.Point)) / 2;
        return length > max && max > 0 ? ScaleStep(state, max / length) : state;
    }

    // Applies a trust radius when a step reverses the last one and is longer. Past a minimum the loss can be nearly
    // linear, so that the Newton step overshoots. The search bisects until that step is short again.
    private static MinimiserState LimitReversal(MinimiserState state, double[] last)
    {
        var length = Math.Sqrt(ScaledDot(state, state.Step, state.Step));
        var lastLength = Math.Sqrt(ScaledDot(state, last, last));
        var turnsBack = ScaledDot(state, state.Step, last) < 0;
        var radius = turnsBack && length > lastLength ? lastLength / 2 : state.Radius;
        if (radius == 0 || length <= radius || state.Bisections == MaxBisections)
            return state with { Radius = 0 };
        return ScaleStep(state, radius / length) with { Radius = radius, Bisections = state.Bisections + 1 };
    }

    // The dot product in the scale of the first Hessian's diagonal.
    private static double ScaledDot(MinimiserState state, double[] item, double[] other) =>
        state.FirstCurvatures.Select((curvature, i) => Math.Abs(curvature) * item[i] * other[i]).Sum();

    private MinimiserState? PlanNewtonStep(MinimiserState state, Derivatives sums)
    {
        var free = objective.ListFree(state.Aliased);
        var hessian = objective.Factorise(sums, free);
        // The step has led so far out that rounding hides the curvature.
        if (free.Except(state.Aliased).Except(hessian.Kept).Any())
            return null;
        var next = WithStep(state, hessian.Solve(Array.ConvertAll(state.Gradient, slope => -slope)), sums);
        if (objective.IsQuadratic)
            return next.Decrement < NewtonTolerance || next.Sums >= MaxQuadraticSums ? MarkConverged(next) : next;
        if (objective.Shape == LossShape.Bounded)
            return next.Decrement < FirthTolerance ? MarkConverged(next) : next;
        var divergingParameters = Array.FindAll(free, i =>
            objective.ReadPenalty(i) == 0 && Math.Abs(next.Step[i]) * Math.Sqrt(next.FirstCurvatures[i]) > LongStep);
        if (divergingParameters.Length == 0)
            return next.Decrement < NewtonTolerance ? MarkConverged(next) : next;
        // Near a minimum, each step squares the decrement. Under separation, each step only divides it by e.
        var isSlow = next.Decrement >= state.Decrement / 10;
        return isSlow && HasSettled(next)
            ? next with { Status = FitStatus.Separated, Separated = divergingParameters }
            : next;
    }

    private MinimiserState PlanLbfgsStep(MinimiserState state, Derivatives sums)
    {
        var inverseDiagonal = new double[state.Point.Length];
        var flatParameters = new List<int>();
        foreach (var i in objective.ListFree(state.Aliased))
        {
            var min = LostCurvature * state.FirstCurvatures[i];
            inverseDiagonal[i] = 1 / (Math.Max(sums.ReadCurvature(i, i), min) + objective.ReadPenalty(i));
            if (objective.ReadPenalty(i) == 0 && sums.ReadCurvature(i, i) < min)
                flatParameters.Add(i);
        }
        var step = Lbfgs.ChooseStep(state.History, state.Gradient, inverseDiagonal);
        var next = WithStep(state, step, sums) with { Separated = [.. flatParameters] };
        // The decrement is only an estimate here, so two in a row must be small.
        if (Math.Max(state.Decrement, next.Decrement) < LbfgsTolerance)
            return flatParameters.Count > 0 ? next with { Status = FitStatus.Separated } : MarkConverged(next);
        return next;
    }

    private MinimiserState WithStep(MinimiserState state, double[] step, Derivatives sums)
    {
        var gain = Math.Abs(DeterministicSum.Dot(state.Gradient, step));
        // A perfect linear fit has no errors that could measure a step.
        var min = RoundingError * state.FirstValue / sums.Rows;
        var variance = objective.IsQuadratic ? 2 * sums.Loss / Math.Max(1, sums.Rows) : 1;
        var dispersion = Math.Max(min, variance);
        return state with { Step = step, Decrement = gain == 0 ? 0 : gain / dispersion };
    }

    private static bool HasSettled(MinimiserState state) =>
        state.Decrement < SettledDecrement * (state.Value + 1);

    private static MinimiserState MarkConverged(MinimiserState state) =>
        state with { Point = state.Propose(), Status = FitStatus.Converged };

    /// <summary>FA-4063.</summary>
    public static FaultException CreateScaleFault(string size) => new(new Fault(AnalysisFaults.ScaleUnusable,
        $"After scaling, an input or the target is too {size} for an exact sum.", "job.inputs",
        "Use different units, as in I(count / 1e9). Check the offset, and any centre and scale of the target."));
}
