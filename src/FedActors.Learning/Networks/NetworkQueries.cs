using FedActors.Core.Numerics;
using FedActors.Learning.Models;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Tables.Inputs;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Networks;

/// <summary>A patient's gradient, and then their loss, which has a small fixed share of the clip.</summary>
/// <param name="Clip">The longest gradient.</param>
/// <param name="Unit">The clip of the sum.</param>
/// <param name="MaxLoss">Their loss is cut to the range from 0 to this.</param>
internal sealed record GradientAndLoss(double Clip, double Unit, double MaxLoss) : IPatientQuery
{
    /// <summary>The loss among the sums that the data officer reads of.</summary>
    public const string Sum = "the model's mean error on the training patients, with differential privacy";

    // Their squares add up to less than 1.
    private const double GradientShare = 0.953;
    private const double LossShare = 0.3;

    /// <summary>Three times the loss of a model that knows nothing. It follows from the job alone.</summary>
    public static double ChooseMaxLoss(ModelPlan model) => model.Outcome switch
    {
        OutcomeKind.Real => 3 * model.Unit * model.Unit,
        OutcomeKind.Class => Math.Round(3 * PortableMath.Log(model.Classes.Length)),
        _ => 2,
    };

    /// <summary>The mean loss, from the mean of the patients' last numbers in units of the clip.</summary>
    public static double ReadLoss(ModelPlan model, double mean) =>
        ChooseMaxLoss(model) * Math.Clamp((mean / LossShare + 1) / 2, 0, 1);

    public double ScaleGradient(PatientRows patient)
    {
        patient.MoveNext();
        return Unit * Math.Min(1 / Clip, GradientShare / patient.Current.Output[PrivateOutputs.NormOffset]);
    }

    public void Write(PatientRows patient, Span<double> vector)
    {
        patient.MoveNext();
        var loss = patient.Current.Output[PrivateOutputs.LossOffset];
        vector[0] = double.IsFinite(loss) ? LossShare * Unit * Math.Clamp(2 * loss / MaxLoss - 1, -1, 1) : double.NaN;
    }
}

/// <summary>Gives a query the predictions of a network. A patient is dropped if one of theirs is not finite.</summary>
internal sealed record PredictionQuery(IPatientQuery Query) : IPatientQuery
{
    public int ScratchLength => Query.ScratchLength;

    public static PredictionQuery Create(Func<IRowPredictor, IPatientQuery> createQuery, int outputs) =>
        new(createQuery(new GivenOutput(outputs)));

    public void Write(PatientRows patient, Span<double> vector)
    {
        Query.Write(patient, vector);
        foreach (var row in patient)
            vector[0] += double.IsNaN(row.Output[0]) ? double.NaN : 0;
    }

    private sealed record GivenOutput(int ScratchLength) : IRowPredictor
    {
        // The scratch has only zeros. They take the place of NaN, which fits into no bin.
        public ReadOnlySpan<double> Predict(PatientRow row, Span<double> scratch) =>
            double.IsNaN(row.Output[0]) ? scratch : row.Output;
    }
}
