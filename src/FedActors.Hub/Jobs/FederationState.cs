using System.Collections.Immutable;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Jobs;

/// <summary>The coordinator's state: the job, its hospitals, the committed rounds, and the next round.</summary>
public sealed record FederationState
{
    public static FederationState Empty { get; } = new();

    /// <summary>The job's name, or null before one was accepted.</summary>
    public string? Job { get; private init; }

    public Digest PlanHash { get; private init; }

    public ImmutableArray<HospitalId> Roster { get; private init; } = [];

    /// <summary>The model the next round starts from.</summary>
    public Digest Model { get; private init; }

    /// <summary>Committed rounds in order. The record of round r has index r - 1.</summary>
    public ImmutableList<RoundRecord> Rounds { get; private init; } = [];

    /// <summary>The last link of the <see cref="AuditChain"/>.</summary>
    public Digest Link { get; private init; }

    /// <summary>Attempts at the next round that ended without a sum.</summary>
    public int FailedAttempts { get; private init; }

    /// <summary>The last heads of privacy ledgers that the hospitals showed.</summary>
    public LedgerWitness Witness { get; private init; } = LedgerWitness.Empty;

    /// <summary>All attempts that ended without a sum, in order. They explain why a round took several
    /// attempts.</summary>
    public ImmutableList<FederationEvent.AttemptFailed> Failures { get; private init; } = [];

    /// <summary>The hospitals' signatures of the result. Null before the job's end.</summary>
    public ResultEvidence? Evidence { get; private init; }

    /// <summary>The next attempt.</summary>
    public RoundId Next =>
        new(Job ?? throw new InvalidOperationException("No job was accepted."), Rounds.Count + 1, FailedAttempts + 1);

    /// <summary>Accepts a job or continues the same job. Hospitals may have joined or left since.</summary>
    public Decision<FederationEvent> DecideJob(
        string job, Digest planHash, ImmutableArray<HospitalId> roster, Digest initialModel, DateTimeOffset now)
    {
        if (Job is null)
            return Decision<FederationEvent>.Accept(
                new FederationEvent.JobAccepted(now, job, planHash, roster.Sort(), initialModel));
        if (job != Job || planHash != PlanHash)
            return Decision<FederationEvent>.Reject($"This journal holds job '{Job}' with another plan or other data.");
        return roster.Sort().SequenceEqual(Roster)
            ? Decision<FederationEvent>.Accept()
            : Decision<FederationEvent>.Accept(new FederationEvent.RosterChanged(now, roster.Sort()));
    }

    /// <summary>
    /// Attempts at the next round that failed since <paramref name="submitted"/>, also before a restart of the hub. An
    /// attempt does not count if the journal failed, an operator ended it, or the list of members changed.
    /// </summary>
    public int AttemptsSince(DateTimeOffset submitted) => Failures.Count(failure =>
        failure.Id.Round == Next.Round && failure.At >= submitted && !IsInterruption(failure.Number));

    /// <summary>Whether the fault only interrupts a job. Only the hub itself can report such a fault.</summary>
    public static bool IsInterruption(FaultNumber number) =>
        number.IsAnyOf(FileFaults.JournalFailed, HubFaults.JobAborted, HubFaults.MembersChanged);

    /// <summary>
    /// Commits a round whose model is durable. If the round is already committed, this agrees and writes nothing.
    /// </summary>
    /// <param name="ledgers">Heads of privacy ledgers that hospitals showed in the round. Their signatures were
    /// checked.</param>
    public Decision<FederationEvent> DecideCommit(
        RoundRecord record, DateTimeOffset now, params ImmutableArray<SignedLedgerHead> ledgers)
    {
        if (record.Id.Job == Job && record.Id.Round <= Rounds.Count)
            return Rounds[record.Id.Round - 1].Model == record.Model
                ? Decision<FederationEvent>.Accept()
                : Decision<FederationEvent>.Reject($"Round {record.Id.Round} is committed with another model.");
        if (record.Id != Next)
            return Decision<FederationEvent>.Reject($"{record.Id} is not the next round: {Next} is.");
        var committed = new FederationEvent.RoundCommitted(now, record) { Ledgers = ledgers };
        return Decision<FederationEvent>.Accept(committed with { Link = AuditChain.After(Link, committed) });
    }

    /// <summary>Records that an attempt failed. If the attempt had already ended, this agrees and writes
    /// nothing.</summary>
    public Decision<FederationEvent> DecideFailure(SupervisionProtocol.RoundFailed failed, DateTimeOffset now) =>
        failed.Id == Next
            ? Decision<FederationEvent>.Accept(
                new FederationEvent.AttemptFailed(now, failed.Id, failed.Number, failed.Reason, failed.Dropped)
                {
                    Ledgers = failed.Ledgers,
                })
            : Decision<FederationEvent>.Accept();

    /// <exception cref="InvalidOperationException">The journal holds an event this state cannot follow.</exception>
    public FederationState Apply(FederationEvent @event) => @event switch
    {
        FederationEvent.JobAccepted e when Job is null => this with
        {
            Job = e.Job,
            PlanHash = e.PlanHash,
            Roster = e.Roster,
            Model = e.InitialModel,
            Link = AuditChain.Begin(e),
        },
        FederationEvent.RosterChanged e when Job is not null => this with
        {
            Roster = e.Roster,
            Link = AuditChain.After(Link, e),
        },
        FederationEvent.RoundCommitted e when Job is not null && e.Record.Id == Next
            && e.Link == AuditChain.After(Link, e) => this with
            {
                Link = e.Link,
                Model = e.Record.Model,
                Rounds = Rounds.Add(e.Record),
                FailedAttempts = 0,
                Witness = Witness.Remember(e.Ledgers),
            },
        FederationEvent.AttemptFailed e when Job is not null && e.Id == Next => this with
        {
            FailedAttempts = FailedAttempts + 1,
            Failures = Failures.Add(e),
            Witness = Witness.Remember(e.Ledgers),
        },
        FederationEvent.ResultSigned e when Job is not null => this with { Evidence = e.Evidence },
        _ => throw new InvalidOperationException(
            $"After {Rounds.Count} rounds of '{Job}' there can be no {@event.GetType().Name}."),
    };
}
