//  Marginal effects with differential privacy
//      Each patient is predicted as if they were in each arm. They add how far their prediction in the first arm, and
//      its change in each other arm, are from those of the typical patient. These distances are short, and so the
//      noise is small. The errors take the linear predictors as normally distributed.
//  Sensitivity: the limits keep a usual patient's vector below the length 1, and the node clips all others to it.
//  Source:   Lane, Nelder, Biometrics 1982;38:613.

using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>One sum after the fit of a generalised linear model gives each arm's mean outcome.</summary>
/// <param name="parameters">Those of the treatment, which is in no interaction.</param>
/// <param name="arms">For each arm, the values of these parameters' columns.</param>
internal sealed class MeanPredictionStage(NoisyModel model, int[] parameters, double[][] arms) : IAnalysis
{
    public const int Parts = 40;

    // The limits cover so many standard deviations of the linear predictor, and rows with this weight.
    private const int Reach = 4;
    private const double MaxWeight = 3;

    // The limit of a prediction that is the same for all patients, in residuals.
    private const double MinLimit = 1e-6;

    private static readonly double[] Nodes = [.. Enumerable.Range(-2 * Reach, 4 * Reach + 1).Select(k => k / 2.0)];

    public AnalysisLimits Limits => field ??= new(MaxRounds: 1)
    {
        Sums = ["the model's predictions with every patient in each arm, with differential privacy"],
        Noise = [model.Cohort.PlanNoise(Parts, rounds: 1)],
    };

    private NoisyGlm Family => (NoisyGlm)model.Family;

