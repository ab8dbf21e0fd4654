namespace FedActors.Analyses.Regression;

/// <summary>The finding that says how sure the terms of a regression are.</summary>
/// <param name="Errors">The standard error of each term; 0 if there is none. Empty for a wide model.</param>
/// <param name="Distance">The most that one of Newton's steps would move a term, in the model's standard errors. For a
/// wide model, the step moves only one parameter.</param>
/// <param name="Aliased">See <see cref="Objective.FindAliased"/>.</param>
public sealed record Precision(RowCounts Counts, double[] Errors, double Distance, int[] Aliased)
{
    // In log odds or log hazard, for a scaled input. Newton's step for an indicator that separates is about 1 or more.
    private const double LongStep = 0.9;

    /// <summary>Cluster-robust errors need this many patients with an indicator, and as many without it.</summary>
    public const int EnoughPatients = 10;

    /// <summary>The patients minus the estimated parameters.</summary>
    public double DegreesOfFreedom { get; init; }

    /// <summary>Whether the errors are cluster-robust.</summary>
    public bool IsRobust { get; init; }

    /// <summary>The parameters that would move far, if there were no penalty and the fit went on.</summary>
    public int[] Restrained { get; init; } = [];

    /// <summary>The inputs without <see cref="EnoughPatients"/>.</summary>
    public int[] RareInputs { get; init; } = [];

    /// <param name="sums">At <paramref name="point"/>.</param>
    public static Precision Estimate(Objective objective, Contrast[] terms, double[] point, FitSums sums, int[] aliased)
    {
        var derivatives = sums.Derivatives;
        var free = objective.ListFree(aliased);
        var gradient = objective.Differentiate(point, derivatives);
        var dispersion = objective.EstimateDispersion(derivatives, free.Length);
        if (objective.IsWide)
        {
            var distances = free.Select(i => CountErrors(
                gradient[i], dispersion * (derivatives.ReadCurvature(i, i) + objective.ReadPenalty(i))));
            return new Precision(sums.Counts, [], distances.Append(0).Max(), aliased);
        }
        var covariance = new Covariance(objective, sums, aliased, dispersion);
        var step = covariance.Hessian.Solve(gradient);
        var errors = new double[terms.Length];
        var distance = 0.0;
        foreach (var (k, term) in terms.Index())
        {
            distance = Math.Max(distance, CountErrors(term.Apply(step), term.Apply(covariance.RelateByModel(term))));
            var variance = term.Apply(covariance.Relate(term));
            errors[k] = Math.Sqrt(Math.Max(0, variance));
        }
        return new Precision(sums.Counts, errors, distance, aliased)
        {
            DegreesOfFreedom = sums.Counts.Patients - free.Length,
            IsRobust = sums.ScoreProducts.Length > 0,
            Restrained = FindRestrained(objective with { L2 = 0 }, derivatives, aliased),
            RareInputs =
                [.. sums.SmallerSides.Index().Where(s => s.Item is > 0 and < EnoughPatients).Select(s => s.Index)],
        };
    }

    private static double CountErrors(double change, double variance) =>
        variance > 0 ? Math.Abs(change) / Math.Sqrt(variance) : 0;

    private static int[] FindRestrained(Objective plain, Derivatives sums, int[] aliased)
    {
        if (plain.IsQuadratic)
            return [];
        var step = plain.Factorise(sums, plain.ListFree(aliased)).Solve(sums.Gradient);
        return [.. Enumerable.Range(0, plain.Layout.Tensors[0].Length).Where(i => Math.Abs(step[i]) > LongStep)];
    }
}
