using System.Collections.Immutable;
using FedActors.Hub.Adding;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Jobs;

/// <summary>Collects the hospitals' answers to one result, and decides how long the hub waits for them.</summary>
/// <param name="hospitals">Those that are in at least one sum, sorted.</param>
/// <param name="isAfterRestart">Whether the hub has restarted since the last round. Its hospitals then need some time
/// to connect again.</param>
public sealed class SignatureCollection(
    ResultClaim claim, ImmutableArray<HospitalId> hospitals, DateTimeOffset askedAt, bool isAfterRestart)
{
    /// <summary>The hub waits no longer for a hospital that is connected and silent. A hospital may first have to
    /// download the last sum of a large model.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(2);

    private readonly Dictionary<HospitalId, ResultAnswer> _answers = [];

    /// <summary>Takes the first answer of each hospital.</summary>
    public void Receive(SigningProtocol.ResultAnswered message)
    {
        if (message.Result != claim.Result || !hospitals.Contains(message.Hospital))
            return;
        // The journal keeps the text. An honest hospital's text is safe as it is.
        _answers.TryAdd(message.Hospital, message.Answer with { Detail = PeerText.Safe(message.Answer.Detail) });
    }

    public bool IsOver(IHospitalView view, DateTimeOffset now) =>
        now - askedAt >= LongestWait || !hospitals.Any(hospital => IsAwaited(hospital, view));

    /// <summary>One answer for each hospital. A signature that the roster does not confirm is left out.</summary>
    /// <param name="members">The members file of that roster.</param>
    public ResultEvidence Close(Roster roster, ImmutableArray<byte> members) =>
        new(claim, [.. hospitals.Select(hospital => ChooseAnswer(hospital, roster))], members);

    // If no hospital has answered, the hub's own line may be down.
    private bool IsAwaited(HospitalId hospital, IHospitalView view)
    {
        if (_answers.ContainsKey(hospital) || view.IsGone(hospital))
            return false;
        return view.ExplainAbsence(hospital) is null || isAfterRestart || _answers.Count == 0;
    }

    private ResultAnswer ChooseAnswer(HospitalId hospital, Roster roster)
    {
        if (!_answers.TryGetValue(hospital, out var answer))
            return ResultAnswer.WithoutSignature(hospital, "It was away or did not answer when the job ended.");
        if (answer.Verdict == ResultVerdict.Unsigned || answer.IsGenuine(claim, roster))
            return answer;
        return ResultAnswer.WithoutSignature(hospital, "Its signature was not valid.");
    }
}
