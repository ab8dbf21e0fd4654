using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hub.Coordinators;

/// <summary>The approval status that each of a study's hospitals has reported to the hub for one job.</summary>
/// <param name="Hospitals">The study's hospitals, sorted. Some may be revoked.</param>
/// <param name="Answers">A hospital without an entry has not answered yet.</param>
public sealed record JobApprovals(
    ImmutableArray<HospitalId> Hospitals, ImmutableDictionary<HospitalId, StudyProtocol.RequestVerdict> Answers)
{
    /// <summary>What a researcher can do about hospitals that refuse.</summary>
    public const string WithoutThem =
        "Contact their data officers. To continue without these hospitals, run 'fedactors study amend'.";

    /// <summary>The hospitals that will not take part, sorted.</summary>
    public ImmutableArray<HospitalId> Refusing =>
        Hospitals.RemoveAll(hospital => Answers.GetValueOrDefault(hospital)?.IsFinal != true);

    /// <summary>The hospitals at which the job waits for a person, sorted.</summary>
    public ImmutableArray<HospitalId> Pending =>
        Hospitals.RemoveAll(hospital => Answers.GetValueOrDefault(hospital)?.Verdict != Verdict.Pending);

    /// <summary>Why a round cannot count on this hospital; null if it has approved the job.</summary>
    public string? ExplainAbsence(HospitalId hospital) => Answers.GetValueOrDefault(hospital) switch
    {
        null => "has not answered yet",
        { Verdict: Verdict.Approved } => null,
        var answer => $"{EnumText.Of(answer.Verdict)}: {answer.Reason.TrimEnd('.')}",
    };
}
