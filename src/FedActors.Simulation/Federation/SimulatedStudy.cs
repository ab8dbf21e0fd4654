using System.Collections.Immutable;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Simulation.Federation;

/// <summary>Wraps one job in a study of a simulated researcher, and provides the data officers' approval of
/// both.</summary>
internal sealed class SimulatedStudy
{
    private const string Name = "simulation";
    private const string DefaultDataset = "patients";
    private const string Author = "researcher";
    private const string Officer = "officer";

    // Each simulated hospital's policy and ledger set the limits, so the study sets none.
    private static readonly PrivacyBudget UnlimitedBudget = new(PrivacyRange.MaxEpsilon, Delta: 0.999);

    /// <param name="job">Outside any study.</param>
    /// <param name="hospitals">Sorted.</param>
    public SimulatedStudy(JobContext job, ImmutableArray<HospitalId> hospitals, StudyReader reader)
    {
        if (job.Settings.Dataset.Length == 0)
            job = job with { Settings = job.Settings with { Dataset = DefaultDataset } };
        var compiled = WarmStartModel.AttachWeights(job).Compile().WithStudy(Name);
        // The purpose names the job. So a journal that holds another job refuses this study.
        var plan = new StudyPlan(Name, $"A simulation of the job {job.Compile().Hash}.", Ethics: "", DateOnly.MaxValue,
            [Author], hospitals, job.Settings.Dataset, Columns: ["*", StudyPlan.HospitalColumn], Jobs: [],
            job.HasNoise ? UnlimitedBudget : null)
        {
            MinimumCount = job.MinimumCount,
        };

        // The journal holds the signatures, so the keys must be the same after a restart. They protect nothing.
        using var key = SigningKey.Create(new FixedBytes(), isSimulated: true);
        using var readerKey = CreateReaderKey();
        Researcher =
            new Person(Author, Role.Researcher, key.Public) { Reader = RecipientKey.Sign(readerKey.Public, key) };
        Study = SignedStudy.Sign(federation: default, plan, Author, key);
        Run = reader.ReadJob(Study, compiled, "job").Run;
        SignedJob = new SignedJob(Study.Hash, compiled, Run.Outline, Run.NeedsAll(hospitals), Author).SignedBy(key);
    }

    public Person Researcher { get; }

    public SignedStudy Study { get; }

    public SignedJob SignedJob { get; }

    public AnalysisRun Run { get; }

    /// <summary>The name by which the hub and the hospitals know the job.</summary>
    public string JobName => SignedJob.Terms.FullName;

    /// <summary>The private key that opens the researcher's results.</summary>
    public static HybridKey CreateReaderKey() => HybridKey.Generate(new FixedBytes());

    /// <summary>Whether this is the hash of the study or of its job.</summary>
    public bool ContainsHash(Digest request) => request == Study.Hash || request == SignedJob.Hash;

    /// <summary>A hospital's study log in memory, in which the officer has approved the study and its job.</summary>
    /// <param name="privacy">Null in a job without differential privacy.</param>
    public IStoredStudyLog CreateApprovedStudyLog(
        HospitalId hospital, Roster roster, HospitalPrivacyOptions? privacy, DateTimeOffset now)
    {
        var keys = MemberKey.List(Study.Plan, roster);
        var patients = (int)(privacy?.Policy.NominalPatients ?? 0);
        List<StudyEvent> events =
        [
            new StudyEvent.StudyReceived(now, Study, hospital) { Keys = keys },
            new StudyEvent.StudyApproved(now, Name, Officer, Snapshot: default, patients) { Keys = keys },
            new StudyEvent.JobReceived(now, JobName, SignedJob),
            new StudyEvent.JobDecided(now, JobName, Officer, IsApproved: true, Reason: ""),
        ];
        if (privacy?.Ledger is { Ledger: var ledger })
            events.Add(new StudyEvent.ScopeRecorded(now, PrivacyScope.Identify(ledger), Officer: "", Reason: ""));
        return new InMemoryStudyLog(events.Aggregate(StudyLog.Empty, (studyLog, @event) => studyLog.Apply(@event)));
    }

    private sealed class FixedBytes : IRandomSource
    {
        public void Fill(Span<byte> bytes) => bytes.Fill(1);
    }

    private sealed class InMemoryStudyLog(StudyLog first) : IStoredStudyLog
    {
        private readonly Lock _gate = new();
        private volatile StudyLog _studyLog = first;

        public StudyLog Read() => _studyLog;

        public void Write(Func<StudyLog, StudyEvent?> decide)
        {
            lock (_gate)
            {
                if (decide(_studyLog) is { } @event)
                    _studyLog = _studyLog.Apply(@event);
            }
        }
    }
}
