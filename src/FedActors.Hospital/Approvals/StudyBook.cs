using System.Collections.Immutable;
using FedActors.Core.Privacy;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>A hospital's studies, jobs and decisions. Immutable. The same events give the same book.</summary>
public sealed record StudyBook
{
    public static StudyBook Empty { get; } = new();

    /// <summary>Why the book cannot be read; null if it can. A missing entry could be a withdrawal. So the hospital
    /// then releases nothing.</summary>
    public Fault? Damage { get; init; }

    /// <summary>Null if the hospital has never had a ledger.</summary>
    public StudyEvent.PopulationRecorded? Population { get; private init; }

    /// <summary>The last restore from a backup; null if there was none.</summary>
    public StudyEvent.Restored? Restore { get; private init; }

    /// <summary>The failures of jobs with noise, in all studies.</summary>
    public IncidentLog Incidents { get; private init; } = IncidentLog.Empty;

    /// <summary>In the order of their arrival.</summary>
    public IEnumerable<StudyEntry> Studies => ByName.Values.OrderBy(study => study.ReceivedAt);

    private ImmutableSortedDictionary<string, StudyEntry> ByName { get; init; } =
        ImmutableSortedDictionary.Create<string, StudyEntry>(StringComparer.Ordinal);

    // The name of each version of a study, and of each job.
    private ImmutableDictionary<Digest, string> Names { get; init; } = [];

    public StudyEntry? FindStudy(string name) => ByName.GetValueOrDefault(name);

    public StudyEntry? FindStudy(Digest hash) => Names.TryGetValue(hash, out var name) ? FindStudy(name) : null;

    /// <param name="name">STUDY.JOB.</param>
    public JobEntry? FindJob(string name) => FindStudy(name.Split('.')[0])?.Jobs.Find(job => job.Name == name);

    public JobEntry? FindJob(Digest hash) => Names.TryGetValue(hash, out var name) ? FindJob(name) : null;

    public StudyEntry GetStudy(JobEntry job) => FindStudy(job.Signed.Study)!;

    /// <summary>FA-8404 if nobody has reconciled the ledger since a restore; else null.</summary>
    /// <param name="reconciledAt">As <see cref="PrivacyLedger.ReconciledAt"/>; -1 without a ledger.</param>
    public Fault? FindUnreconciled(long reconciledAt)
    {
        if (Restore?.LedgerRecord is not { } record || reconciledAt > record)
            return null;
        return new Fault(HospitalFaults.LedgerNotReconciled,
            "This hospital was restored from a backup. It releases nothing until its privacy ledger is reconciled.",
            "node.hospital.privacy.ledger",
            $"Stop the node, and run 'fedactors privacy reconcile' with --shared-up-to {record}. See docs/backup.md.");
    }

    /// <exception cref="InvalidOperationException">The book cannot follow this event.</exception>
    public StudyBook Apply(StudyEvent @event) => @event switch
    {
        StudyEvent.StudyReceived e when IsNewer(e.Study.Plan) => Add(e),
        StudyEvent.JobReceived e when FindJob(e.Name) is { } job && job.Hash == e.Job.Hash =>
            Replace(job, job with { Signed = e.Job }),
        StudyEvent.JobReceived e when FindJob(e.Name) is null && FindStudy(e.Job.Study) is { } study =>
            Add(study, new JobEntry(e.Name, e.Job, e.At)),
        StudyEvent.StudyApproved e when FindStudy(e.Study) is { } study => Put(study.Approve(e)),
        StudyEvent.StudyRefused e when FindStudy(e.Study) is { } study => Put(study.Refuse(e)),
        StudyEvent.AmendmentRefused e when FindStudy(e.Study) is { } study =>
            Put(study with { RefusedAmendments = study.RefusedAmendments.Add(e) }),
        StudyEvent.ResultHeld e when FindJob(e.Job) is { } job =>
            Replace(job, job with { Held = e, UnreadResults = job.UnreadResults + 1 }),
        StudyEvent.ResultAccepted e when FindJob(e.Job) is { } job =>
            Replace(job, job with { Accepted = e, UnreadResults = 0 }),
        StudyEvent.SnapshotDeleted e when FindStudy(e.Study) is { } study =>
            Put(study with { Snapshots = study.Snapshots.Remove(e.Snapshot) }),
        StudyEvent.JobDecided e when FindJob(e.Job) is { } job => Replace(job, job with { Decision = e }),
        StudyEvent.JobBegun e when FindJob(e.Job) is { Begun: null } job => Replace(job, job with { Begun = e }),
        StudyEvent.ReadingFailed e => this with { Incidents = Incidents.Add(e) },
        StudyEvent.IncidentAcknowledged e when Incidents.Find(e.Incident) is { } incident =>
            this with { Incidents = Incidents.Acknowledge(incident, e) },
        // The ledger of other patients owes nothing to a backup.
        StudyEvent.PopulationRecorded e when Restore is not null && e.Officer.Length > 0 =>
            this with { Population = e, Restore = Restore with { LedgerRecord = KeepDebt(e) } },
        StudyEvent.PopulationRecorded e => this with { Population = e },
        StudyEvent.Restored e =>
            Studies.Aggregate(this with { Restore = e }, (book, study) => book.Put(study.Restore(e))),
        _ => throw new InvalidOperationException($"The book of studies cannot follow a {@event.GetType().Name}."),
    };

    private long? KeepDebt(StudyEvent.PopulationRecorded recorded) =>
        recorded.Population == Population?.Population ? Restore!.LedgerRecord : null;

    private StudyBook Put(StudyEntry study) => this with { ByName = ByName.SetItem(study.Plan.Name, study) };

    private bool IsNewer(StudyPlan plan) => plan.Version > (FindStudy(plan.Name)?.Newest.Plan.Version ?? 0);

    private StudyBook Add(StudyEvent.StudyReceived received)
    {
        var name = received.Study.Plan.Name;
        var study = FindStudy(name) ?? new StudyEntry(received.Study, received.At, received.Hospital);
        return Put(study.Receive(received)) with { Names = Names.Add(received.Study.Hash, name) };
    }

    private StudyBook Add(StudyEntry study, JobEntry job) =>
        Put(study with { Jobs = study.Jobs.Add(job) }) with { Names = Names.Add(job.Hash, job.Name) };

    private StudyBook Replace(JobEntry job, JobEntry changed)
    {
        var study = GetStudy(job);
        return Put(study with { Jobs = study.Jobs.Replace(job, changed) });
    }
}
