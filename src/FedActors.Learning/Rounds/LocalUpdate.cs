//  One hospital's round, from the model to the encoded update
//      train -> clip and add noise -> encode. The ledger is charged before, and the update is masked afterwards.
//  Failures: a built-in model may diverge. The hospital then sends zeros with its usual weight, and adds one to a
//            masked count of failures. If a script or a network fails, the hospital leaves the round.
//            With differential privacy, a failure in one patient's gradient drops only that patient. Any other
//            failure throws, and nothing is sent.
//  DP-SGD:   see PrivateTraining.cs. Running statistics, the loss and the names of tensors that exceed the
//            fixed-point range then stay at the hospital.

using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.DpSgd;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>The client update of federated learning: trains the global model on one hospital's patients, with or
/// without differential privacy, and encodes the update in fixed point for secure aggregation.</summary>
internal sealed class LocalUpdate(TrainingStep step, StepInput input)
{
    private TrainingPlan Job => step.Job;

    private GlobalModel Model => step.Weights;

    private ModelLayout Layout => Job.Model.Layout;

    private ElementType Element => Layout.Element;

    private FixedPointEncoding Encoding => input.Code;

    private ITrainer Trainer => ((ITrainingData)input.Data).Trainer;

    /// <inheritdoc cref="Step.AnswerAsync"/>
    public ValueTask<StepOutcome> MakeUpdateAsync(Memory<byte> encoded, CancellationToken cancellationToken)
    {
        if (!Job.HasNoise)
            return RunWithoutDpAsync(encoded, cancellationToken);

        var noisySum = new NoisySum(step.Noise!, Encoding.Parties, input.Noise!.Random);
        if (Job.Privacy.IsDistributed)
            return ReleaseGradientSumAsync(noisySum, encoded, cancellationToken);
        return RunDpSgdAsync(noisySum, encoded, cancellationToken);
    }

    private async ValueTask<StepOutcome> RunWithoutDpAsync(Memory<byte> encoded, CancellationToken cancellationToken)
    {
        using var update = new UpdateBuffer(Layout, Encoding, encoded);
        var result = await TrainAsync(update.Bytes, cancellationToken);

        // The cap limits the weight of a large hospital. A refusal would reveal its number of patients.
        var weight = Encoding.LimitWeight(result.Patients);
        var restarts = result.WasRestarted ? 1 : 0;
        var details = new UpdateDetails(weight)
        {
            HasFailed = result.HasFailed,
            Counts = Job.Model.IsScript ? [restarts] : [],
            Loss = double.IsFinite(result.Loss) ? result.Loss : null,
        };
        new UpdateEncoder(Layout, Encoding, Model).Encode(Element, update.Bytes.Span, details, encoded.Span);
        return new StepOutcome(details.HasFailed, result.Cause);
    }

    // Distributed differential privacy: one sum of clipped gradients, with this hospital's share of the noise.
    private async ValueTask<StepOutcome> ReleaseGradientSumAsync(
        NoisySum noisySum, Memory<byte> encoded, CancellationToken cancellationToken)
    {
        var gradients = await GetGradientsAsync(Model.Read(0, Model.Length), cancellationToken);
        await noisySum.ReleaseAsync(gradients, Encoding, input.Noise!.NominalPatients, encoded, cancellationToken);
        return new StepOutcome { PatientFailure = noisySum.FirstFailure };
    }

    // Several steps of DP-SGD, for which this hospital adds all of the noise.
    private async ValueTask<StepOutcome> RunDpSgdAsync(
        NoisySum noisySum, Memory<byte> encoded, CancellationToken cancellationToken)
    {
        var patients = input.Noise!.NominalPatients;
        var update = new double[Model.Length];
        var training = new PrivateTraining(Job, noisySum, input.Noise.Random);
        var start = Model.Read(0, Model.Length);
        var totals = await training.TrainAsync(GetGradientsAsync, patients, start, update, cancellationToken);

        // Only the noisy values and the public weight leave the hospital.
        var details = new UpdateDetails(Encoding.LimitWeight(patients));
        var encoder = new UpdateEncoder(Layout, Encoding, Model);
        var updateBytes = MemoryMarshal.AsBytes(update.AsSpan());
        var outOfRange = encoder.Encode(ElementType.Float64, updateBytes, details, encoded.Span);
        AuxiliaryTotals.Encode(totals, details.Weight, Encoding, encoded.Span);
        var firstOutOfRange = Layout.ListTensorNames(outOfRange).FirstOrDefault();
        return new StepOutcome { PatientFailure = noisySum.FirstFailure, TensorBeyond = firstOutOfRange };
    }

    private ValueTask<IPatientVectors> GetGradientsAsync(
        ReadOnlyMemory<double> parameters, CancellationToken cancellationToken) =>
        input.Data.SplitByPatientAsync(step.CreateGradientQuestion(parameters), cancellationToken);

    // Writes the update in the layout's element type.
    private async ValueTask<TrainingResult> TrainAsync(Memory<byte> update, CancellationToken cancellationToken)
    {
        var seed = RoundSeed.Of(Job.Job.Terms.Seed, input.Hospital, step.Iteration);
        var task = new TrainingTask(Job, step.Iteration, Model.ParameterBytes(), seed)
        {
            ModelHash = Model.Hash,
            Progress = input.Progress,
        };
        var failure = new TrainingResult(input.Patients, double.PositiveInfinity, HasFailed: true);
        try
        {
            var result = await Trainer.TrainAsync(task, update, cancellationToken);
            if (IsFinite(update.Span))
                return result;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            throw;
        }
        // A patient's values may have caused the exception, so it is reported only through the masked failure count.
        catch (Exception e) when (Job.Model.IsBuiltIn)
        {
            failure = failure with { Cause = e };
        }

        if (!Job.Model.IsBuiltIn)
            throw new HospitalFailedException(DivergenceAdvice.OfNetworks);
        update.Span.Clear();
        return failure;
    }

    private bool IsFinite(ReadOnlySpan<byte> update) => Element == ElementType.Float64
        ? TensorPrimitives.IsFiniteAll(MemoryMarshal.Cast<byte, double>(update))
        : TensorPrimitives.IsFiniteAll(MemoryMarshal.Cast<byte, float>(update));
}
