//  The fit of a head at one hospital
//      A head is a regression on some features. Each fit here is a ridge regression that shrinks towards a given
//      head, and not towards 0. So a hospital with few patients stays near the federated model.
//  Recalibration:  a regression on the given head's linear predictors. It begins with the intercept 0 and the slope 1.
//  Choice:   the candidates are the recalibrated head, and that head with a correction from the features, at three
//            penalties. A local model has six penalties instead. An inner cross-validation scores each candidate, and
//            the result is their mean, weighted by the likelihood of the patients whom each had not seen. With few
//            events, the single best candidate would be chance.
//  Tuned:    we chose the penalties, the prior weights and the temperature on the samples skin-lesions and leukaemia.
//  Source:   Steyerberg et al., Stat Med 2004;23:2567 (updating with shrinkage); Van Hoorde et al., Stat Med
//            2014;33:2585 (classes); Yao et al., Bayesian Analysis 2018;13:917, section 3.4 (the weights).

using System.Numerics.Tensors;
using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Statistics.Fits;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Adaptation;

/// <summary>A head that was fitted to a hospital's patients.</summary>
/// <param name="Weights">In the layout of a built-in regression.</param>
/// <param name="CorrectionWeight">0 to 1: the weight of the candidates that learn from the features themselves. The
/// others only recalibrate.</param>
internal sealed record FittedHead(double[] Weights, double CorrectionWeight);

/// <summary>Fits heads to some rows. A point holds the parameters of a fit: block after block, each with its
/// intercept first.</summary>
/// <param name="head">A built-in regression.</param>
internal sealed class HeadFit(ModelPlan head)
{
    // Inverse variances of the priors. A slope has the deviation 0.5. An intercept is nearly free, but stays finite
    // if no patient has an outcome.
    private const double SlopePenalty = 4, InterceptPenalty = 0.1;

    // The mean square of the last step, in standard errors.
    private const double Tolerance = 1e-4;
    private const int MaxSteps = 200;

    // More components would take longer to find than the steps that they save.
    private const int PrincipalComponents = 64;

    // A cross-validation with few events cannot show the use of a correction. So recalibration alone has a small prior
    // weight. The losses are noisy themselves, so they count half.
    private const double RecalibrationPrior = 0.1, Temperature = 2;

    // Times the number of features that vary. Independent ones then move a score by a deviation of 1.4, 2.8 or 5.7.
    private static readonly double[] HeadPenalties = [0.5, 0.125, 0.03125];

    // A model without a start needs more shrinkage at a small hospital, and less at a large one.
    private static readonly double[] LocalPenalties = [8, 2, .. HeadPenalties, 0.008];

    private readonly RegressionWeights _weights = new(head.Layout, new TargetPlan());

    private int Intercepts => head.Outcome == OutcomeKind.Survival ? 0 : 1;

    private int Blocks => head.Outcome == OutcomeKind.Class ? head.Classes.Length - 1 : 1;

    /// <summary>Recalibrates a head, and adds what the features say beyond it.</summary>
    /// <param name="patients">As for <see cref="Folds.Split"/>.</param>
    /// <param name="start">The weights of the federated head.</param>
    public FittedHead Adapt(PatientTable rows, int[] patients, double[] start) =>
        AverageCandidates(rows, patients, _weights.ToFitParameters(start), HeadPenalties);

    /// <summary>Fits a head that knows only these rows.</summary>
    /// <inheritdoc cref="Adapt" path="/param"/>
    public FittedHead FitFromScratch(PatientTable rows, int[] patients) =>
        AverageCandidates(rows, patients, start: null, LocalPenalties);

    /// <summary>The loss of some weights: minus the log-likelihood, or half the squared errors.</summary>
    public double ComputeLoss(PatientTable rows, double[] weights) =>
        _weights.Likelihood.Differentiate(_weights.Tabulate(rows), _weights.ToFitParameters(weights)).Loss;

