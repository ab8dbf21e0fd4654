using System.Numerics.Tensors;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Tables;
using FedActors.Core.Numerics;

//  Cox proportional hazards, stratified
//      A patient's hazard is exp(w·x) times the baseline hazard of the stratum. This model does not fit the baseline.
//      Parameters: w in the order of the features; there is no bias.
//  Loss:     minus the log partial likelihood over the patients: a sum over events of
//            log sum_{at risk} exp(w·x_j) - w·x_i. RiskSets.cs says who is at risk, with entry times and
//            Efron's weights for ties.
//            The loss is divided by the batch's size. A hospital compares only its own patients, so the sum over
//            hospitals is the likelihood stratified by hospital.
//  Source:   Cox, J. R. Stat. Soc. B 1972;34:187; Lin, Wei, JASA 1989;84:1074 (scores); Kalbfleisch, Prentice, "The
//            Statistical Analysis of Failure Time Data", 2002, 4.1-4.4.
//  Repeats:  rows in the order of risk; the bits do not depend on vector widths or threads.
//  Size:     O(n d) for the gradient, O((n + events) d²) for the Hessian.


namespace FedActors.Analyses.Models;

/// <summary>Cox regression for a fixed number of features. A patient's loss depends on the other patients at risk, so
/// there is no gradient per patient.</summary>
/// <param name="features">At least 1.</param>
/// <exception cref="ArgumentOutOfRangeException">Fewer than 1 feature.</exception>
public sealed class CoxRegression(int features)
    : SecondOrderModel(features, ModelLayout.Linear([features], "bias", 0, OutcomeKind.Survival))
{
    // A variance below this share of the mean square is a rounding error.
    private const double Rounding = 1e-12;

    /// <summary>Whether tied times follow Breslow's method instead of Efron's.</summary>
    public bool IsBreslow { get; init; }

    /// <inheritdoc />
    public override string Formula =>
        "risk until a time = 1 - exp(-H * exp(sum of weight * input)), with H = cumulativeHazard at that time";

    /// <inheritdoc />
    public override string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs) =>
        graph.Linear(inputs, parameters, Features, outputs: 1);

    /// <summary>The gradient and the Hessian of the summed loss, if each event counts with a function of its time.
    /// Source: Grambsch, Therneau, Biometrika 1994;81:515.</summary>
    internal (double[] Gradient, double[] Hessian) WeighByTime(
        double[] parameters, PatientTable patients, Func<double, double> weight)
    {
        var gradient = new double[Features];
        var hessian = new double[PackedUpper.Length(Features)];
        foreach (var sets in RiskSets.Split(patients.Outcomes, patients.Outcomes.RiskOrder.ToArray(), IsBreslow))
            AddDerivatives(new Stratum(patients, sets, parameters, weight), gradient, hessian);
        return (gradient, hessian);
    }

    private protected override void Answer(
        ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers)
    {
        for (var row = 0; row < patients.Rows; row++)
            answers[row] = EightLanes.Dot(parameters, patients.Row(row));
    }

    private protected override double Pass(
        ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, Span<double> hessian)
    {
        var patients = batch.Patients;
        var loss = 0.0;
        foreach (var sets in RiskSets.Split(patients.Outcomes, SortByRisk(batch), IsBreslow))
        {
            var stratum = new Stratum(patients, sets, parameters.ToArray());
            loss += stratum.Likelihood.Loss;
            if (!gradient.IsEmpty)
                AddDerivatives(stratum, gradient, hessian);
        }
        TensorPrimitives.Multiply(gradient, 1.0 / batch.Count, gradient);
        TensorPrimitives.Multiply(hessian, 1.0 / batch.Count, hessian);
        return loss / batch.Count;
    }

    // A row's score is a sum over events: (x - mean of the risk set) times (expected - observed events).
    private protected override IEnumerable<double[]> ListScores(double[] parameters, PatientTable patients)
    {
        var scores = Enumerable.Range(0, patients.Units).Select(_ => new double[Features]).ToArray();
        foreach (var sets in RiskSets.Split(patients.Outcomes, patients.Outcomes.RiskOrder.ToArray(), IsBreslow))
        {
            var stratum = new Stratum(patients, sets, parameters);
            var risks = stratum.Likelihood.Risks;
            for (var k = 0; k < Features; k++)
            {
                var means = stratum.AverageRiskSets(k);
                var observed = sets.AverageOwnTie(means);
                var expected = sets.SumEventsAtRisk([.. means.Zip(stratum.Hazards, (mean, hazard) => mean * hazard)]);
                foreach (var (i, row) in sets.Rows.Index())
                    scores[patients.UnitOf(row)][k] += stratum.ComputeResidual(i) * patients.Row(row)[k]
                        - risks[i] * expected[i] + stratum.RowWeights[i] * observed[i];
            }
        }
        return scores;
    }

    private void AddDerivatives(Stratum stratum, Span<double> gradient, Span<double> hessian)
    {
        foreach (var (i, row) in stratum.Sets.Rows.Index())
            TensorPrimitives.MultiplyAdd(stratum.Patients.Row(row), stratum.ComputeResidual(i), gradient, gradient);
        if (!hessian.IsEmpty)
            TensorPrimitives.Add(hessian, SumCovariances(stratum, hessian.Length), hessian);
    }

    // The Hessian is the sum, over the events, of the covariance of the inputs in the risk set.
    private double[] SumCovariances(Stratum stratum, int length)
    {
        var sum = new double[length];
        foreach (var (i, row) in stratum.Sets.Rows.Index())
            OuterProducts.Add(stratum.Patients.Row(row), stratum.Expected[i], sum);
        double[] squares = [.. sum];
        double[][] means = [.. Enumerable.Range(0, Features).Select(stratum.AverageRiskSets)];
        var mean = new double[Features];
        for (var e = 0; e < means[0].Length; e++)
        {
            for (var k = 0; k < Features; k++)
                mean[k] = means[k][e];
            OuterProducts.Add(mean, -stratum.EventWeights[e], sum);
        }
        // An input that varies within no risk set must have a variance of exactly 0, so that a fit can name it.
        for (var k = 0; k < Features; k++)
        {
            var at = length == Features ? k : PackedUpper.RowStart(Features, k);
            if (Math.Abs(sum[at]) < Rounding * squares[at])
                sum[at] = 0;
        }
        return sum;
    }

    private static int[] SortByRisk(PatientBatch batch)
    {
        var outcomes = batch.Patients.Outcomes;
        if (batch.IsAll)
            return [.. outcomes.RiskOrder];
        var ranks = new int[batch.Count];
        for (var i = 0; i < ranks.Length; i++)
            ranks[i] = outcomes.RiskRank[batch.RowAt(i)];
        return [.. ranks.Order().Select(rank => outcomes.RiskOrder[rank])];
    }

    // One stratum under given parameters. Its rows have the order of RiskSets.Rows.
    private sealed class Stratum
    {
        private double[]? _weighted;

        public Stratum(PatientTable patients, RiskSets sets, double[] parameters, Func<double, double>? byTime = null)
        {
            Patients = patients;
            Sets = sets;
            RowWeights = Array.ConvertAll(sets.Rows, patients.GetWeight);
            var scores = Array.ConvertAll(sets.Rows, row => patients.Score(row, parameters));
            Likelihood = sets.Weigh(scores, patients.Weights is null ? null : RowWeights);
            for (var i = 0; byTime is not null && i < RowWeights.Length; i++)
                RowWeights[i] *= byTime(patients.Outcomes.Times[sets.Rows[i]]);
            EventWeights = sets.AverageTiedRows(RowWeights);
            Hazards = [.. EventWeights.Zip(Likelihood.Totals, (weight, total) => weight / total)];
            Expected = sets.SumEventsAtRisk(Hazards);
            TensorPrimitives.Multiply<double>(Expected, Likelihood.Risks, Expected);
        }

        public PatientTable Patients { get; }

        public RiskSets Sets { get; }

        public RiskSets.Likelihood Likelihood { get; }

        /// <summary>For each row: how much its event counts.</summary>
        public double[] RowWeights { get; }

        /// <summary>For each event: the mean weight of the events at its time.</summary>
        public double[] EventWeights { get; }

        /// <summary>For each event: the step of the baseline hazard.</summary>
        public double[] Hazards { get; }

        /// <summary>The number of events that the model expects of each row.</summary>
        public double[] Expected { get; }

        public double ComputeResidual(int place) =>
            Expected[place] - RowWeights[place] * Patients.Labels[Sets.Rows[place]];

        /// <summary>For each event: the mean of one input over the rows at risk, weighted by their hazards.</summary>
        public double[] AverageRiskSets(int input)
        {
            _weighted ??= new double[Sets.Rows.Length];
            for (var i = 0; i < _weighted.Length; i++)
                _weighted[i] = Likelihood.Risks[i] * Patients.Row(Sets.Rows[i])[input];
            var means = Sets.SumRowsAtRisk(_weighted);
            TensorPrimitives.Divide<double>(means, Likelihood.Totals, means);
            return means;
        }
    }
}
