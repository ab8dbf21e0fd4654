using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Hospital.Releases;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Simulation.Federation;

/// <summary>The hub's way to hospitals in its own process. Only an <see cref="Outage"/> takes one away. They keep no
/// release record, so after a restart they believe the hub about the job's last round.</summary>
/// <param name="haveStudyLogs">False if the hospitals keep no studies. The directory then approves for them.</param>
/// <param name="restart">Replaces a hospital's agent with a new one.</param>
internal sealed class SimulatedHospitals(
    IReadOnlyDictionary<HospitalId, IActorRef> agents, SimulatedStudy study, bool haveStudyLogs,
    ImmutableArray<Outage> outages, Action<HospitalId> restart)
    : IHospitalDirectory, IReleaseRecord
{
    private readonly ILookup<HospitalId, Outage> _outages = outages.ToLookup(outage => outage.Hospital);
    private readonly ConcurrentDictionary<Outage.Crash, bool> _pastCrashes = [];
    private volatile int _committed;

    public ImmutableArray<HospitalId> Members => study.Study.Plan.Hospitals;

    public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender)
    {
        if (message is RoundProtocol.Offered offered && !CauseOutages(hospital, offered.Id.Round))
            return false;
        if (!agents.TryGetValue(hospital, out var agent))
            return false;
        if (message is KeyProtocol.AnnouncementRequested greeting)
            _committed = greeting.Id.Round - 1;

        // The journal holds another run, and the hub would continue it on these patients.
        if (message is StudyProtocol.AnswersRequested asked && !asked.Requests.All(study.ContainsHash))
            return true;
        if (message is StudyProtocol.AnswersRequested wanted && !haveStudyLogs)
            sender.Tell(Approve(hospital, wanted), agent);
        else
            agent.Tell(message, sender);
        return true;
    }

    public void RequireWritable() { }

    public Digest Append(ReleaseEntry entry) => default;

    public LastRelease FindLast(string job) => new(_committed, State: null);

    // Returns whether the offer reaches the hospital.
    private bool CauseOutages(HospitalId hospital, int round)
    {
        var isReachable = true;
        foreach (var outage in _outages[hospital])
        {
            if (outage is Outage.Disconnection disconnection && disconnection.Covers(round))
                isReachable = false;
            else if (outage is Outage.Crash crash && crash.FirstRound == round && _pastCrashes.TryAdd(crash, true))
                restart(hospital);
        }
        return isReachable;
    }

    private static StudyProtocol.Answered Approve(HospitalId hospital, StudyProtocol.AnswersRequested wanted)
    {
        var answers = wanted.Requests.Select(request => new StudyProtocol.RequestVerdict(request, Verdict.Approved));
        return new StudyProtocol.Answered(hospital, wanted.Number, [.. answers]);
    }
}
