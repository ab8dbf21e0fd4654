//  The exact fit of a regression
//      Newton's method, or L-BFGS for a wide model. A step that raises the objective is halved. ExactFit.md explains
//      the rules for convergence and separation.
//  Source:   Nocedal, Wright, "Numerical Optimization", 2006, ch. 3; Boyd, Vandenberghe, "Convex Optimization", 2004,
//            9.5 (the decrement); Albert, Anderson, Biometrika 1984;71:1 (separation).
//  Repeats:  only the basic operations and square roots, in a fixed order. Every platform gives the same bits.

using FedActors.Core.Numerics;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Fits;

/// <summary>Finds the minimum of an objective from sums. It does not know where the sums come from.</summary>
/// <param name="mostSums">The fit is unfinished if it needs more.</param>
public sealed class Minimiser(Objective objective, int mostSums)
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
    private const double SmallestLoss = 1e-4;

    // In multiples of the objective. Newton's step promises twice the gain of a parabola.
    private const double LargestPromise = 2;

    private const int MostHalvings = 50;

    // In one search. Bisection is slow, so it must not use up the sums.
    private const int MostBisections = 6;

    private const int MostNewtonSums = 100;

    // One step solves a linear regression. Further steps only remove rounding errors.
    private const int MostQuadraticSums = 4;

    /// <summary>The search after one more sum.</summary>
    /// <param name="sums">At <see cref="Search.Propose"/>; null if a number was too large or not finite.</param>
    /// <exception cref="FaultException">FA-4063, FA-2006: the first sum cannot be used.</exception>
    public Search Advance(Search search, Derivatives? sums)
    {
        if (search.Sums == 0)
            search = Survey(search, sums);
        search = search with { Sums = search.Sums + 1 };
        var next = TryAccept(search, sums) ?? Halve(search);
        var limit = objective.IsWide ? mostSums : Math.Min(mostSums, MostNewtonSums);
        if (next.Status == FitStatus.Running && (next.Sums >= limit || next.Halvings > MostHalvings))
            next = next with { Status = FitStatus.Unfinished };
        return next.Status == FitStatus.Running ? next : next with { History = [] };
    }

    private Search Survey(Search search, Derivatives? sums)
    {
        if (sums is null)
            throw RefuseScale("large");
        if (sums.Rows == 0)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital, "No patient is left to train on.",
                "job.target", "Check the job's filter, and that the target has values."));
        double[] curvatures = [.. search.Point.Select((_, i) => sums.ReadCurvature(i, i))];
        if (curvatures.Append(sums.Loss).Any(number => number > 0 && number < WideNumbers.SmallestExact))
            throw RefuseScale("small");
        return search with
        {
            FirstCurvatures = curvatures,
            FirstValue = sums.Loss,
            MeanLoss = sums.Loss / sums.Rows,
            Aliased = objective.FindAliased(sums),
        };
    }

    private static Search Halve(Search search) => Shorten(search, 0.5) with { Halvings = search.Halvings + 1 };

    private static Search Shorten(Search search, double factor) =>
        search with { Step = Array.ConvertAll(search.Step, step => step * factor) };

    // Null if the step was too long.
    private Search? TryAccept(Search search, Derivatives? sums)
    {
        if (sums is null)
            return null;
        var point = search.Propose();
        var value = objective.Evaluate(point, sums);
        var canOvershoot = objective.IsWide || !objective.IsQuadratic;
        // The loss of a perfect fit is only a rounding error of its terms.
        var size = Math.Max(Math.Abs(search.Value), SmallestLoss * search.FirstValue);
        if (canOvershoot && value > search.Value + RoundingError * size)
            return null;
        var gradient = objective.Differentiate(point, sums);
        var moved = search with
        {
            Point = point,
            Value = value,
            MeanLoss = sums.Loss / sums.Rows,
            Gradient = gradient,
            Halvings = 0,
            History = objective.IsWide ? Lbfgs.Remember(search, gradient) : [],
        };
        var next = objective.IsWide ? PlanLbfgsStep(moved, sums) : PlanNewtonStep(moved, sums);
        if (!canOvershoot || next is not { Status: FitStatus.Running })
            return next;
        if (search.Sums == 1)
            return LimitFirstStep(next);
        return objective.IsWide ? LimitGrowth(next) : LimitReturn(next, search.Step);
    }

    // With a rare outcome, the first step can be a thousand times too long, and would set off the hospitals'
    // tripwires. Such a step promises to gain far more than the whole loss.
    private static Search LimitFirstStep(Search search)
    {
        var promise = Math.Abs(EightLanes.Dot(search.Gradient, search.Step));
        var most = LargestPromise * search.Value;
        // An objective below 0, as Firth's can be, bounds no gain.
        return promise > most && most > 0 ? Shorten(search, most / promise) : search;
    }

    // Where a curvature is nearly lost, L-BFGS can leap in any direction.
    private static Search LimitGrowth(Search search)
    {
        var length = Math.Sqrt(Multiply(search, search.Step, search.Step));
        var most = Math.Sqrt(Multiply(search, search.Point, search.Point)) / 2;
        return length > most && most > 0 ? Shorten(search, most / length) : search;
    }

    // Beyond a minimum, the loss can be nearly straight. Newton's step back is then far too long, so the search
    // bisects until that step is short again.
    private static Search LimitReturn(Search search, double[] last)
    {
        var length = Math.Sqrt(Multiply(search, search.Step, search.Step));
        var lastLength = Math.Sqrt(Multiply(search, last, last));
        var turnsBack = Multiply(search, search.Step, last) < 0;
        var radius = turnsBack && length > lastLength ? lastLength / 2 : search.Radius;
        if (radius == 0 || length <= radius || search.Bisections == MostBisections)
            return search with { Radius = 0 };
        return Shorten(search, radius / length) with { Radius = radius, Bisections = search.Bisections + 1 };
    }

    // The dot product in the scale of the first Hessian's diagonal.
    private static double Multiply(Search search, double[] one, double[] other) =>
        search.FirstCurvatures.Select((curvature, i) => Math.Abs(curvature) * one[i] * other[i]).Sum();

    private Search? PlanNewtonStep(Search search, Derivatives sums)
    {
        var free = objective.ListFree(search.Aliased);
        var hessian = objective.Factorise(sums, free);
        // The step has led so far out that rounding hides the curvature.
        if (free.Except(search.Aliased).Except(hessian.Kept).Any())
            return null;
        var next = Aim(search, hessian.Solve(Array.ConvertAll(search.Gradient, slope => -slope)), sums);
        if (objective.IsQuadratic)
            return next.Decrement < NewtonTolerance || next.Sums >= MostQuadraticSums ? Converge(next) : next;
        if (objective.Shape == LossShape.Bounded)
            return next.Decrement < FirthTolerance ? Converge(next) : next;
        var moving = Array.FindAll(free, i =>
            objective.ReadPenalty(i) == 0 && Math.Abs(next.Step[i]) * Math.Sqrt(next.FirstCurvatures[i]) > LongStep);
        if (moving.Length == 0)
            return next.Decrement < NewtonTolerance ? Converge(next) : next;
        // Near a minimum, each step squares the decrement. Under separation, each step only divides it by e.
        var isSlow = next.Decrement >= search.Decrement / 10;
        return isSlow && HasSettled(next) ? next with { Status = FitStatus.Separated, Separated = moving } : next;
    }

    private Search PlanLbfgsStep(Search search, Derivatives sums)
    {
        var inverse = new double[search.Point.Length];
        var flat = new List<int>();
        foreach (var i in objective.ListFree(search.Aliased))
        {
            var least = LostCurvature * search.FirstCurvatures[i];
            inverse[i] = 1 / (Math.Max(sums.ReadCurvature(i, i), least) + objective.ReadPenalty(i));
            if (objective.ReadPenalty(i) == 0 && sums.ReadCurvature(i, i) < least)
                flat.Add(i);
        }
        var step = Lbfgs.ChooseStep(search.History, search.Gradient, inverse);
        var next = Aim(search, step, sums) with { Separated = [.. flat] };
        // The decrement is only an estimate here, so two in a row must be small.
        if (Math.Max(search.Decrement, next.Decrement) < LbfgsTolerance)
            return flat.Count > 0 ? next with { Status = FitStatus.Separated } : Converge(next);
        return next;
    }

    private Search Aim(Search search, double[] step, Derivatives sums)
    {
        var gain = Math.Abs(EightLanes.Dot(search.Gradient, step));
        // A perfect linear fit has no errors that could measure a step.
        var least = RoundingError * search.FirstValue / sums.Rows;
        var variance = objective.IsQuadratic ? 2 * sums.Loss / Math.Max(1, sums.Rows) : 1;
        var dispersion = Math.Max(least, variance);
        return search with { Step = step, Decrement = gain == 0 ? 0 : gain / dispersion };
    }

    private static bool HasSettled(Search search) => search.Decrement < SettledGain * (search.Value + 1);

    private static Search Converge(Search search) =>
        search with { Point = search.Propose(), Status = FitStatus.Converged };

    /// <summary>FA-4063.</summary>
    public static FaultException RefuseScale(string size) => new(new Fault(AnalysisFaults.ScaleUnusable,
        $"After scaling, an input or the target is too {size} for an exact sum.", "job.inputs",
        "Use other units, as in I(count / 1e9). Check the offset, and any centre and scale of the target."));
}
