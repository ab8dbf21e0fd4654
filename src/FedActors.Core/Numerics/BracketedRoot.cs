namespace FedActors.Core.Numerics;

/// <summary>
/// Finds the root of a monotone function within a bracket, using inverse quadratic interpolation where it is safe and
/// bisection otherwise. Source: Chandrupatla, Advances in Engineering Software 28 (1997).
/// </summary>
internal static class BracketedRoot
{
    /// <summary>
    /// Returns an argument at which <paramref name="function"/> is at most 0. Within a relative
    /// <paramref name="tolerance"/> of it, the function is above 0. The function was evaluated at the returned
    /// argument.
    /// </summary>
    /// <param name="function">Changes sign once between the ends.</param>
    /// <param name="above">An end where the function is above 0.</param>
    /// <param name="notAbove">An end where the function is at most 0. Either end can be the larger one.</param>
    /// <param name="tolerance">Relative, at least 1e-15.</param>
    public static double FindNonPositive(Func<double, double> function, double above, double notAbove, double tolerance)
    {
        var a = above;
        var b = notAbove;
        var fa = function(a);
        var fb = function(b);
        if (!(fa > 0) || !(fb <= 0))
            throw new ArgumentException(
                Invariant($"The function must be above 0 at {a} and at most 0 at {b}, but is {fa} and {fb}."));

        var t = 0.5;
        for (var evaluations = 0; Math.Abs(b - a) > tolerance * Math.Max(Math.Abs(a), Math.Abs(b))
            && evaluations < 300; evaluations++)
        {
            var x = a + t * (b - a);
            if (x == a || x == b)
                break;
            var fx = function(x);
            // c is the end that was replaced, or the one before it.
            var (c, fc) = fx > 0 == fa > 0 ? (a, fa) : (b, fb);
            if (fx > 0 != fa > 0)
                (b, fb) = (a, fa);
            a = x;
            fa = fx;

            var xi = (a - b) / (c - b);
            var phi = (fa - fb) / (fc - fb);
            t = phi * phi < xi && (1 - phi) * (1 - phi) < 1 - xi
                ? fa / (fb - fa) * (fc / (fb - fc)) + (c - a) / (b - a) * (fa / (fc - fa)) * (fb / (fc - fb))
                : 0.5;
            var min = Math.Min(0.5, tolerance * Math.Max(Math.Abs(a), Math.Abs(b)) / (2 * Math.Abs(b - a)));
            t = double.IsNaN(t) ? 0.5 : Math.Clamp(t, min, 1 - min);
        }
        return fa <= 0 ? a : b;
    }
}
