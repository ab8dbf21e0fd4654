using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>A training round without differential privacy. The hospital's <see cref="ITrainer"/> computes an update,
/// which this step encodes in fixed point for secure aggregation.</summary>
internal record LocalUpdateStep : TrainingStep
{
    public LocalUpdateStep(TrainingPlan plan, int round, GlobalModel weights) : base(plan, round, weights)
    {
    }

    public override ValueTask<Readiness> PrepareAsync(IJobData data) => data.Trainer.PrepareAsync(Plan, default);

    public override async ValueTask<StepOutcome> AnswerAsync(
        StepInput input, Memory<byte> encoded, CancellationToken cancellationToken)
    {
        var encoding = CreateCode(input);
        using var update = new UpdateBuffer(Layout, encoding, encoded);
        var result = Plan.Model.IsBuiltIn
            ? await TrainOrSendZerosAsync(input, update.Bytes, cancellationToken)
            : await TrainOrLeaveRoundAsync(input, update.Bytes, cancellationToken);

        // A large hospital's weight is capped, because a refusal would reveal its number of patients.
        var weight = encoding.LimitWeight(result.Patients);
        var restarts = result.WasRestarted ? 1 : 0;
        var details = new UpdateDetails(weight)
        {
            HasFailed = result.HasFailed,
            Counts = Plan.Model.IsScript ? [restarts] : [],
            Loss = double.IsFinite(result.Loss) ? result.Loss : null,
        };
        new UpdateEncoder(Layout, encoding, Weights).Encode(Layout.Element, update.Bytes.Span, details, encoded.Span);
        return new StepOutcome(details.HasFailed, result.Cause);
    }

    /// <summary>The code in which this hospital writes its update.</summary>
    protected virtual UpdateEncoding CreateCode(StepInput input) => input.Encoding;

    // A patient's values may make a built-in model diverge or throw. The hospital then sends zeros with its usual
    // weight, and the failure shows only in a masked count.
    private async ValueTask<TrainingResult> TrainOrSendZerosAsync(
        StepInput input, Memory<byte> update, CancellationToken cancellationToken)
    {
        Exception? cause = null;
        try
        {
            var result = await TrainAsync(input, update, cancellationToken);
            if (IsFinite(update.Span))
                return result;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            throw;
        }
        catch (Exception e)
        {
            cause = e;
        }
        update.Span.Clear();
        return new TrainingResult(input.Patients, double.PositiveInfinity, HasFailed: true) { Cause = cause };
    }

    /// <summary>If a script or a network fails, the hospital leaves the round.</summary>
    protected async ValueTask<TrainingResult> TrainOrLeaveRoundAsync(
        StepInput input, Memory<byte> update, CancellationToken cancellationToken)
    {
        var result = await TrainAsync(input, update, cancellationToken);
        if (!IsFinite(update.Span))
            throw new HospitalFailedException(DivergenceAdvice.NetworkFault);
        return result;
    }

    private ValueTask<TrainingResult> TrainAsync(
        StepInput input, Memory<byte> update, CancellationToken cancellationToken)
    {
        var seed = RoundSeed.Derive(Plan.Context.Terms.Seed, input.Hospital, Iteration);
        var task = new TrainingTask(Plan, Iteration, Weights.ParameterBytes(), seed)
        {
            ModelHash = Weights.Hash,
            ServerState = Weights.ToBytes().AsMemory()[Weights.ParameterBytes().Length..],
            Hospitals = input.Encoding.Parties,
            LocalState = input.LocalState,
            Progress = input.Progress,
        };
        return input.Data.Trainer.TrainAsync(task, update, cancellationToken);
    }

    private bool IsFinite(ReadOnlySpan<byte> update) => Layout.Element == ElementType.Float64
        ? TensorPrimitives.IsFiniteAll(MemoryMarshal.Cast<byte, double>(update))
        : TensorPrimitives.IsFiniteAll(MemoryMarshal.Cast<byte, float>(update));
}
