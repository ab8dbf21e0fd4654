using FedActors.Hub.Services;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// The hub's admission checks for a new study or job. The hub cannot read a job's settings, which are validated by the
/// researcher's client and again by each hospital.
/// </summary>
internal static class JobAdmission
{
    /// <exception cref="FaultException">The study has faults.</exception>
    public static void Admit(SignedStudy study, Roster roster, HubContext hub, DateTimeOffset now)
    {
        var plan = study.Plan;
        if (!study.HasValidSignature(roster))
            throw CreateSignatureException(study.Author);
        if (StudyRules.FindFaults(study).ToList() is [_, ..] faults)
            throw new FaultException(faults);
        // A member who has left must not keep the others from ending their study.
        if (plan.IsRetracted && plan.Version > 1)
            return;
        ThrowIfEnded(plan, now);
        if (plan.Hospitals.RemoveAll(roster.Contains) is [var unknownHospital, ..])
            throw new FaultException(new Fault(JobFaults.UnknownHospital, $"There is no hospital '{unknownHospital}'.",
                "study.hospitals", $"The hospitals are: {string.Join(", ", roster.Hospitals)}."));
        if (hub.HospitalsUseMasks && plan.Hospitals.Length > Thresholds.MaxHospitals)
            throw new FaultException(StudyRules.OutOfRange("hospitals", $"List at most {Thresholds.MaxHospitals}."));
        if (plan.People.FirstOrDefault(name => roster.FindPerson(name)?.Role != Role.Researcher) is { } person)
            throw new FaultException(new Fault(JobFaults.SignerUnknown, $"There is no researcher '{person}'.",
                "study.people", "'fedactors members list' shows the researchers."));
    }

    /// <summary>Why the hub does not keep a version that it has not seen; null if it does.</summary>
    public static Fault? CheckNew(SignedStudy study, SchedulerState state, DateTimeOffset now)
    {
        if (StudyRules.CheckCase(
            study.Plan.Name, state.Studies.Select(signedStudy => signedStudy.Plan.Name),
            "study.name") is { } caseConflict)
            return caseConflict;
        var knownVersions = state.ListVersions(study.Plan.Name);
        if (knownVersions.Count > 0 && StudyVersions.Check(knownVersions, study, now) is { } mismatch)
            return mismatch;
        return knownVersions.Count > 0 && study.Plan.IsRetracted
            ? null
            : new UserQuota(state, study.Author, now).Check(study.Plan);
    }

    /// <summary>The event of a new job. It says who may read the job.</summary>
    /// <exception cref="FaultException">The job has faults, or its study's hospitals are too few.</exception>
    public static SchedulerEvent.JobSubmitted Admit(
        SchedulerProtocol.Submit submit, Roster roster, SchedulerState state, DateTimeOffset now)
    {
        var signed = submit.Job;
        if (!signed.HasValidSignature(roster))
            throw CreateSignatureException(signed.Author);
        var study = state.FindStudy(signed.Study)?.Plan;
        if (study is null || !study.People.Contains(signed.Author)
            || !state.GetNewestStudyVersion(signed).Plan.People.Contains(signed.Author))
            throw new FaultException(new Fault(JobFaults.NotInStudy, $"{signed.Author} has no such study.",
                "--study", "'fedactors study list' shows your studies."));
        ThrowIfEnded(state.GetNewestStudyVersion(signed).Plan, now);
        if (FindFaults(submit, study, roster, state).ToList() is [_, ..] faults)
            throw new FaultException(faults.Select(fault => fault with { Where = $"{submit.Where}: {fault.Where}" }));

        // To continue a job, or to start from it, reveals its model.
        var terms = signed.Terms;
        var earlier = terms.EarlierJob is { } name ? state.Find(name) : null;
        var key = roster.FindPerson(signed.Author)!.Key.Hash;
        if ((state.Find(terms.FullName)?.CheckReader(key) ?? earlier?.CheckReader(key)) is { } readerFault)
            throw new FaultException(readerFault);
        var readers = MemberKey.ListPeople(study, roster).Select(person => person.Key);
        return new SchedulerEvent.JobSubmitted(now, terms.FullName, signed)
        {
            Readers = [.. earlier is null ? readers : readers.Intersect(earlier.Readers)],
        };
    }

    /// <summary>Why a job cannot start from this one; null if it can, now or once that job is done.</summary>
    public static Fault? CheckWarmStartSource(string name, ScheduledJob? earlier)
    {
        if (earlier is null)
            return new Fault(JobFaults.NoModelToStartFrom, $"This hub has no job '{name}' to start from.",
                "job.start-from", "'fedactors job list' shows the jobs. Both jobs must belong to the same study.");
        if (earlier.Fault?.Number == StudyFaults.JobInterrupted)
            return new Fault(JobFaults.NoModelToStartFrom, $"An update ended job '{name}' before it was complete.",
                "job.start-from", "Train the model again under a new name, and start from that job.");
        if (earlier.Stage is JobStage.Aborted or JobStage.Failed && earlier.Signed.Outline.HasNoise)
            return new Fault(JobFaults.NoModelToStartFrom, $"Job '{name}' ended before completing.",
                "job.start-from", $"Submit '{name}' again, so that it runs to completion, then submit this job.");
        if (earlier.Stage.IsOver() && earlier.Signers.IsEmpty)
            return new Fault(
                JobFaults.NoModelToStartFrom, $"Job '{name}' ended before completing.", "job.start-from",
                $"To start from its newest model, run 'fedactors job export {name}' first. Then submit this job.");
        return null;
    }

    private static IEnumerable<Fault> FindFaults(
        SchedulerProtocol.Submit submit, StudyPlan study, Roster roster, SchedulerState state)
    {
        var signed = submit.Job;
        var terms = signed.Terms;
        signed.Compiled.CheckTerms();
        var isSound = terms.Study == study.Name && signed.Compiled.Start == JobStart.None && signed.Outline.IsValid();
        if (!isSound || signed.Compiled.Length > StudyRules.MaxLength
            || signed.Snapshots.Length > study.Hospitals.Length)
            return [new Fault(
                JobFaults.JobBeyondStudy, "The job was not created for this study, or it is too long.", "job",
                "Submit it with 'fedactors job run'.")];
        if (state.Find(terms.FullName) is null
            && state.GetNewestStudyVersion(signed).Plan.CheckName(signed.Compiled) is { } reserved)
            return [reserved];
        if (StudyRules.CheckCase(terms.FullName, state.Jobs.Select(job => job.Name), "job.name") is { } caseConflict)
            return [caseConflict];
        if (terms.EarlierJob is { } name && CheckWarmStartSource(name, state.Find(name)) is { } mismatch)
            return [mismatch];
        return terms.Participation.FindFaults([.. study.Hospitals.Where(roster.Contains)]);
    }

    private static FaultException CreateSignatureException(string author) => new(new Fault(
        JobFaults.SignerUnknown, $"The signature is not that of a researcher '{UntrustedText.Sanitize(author)}'.", "",
        "Only a researcher who is currently a member can sign. Use that person's identity."));

    private static void ThrowIfEnded(StudyPlan study, DateTimeOffset now)
    {
        if (study.HasEnded(now))
            throw new FaultException(new Fault(StudyFaults.StudyEnded, study.DescribeEnd(), "study.ends",
                "Propose a new study. 'fedactors job export' still exports the finished results."));
    }
}