    /// <summary>Converts a loss over all these rows to a negative log-likelihood, up to a constant. The rows of a
    /// patient count as a single observation.</summary>
    /// <inheritdoc cref="Adapt" path="/param"/>
    public double ToNegativeLogLikelihood(double loss, int[] patients)
    {
        var count = patients.Distinct().Count();
        if (head.Outcome == OutcomeKind.Real)
            return count / 2.0 * Math.Log(Math.Max(loss, double.Epsilon));
        return loss * count / patients.Length;
    }

    private FittedHead AverageCandidates(PatientTable rows, int[] patients, double[]? start, double[] penalties)
    {
        var unscaled = _weights.Tabulate(rows);
        var scales = ComputeColumnScales(unscaled);
        // A narrow fit takes Newton steps, which do not depend on the basis.
        var isWide = Blocks * unscaled.Features > Derivatives.MaxForHessian;
        var axes = new PrincipalAxes(
            unscaled.Standardise(scales.Centres, scales.Scales), Intercepts, isWide ? PrincipalComponents : 0);
        var design = axes.Rows;
        var origin = start is null ? null : axes.Rotate(Scale(start, scales));

        var features = Math.Max(1, Enumerable.Range(0, rows.Features).Count(column => Varies(rows, column)));
        penalties = Array.ConvertAll(penalties, penalty => penalty * features);
        var candidates = FitCandidates(design, origin, penalties);
        var losses = new double[candidates.Count];
        foreach (var fold in Folds.Split(design.Outcomes, patients))
        {
            var test = design.Select(fold.Test);
            foreach (var (index, point) in FitCandidates(design.Select(fold.Train), origin, penalties).Index())
                losses[index] += _weights.Likelihood.Differentiate(test, point).Loss;
        }

        // A patient far from all others can make a loss overflow.
        var nats = Array.ConvertAll(
            losses, loss => double.MinNumber(ToNegativeLogLikelihood(loss, patients), double.MaxValue));
        var candidateWeights = Array.ConvertAll(nats, loss => Math.Exp((nats.Min() - loss) / Temperature));
        var recalibrations = candidateWeights.AsSpan(..^penalties.Length);
        TensorPrimitives.Multiply(recalibrations, RecalibrationPrior, recalibrations);
        TensorPrimitives.Divide(candidateWeights, candidateWeights.Sum(), candidateWeights);
        var mean = new double[candidates[0].Length];
        foreach (var (point, weight) in candidates.Zip(candidateWeights))
            TensorPrimitives.MultiplyAdd(point, weight, mean, mean);
        var weights = _weights.ToWeights(Unscale(axes.RotateBack(mean), scales), isPenalised: true);
        return new FittedHead(weights, candidateWeights[^penalties.Length..].Sum());
    }

    // The recalibrated start if there is one, and then a correction of it for each penalty.
    private List<double[]> FitCandidates(PatientTable design, double[]? start, double[] penalties)
    {
        List<double[]> candidates = start is null ? [] : [Recalibrate(design, start)];
        var origin = candidates.FirstOrDefault() ?? new double[Blocks * design.Features];
        var guess = origin;
        foreach (var penalty in penalties)
        {
            candidates.Add(Fit(design, origin, guess, penalty));
            // Each fit continues from the last. Least squares may fit perfectly, which the minimiser would refuse.
            if (head.Outcome != OutcomeKind.Real)
                guess = candidates[^1];
        }
        return candidates;
    }

