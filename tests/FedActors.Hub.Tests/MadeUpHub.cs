using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Hub.Coordinators;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Services;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests;

/// <summary>A hub whose hospitals never answer, and what they could say.</summary>
internal sealed class MadeUpHub(ImmutableArray<HospitalId> hospitals) : IHospitalDirectory
{
    public ImmutableArray<HospitalId> Members => hospitals;

    /// <summary>The hospitals that the hub has given up.</summary>
    public HashSet<HospitalId> Gone { get; } = [];

    /// <summary>A job for tests that check no signature.</summary>
    public static SignedJob SignJob(ParticipationRules participation) => MadeUpStudy.Wrap(
        CompiledJob.Create(MadeUpStudy.Job.Terms with { Participation = participation }, "{}"), author: "rita");

    public static HubServices CreateServices(MadeUpStudy study, IActorRef blobs, TimeProvider clock)
    {
        var hospitals = new MadeUpHub(study.Roster.Hospitals);
        return new HubServices(hospitals, blobs, clock, new HubContext(hospitals, new(study.HubKey, study.Roster)));
    }

    /// <summary>Words that no hospital would accept. The hub cannot tell.</summary>
    public static SealedVector Fill(byte value, int bytes = 8) =>
        SealedVector.Of(wordBits: 32, tag: value, [.. Enumerable.Repeat(value, bytes)]);

    public static Contribution Contribute(HospitalId hospital) =>
        new(hospital, new(new byte[Contribution.NonceSize]), null);

    /// <summary>The events of a direct round with all hospitals of the state, from its offer to its commit.</summary>
    /// <param name="stored">What each hospital says about its stored state.</param>
    public static FederationEvent[] RunRound(
        FederationState state, SealedVector vector, int[]? stored = null, long maxBytes = 0)
    {
        var all = state.Roster;
        var offer = new RoundOffer(state.Next, default, default, state.Serial + 1, IsGuarded: false, all, all);
        var made = new FederationEvent.OfferMade(DateTimeOffset.UnixEpoch, offer);
        var sum = new SealedSum(offer, [.. all.Select(Contribute)], vector);
        var ended = new SupervisionProtocol.RoundClosed(sum, Iteration: 0, [.. stored ?? new int[all.Length]], []);
        return [made, state.Apply(made).CreateCommitEvent(ended, ledgers: [], all, maxBytes, made.At)];
    }

    /// <summary>The first events of the job "job".</summary>
    public static FederationEvent[] Begin(ImmutableArray<HospitalId> hospitals) =>
    [
        new FederationEvent.JobOpened(DateTimeOffset.UnixEpoch, "job", Signed: default, hospitals),
        new FederationEvent.GenerationBegun(
            DateTimeOffset.UnixEpoch, new GenerationName(default, default, hospitals, default)),
    ];

    public static FederationState Replay(FederationState state, params IEnumerable<FederationEvent> events) =>
        events.Aggregate(state, (before, @event) => before.Apply(@event));

    public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender) => true;

    public bool IsGone(HospitalId hospital) => Gone.Contains(hospital);
}
