using FedActors.Hub.Adding;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;

namespace FedActors.Hub.Rounds;

/// <summary>The hospitals that have computed the next model from one attempt's sum, and the wait for them.</summary>
internal sealed class SumConfirmations(string job, HubContext hub, ReactionBuilder effects)
{
    /// <summary>The timer's message.</summary>
    public sealed record Due;

    private readonly HashSet<HospitalId> _confirmed = [];
    private long? _bytesSent;                                                   // of the sum, when the timer started

    public int Count => _confirmed.Count;

    public bool AreAwaited => _bytesSent is not null;

    public void Add(HospitalId hospital) => _confirmed.Add(hospital);

    /// <summary>Starts the timer, or starts it again.</summary>
    public void Await(TimeSpan deadline)
    {
        _bytesSent = hub.Hospitals.CountSumBytesSent(job);
        effects.StartTimer(new Due(), deadline);
    }

    /// <summary>Whether hospitals have downloaded more of the sum since the timer started.</summary>
    public bool HasDownloadAdvanced() => hub.Hospitals.CountSumBytesSent(job) != _bytesSent;
}
