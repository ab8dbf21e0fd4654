//  One hospital's round, from the model to the encoded update
//      charge -> train -> clip and add noise -> encode. The update is masked afterwards.
//  Failures: a trainer may throw or return nonsense. The hospital then sends zeros with its usual weight, and adds one
//            to a masked count of failures. An error would tell the hub something about patients.
//  Noise:    PrivateTraining.cs. Running statistics, the loss and the tensors beyond the range stay at the hospital.

using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Analyses.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.Analyses.Training;

/// <summary>Makes a hospital's update for one round.</summary>
/// <param name="Offer">With the plan of the step. In training, its round counts only the rounds of training.</param>
/// <param name="Model">The round's model.</param>
/// <param name="Code">The code that encodes the round's updates.</param>
/// <param name="Patients">The weight of an update if training fails.</param>
/// <param name="Privacy">Null for a job without noise.</param>
/// <param name="Own">The state that the hospital keeps between rounds; changed in place. Empty for most jobs.</param>
public sealed record HospitalRound(
    HospitalId Hospital, ITrainer Trainer, RoundProtocol.RoundOffered Offer, GlobalModel Model, FixedPointCode Code,
    long Patients, RoundPrivacy? Privacy, double[] Own)
{
    /// <summary>Receives the ledger after the charge, before the training starts.</summary>
    public Action<PrivacyLedger>? Charged { get; init; }

    /// <inheritdoc cref="TrainingTask.Progress"/>
    public IProgress<StepProgress>? Progress { get; init; }

    private JobPlan Plan => Offer.Plan;

    private UpdateLayout Layout => UpdateLayout.For(Plan);

    private ElementType Element => Plan.Model.Layout.Element;

    /// <summary>Bytes of an encoded update.</summary>
    public static int BytesOf(JobPlan plan, FixedPointCode code) => ChooseCode(plan, code).Bytes;

    /// <summary>What a round with noise asks of the ledger.</summary>
    /// <param name="offer">As <see cref="RoundTask.Restate"/> returns it.</param>
    public static ChargeRequest Price(RoundProtocol.RoundOffered offer) => new(
        offer.Id.Job, offer.PlanHash, offer.Id.Round, offer.Id.Attempt,
        JobPrivacy.Terms(offer.Plan, offer.Cohort.Length));

    /// <summary>Why a trainer cannot keep a job's promise of privacy; null if it can.</summary>
    public static Fault? Misfit(ITrainer trainer, JobPlan plan) =>
        plan.Privacy.Mode is PrivacyMode.PatientLocal or PrivacyMode.PatientDistributed && trainer is not IClipsPatients
            ? new Fault(TrainingFaults.PrivacyNotTrained,
                "The job protects single patients. This hospital's trainer cannot limit what one patient adds.",
                "job.privacy.mode", "Set mode = hospital, or choose a trainer that clips patients.")
            : null;

    /// <summary>Charges the ledger, trains, adds the noise and encodes.</summary>
    /// <param name="encoded">Length <see cref="BytesOf"/>; overwritten unless the ledger refuses.</param>
    /// <exception cref="OperationCanceledException">The round is over.</exception>
    public ValueTask<StepOutcome> MakeUpdateAsync(Memory<byte> encoded, CancellationToken stop)
    {
        if (Plan.Privacy.Mode == PrivacyMode.Off)
            return MakePlainAsync(encoded, stop);
        if (Charge(Privacy!) is { } refusal)
            return new(new StepOutcome(HasFailed: false, Cause: null, refusal));
        // From here on the result is an update, whatever the patients' values are.
        var training = new PrivateTraining(Plan, JobPrivacy.GridOf(Plan, Offer.Cohort.Length), Privacy!.Random);
        return Plan.Privacy.Mode switch
        {
            PrivacyMode.Hospital => ProtectHospitalAsync(training, encoded, stop),
            PrivacyMode.PatientLocal or PrivacyMode.PatientDistributed => ProtectPatientsAsync(training, encoded, stop),
            var mode => throw new InvalidOperationException($"There is no privacy mode {mode}."),
        };
    }

    // Each new attempt at a round is charged again.
    internal PrivacyRefusal? Charge(RoundPrivacy privacy)
    {
        if (privacy.Compare(Offer, Hospital) is { } disputed)
            return disputed;
        var decision = privacy.Charge(Price(Offer));
        if (decision is LedgerDecision.Refused refused)
            return refused.Reason;
        Charged?.Invoke(((LedgerDecision.Accepted)decision).Next);
        return null;
    }

    private TrainingTask NewTask()
    {
        var correction = Plan.Training.Algorithm == Algorithm.Scaffold ? new double[Own.Length] : [];
        if (correction.Length > 0)
            TensorPrimitives.Subtract(Model.State, Own, correction);
        var seed = RoundSeed.Of(Plan.Seed, Hospital, Offer.Id.Round);
        return new TrainingTask(Plan, Offer.Id.Round, Model.ParameterBytes(), seed)
        {
            Correction = correction,
            ModelHash = Model.Hash,
            Progress = Progress,
        };
    }

    private static UpdateCode ChooseCode(JobPlan plan, FixedPointCode code) =>
        plan.Training.Robust is null ? code : RoundCode.ForSingleUpdates(code);

    private async ValueTask<StepOutcome> MakePlainAsync(Memory<byte> encoded, CancellationToken stop)
    {
        var code = ChooseCode(Plan, Code);
        var encoder = new UpdateEncoder(Layout, code, Model)
        {
            Sent = Plan.Training.Algorithm == Algorithm.Scaffold ? AdvanceControl : null,
        };
        using var update = new UpdateBuffer(Layout, code, encoded);
        var (result, cause) = await TrainAsync(update.Bytes, stop);
        var counts = Code.Counts == 0 ? [] : new long[Code.Counts];
        // A program that has crashed or hung would do so again.
        var notCounted = Code.Counts == 0 || cause is FaultException ? null : await CountAsync(counts, stop);
        // The cap limits the weight of a large hospital. A refusal would reveal its number of patients.
        var details = new UpdateDetails(code.LimitWeight(result.Patients))
        {
            HasFailed = result.HasFailed || notCounted is not null,
            Counts = ImmutableCollectionsMarshal.AsImmutableArray(counts),
            Loss = double.IsFinite(result.Loss) ? result.Loss : null,
        };
        encoder.Encode(Element, update.Bytes.Span, details, encoded.Span);
        return new StepOutcome(details.HasFailed, cause ?? notCounted);
    }

    // SCAFFOLD's control follows from the update as sent, which may have been shortened.
    private void AdvanceControl(int at, ReadOnlySpan<double> sent)
    {
        var server = new double[sent.Length];
        Element.Read(Model.ToBytes().AsSpan()[Element.Locate(Model.Length + at, sent.Length)], server);
        var training = Plan.Training;
        Scaffold.Advance(Own.AsSpan(at, sent.Length), server, sent, training.LocalSteps, training.LearningRate);
    }

    private async ValueTask<StepOutcome> ProtectHospitalAsync(
        PrivateTraining training, Memory<byte> encoded, CancellationToken stop)
    {
        using var trained = new UpdateBuffer(Layout, Code, encoded);
        var (_, cause) = await TrainAsync(trained.Bytes, stop);
        var update = new double[Model.Length];
        Element.Read(trained.Bytes.Span, update);
        Layout.ClearStatistics(update);
        var released = new long[Model.Length];
        training.ReleaseUpdate(update, released);
        Code.EncodeWhole(released, 1, encoded.Span);
        return new StepOutcome(cause is not null, cause);
    }

    private async ValueTask<StepOutcome> ProtectPatientsAsync(
        PrivateTraining training, Memory<byte> encoded, CancellationToken stop)
    {
        var weights = Model.Parameters.ToArray();
        var (trainer, patients) = ((IClipsPatients)Trainer, Privacy!.NominalPatients);
        if (Plan.Privacy.Mode == PrivacyMode.PatientDistributed)
        {
            var sum = new long[weights.Length];
            await training.ReleaseAsync(trainer, weights, sum, stop);
            Code.EncodeWhole(sum, patients, encoded.Span);
            return new StepOutcome(training.Cause is not null, training.Cause);
        }
        var update = new double[weights.Length];
        await training.TrainAsync(trainer, patients, weights, update, stop);
        return EncodeNoisy(update, patients, training.Cause, encoded.Span);
    }

    // Encodes an update that has all its noise. Only its values and the public weight leave the hospital.
    private StepOutcome EncodeNoisy(Span<double> update, long patients, Exception? cause, Span<byte> encoded)
    {
        var details = new UpdateDetails(Code.LimitWeight(patients));
        var bytes = MemoryMarshal.AsBytes(update);
        var beyond = new UpdateEncoder(Layout, Code, Model).Encode(ElementType.Float64, bytes, details, encoded);
        var first = Layout.NameTensors(beyond).FirstOrDefault();
        return new StepOutcome(cause is not null, cause) { TensorBeyond = first };
    }

    // The update has the layout's type. It leaves out layers that stay at the hospital.
    private async ValueTask<(TrainingResult Result, Exception? Cause)> TrainAsync(
        Memory<byte> update, CancellationToken stop)
    {
        if (Layout.Local.IsEmpty)
            return await TrainAsync(NewTask(), update, stop);
        var start = LocalLayers.Insert(Layout, Model.ParameterBytes().Span, Own);
        var change = new byte[start.Length];
        var trained = await TrainAsync(NewTask() with { Model = start, ModelHash = null }, change, stop);
        LocalLayers.Split(Layout, start, change, update.Span, Own);
        return trained;
    }

    private async ValueTask<(TrainingResult Result, Exception? Cause)> TrainAsync(
        TrainingTask task, Memory<byte> update, CancellationToken stop)
    {
        try
        {
            var result = await Trainer.TrainAsync(task, update, stop);
            if (IsFinite(update.Span))
                return (result, result.Cause);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            throw;
        }
        // The values of a patient may have caused any exception.
        catch (Exception e)
        {
            update.Span.Clear();
            return (new TrainingResult(Patients, double.PositiveInfinity, HasFailed: true), e);
        }
        update.Span.Clear();
        return (new TrainingResult(Patients, double.PositiveInfinity, HasFailed: true), null);
    }

    // If a hospital cannot evaluate, all its counts are 0, including the count of the hospital itself.
    private async ValueTask<Exception?> CountAsync(long[] counts, CancellationToken stop)
    {
        try
        {
            FederatedEvaluation.Count(Plan, await Trainer.PredictAsync(Model.ParameterBytes(), stop), Code, counts);
            return null;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            throw;
        }
        catch (Exception e)
        {
            Array.Clear(counts);
            return e;
        }
    }

    private bool IsFinite(ReadOnlySpan<byte> update) => Element == ElementType.Float64
        ? TensorPrimitives.IsFiniteAll(MemoryMarshal.Cast<byte, double>(update))
        : TensorPrimitives.IsFiniteAll(MemoryMarshal.Cast<byte, float>(update));
}
