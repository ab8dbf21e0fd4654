using System.Collections.Concurrent;
using System.Collections.Immutable;
using FedActors.Core.Approvals;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Core.Hub;

/// <summary>The plans of a hub's jobs. Each text is read once, and only when somebody needs its plan. So a hub with
/// years of jobs starts without reading them. Thread-safe.</summary>
internal sealed class JobCatalog(RequestReader reader, Func<Digest, SignedStudy> findStudy)
{
    private readonly ConcurrentDictionary<(string Job, SchedulerEvent.JobPrepared? Prepared), JobPlan?> _plans = new();

    /// <summary>The job's plan; null if this version cannot read its text.</summary>
    public JobPlan? Find(ScheduledJob job) => _plans.GetOrAdd((job.Name, job.Prepared), _ =>
    {
        try
        {
            return Read(job);
        }
        catch (FaultException)
        {
            return null;
        }
    });

    /// <exception cref="FaultException">This version cannot read the job's text.</exception>
    public JobPlan Get(ScheduledJob job) => Find(job) ?? Read(job);

    /// <summary>Checks a new study as its hospitals will, so that the researcher hears of a fault at once.</summary>
    /// <exception cref="FaultException">The study has faults, or its hospitals cannot carry out a planned
    /// job.</exception>
    public void Admit(SignedStudy study, Roster roster, DateTimeOffset now)
    {
        var plan = study.Plan;
        if (!study.IsGenuine(roster))
            throw DoubtSignature(study.Author);
        RefuseEnded(plan, now);
        if (plan.Hospitals.RemoveAll(roster.Contains) is [var stranger, ..])
            throw new FaultException(new Fault(FaultNumber.UnknownHospital, $"There is no hospital '{stranger}'.",
                "study.hospitals", $"The hospitals are: {string.Join(", ", roster.Hospitals)}."));
        reader.Check(study);
        if (plan.People.FirstOrDefault(name => roster.FindPerson(name)?.Role != Role.Researcher) is { } person)
            throw new FaultException(new Fault(FaultNumber.SignerUnknown, $"There is no researcher '{person}'.",
                "study.people", "'fedactors members list' shows the researchers."));
    }

    /// <summary>Reads a new job.</summary>
    /// <exception cref="FaultException">The job has faults, or its study's hospitals cannot carry it out.</exception>
    public JobPlan Admit(Scheduling.Submit submit, Roster roster, SchedulerState state, DateTimeOffset now)
    {
        var signed = submit.Job;
        if (!signed.IsGenuine(roster))
            throw DoubtSignature(signed.Author);
        if (state.FindStudy(signed.Study) is not { } study || !study.Plan.People.Contains(signed.Author))
            throw new FaultException(ExitCode.Refused, new Fault(FaultNumber.NotInStudy,
                $"{signed.Author} has no such study.", "--study", "'fedactors study list' shows your studies."));
        RefuseEnded(study.Plan, now);
        var plan = reader.Read(study, signed, submit.Where);
        RefuseUnfit(plan, [.. study.Plan.Hospitals.Where(roster.Contains)], submit.Where);
        var key = roster.FindPerson(signed.Author)!.Key.Hash;
        // To continue a job, or to start from it, reveals its model.
        foreach (var used in (string?[])[plan.Name, plan.StartFrom])
        {
            if (used is not null && state.Find(used)?.CheckReader(key) is { } closed)
                throw new FaultException(ExitCode.Refused, closed);
        }
        if (plan.StartFrom is not { } name || CanStartFrom(state.Find(name), plan))
            return plan;
        var what = state.Find(name) switch
        {
            null => $"This hub has no job '{name}' to start from.",
            { Prepared: null, Stage: JobStage.Waiting } when !plan.Model.IsDecided =>
                $"The inputs of job '{name}' are not decided yet. Submit this job when that one trains.",
            { Prepared: null } when !plan.Model.IsDecided => $"Job '{name}' has ended without a model.",
            _ => $"The model of job '{name}' has other layers, other inputs or another scaling of them.",
        };
        throw new FaultException(new Fault(FaultNumber.NoModelToStartFrom, what, $"{submit.Where}: job.start-from",
            "'fedactors job list' shows the jobs. Both jobs need the same study, model, target and inputs, with the "
                + "same centres and scales."));
    }

