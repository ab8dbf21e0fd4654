using System.Collections.Concurrent;
using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Scheduling;

/// <summary>The analyses of a hub's jobs. Each is built once, and only when somebody needs it. So a hub with years of
/// jobs starts without reading them. Thread-safe.</summary>
internal sealed class JobCatalog(RequestReader reader, AnalysisFactory analyses)
{
    private readonly ConcurrentDictionary<string, AnalysisRun> _runs = new();

    /// <summary>As <see cref="Get"/>; null if this version cannot read the job.</summary>
    public AnalysisRun? Find(ScheduledJob job)
    {
        try
        {
            return Get(job);
        }
        catch (FaultException)
        {
            return null;
        }
    }

    /// <summary>The job's analysis, with all that the hub has added so far.</summary>
    /// <exception cref="FaultException">This version cannot read the job.</exception>
    public AnalysisRun Get(ScheduledJob job)
    {
        var completed = job.Complete();
        if (_runs.TryGetValue(job.Name, out var known) && known.Compiled.Start == completed.Start)
            return known;
        return _runs[job.Name] = AnalysisRun.Open(completed, analyses);
    }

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
            throw new FaultException(new Fault(JobFaults.UnknownHospital, $"There is no hospital '{stranger}'.",
                "study.hospitals", $"The hospitals are: {string.Join(", ", roster.Hospitals)}."));
        reader.Check(study);
        if (plan.People.FirstOrDefault(name => roster.FindPerson(name)?.Role != Role.Researcher) is { } person)
            throw new FaultException(new Fault(JobFaults.SignerUnknown, $"There is no researcher '{person}'.",
                "study.people", "'fedactors members list' shows the researchers."));
    }

    /// <summary>Reads a new job.</summary>
    /// <exception cref="FaultException">The job has faults, or its study's hospitals cannot carry it out.</exception>
    public AnalysisRun Admit(SchedulerProtocol.Submit submit, Roster roster, SchedulerState state, DateTimeOffset now)
    {
        var signed = submit.Job;
        if (!signed.IsGenuine(roster))
            throw DoubtSignature(signed.Author);
        if (state.FindStudy(signed.Study) is not { } study || !study.Plan.People.Contains(signed.Author))
            throw new FaultException(new Fault(JobFaults.NotInStudy,
                $"{signed.Author} has no such study.", "--study", "'fedactors study list' shows your studies."));
        RefuseEnded(study.Plan, now);
        var run = reader.Read(study, signed, submit.Where);
        if (run.FindFaults([.. study.Plan.Hospitals.Where(roster.Contains)], submit.Where) is [_, ..] faults)
            throw new FaultException(faults);

        // To continue a job, or to start from it, reveals its model.
        var terms = signed.Job.Terms;
        var key = roster.FindPerson(signed.Author)!.Key.Hash;
        foreach (var used in (string?[])[terms.FullName, terms.EarlierJob])
        {
            if (used is not null && state.Find(used)?.CheckReader(key) is { } closed)
                throw new FaultException(closed);
        }

        if (terms.EarlierJob is { } name && FindMisfit(name, state.Find(name), run.Model!) is { } misfit)
            throw new FaultException(new Fault(JobFaults.NoModelToStartFrom, misfit,
                $"{submit.Where}: job.start-from",
                "'fedactors job list' shows the jobs. Both jobs need the same study, model, target and inputs, with "
                    + "the same centres and scales."));
        return run;
    }

    /// <summary>The event of an admitted job. It says who may read the job, and whether weights must follow.</summary>
    /// <exception cref="FaultException">FA-4008: the job names weights that its author neither has nor may read.
    /// </exception>
    public static SchedulerEvent.JobSubmitted DescribeSubmission(
        SchedulerProtocol.Submit submit, AnalysisRun run, Roster roster, SchedulerState state, DateTimeOffset now)
    {
        var signed = submit.Job;
        var readers = MemberKey.ListPeople(state.FindStudy(signed.Study)!.Plan, roster).Select(person => person.Key);
        var terms = signed.Job.Terms;
        var earlier = terms.EarlierJob is { } name ? state.Find(name) : null;
        if (earlier is not null)
            readers = readers.Intersect(earlier.Readers);

        // Weights fit only the inputs that they were trained on. So an earlier job also gives its inputs.
        var inherits = earlier is not null && !run.Model!.IsDecided;
        var submitted = new SchedulerEvent.JobSubmitted(now, terms.FullName, signed)
        {
            GivenStart = terms.Weights,
            Inherited = inherits ? earlier!.Description : "",
            Readers = [.. readers],
        };
        if (terms.Weights is not { } start)
            return submitted;

        // A hash alone proves nothing: operators and auditors see the hashes of all models.
        if (submit.WithWeights)
            return submitted with { UploadBytes = run.Model!.Bytes };
        if (state.MayReadModel(roster.FindPerson(signed.Author)!.Key.Hash, start))
            return submitted;
        throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
            $"No job that {signed.Author} may read has ended with the weights {start}.", $"{submit.Where}: job.model",
            "Name the model's folder or file instead of its SHA-256. The people of its study can export it for you."));
    }

    private static FaultException DoubtSignature(string author) => new(new Fault(
        JobFaults.SignerUnknown, $"The signature is not that of a researcher '{PeerText.Safe(author)}'.", "",
        "Only a researcher who is a member now can sign. Use that person's identity."));

    private static void RefuseEnded(StudyPlan study, DateTimeOffset now)
    {
        if (study.HasEnded(now))
            throw new FaultException(new Fault(StudyFaults.StudyEnded,
                $"The study ended on {study.Ends:yyyy-MM-dd}.", "study.ends", "Propose a study with a later end."));
    }

    // Compares the two job files. If the new job leaves its inputs open, the earlier job must have decided its own.
    private string? FindMisfit(string name, ScheduledJob? earlier, IJobModel model)
    {
        if (earlier is null)
            return $"This hub has no job '{name}' to start from.";
        if (!model.IsDecided && earlier.Description.Length == 0)
            return earlier.Stage == JobStage.Waiting
                ? $"The inputs of job '{name}' are not decided yet. Submit this job when that one trains."
                : $"Job '{name}' has ended without a model.";

        var asSigned = Find(earlier with { Start = null, Inherited = "", NominalPatients = 0 })?.Model;
        if (asSigned is null || !model.CanStartFrom(asSigned))
            return $"The model of job '{name}' has other layers, other inputs or another scaling of them.";
        return null;
    }
}
