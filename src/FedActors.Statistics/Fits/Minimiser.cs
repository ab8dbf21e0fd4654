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

    // Shares of the objective.
    private const double RoundingError = 1e-11, SettledGain = 1e-9;

    // In the scale of the first Hessian. A step of a separated parameter has about 0.5 or more.
    private const double LongStep = 0.01;

    // Share of a parameter's first curvature. Below it, the model is certain about all patients with this input.
    private const double LostCurvature = 1e-6;

    // Share of the first objective.
    private const double MinLoss = 1e-4;

    // In multiples of the objective. Newton's step promises twice the gain of a parabola.
    private const double MaxPromise = 2;

    private const int MaxHalvings = 50;

    // In one search. Bisection is slow, so it must not use up the sums.
    private const int MaxBisections = 6;

    private const int MaxNewtonSums = 100;

    // One step solves a linear regression. Further steps only remove rounding errors.
    private const int MaxQuadraticSums = 4;

    /// <summary>The search after one more sum.</summary>
    /// <param name="sums">At <see cref="MinimiserState.Propose"/>; null if a number was too large or not
    /// finite.</param>
    /// <exception cref="FaultException">FA-4063, FA-2006: the first sum cannot be used.</exception>
    public MinimiserState Advance(MinimiserState minimiser, Derivatives? sums)
    {
        if (minimiser.Sums == 0)
            minimiser = Survey(minimiser, sums);
        minimiser = minimiser with { Sums = minimiser.Sums + 1 };
        var next = TryAccept(minimiser, sums) ?? Halve(minimiser);
        var limit = objective.IsWide ? maxSums : Math.Min(maxSums, MaxNewtonSums);
        if (next.Status == FitStatus.Running && (next.Sums >= limit || next.Halvings > MaxHalvings))
            next = next with { Status = FitStatus.Unfinished };
        return next.Status == FitStatus.Running ? next : next with { History = [] };
    }

    private MinimiserState Survey(MinimiserState minimiser, Derivatives? sums)
    {
        if (sums is null)
            throw RefuseScale("large");
        if (sums.Rows == 0)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital, "No patient is left to train on.",
                "job.target", "Check the job's filter, and that the target has values."));
        double[] curvatures = [.. minimiser.Point.Select((_, i) => sums.ReadCurvature(i, i))];
        if (curvatures.Append(sums.Loss).Any(number => number > 0 && number < MultiWordEncoding.MinExact))
            throw RefuseScale("small");
        return minimiser with
        {
            FirstCurvatures = curvatures,
            FirstValue = sums.Loss,
            MeanLoss = sums.Loss / sums.Rows,
            Aliased = objective.FindAliased(sums),
        };
    }

    private static MinimiserState Halve(MinimiserState minimiser) =>
        Shorten(minimiser, 0.5) with { Halvings = minimiser.Halvings + 1 };

    private static MinimiserState Shorten(MinimiserState minimiser, double factor) =>
        minimiser with { Step = Array.ConvertAll(minimiser.Step, step => step * factor) };

    // Null if the step was too long.
    private MinimiserState? TryAccept(MinimiserState minimiser, Derivatives? sums)
    {
        if (sums is null)
            return null;
        var point = minimiser.Propose();
        var value = objective.Evaluate(point, sums);
        var canOvershoot = objective.IsWide || !objective.IsQuadratic;
        // The loss of a perfect fit is only a rounding error of its terms.
        var size = Math.Max(Math.Abs(minimiser.Value), MinLoss * minimiser.FirstValue);
        if (canOvershoot && value > minimiser.Value + RoundingError * size)
            return null;
        var gradient = objective.Differentiate(point, sums);
        var moved = minimiser with
        {
            Point = point,
            Value = value,
            MeanLoss = sums.Loss / sums.Rows,
            Gradient = gradient,
            Halvings = 0,
            History = objective.IsWide ? Lbfgs.Remember(minimiser, gradient) : [],
        };
        var next = objective.IsWide ? PlanLbfgsStep(moved, sums) : PlanNewtonStep(moved, sums);
        if (!canOvershoot || next is not { Status: FitStatus.Running })
            return next;
        if (minimiser.Sums == 1)
            return LimitFirstStep(next);
        return objective.IsWide ? LimitGrowth(next) : LimitReturn(next, minimiser.Step);
    }

    // With a rare outcome, the first step can be a thousand times too long, and would set off the hospitals'
    // tripwires. Such a step promises to gain far more than the whole loss.
    private static MinimiserState LimitFirstStep(MinimiserState minimiser)
    {
        var promise = Math.Abs(DeterministicSum.Dot(minimiser.Gradient, minimiser.Step));
        var max = MaxPromise * minimiser.Value;
        // An objective below 0, as Firth's can be, bounds no gain.
        return promise > max && max > 0 ? Shorten(minimiser, max / promise) : minimiser;
    }

    // Where a curvature is nearly lost, L-BFGS can leap in any direction.
    private static MinimiserState LimitGrowth(MinimiserState minimiser)
    {
        var length = Math.Sqrt(Multiply(minimiser, minimiser.Step, minimiser.Step));
        var max = Math.Sqrt(Multiply(minimiser, minimiser.Point, minimiser.Point)) / 2;
        return length > max && max > 0 ? Shorten(minimiser, max / length) : minimiser;
    }

    // Beyond a minimum, the loss can be nearly straight. Newton's step back is then far too long, so the search
    // bisects until that step is short again.
    private static MinimiserState LimitReturn(MinimiserState minimiser, double[] last)
    {
        var length = Math.Sqrt(Multiply(minimiser, minimiser.Step, minimiser.Step));
        var lastLength = Math.Sqrt(Multiply(minimiser, last, last));
        var turnsBack = Multiply(minimiser, minimiser.Step, last) < 0;
        var radius = turnsBack && length > lastLength ? lastLength / 2 : minimiser.Radius;
        if (radius == 0 || length <= radius || minimiser.Bisections == MaxBisections)
            return minimiser with { Radius = 0 };
        return Shorten(minimiser, radius / length) with { Radius = radius, Bisections = minimiser.Bisections + 1 };
    }

    // The dot product in the scale of the first Hessian's diagonal.
    private static double Multiply(MinimiserState minimiser, double[] one, double[] other) =>
        minimiser.FirstCurvatures.Select((curvature, i) => Math.Abs(curvature) * one[i] * other[i]).Sum();

    private MinimiserState? PlanNewtonStep(MinimiserState minimiser, Derivatives sums)
    {
        var free = objective.ListFree(minimiser.Aliased);
        var hessian = objective.Factorise(sums, free);
        // The step has led so far out that rounding hides the curvature.
        if (free.Except(minimiser.Aliased).Except(hessian.Kept).Any())
            return null;
        var next = Aim(minimiser, hessian.Solve(Array.ConvertAll(minimiser.Gradient, slope => -slope)), sums);
        if (objective.IsQuadratic)
            return next.Decrement < NewtonTolerance || next.Sums >= MaxQuadraticSums ? Converge(next) : next;
        if (objective.Shape == LossShape.Bounded)
            return next.Decrement < FirthTolerance ? Converge(next) : next;
        var moving = Array.FindAll(free, i =>
            objective.ReadPenalty(i) == 0 && Math.Abs(next.Step[i]) * Math.Sqrt(next.FirstCurvatures[i]) > LongStep);
        if (moving.Length == 0)
            return next.Decrement < NewtonTolerance ? Converge(next) : next;
        // Near a minimum, each step squares the decrement. Under separation, each step only divides it by e.
        var isSlow = next.Decrement >= minimiser.Decrement / 10;
        return isSlow && HasSettled(next) ? next with { Status = FitStatus.Separated, Separated = moving } : next;
    }

    private MinimiserState PlanLbfgsStep(MinimiserState minimiser, Derivatives sums)
    {
        var inverse = new double[minimiser.Point.Length];
        var flat = new List<int>();
        foreach (var i in objective.ListFree(minimiser.Aliased))
        {
            var min = LostCurvature * minimiser.FirstCurvatures[i];
            inverse[i] = 1 / (Math.Max(sums.ReadCurvature(i, i), min) + objective.ReadPenalty(i));
            if (objective.ReadPenalty(i) == 0 && sums.ReadCurvature(i, i) < min)
                flat.Add(i);
        }
        var step = Lbfgs.ChooseStep(minimiser.History, minimiser.Gradient, inverse);
        var next = Aim(minimiser, step, sums) with { Separated = [.. flat] };
        // The decrement is only an estimate here, so two in a row must be small.
        if (Math.Max(minimiser.Decrement, next.Decrement) < LbfgsTolerance)
            return flat.Count > 0 ? next with { Status = FitStatus.Separated } : Converge(next);
        return next;
    }

    private MinimiserState Aim(MinimiserState minimiser, double[] step, Derivatives sums)
    {
        var gain = Math.Abs(DeterministicSum.Dot(minimiser.Gradient, step));
        // A perfect linear fit has no errors that could measure a step.
        var min = RoundingError * minimiser.FirstValue / sums.Rows;
        var variance = objective.IsQuadratic ? 2 * sums.Loss / Math.Max(1, sums.Rows) : 1;
        var dispersion = Math.Max(min, variance);
        return minimiser with { Step = step, Decrement = gain == 0 ? 0 : gain / dispersion };
    }

    private static bool HasSettled(MinimiserState minimiser) =>
        minimiser.Decrement < SettledGain * (minimiser.Value + 1);

    private static MinimiserState Converge(MinimiserState minimiser) =>
        minimiser with { Point = minimiser.Propose(), Status = FitStatus.Converged };

    /// <summary>FA-4063.</summary>
    public static FaultException RefuseScale(string size) => new(new Fault(AnalysisFaults.ScaleUnusable,
        $"After scaling, an input or the target is too {size} for an exact sum.", "job.inputs",
        "Use other units, as in I(count / 1e9). Check the offset, and any centre and scale of the target."));
}