    private double Scale => 1 / (Math.Sqrt(arms.Length + 1) * (model.Propensity is null ? 1 : MaxWeight));

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0)
            return null;
        var fit = model.Read(state);
        return fit.CreateSumStep("effects", arms.Length + 1, Parts, hospital => CreateQuery(fit, hospital));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        state.With(new PredictedMeans([.. sum.Totals], sum.Noise));

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    /// <summary>The mean outcome of each arm, and what estimates a weighted sum of these means.</summary>
    public (double[] Means, Func<double[], NoisyEstimate> Combine) Read(AnalysisState state, NoisyCoefficients fitted)
    {
        var fit = model.Read(state);
        var typical = DescribePatients(fit);
        var (totals, noise) = state.Find<PredictedMeans>()!;
        var weight = Math.Max(totals[^1], Scale * fit.Patients / 2);
        double[] parts =
            [.. arms.Select((_, arm) => typical.Centres[arm] + typical.Limits[arm] * totals[arm] / weight)];
        double[] means = [.. parts.Select((part, arm) => arm == 0 ? part : parts[0] + part)];
        return (means, Combine);

        NoisyEstimate Combine(double[] factors)
        {
            var slopes =
                Vectors.Combine(model.Size, arms.Select((_, arm) => Differentiate(fit, typical, arm)), factors);
            var ofModel = fitted.Read(new Combination(slopes, []));
            var mean = Average(typical, Predict);
            var ofPatients = Average(typical, score => PortableMath.Raise(Predict(score) - mean, 2)) / fit.Patients;
            double[] ofParts = [factors.Sum(), .. factors[1..]];
            var ofSum =
                ofParts.Zip(typical.Limits, (factor, limit) => PortableMath.Raise(factor * limit * noise / weight, 2));
            return new NoisyEstimate(
                factors.Dot(means), ofModel.SamplingVariance + ofPatients, ofModel.NoiseVariance + ofSum.Sum());

            double Predict(double score) =>
                factors.Zip(typical.Shifts, (factor, shift) => factor * Family.Predict(score + shift)).Sum();
        }
    }

    private static double Average(TypicalPatients typical, Func<double, double> function)
    {
        var densities = Array.ConvertAll(Nodes, node => PortableMath.Exp(-node * node / 2));
        return densities.Dot(Array.ConvertAll(Nodes, node => function(typical.Centre + node * typical.Spread)))
            / densities.Sum();
    }

    // The first arm's prediction, or the change from it to another arm's.
    private static double PredictPart(NoisyGlm family, double score, ImmutableArray<double> shifts, int arm) =>
        family.Predict(score + shifts[arm]) - (arm == 0 ? 0 : family.Predict(score + shifts[0]));

    // The derivative of an arm's mean by the parameters.
    private double[] Differentiate(CurrentFit fit, TypicalPatients typical, int arm)
    {
        double[] row = [1, .. fit.Coordinates.Means[1..]];
        foreach (var (parameter, value) in parameters.Zip(arms[arm]))
            row[parameter] = fit.Scales[parameter - 1].Standardise(value);
        return row.Times(
            Average(typical, score => Family.ComputeVariance(Family.Predict(score + typical.Shifts[arm]))));
    }

    private double[] ListSlopes(CurrentFit fit) =>
        Array.ConvertAll(parameters, parameter => fit.Progress.Point[parameter] / fit.Scales[parameter - 1].Scale);

    // The linear predictors are those of patients whose treatment columns are 0.
    private TypicalPatients DescribePatients(CurrentFit fit)
    {
        var point = fit.Progress.Point;
        double[] others = [0, .. point[1..].Select((value, k) => parameters.Contains(k + 1) ? 0 : value)];
        var ofOthers = others.Dot(fit.Coordinates.Means);
        var ofTreatment = parameters.Sum(parameter => point[parameter] * fit.Scales[parameter - 1].Standardise(0));
        var offset = fit.OffsetScale ?? new ColumnScale(0, 0);
        var ofHospitals =
            fit.Progress.Hospitals.Cells.Select(cell => cell.Level * cell.Level).DefaultIfEmpty().Average();
        var variance = fit.Progress.Shape.Multiply(others, others) / fit.Variance - ofOthers * ofOthers;
        var spread = Math.Sqrt(Math.Max(0, variance) + offset.Scale * offset.Scale + ofHospitals);
        var centre = point[0] + ofOthers + ofTreatment + offset.Centre;

        ImmutableArray<double> shifts = [.. arms.Select(ListSlopes(fit).Dot)];
        double[] centres = [.. arms.Select((_, arm) => PredictPart(Family, centre, shifts, arm))];
        var limits = centres.Select((typical, arm) => MinLimit * fit.Progress.Deviation
            + Nodes.Max(node => Math.Abs(PredictPart(Family, centre + node * spread, shifts, arm) - typical)));
        return new TypicalPatients(centre, spread, shifts, [.. centres], [.. limits]);
    }

    private Query CreateQuery(CurrentFit fit, int hospital) => new(
        Family, new LinearPredictor(fit, hospital), RowWeighting.Create(fit, hospital),
        [.. parameters.Select(parameter => model.Columns[parameter - 1])], [.. ListSlopes(fit)], DescribePatients(fit),
        Scale);

    /// <param name="Shifts">What each arm adds to the linear predictor.</param>
    /// <param name="Centres">Each <see cref="PredictPart"/> at the typical linear predictor.</param>
    /// <param name="Limits">How far it is from there for an unusual patient.</param>
    private sealed record TypicalPatients(
        double Centre, double Spread, ImmutableArray<double> Shifts, ImmutableArray<double> Centres,
        ImmutableArray<double> Limits);

    private sealed record Query(
        NoisyGlm Family, LinearPredictor Predictor, RowWeighting? Weighting, ImmutableArray<int> Columns,
        ImmutableArray<double> Slopes, TypicalPatients Typical, double Scale) : IPatientQuery
    {
        public int ScratchLength => Math.Max(Predictor.Size, Weighting?.Length ?? 0);

        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var weight = Scale * row.Weight * (Weighting?.Evaluate(row, patient.Scratch).Weight ?? 1);
                var score = Predictor.Evaluate(row, patient.Scratch[..Predictor.Size]);
                for (var k = 0; k < Columns.Length; k++)
                    score -= Slopes[k] * row.Terms[Columns[k]];
                for (var arm = 0; arm < Typical.Shifts.Length; arm++)
                    vector[arm] += weight * (PredictPart(Family, score, Typical.Shifts, arm) - Typical.Centres[arm])
                        / Typical.Limits[arm];
                vector[^1] += weight;
            }
        }
    }

    /// <param name="Totals">One for each arm, and then the weights.</param>
    [StatePart("noisy-means")]
    private sealed record PredictedMeans(double[] Totals, double Noise);
}
