using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Tables.Patients;

//  Cox's partial likelihood, stratified
//  Loss:     a sum over events of log sum_{at risk} exp(w·x_j) - w·x_i. RiskSets.cs says who is at risk, with entry
//            times and Efron's weights for ties. A hospital compares only its own patients, so the sum over hospitals
//            is the likelihood stratified by hospital.
//  Source:   Cox, J. R. Stat. Soc. B 1972;34:187; Lin, Wei, JASA 1989;84:1074 (scores); Kalbfleisch, Prentice, "The
//            Statistical Analysis of Failure Time Data", 2002, 4.1-4.4.
//  Repeats:  rows in the order of risk; the bits do not depend on vector widths or threads.
//  Size:     O(n d) for the gradient, O((n + events) d²) for the Hessian.

namespace FedActors.Statistics.Fits;

/// <summary>One hospital's part of Cox's partial likelihood.</summary>
internal interface IPartialLikelihood
{
    /// <summary>Returns the summed loss, and adds its derivatives to the buffers.</summary>
    /// <param name="hessian">An upper triangle, or only a diagonal.</param>
    /// <param name="byTime">How much an event at a time counts in the derivatives; null for once. Source: Grambsch,
    /// Therneau, Biometrika 1994;81:515.</param>
    double Add(double[] parameters, Span<double> gradient, Span<double> hessian, Func<double, double>? byTime = null);

    /// <summary>Each patient's part of the gradient. A row's part is a sum over events: (x - mean of the risk set)
    /// times (expected - observed events).</summary>
    double[][] ListScores(double[] parameters);
}

/// <summary>Cox's partial likelihood of some rows of one hospital.</summary>
/// <param name="rows">Some or all of <see cref="Outcomes.RiskOrder"/>, in that order.</param>
/// <param name="isBreslow">Whether tied times follow Breslow's method instead of Efron's.</param>
internal sealed class PartialLikelihood(PatientTable patients, int[] rows, bool isBreslow) : IPartialLikelihood
{
    // A variance below this share of the mean square is a rounding error.
    private const double Rounding = 1e-12;

    private int Features => patients.Features;

    /// <inheritdoc/>
    /// <remarks>It skips a buffer that is empty.</remarks>
    public double Add(
        double[] parameters, Span<double> gradient, Span<double> hessian, Func<double, double>? byTime = null)
    {
        var loss = 0.0;
        foreach (var sets in RiskSets.Split(patients.Outcomes, rows, isBreslow))
        {
            var stratum = new Stratum(patients, sets, parameters, byTime);
            loss += stratum.Likelihood.Loss;
            if (!gradient.IsEmpty)
                AddDerivatives(stratum, gradient, hessian);
        }
        return loss;
    }

    public double[][] ListScores(double[] parameters)
    {
        var scores = Enumerable.Range(0, patients.Units).Select(_ => new double[Features]).ToArray();
        foreach (var sets in RiskSets.Split(patients.Outcomes, rows, isBreslow))
        {
            var stratum = new Stratum(patients, sets, parameters);
            var risks = stratum.Likelihood.Risks;
            for (var k = 0; k < Features; k++)
            {
                var means = stratum.AverageRiskSets(k);
                var observed = sets.AverageWithinTies(means);
                var expected = sets.SumEventsAtRisk([.. means.Zip(stratum.Hazards, (mean, hazard) => mean * hazard)]);
                foreach (var (i, row) in sets.Rows.Index())
                    scores[patients.GetUnit(row)][k] += stratum.ComputeResidual(i) * patients.Row(row)[k]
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
            var index = length == Features ? k : PackedSymmetricMatrix.RowStart(Features, k);
            if (Math.Abs(sum[index]) < Rounding * squares[index])
                sum[index] = 0;
        }
        return sum;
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
            var linearPredictors = Array.ConvertAll(sets.Rows, row => patients.ComputeLinearPredictor(row, parameters));
            Likelihood = sets.ComputePartialLikelihood(linearPredictors, patients.Weights is null ? null : RowWeights);
            for (var i = 0; byTime is not null && i < RowWeights.Length; i++)
                RowWeights[i] *= byTime(patients.Outcomes.Times[sets.Rows[i]]);
            EventWeights = sets.AverageTiedRows(RowWeights);
            Hazards = [.. EventWeights.Zip(Likelihood.Totals, (weight, total) => weight / total)];
            Expected = sets.SumEventsAtRisk(Hazards);
            TensorPrimitives.Multiply<double>(Expected, Likelihood.Risks, Expected);
        }

        public PatientTable Patients { get; }

        public RiskSets Sets { get; }

        public RiskSets.CoxLoss Likelihood { get; }

        /// <summary>For each row: how much its event counts.</summary>
        public double[] RowWeights { get; }

        /// <summary>For each event: the mean weight of the events at its time.</summary>
        public double[] EventWeights { get; }

        /// <summary>For each event: the step of the baseline hazard.</summary>
        public double[] Hazards { get; }

        /// <summary>The number of events that the model expects of each row.</summary>
        public double[] Expected { get; }

        public double ComputeResidual(int index) =>
            Expected[index] - RowWeights[index] * Patients.Labels[Sets.Rows[index]];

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
