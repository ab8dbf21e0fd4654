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

/// <summary>Cox's partial likelihood of one hospital's rows.</summary>
/// <param name="isBreslow">Whether tied times follow Breslow's method instead of Efron's.</param>
internal sealed class PartialLikelihood(PatientTable patients, bool isBreslow) : IPartialLikelihood
{
    // A variance below this share of the mean square is a rounding error.
    private const double Rounding = 1e-12;

    private readonly SortedStratum[] _strata =
        [.. RiskSets.Split(patients.Outcomes, isBreslow).Select(sets => SortedStratum.Create(patients, sets))];

    public bool IsBreslow => isBreslow;

    private int Features => patients.Features;

    /// <inheritdoc/>
    /// <remarks>It skips a buffer that is empty.</remarks>
    public double Add(
        double[] parameters, Span<double> gradient, Span<double> hessian, Func<double, double>? byTime = null)
    {
        var loss = 0.0;
        foreach (var sorted in _strata)
        {
            var stratum = new Stratum(patients, sorted, parameters, byTime);
            loss += stratum.Likelihood.Loss;
            if (!gradient.IsEmpty)
                AddDerivatives(stratum, gradient, hessian);
        }
        return loss;
    }

    public double[][] ListScores(double[] parameters)
    {
        var scores = Enumerable.Range(0, patients.Units).Select(_ => new double[Features]).ToArray();
        foreach (var sorted in _strata)
        {
            var stratum = new Stratum(patients, sorted, parameters, byTime: null);
            var sets = sorted.Sets;
            var risks = stratum.Likelihood.Risks;
            foreach (var (k, means) in stratum.AverageRiskSets().Index())
            {
                var observed = sets.AverageWithinTies(means);
                TensorPrimitives.Multiply<double>(means, stratum.Hazards, means);
                var expected = sets.SumEventsAtRisk(means);
                for (var i = 0; i < sets.Rows.Length; i++)
                    scores[patients.GetUnit(sets.Rows[i])][k] += stratum.Residuals[i] * stratum.GetRow(i)[k]
                        - risks[i] * expected[i] + stratum.RowWeights[i] * observed[i];
            }
        }
        return scores;
    }

    private void AddDerivatives(Stratum stratum, Span<double> gradient, Span<double> hessian)
    {
        for (var i = 0; i < stratum.Residuals.Length; i++)
            ShortVector.AddMultiple(stratum.GetRow(i), stratum.Residuals[i], gradient);
        if (!hessian.IsEmpty)
            TensorPrimitives.Add(hessian, SumCovariances(stratum, hessian.Length), hessian);
    }

    // The Hessian is the sum, over the events, of the covariance of the inputs in the risk set.
    private double[] SumCovariances(Stratum stratum, int length)
    {
        var sum = new double[length];
        OuterProducts.AddRows(stratum.Values, stratum.Expected, sum);
        double[] squares = [.. sum];
        var events = stratum.EventWeights.Length;
        var means = new double[events * Features];
        foreach (var (k, ofInput) in stratum.AverageRiskSets().Index())
        {
            for (var e = 0; e < events; e++)
                means[e * Features + k] = ofInput[e];
        }
        OuterProducts.AddRows(means, Array.ConvertAll(stratum.EventWeights, weight => -weight), sum);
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
        private readonly SortedStratum _sorted;

        public Stratum(PatientTable patients, SortedStratum sorted, double[] parameters, Func<double, double>? byTime)
        {
            _sorted = sorted;
            var (sets, rows) = sorted;
            RowWeights = rows.Weights is { } weights ? [.. weights] : [.. Enumerable.Repeat(1.0, rows.Rows)];
            var linearPredictors = new double[rows.Rows];
            for (var i = 0; i < linearPredictors.Length; i++)
                linearPredictors[i] = rows.ComputeLinearPredictor(i, parameters);
            Likelihood = sets.ComputePartialLikelihood(linearPredictors, rows.Weights);
            for (var i = 0; byTime is not null && i < RowWeights.Length; i++)
                RowWeights[i] *= byTime(patients.Outcomes.Times[sets.Rows[i]]);
            EventWeights = sets.AverageTiedRows(RowWeights);
            Hazards = new double[EventWeights.Length];
            TensorPrimitives.Divide<double>(EventWeights, Likelihood.Totals, Hazards);
            Expected = sets.SumEventsAtRisk(Hazards);
            TensorPrimitives.Multiply<double>(Expected, Likelihood.Risks, Expected);
            Residuals = new double[rows.Rows];
            TensorPrimitives.Multiply(RowWeights, rows.Labels, Residuals);
            TensorPrimitives.Subtract<double>(Expected, Residuals, Residuals);
        }

        /// <summary>The inputs, row after row.</summary>
        public ReadOnlySpan<double> Values => _sorted.Rows.Values;

        public RiskSets.CoxLoss Likelihood { get; }

        /// <summary>For each row: how much its event counts.</summary>
        public double[] RowWeights { get; }

        /// <summary>For each event: the mean weight of the events at its time.</summary>
        public double[] EventWeights { get; }

        /// <summary>For each event: the step of the baseline hazard.</summary>
        public double[] Hazards { get; }

        /// <summary>The number of events that the model expects of each row.</summary>
        public double[] Expected { get; }

        /// <summary>For each row: its expected less its observed events.</summary>
        public double[] Residuals { get; }

        public ReadOnlySpan<double> GetRow(int index) => _sorted.Rows.Row(index);

        /// <summary>For each input and event: its mean over the rows at risk, weighted by their hazards.</summary>
        public IEnumerable<double[]> AverageRiskSets()
        {
            var weighted = new double[Residuals.Length];
            return Enumerable.Range(0, _sorted.Rows.Features).Select(input => AverageRiskSets(input, weighted));
        }

        private double[] AverageRiskSets(int input, double[] weighted)
        {
            var values = Values;
            var risks = Likelihood.Risks;
            var features = _sorted.Rows.Features;
            for (var i = 0; i < weighted.Length; i++)
                weighted[i] = risks[i] * values[i * features + input];
            var means = _sorted.Sets.SumRowsAtRisk(weighted);
            TensorPrimitives.Divide<double>(means, Likelihood.Totals, means);
            return means;
        }
    }

    // A copy of a stratum's rows in the order of its risk sets, so that each pass reads memory from front to back.
    private sealed record SortedStratum(RiskSets Sets, PatientTable Rows)
    {
        public static SortedStratum Create(PatientTable patients, RiskSets sets)
        {
            var values = new double[checked(sets.Rows.Length * patients.Features)];
            for (var i = 0; i < sets.Rows.Length; i++)
                patients.Row(sets.Rows[i]).CopyTo(values.AsSpan(i * patients.Features));
            var events = Array.ConvertAll(sets.Rows, row => patients.Labels[row]);
            return new(sets, new PatientTable(patients.FeatureNames, values, events)
            {
                Weights = Pick(patients.Weights),
                Offsets = Pick(patients.Offsets),
            });

            double[]? Pick(double[]? all) => all is null ? null : Array.ConvertAll(sets.Rows, row => all[row]);
        }
    }
}
