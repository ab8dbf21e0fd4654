using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using static FedActors.Protocol.Messages.StudyProtocol;

namespace FedActors.Hub.Scheduling;

/// <summary>What the <see cref="StudyRelay"/> has asked one hospital, and what it has said.</summary>
internal sealed class HospitalAnswers
{
    // The requests that the hospital has refused because it runs an earlier release than the hub, with that release.
    private readonly Dictionary<Digest, string> _tooNew = [];

    public Dictionary<Digest, RequestVerdict> Answers { get; } = [];

    /// <summary>The requests that the hospital has not kept.</summary>
    public HashSet<Digest> Unknown { get; } = [];

    public HashSet<Digest> Relayed { get; } = [];

    /// <summary>The number of the first question whose answer about a request is not out of date.</summary>
    public Dictionary<Digest, long> FirstCurrent { get; } = [];

    /// <summary>The number of the last question.</summary>
    public long Asked { get; set; }

    /// <summary>Null if the last question is answered.</summary>
    public DateTimeOffset? AwaitedSince { get; set; }

    public DatasetsListed? Datasets { get; set; }

    /// <summary>Whether the hospital has kept the request, or has refused it for good.</summary>
    public bool Has(Digest request) =>
        Answers.TryGetValue(request, out var answer) && (answer.IsFinal || !Unknown.Contains(request));

    /// <summary>Whether the hospital has refused the request, and has not updated since to a version that may accept
    /// it.</summary>
    public bool HasRefused(Digest request, string version) =>
        Answers.GetValueOrDefault(request)?.IsFinal == true && _tooNew.GetValueOrDefault(request, version) == version;

    /// <summary>The answer as it counts for a job. A refusal that an update may lift only makes the job wait.</summary>
    public RequestVerdict AllowForUpdate(RequestVerdict answer) => _tooNew.ContainsKey(answer.Request)
        ? new RequestVerdict(answer.Request, Verdict.Pending, answer.Reason, StudyFaults.OtherRevision)
        : answer;

    public bool IsNewVerdict(RequestVerdict answer) =>
        Answers.GetValueOrDefault(answer.Request) is not { } known
        || (known.Verdict, known.Number, known.Revision) != (answer.Verdict, answer.Number, answer.Revision);

    public void Forget(Digest request)
    {
        _tooNew.Remove(request);
        Answers.Remove(request);
        Unknown.Remove(request);
        Relayed.Remove(request);
        FirstCurrent.Remove(request);
    }

    /// <param name="version">Of the hospital's software.</param>
    public void Remember(RequestVerdict answer, bool isKept, string version)
    {
        var budget = answer.Budget?.IsWellFormed() == true ? answer.Budget : null;
        var isClean = answer.Reason == Answers.GetValueOrDefault(answer.Request)?.Reason;
        var reason = isClean ? answer.Reason : UntrustedText.Sanitize(answer.Reason);
        Answers[answer.Request] = answer with { Reason = reason, Budget = budget };
        if (isKept)
            Unknown.Remove(answer.Request);
        if (IsNotUnderstood(answer) && SoftwareVersion.IsEarlier(version))
            _tooNew[answer.Request] = version;
        else
            _tooNew.Remove(answer.Request);
    }

    // The researcher's program has already checked the request, so it contains no bad input for a current hospital.
    private static bool IsNotUnderstood(RequestVerdict answer) =>
        answer is { Verdict: Verdict.Refused, Number: { } number }
        && (number.ExitCode == ExitCode.BadInput
            || number.IsAnyOf(StudyFaults.OtherRevision, JobFaults.OfferNotSigned));
}
