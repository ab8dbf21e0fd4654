using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Core.Steps;
using FedActors.Hub.Adding;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests;

/// <summary>A hub whose hospitals never answer, and whose only analysis is <see cref="OneCount"/>.</summary>
internal sealed class MadeUpHub(ImmutableArray<HospitalId> hospitals) : IHospitalDirectory
{
    public ImmutableArray<HospitalId> Members => hospitals;

    /// <summary>A job for tests that check no signature.</summary>
    public static SignedJob SignJob(CohortRules cohort) =>
        new(Study: default, OneCount.Compile(cohort), "rita", new Signature(new byte[Signature.Size]));

    public static HubServices CreateServices(MadeUpStudy study, IActorRef blobs, TimeProvider clock) => new(
        new MadeUpHub(study.Roster.Hospitals), blobs, new ModelCaches(), clock,
        new HubIdentity(study.HubKey, study.Roster), _ => new OneCount());

    public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender) => true;
}
