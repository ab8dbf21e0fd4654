using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Agent;

/// <summary>A long computation of a secure session. The hospital's masker runs these tasks one after the other, so
/// that the <see cref="HospitalMachine"/> can answer meanwhile. No task sees a patient or waits for training.</summary>
public abstract record MaskingTask(string Job)
{
    /// <summary>Masker → machine.</summary>
    public abstract record Outcome(MaskingTask Task)
    {
        /// <summary>Wipes the secrets and the update that came back.</summary>
        public virtual void Discard()
        {
            if (Task is not SessionStep step)
                return;
            step.Masking.Dispose();
            UpdateBuffers.Return(this is Stepped stepped ? stepped.Update : step.Update);
        }
    }

    /// <summary>The session's decision.</summary>
    /// <param name="Update">Empty after masking: the spool then has it.</param>
    public sealed record Stepped(MaskingTask Task, byte[] Update, MaskingDecision Decision) : Outcome(Task);

    /// <summary>The masked update could not be written. No part of it may leave.</summary>
    public sealed record NotStored(MaskingTask Task, string Reason) : Outcome(Task);

    /// <param name="Next">Null if the sum leads to no state.</param>
    public sealed record NextComputed(MaskingTask Task, StateName? Next) : Outcome(Task)
    {
        /// <summary>Null unless the task names the <see cref="ComputeNext.Included"/> hospitals.</summary>
        public FollowedRound? Followed { get; init; }
    }

    /// <param name="IsRight">The result of <see cref="AnalysisRun.IsStart"/>.</param>
    /// <param name="IsAllowed">Whether the job names start weights that the hospital allows.</param>
    public sealed record StartChecked(MaskingTask Task, bool IsRight, bool IsAllowed) : Outcome(Task);

    /// <summary>The task threw an exception.</summary>
    /// <param name="Place">As <see cref="UnexpectedError.Locate"/> says.</param>
    public sealed record Failed(MaskingTask Task, string Place) : Outcome(Task);

    /// <summary>Does the work on the caller's thread. It may wait for the disk.</summary>
    public abstract Outcome Run();

    /// <summary>Session and update belong to the masker until it answers.</summary>
    public abstract record SessionStep(string Job, HospitalMasking Masking, byte[] Update) : MaskingTask(Job);

    /// <summary>Agrees on keys with the others, and shares this hospital's secrets among them.</summary>
    public sealed record Share(
        string Job, HospitalMasking Masking, byte[] Update, SecureAggregationProtocol.Roster1 Roster)
        : SessionStep(Job, Masking, Update)
    {
        public override Outcome Run() => new Stepped(this, Update, Masking.Receive(Roster));
    }

    /// <summary>Masks the update and stores it.</summary>
    public sealed record Seal(
        string Job, HospitalMasking Masking, byte[] Update, SecureAggregationProtocol.Inbox Inbox, ISpool Spool)
        : SessionStep(Job, Masking, Update)
    {
        public override Outcome Run()
        {
            var decision = Masking.Receive(Inbox, Update);
            if (decision is not MaskingDecision.Accepted { Journal.IsEmpty: false })
                return new Stepped(this, Update, decision);
            try
            {
                Spool.Write(Inbox.Session, Update);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return new NotStored(this, e.Message);
            }
            UpdateBuffers.Settle(Update.Length);
            return new Stepped(this, [], decision);
        }
    }

    /// <summary>Checks whether the job may start from the offered state.</summary>
    /// <param name="Allows">Whether the hospital allows the start weights with this SHA-256.</param>
    public sealed record CheckStart(
        string Job, ModelClaim Claim, RoundTask Round, ModelCache Models, Func<Digest, bool> Allows) : MaskingTask(Job)
    {
        public override Outcome Run() => new StartChecked(this,
            IsRight: Models.Trusts(Claim) || Round.Run.IsStart(Round.State),
            IsAllowed: Round.Run.NameStart() is { } start && Allows(start));
    }

    /// <summary>Computes the next state from this round's state and its open sum.</summary>
    /// <param name="Models">Caches the answer, so that the hospitals of one process compute it only once.</param>
    public sealed record ComputeNext(
        RoundId Id, RoundTask Round, FoldInputs Fold, ImmutableArray<byte> Sum, ModelCache Models) : MaskingTask(Id.Job)
    {
        /// <summary>The hospitals in the sum, if this hospital will sign the job's result. Else empty.</summary>
        public ImmutableArray<HospitalId> Included { get; init; } = [];

        public override Outcome Run()
        {
            var next = Models.NextOf(Fold) ?? Compute();
            var followed = Included.IsEmpty ? null : DescribeRound();
            UpdateBuffers.Settle(Sum.Length);
            return new NextComputed(this, next) { Followed = followed };
        }

        private FollowedRound? DescribeRound()
        {
            if (Models.FindNext(Fold) is not { } next || Round.Code.Decode(Sum.AsMemory(), Fold.Parties) is not { } sum)
                return null;
            return new FollowedRound(Round.State.Hash, Round.Describe(Id, Included, sum, next), next);
        }

        private StateName? Compute()
        {
            UpdateBuffers.Settle(Sum.Length);                                   // the masked update
            var code = Round.Code;
            if (Sum.Length != code.Bytes || Digest.Of(Sum.AsSpan()) != Fold.Sum
                || code.Decode(Sum.AsMemory(), Fold.Parties) is not { } sum)
                return null;
            try
            {
                return Models.Remember(Fold, Round.Run.Fold(Round, sum));
            }
            catch (FaultException)
            {
                // The sum gives no model. The hub gets the same fault and ends the job.
                return null;
            }
        }
    }
}
