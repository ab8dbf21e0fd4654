using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;

namespace FedActors.Learning.DpSgd;

/// <summary>
/// A hospital's part in one round of DP-SGD. The ledger is charged before this step, and its output is masked
/// afterwards. Running statistics and the names of tensors that exceed the fixed-point range stay at the hospital.
/// A failure in one patient's gradient drops only that patient; any other failure throws, and nothing is sent.
/// </summary>
internal sealed record DpSgdStep : TrainingStep
{
    public DpSgdStep(TrainingPlan plan, int round, GlobalModel weights) : base(plan, round, weights)
    {
    }

    public override ValueTask<Readiness> PrepareAsync(IJobData data) =>
        CreateGradientQuestion(weights: default).PrepareAsync(data);

    public override ValueTask<StepOutcome> AnswerAsync(
        StepInput input, Memory<byte> encoded, CancellationToken cancellationToken)
    {
        var noisySum = new NoisySum(Noise!, input.Encoding.Parties, input.Noise!.Random);
        if (Plan.Privacy.IsDistributed)
            return ReleaseGradientSumAsync(input, noisySum, encoded, cancellationToken);
        return TakeLocalStepsAsync(input, noisySum, encoded, cancellationToken);
    }

    /// <summary>Creates the query for each patient's gradient at these weights.</summary>
    public IQuestion CreateGradientQuestion(ReadOnlyMemory<double> weights)
    {
        if (Plan.Model.IsNetwork)
            return ModelQuestion.CreateNetworkStep(Plan, ToSingles, Plan.Privacy.Clip, unit: Plan.Privacy.Clip);
        // A derived clipping norm fits one row. Clipping the sum of a patient's rows to it would bias the predicted
        // risks downwards, so the rows are averaged.
        return new ModelQuestion(Plan, Weights.Length,
            () => new GradientQuery(new RowModel(Plan.Model, weights.Span), AveragesRows: Plan.Privacy.DerivesClip));

        float[] ToSingles()
        {
            var singles = new float[weights.Length];
            TensorPrimitives.ConvertTruncating<double, float>(weights.Span, singles);
            return singles;
        }
    }

    // Distributed differential privacy: one sum of clipped gradients, with this hospital's share of the noise.
    private async ValueTask<StepOutcome> ReleaseGradientSumAsync(
        StepInput input, NoisySum noisySum, Memory<byte> encoded, CancellationToken cancellationToken)
    {
        var question = CreateGradientQuestion(Weights.Read(0, Weights.Length));
        var gradients = await input.Data.SplitByPatientAsync(question, cancellationToken);
        await noisySum.ReleaseAsync(
            gradients, input.Encoding, input.Noise!.NominalPatients, encoded, cancellationToken);
        return new StepOutcome { PatientFailure = noisySum.FirstFailure };
    }

    // Several steps, for which this hospital adds all of the noise.
    private async ValueTask<StepOutcome> TakeLocalStepsAsync(
        StepInput input, NoisySum noisySum, Memory<byte> encoded, CancellationToken cancellationToken)
    {
        var patients = input.Noise!.NominalPatients;
        var update = new double[Weights.Length];
        var training = new DpSgdClientUpdate(Plan, noisySum, input.Noise.Random);
        var start = Weights.Read(0, Weights.Length);
        var totals = await training.TrainAsync(GetGradientsAsync, patients, start, update, cancellationToken);

        // Only the noisy values and the public weight leave the hospital.
        var encoding = input.Encoding;
        var details = new UpdateDetails(encoding.LimitWeight(patients));
        var encoder = new UpdateEncoder(Layout, encoding, Weights);
        var updateBytes = MemoryMarshal.AsBytes(update.AsSpan());
        var outOfRange = encoder.Encode(ElementType.Float64, updateBytes, details, encoded.Span);
        AuxiliaryTotals.Encode(totals, details.Weight, encoding, encoded.Span);
        var firstOutOfRange = Layout.ListTensorNames(outOfRange).FirstOrDefault();
        return new StepOutcome { PatientFailure = noisySum.FirstFailure, OutOfRangeTensor = firstOutOfRange };

        ValueTask<IPatientVectors> GetGradientsAsync(ReadOnlyMemory<double> weights, CancellationToken token) =>
            input.Data.SplitByPatientAsync(CreateGradientQuestion(weights), token);
    }
}