    private double[] Recalibrate(PatientTable design, double[] point)
    {
        double[][] blocks = [.. point.Chunk(design.Features)];
        var columns = Intercepts + Blocks;
        var values = new double[design.Rows * columns];
        for (var row = 0; row < design.Rows; row++)
        {
            values.AsSpan(row * columns, Intercepts).Fill(1);
            for (var k = 0; k < Blocks; k++)
                values[row * columns + Intercepts + k] = design.ComputeLinearPredictor(row, blocks[k]);
        }
        var linearPredictors = new PatientTable([.. Enumerable.Repeat("score", columns)], values, design.Outcomes);

        var identity = new double[Blocks * columns];
        for (var k = 0; k < Blocks; k++)
            identity[k * columns + Intercepts + k] = 1;
        var centred = ComputeColumnScales(linearPredictors) with { Scales = ColumnScales.Identity(columns).Scales };
        // Squared errors have the unit of the outcome, so the penalty needs it too.
        var unit = head.Outcome == OutcomeKind.Real ? ComputeVariance(design.Labels.ToArray()) : 1;
        var origin = Scale(identity, centred);
        var rows = linearPredictors.Standardise(centred.Centres, centred.Scales);
        var fitted = Unscale(Fit(rows, origin, origin, SlopePenalty * unit), centred);

        var result = new double[point.Length];
        foreach (var (k, coefficients) in fitted.Chunk(columns).Index())
        {
            var block = result.AsSpan(k * design.Features, design.Features);
            coefficients.AsSpan(0, Intercepts).CopyTo(block);
            for (var other = 0; other < Blocks; other++)
                TensorPrimitives.MultiplyAdd(blocks[other], coefficients[Intercepts + other], block, block);
        }
        return result;
    }

    // The penalty is on the distance from the origin. The search begins at the guess.
    private double[] Fit(PatientTable rows, double[] origin, double[] guess, double penalty)
    {
        var likelihood = _weights.Likelihood with { Columns = rows.Features };
        var penalties = Enumerable.Repeat(penalty, rows.Features).ToArray();
        penalties.AsSpan(0, Intercepts).Fill(head.Outcome == OutcomeKind.Real ? 0 : InterceptPenalty);
        var objective = new Objective(origin.Length, likelihood.Shape, likelihood.Penalise(new Ridge(penalties)));
        var minimiser = new Minimiser(objective, MaxSteps);

        var point = new double[origin.Length];
        var search = MinimiserState.Begin([.. guess.Zip(origin, (to, from) => to - from)]);
        while (search.Status == FitStatus.Running && search.Decrement > Tolerance * origin.Length)
        {
            TensorPrimitives.Add<double>(origin, search.Propose(), point);
            var sums = likelihood.Differentiate(rows, point);
            search = minimiser.Advance(search, double.IsFinite(sums.Loss) ? sums : null);
        }
        TensorPrimitives.Add<double>(origin, search.Point, point);
        return point;
    }

    private double[] Scale(double[] point, ColumnScales scales) =>
    [
        .. point.Chunk(scales.Scales.Length).SelectMany(block =>
        {
            if (Intercepts > 0)
                block[0] += TensorPrimitives.Dot<double>(block, scales.Centres);
            TensorPrimitives.Multiply<double>(block, scales.Scales, block);
            return block;
        }),
    ];

    private double[] Unscale(double[] point, ColumnScales scales) =>
    [
        .. point.Chunk(scales.Scales.Length).SelectMany(block =>
        {
            TensorPrimitives.Divide<double>(block, scales.Scales, block);
            if (Intercepts > 0)
                block[0] -= TensorPrimitives.Dot<double>(block, scales.Centres);
            return block;
        }),
    ];

    // A column with two values gets their distance as its scale. A rare value would otherwise have almost no penalty.
    private ColumnScales ComputeColumnScales(PatientTable design)
    {
        var scales = ColumnScales.Identity(design.Features);
        var values = new double[design.Rows];
        for (var column = Intercepts; column < design.Features; column++)
        {
            for (var row = 0; row < values.Length; row++)
                values[row] = design.Row(row)[column];
            var min = values.Min();
            var max = values.Max();
            scales.Centres[column] = min == max ? min : values.Average();
            if (min == max)
                continue;
            var hasTwoValues = Array.TrueForAll(values, value => value == min || value == max);
            scales.Scales[column] = hasTwoValues ? max - min : Math.Sqrt(ComputeVariance(values));
        }
        return scales;
    }

    private static bool Varies(PatientTable rows, int column) =>
        Enumerable.Range(0, rows.Rows).Any(row => rows.Row(row)[column] != rows.Row(0)[column]);

    private static double ComputeVariance(double[] values)
    {
        var mean = values.Average();
        return values.Average(value => (value - mean) * (value - mean));
    }
}
