//  Calibration in the large, with differential privacy
//      Clipping shortens the gradients of badly predicted patients, so a rare outcome gets too low a risk. Two steps of
//      Newton's method on the intercepts make the mean predicted risk of each class equal to its prevalence.
//  Vector:   a patient adds outcome - risk for each class, and the product of their risks for each pair of classes. The
//            products add up to the curvature. Yes or no counts as two classes.
//  Noise:    a normal prior keeps the intercepts where the sum is mostly noise.
//  Source:   Van Calster et al., BMC Med. 2019;17:230.

using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Statistics.Inference;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.DpSgd;

/// <summary>Corrects the intercepts of a risk model. The ranking of the patients does not change.</summary>
internal sealed class MeanRiskCorrectionStage(TrainingPlan plan) : IAnalysis
{
    // With these weights, a patient's vector has a length of at most 1.
    private const double ResidualWeight = 0.707;
    private const double ProductWeight = 2;

    // In log odds, for each class.
    private const double PriorSd = 0.4;
    private const double MaxShift = 0.75;

    public AnalysisLimits Limits => field ??= plan.Budget!.DescribeLimits(
        "differences between observed and predicted risks, with differential privacy", Parts.Length,
        Parts.DefaultIfEmpty().Max());

    public MaxVectorLengths MaxVectorLengths => new(Parts.Length == 0 ? 0 : Length);

    private int[] Parts => plan.Budget!.MeanRiskParts;

    private bool IsBinary => plan.Model.Outcome == OutcomeKind.Binary;

    private int Classes => IsBinary ? 2 : plan.Model.Classes.Length;

    private int Length => Classes + Classes * (Classes - 1) / 2;

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Parts.Length)
            return null;
        var completed = EstimatedFeatures.Complete(plan, state).AsTableModel();
        var question =
            ModelQuestion.CreateForPredictions(completed, state.Weights, Length, model => new RiskErrors(model));
        var step = plan.Ask(state, "calibrate", Parts[state.Sums], question);
        return step with { EarlyEnd = new EarlyEnd("corrections of the mean risk", state.Sums, Parts.Length) };
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var shifts = EstimateInterceptShifts(sum);
        var model = state.Weights.As(plan.Model.Layout);
        var (first, count) = plan.Model.FindIntercepts()!.Value.GetOffsetAndLength(model.Length);
        var intercepts = model.Read(first, count);
        for (var k = 0; k < intercepts.Length; k++)
            intercepts[k] += IsBinary ? shifts[1] - shifts[0] : shifts[k];
        var uncertainty = Interval.Z975 * state.Find<NoisyCounts>()!.ToMeans(sum).Noise / ResidualWeight;
        state = state.With(new MeanRisk(IsBinary ? uncertainty / Math.Sqrt(2) : uncertainty));
        return state with { Weights = model.Replace(first, intercepts) };
    }

    public AnalysisState EndEarly(AnalysisState state) => state.With(new Shortened(state.Sums));

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (FindObstacle(state) is { } obstacle)
            return result.Warn(AnalysisFaults.NoiseCaveat,
                $"Clipping often makes the risks too low or too high. They were not corrected, because {obstacle}.");
        if (state.Find<MeanRisk>() is not { } meanRisk)
            return result;
        var hasOneSum = state.Find<Shortened>() is { Sums: 1 };
        var sums = hasOneSum ? "One noisy sum" : "Two noisy sums";
        var noise = hasOneSum ? "its noise" : "their noise";
        var points = (long)Math.Ceiling(100 * meanRisk.Uncertainty);
        return result.Explain($"{sums} moved the intercept towards the observed risk of the training "
            + $"patients (calibration in the large). Because of {noise}, the mean predicted risk can still be off "
            + $"by about {NumberText.Plural(points, "percentage point")}.");
    }

    private string? FindObstacle(AnalysisState state)
    {
        if (plan.Model.Outcome is not (OutcomeKind.Binary or OutcomeKind.Class))
            return null;
        if (Classes > TrainingBudget.MaxCorrectedClasses)
            return $"the model has more than {TrainingBudget.MaxCorrectedClasses} classes";
        if (state.Find<Shortened>() is { Sums: 0 })
            return "the job ended early";
        return plan.Model.FindIntercepts() is null ? "the network's last layer has no trainable bias" : null;
    }

    // A rare risk grows exponentially with its intercept, so Newton's step would overshoot. Two classes move by half of
    // the step each.
    private static double Damp(double shift) =>
        double.CopySign(Math.Min(MaxShift, PortableMath.Log(1 + 2 * Math.Abs(shift)) / 2), shift);

    // The residuals equal curvature * shifts + noise. Returns the damped posterior mean of the shifts.
    private double[] EstimateInterceptShifts(DecryptedSum sum)
    {
        var classes = Enumerable.Range(0, Classes).ToArray();
        var curvature = ReadCurvature(sum);
        var prior = sum.Noise / ResidualWeight / PriorSd;
        var equations = new Cholesky(GetNormalMatrixEntry, classes, tolerance: 1e-12);
        var rightHandSide =
            Array.ConvertAll(classes, k => classes.Sum(j => curvature[k, j] * sum.Totals[j] / ResidualWeight));
        return Array.ConvertAll(equations.Solve(rightHandSide), Damp);

        double GetNormalMatrixEntry(int row, int column) =>
            classes.Sum(k => curvature[row, k] * curvature[k, column]) + (row == column ? prior * prior : 0);
    }

    private double[,] ReadCurvature(DecryptedSum sum)
    {
        var curvature = new double[Classes, Classes];
        var index = Classes;
        for (var first = 0; first < Classes; first++)
        {
            for (var second = 0; second < first; second++)
            {
                var product = Math.Max(0, sum.Totals[index++] / ProductWeight);
                curvature[first, second] = curvature[second, first] = -product;
                curvature[first, first] += product;
                curvature[second, second] += product;
            }
        }
        return curvature;
    }

    private sealed record RiskErrors(IRowPredictor Model) : IPatientQuery
    {
        public int ScratchLength => Model.ScratchLength;

        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var prediction = Model.Predict(row, patient.Scratch);
                Add(row, prediction is [var risk] ? [1 - risk, risk] : prediction, vector);
            }
        }

        private static void Add(PatientRow row, ReadOnlySpan<double> risks, Span<double> vector)
        {
            var index = risks.Length;
            for (var first = 0; first < risks.Length; first++)
            {
                var outcome = row.Outcome == first ? 1 : 0;
                vector[first] += row.Weight * ResidualWeight * (outcome - risks[first]);
                for (var second = 0; second < first; second++)
                    vector[index++] += row.Weight * ProductWeight * risks[first] * risks[second];
            }
        }
    }

    /// <param name="Uncertainty">Half the width of the 95% interval of a mean risk, from the noise alone.</param>
    [StatePart("mean-risk")]
    private sealed record MeanRisk(double Uncertainty);

    /// <param name="Sums">Those that the budget has paid for.</param>
    [StatePart("shortened-mean-risk")]
    private sealed record Shortened(int Sums);
}
