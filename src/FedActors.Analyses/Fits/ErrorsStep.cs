using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Tables;
using FedActors.Core.Numerics;

namespace FedActors.Analyses.Fits;

/// <summary>The sums at the estimates.</summary>
/// <param name="Sums">They have products of scores if the errors are robust.</param>
internal sealed record FinalSums(FitSums Sums)
{
    public GlmTotals? Glm { get; init; }

    public TimeTrend? Trend { get; init; }

    /// <summary>For each input of a training with robust errors: the patients who have the indicator or those who
    /// lack it, whichever are fewer.</summary>
    public double[] SmallerSides { get; init; } = [];
}

/// <param name="ScoreProducts">See <see cref="SecondOrderModel.SumScoreProducts"/>. Empty unless the errors are robust.
/// </param>
internal sealed record FitSums(Derivatives Derivatives, double[] ScoreProducts);

/// <summary>What a generalised linear model needs for its deviances and its checks. Each sum has the rows' weights.
/// </summary>
/// <param name="Hospitals">Those with a row.</param>
/// <param name="NullLoss">The loss of a model without terms.</param>
/// <param name="Saturated">The log-likelihood of a perfect prediction.</param>
/// <param name="Pearson">Pearson's chi-square.</param>
/// <param name="ExcessVariance">The sum of (outcome - mean)² - outcome.</param>
internal sealed record GlmTotals(
    double Hospitals, double NullLoss, double Saturated, double Pearson, double ExcessVariance, double SquaredMeans)
{
    public const int Length = 6;
}

/// <summary>The sums of a Cox model's test of proportional hazards. Each event counts with g = log(time).</summary>
/// <param name="EventsAtZero">Events whose time has no logarithm.</param>
/// <param name="SecondHessian">With g² instead of g.</param>
internal sealed record TimeTrend(double EventsAtZero, double[] Gradient, double[] Hessian, double[] SecondHessian);

/// <summary>The last sum of a fit.</summary>
internal sealed class ErrorsStep(FitMethod method, Fit fit) : IFitStep
{
    public int Length => ExtrasAt + Extras;

    private int Triangle => PackedUpper.Length(method.Parameters);

    private int ProductsAt => RowCounts.Length + Derivatives.Measure(method.Parameters);

    private int ExtrasAt => ProductsAt + (Errors == StandardErrors.Model ? 0 : Triangle);

    private int Extras => method switch
    {
        { Model: { } model } => Errors == StandardErrors.Model ? 0 : 2 * model.Features,
        { Likelihood: not null } => 0,
        { IsCox: true } => 1 + method.Columns + 2 * Triangle,
        _ => GlmTotals.Length,
    };

    private StandardErrors Errors { get; } = method.ChooseErrors(fit);

    private double[] Point => fit.Search!.Point;

    private bool IsGiven => fit.Search!.Status == FitStatus.Given;

    public double[] Sum(PatientTable rows)
    {
        if (rows.Rows == 0)
            return new double[Length];
        var prepared = method.Prepare(rows, fit, Point);
        return
        [
            .. RowCounts.Count(rows).ToNumbers(),
            .. method.Differentiate(prepared, fit, Point).ToNumbers(),
            .. SumScoreProducts(prepared),
            .. SumExtras(rows, prepared),
        ];
    }

    public Fit Update(double[]? totals)
    {
        var next = fit with { Stage = FitStage.Finished };
        // A training keeps its model, even if nothing can be said about it.
        if (totals is null)
            return IsGiven ? next : throw Minimiser.RefuseScale("large");
        next = next with { Counts = RowCounts.Read(totals) };
        if (method.ChooseErrors(next) != Errors)
            return next with { Stage = FitStage.Errors };
        var derivatives = Derivatives.Read(totals.AsSpan(RowCounts.Length), method.Parameters);
        var sums = new FitSums(derivatives, totals[ProductsAt..ExtrasAt]);
        next = next with { Final = ReadExtras(new FinalSums(sums), totals[ExtrasAt..]) };
        if (IsGiven)
            return next with { Search = fit.Search! with { Aliased = method.Objective.FindAliased(derivatives) } };
        return method.IsNegativeBinomial && fit.FirstTheta == 0 ? ThetaStep.Begin(method, next) : next;
    }