    /// <summary>The event of an admitted job. It says who may read the job, and whether weights must follow.</summary>
    /// <exception cref="FaultException">FA-4008: the job names weights that its author neither has nor may read.
    /// </exception>
    public static SchedulerEvent.JobSubmitted DescribeSubmission(
        Scheduling.Submit submit, JobPlan plan, Roster roster, SchedulerState state, DateTimeOffset now)
    {
        var signed = submit.Job;
        var readers = MemberKey.ListPeople(state.FindStudy(signed.Study)!.Plan, roster).Select(person => person.Key);
        if (plan.StartFrom is { } earlier)
            readers = readers.Intersect(state.Find(earlier)!.Readers);
        var submitted = new SchedulerEvent.JobSubmitted(now, plan.Name, signed)
        {
            GivenStart = plan.Start,
            Readers = [.. readers],
        };
        if (plan.Start is not { } start)
            return submitted;
        // A hash alone proves nothing: operators and auditors see the hashes of all models.
        if (submit.WithWeights)
            return submitted with { UploadBytes = (long)plan.Model.Layout.Length * plan.Model.Layout.Element.Size() };
        if (state.MayReadModel(roster.FindPerson(signed.Author)!.Key.Hash, start))
            return submitted;
        throw new FaultException(ExitCode.Refused, new Fault(FaultNumber.NoModelToStartFrom,
            $"No job that {signed.Author} may read has ended with the weights {start}.", $"{submit.Where}: job.model",
            "Name the model's folder or file instead of its SHA-256. The people of its study can export it for you."));
    }

    private static FaultException DoubtSignature(string author) => new(ExitCode.Refused, new Fault(
        FaultNumber.SignerUnknown, $"The signature is not that of a researcher '{PeerText.Safe(author)}'.", "",
        "Only a researcher who is a member now can sign. Use that person's identity."));

    private static void RefuseEnded(StudyPlan study, DateTimeOffset now)
    {
        if (study.HasEnded(now))
            throw new FaultException(ExitCode.Refused, new Fault(FaultNumber.StudyEnded,
                $"The study ended on {study.Ends:yyyy-MM-dd}.", "study.ends", "Propose a study with a later end."));
    }

    private static void RefuseUnfit(JobPlan plan, ImmutableArray<HospitalId> hospitals, string where)
    {
        if (PlanCheck.FindFaults(plan, hospitals, where).ToList() is [_, ..] faults)
            throw new FaultException(faults);
    }

    private JobPlan ReadText(ScheduledJob job) => reader.Read(findStudy(job.Signed.Study), job.Signed, job.Name);

    // Compares the two job files. If the new job needs statistics, the earlier job must already be prepared.
    private bool CanStartFrom(ScheduledJob? earlier, JobPlan plan)
    {
        if (earlier is null || Find(earlier)?.Model.Kind != plan.Model.Kind)
            return false;
        if (earlier.Prepared is null && !plan.Model.IsDecided)
            return false;
        return ReadText(earlier).Model.HasWeightsOf(plan.Model);
    }

    // Weights fit only the inputs that they were trained on. So an earlier job also gives its inputs.
    private JobPlan Read(ScheduledJob job)
    {
        var plan = ReadText(job);
        if (PatientTotal.NeedsNominal(plan) && plan.Model.IsDecided && job.Prepared is { } prepared)
            return plan with { Patients = prepared.Patients };
        return plan.StartFrom is null ? plan : job.Prepare(plan);
    }
}
