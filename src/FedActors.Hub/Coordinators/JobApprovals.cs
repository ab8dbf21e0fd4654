using System.Collections.Immutable;
using FedActors.Protocol.Faults;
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
        "Contact their data officers. If they object only to this job, submit a changed one under a new name. To "
        + "continue without these hospitals, run 'fedactors study amend'.";

    /// <summary>The hospitals that will not take part, sorted.</summary>
    public ImmutableArray<HospitalId> Refusing =>
        Hospitals.RemoveAll(hospital => Answers.GetValueOrDefault(hospital)?.IsFinal != true);

    /// <summary>The hospitals at which the job waits for a person, sorted.</summary>
    public ImmutableArray<HospitalId> Pending =>
        Hospitals.RemoveAll(hospital => Answers.GetValueOrDefault(hospital)?.Verdict != Verdict.Pending);

    /// <summary>The newest revision of the analysis at a hospital that has approved the job; null for the signed one.
    /// </summary>
    public int? Revision => Answers.Values.Max(answer => answer.Revision);

    /// <summary>The hospitals that must update before the job can run, sorted.</summary>
    public ImmutableArray<HospitalId> Outdated
    {
        get
        {
            var newest = Revision;
            return Hospitals.RemoveAll(hospital => Answers.GetValueOrDefault(hospital) switch
            {
                { Verdict: Verdict.Approved } answer => answer.Revision == newest,
                { Verdict: Verdict.Pending } answer => answer.Number != StudyFaults.OtherRevision,
                _ => true,
            });
        }
    }

    /// <summary>The hospitals that have spent budget on the job, and have since updated to a newer revision, sorted.
    /// </summary>
    public ImmutableArray<HospitalId> Interrupted =>
        Hospitals.RemoveAll(hospital => Answers.GetValueOrDefault(hospital)?.Number != StudyFaults.JobInterrupted);

    /// <summary>Why a round cannot count on this hospital; null if it has approved the job.</summary>
    public string? ExplainAbsence(HospitalId hospital) => Answers.GetValueOrDefault(hospital) switch
    {
        null => "has not answered yet",
        { Verdict: Verdict.Approved } => null,
        var answer => $"{EnumText.Of(answer.Verdict)}: {answer.Reason.TrimEnd('.')}",
    };
}