    private double[] SumExtras(PatientTable rows, PatientTable prepared)
    {
        if (method.Model is not null)
            return Errors == StandardErrors.Model ? [] : CountSides(rows);
        if (method.Likelihood is not null)
            return [];
        return method.IsCox ? SumTimeTrend(prepared) : SumGlmTotals(rows, prepared);
    }

    private FinalSums ReadExtras(FinalSums final, double[] extras)
    {
        if (method.Model is not null)
            return final with { SmallerSides = [.. extras.Chunk(2).Select(sides => sides.Min())] };
        if (method.Likelihood is not null)
            return final;
        if (!method.IsCox)
            return final with { Glm = new GlmTotals(extras[0], extras[1], extras[2], extras[3], extras[4], extras[5]) };
        var gradient = extras[1..(1 + method.Columns)];
        var hessians = extras[(1 + method.Columns)..];
        return final with { Trend = new TimeTrend(extras[0], gradient, hessians[..Triangle], hessians[Triangle..]) };
    }

    // For each input: the patients with another value than 0, then those with another value than 1.
    private static double[] CountSides(PatientTable table)
    {
        var counts = new double[2 * table.Features];
        var lastCounted = Enumerable.Repeat(-1, counts.Length).ToArray();
        for (var row = 0; row < table.Rows; row++)
        {
            for (var k = 0; k < counts.Length; k++)
            {
                if (table.Row(row)[k / 2] == k % 2 || lastCounted[k] == table.UnitOf(row))
                    continue;
                lastCounted[k] = table.UnitOf(row);
                counts[k]++;
            }
        }
        return counts;
    }

    private double[] SumScoreProducts(PatientTable prepared)
    {
        if (Errors == StandardErrors.Model)
            return [];
        var units = Errors == StandardErrors.Cluster ? prepared : prepared.SeparateRows();
        if (method.Model is { } model)
            return model.SumScoreProducts(Point, units);
        if (method.IsCox)
            return method.CoxModel.SumScoreProducts(Point, units);
        var scores = method.Likelihood?.ListScores(units, Point)
            ?? Glm.ListScores(method.FindFamily(fit, Point), Point[..method.Columns], units);
        // A row that stands for w independent ones adds its product w times. Its weighted score would add it w² times.
        if (method is { Weights: WeightKind.Frequency, Errors: StandardErrors.Hc0 })
            scores = scores.Select((score, row) =>
                Array.ConvertAll(score, part => part == 0 ? 0 : part / Math.Sqrt(units.GetWeight(row))));
        return OuterProducts.Sum(scores, method.Parameters);
    }

    private double[] SumTimeTrend(PatientTable prepared)
    {
        var outcomes = prepared.Outcomes;
        var atZero = Enumerable.Range(0, prepared.Rows)
            .Count(row => outcomes.Times[row] == 0 && outcomes.Labels[row] == 1);
        var first = method.CoxModel.WeighByTime(Point, prepared, Transform);
        var second = method.CoxModel.WeighByTime(Point, prepared, time => Transform(time) * Transform(time));
        return [atZero, .. first.Gradient, .. first.Hessian, .. second.Hessian];

        static double Transform(double time) => time > 0 ? Math.Log(time) : 0;
    }

    private double[] SumGlmTotals(PatientTable rows, PatientTable prepared)
    {
        var family = method.FindFamily(fit, Point);
        var nullScore = method.MayCentre ? family.Link(fit.Moments!.NullMean) : 0;
        double nullLoss = 0, saturated = 0, pearson = 0, excess = 0, squares = 0;
        for (var row = 0; row < rows.Rows; row++)
        {
            var outcome = rows.Labels[row];
            nullLoss += rows.GetWeight(row) * family.Evaluate(outcome, nullScore + (rows.Offsets?[row] ?? 0)).Loss;
            saturated += rows.GetWeight(row) * family.Saturate(outcome);
            var weight = prepared.GetWeight(row);
            if (family is not Family.Poisson || weight == 0)
                continue;
            var mean = family.Predict(prepared.Score(row, Point.AsSpan(0, method.Columns)));
            var square = (outcome - mean) * (outcome - mean);
            pearson += mean > 0 ? weight * square / mean : 0;
            excess += weight * (square - outcome);
            squares += weight * mean * mean;
        }
        return [1, nullLoss, saturated, pearson, excess, squares];
    }
}
