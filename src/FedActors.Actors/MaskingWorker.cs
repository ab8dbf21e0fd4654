using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Actors.Site;
using FedActors.Actors.Storage;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;
using FedActors.Core.Studies;

namespace FedActors.Actors;

/// <summary>
/// Does a secure session's long computations, so that the agent can answer meanwhile. It never waits for training. No
/// task here sees a patient. Parent: HospitalAgent. Children: none.
/// </summary>
public sealed class MaskingWorker : ReceiveActor
{
    /// <summary>Agent → worker. Session and update belong to the worker until it answers.</summary>
    public abstract record SessionStep(HospitalMasking Masking, byte[] Update) : INoSerializationVerificationNeeded;

    /// <summary>Agree on keys with the others, and share this hospital's secrets among them.</summary>
    public sealed record Share(HospitalMasking Masking, SecureAggregationProtocol.Roster1 Roster, byte[] Update)
        : SessionStep(Masking, Update);

    /// <summary>Mask the update and keep it.</summary>
    public sealed record Seal(
        Digest Session, HospitalMasking Masking, SecureAggregationProtocol.Inbox Inbox, byte[] Update, ISpool Spool)
        : SessionStep(Masking, Update);

    /// <summary>Worker → agent. The session's decision.</summary>
    /// <param name="Update">Returns the update to the agent. Empty after masking: the spool then has it.</param>
    public sealed record Stepped(HospitalMasking Masking, byte[] Update, MaskingDecision Decision)
        : INoSerializationVerificationNeeded;

    /// <summary>Worker → agent. The masked update could not be written. No part of it may leave.</summary>
    public sealed record NotKept(HospitalMasking Masking, string Reason) : INoSerializationVerificationNeeded;

    /// <summary>Agent → worker. Compute the next state from this round's state and its open sum.</summary>
    /// <param name="SumHash">The hash of <paramref name="Sum"/> in the session's result.</param>
    /// <param name="Models">Caches the answer, so that the hospitals of one process compute it only once.</param>
    public sealed record ComputeNextModel(
        RoundProtocol.RoundOffered Offer, RoundTask Round, ImmutableArray<byte> Sum, Digest SumHash, int Parties,
        ModelCache Models) : INoSerializationVerificationNeeded;

    /// <summary>Worker → agent. The next model; null if the sum leads to none.</summary>
    public sealed record NextModelComputed(RoundId Id, StateName? Next) : INoSerializationVerificationNeeded;

    /// <summary>Agent → worker. May the job start from this model?</summary>
    /// <param name="Allows">Whether the hospital allows the start weights with this SHA-256.</param>
    public sealed record CheckStart(
        RoundProtocol.RoundOffered Offer, RoundTask Round, ModelCache Models, Func<Digest, bool> Allows)
        : INoSerializationVerificationNeeded;

    /// <summary>Worker → agent. The result of <see cref="AnalysisRun.IsStart"/>.</summary>
    /// <param name="IsAllowed">Whether the plan names start weights that the hospital allows.</param>
    public sealed record StartChecked(RoundProtocol.RoundOffered Offer, RoundTask Round, bool IsRight, bool IsAllowed)
        : INoSerializationVerificationNeeded;

    /// <summary>Worker → agent. An unforeseen exception. The agent owns session and update again.</summary>
    /// <param name="Task">The task that has no other answer: one of the messages above.</param>
    /// <param name="Reason">Kind and place of the exception.</param>
    public sealed record Failed(object Task, string Reason) : INoSerializationVerificationNeeded;

    public MaskingWorker()
    {
        Receive<Share>(task => Sender.Tell(new Stepped(task.Masking, task.Update, task.Masking.Receive(task.Roster))));
        Receive<Seal>(task => Sender.Tell(MaskAndKeep(task)));
        Receive<CheckStart>(task => Sender.Tell(new StartChecked(task.Offer, task.Round,
            task.Models.Trusts(ClaimOf(task.Offer)) || task.Round.Run.IsStart(task.Round.State),
            task.Offer.Plan.Start is { } start && task.Allows(start))));
        Receive<ComputeNextModel>(task =>
        {
            Sender.Tell(new NextModelComputed(task.Offer.Id, NextOf(task)));
            UpdateBuffers.Settle(task.Sum.Length);
        });
    }

    public static Props Props() =>
        Akka.Actor.Props.Create<MaskingWorker>().WithDispatcher("fedactors.masking-dispatcher");

    /// <summary>Names the state of an offer for its round.</summary>
    public static ModelClaim ClaimOf(RoundProtocol.RoundOffered offer) =>
        new(RoundCode.TrainingOf(offer.PlanHash), offer.Id.Round, State.Name(offer.Findings, offer.Model));

    // Reply, or the agent waits forever.
    protected override void PreRestart(Exception reason, object message)
    {
        Sender.Tell(new Failed(message, Unforeseen.PlaceOf(reason)));
        base.PreRestart(reason, message);
    }

    private static object MaskAndKeep(Seal task)
    {
        var decision = task.Masking.Receive(task.Inbox, task.Update);
        if (decision is not MaskingDecision.Accepted { Journal.IsEmpty: false })
            return new Stepped(task.Masking, task.Update, decision);
        try
        {
            task.Spool.Write(task.Session, task.Update);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            UpdateBuffers.Return(task.Update);
            return new NotKept(task.Masking, e.Message);
        }
        UpdateBuffers.Settle(task.Update.Length);
        return new Stepped(task.Masking, [], decision);
    }

    private static StateName? NextOf(ComputeNextModel task)
    {
        var step = new FoldInputs(ClaimOf(task.Offer), task.Round.Cohort, task.SumHash, task.Parties);
        if (task.Models.NextOf(step) is { } known)
            return known;
        UpdateBuffers.Settle(task.Sum.Length);                                  // the masked update
        var code = task.Round.Code;
        if (task.Sum.Length != code.Bytes || Digest.Of(task.Sum.AsSpan()) != task.SumHash
            || code.Decode(task.Sum.AsMemory(), task.Parties) is not { } sum)
            return null;
        try
        {
            return task.Models.Remember(step, task.Round.Run.Fold(task.Round, sum));
        }
        catch (FaultException)
        {
            // The sum gives no model. The hub gets the same fault and ends the job.
            return null;
        }
    }
}
