using System.Text.Json;
using FedActors.Analyses;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Steps;
using FedActors.Datasets;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Learning.DpSgd;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Runners.Jobs;
using FedActors.Runners.Patients;
using FedActors.Runners.Scripts;
using FedActors.Simulation.Federation;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>A node's own code from the stored snapshot to the encoded update, with a ledger and seeded noise. It serves
/// one job.</summary>
internal sealed class WatchedHospital : IHospitalData
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");
    private readonly PrivacyLedgerFile _ledger =
        PrivacyLedgerFile.InMemory("ward", CompositionRule.Basic, DateTimeOffset.UnixEpoch);

    private readonly MemoryReleases _releases = new();
    private readonly HospitalDatasets _data;
    private readonly Digest _snapshot;
    private readonly HospitalSite _site;
    private readonly StepExecutor _trainer;
    private readonly Dictionary<int, long> _partsOfRows = [];
    private JobPatients? _patients;

    public WatchedHospital(HospitalId id, SecureAggregationOptions security, Snapshot snapshot, int seed)
    {
        var snapshots = new SnapshotFolder(_folder.FullName);
        using var draft = new SnapshotStore(snapshots).Write(snapshot);
        draft.Publish();
        _snapshot = draft.Hash;
        var work = Path.Combine(_folder.FullName, "work");
        var trainers = new HospitalTrainers(new RunnerOptions([], work, _ => { }), TimeProvider.System);
        _data = new HospitalDatasets(trainers, new SnapshotStore(snapshots), _ => { })
        {
            OpenNetwork = (job, _, records) =>
                new(new MadeUpNetwork(job.Metadata.Network!, drift: 0.3f), job.Metadata, records)
                {
                    Draw = MadeUpNetwork.DrawByContent,
                },
        };
        var policy = SimulatedPrivacy.CreatePolicy(id, NeighbouringTables.NominalPatients) with
        {
            // The ledger then refuses a job with the largest epsilon.
            Lifetime = new(50, 1e-4),
            PerJob = new(100, 1e-5),
        };
        var privacy =
            new HospitalPrivacyOptions(policy, _ledger, null, new SeededSource((ulong)seed), new FakeTimeProvider());
        _site = new HospitalSite(id, this, security, AnalysisCatalog.BuiltIn.Create)
        {
            Privacy = privacy with { PatientId = "patient" },
            ReleaseRecord = _releases,
        };
        _trainer = new StepExecutor(_site, _ => { });
    }

    /// <summary>The head of the ledger, which covers every charge, and the record of releases.</summary>
    public string Records => $"{_ledger.Ledger.Head} {JsonSerializer.Serialize(_releases.Entries.LastOrDefault())}";

    /// <summary>The work for all answers so far.</summary>
    public WorkCounter Work { get; } = new();

    /// <summary>The rows that any code could read before the first charge.</summary>
    public int FreeRows { get; private set; }

    /// <summary>Whether the policy allows a round. It gets no patient.</summary>
    public bool Allows(RoundTask round) => StepRules.Check(round, _site) is null;

    /// <summary>False as long as the job's filter has excluded this hospital by name.</summary>
    public bool IsCharged => _ledger.Ledger.Grants.Any();

    /// <summary>The job's grant, after its first charge.</summary>
    public LedgerGrant Grant => _ledger.Ledger.Grants.Single();

    /// <summary>The parts of all sums that could read one row, for the dearest row. It knows nothing of sets.</summary>
    public long MaxPartsOfRow => _partsOfRows.Values.DefaultIfEmpty().Max();

    /// <summary>The patients in the view of the step that was just answered.</summary>
    public int VisiblePatients => _patients!.Train.Count + _patients.Test.Count;

    public async ValueTask<StepExecutor.Result> AnswerAsync(StepExecutor.RunStep task)
    {
        // The hospitals share the job. The first one that checks a step also binds its parts for the others.
        WorkCounter.Current = task.IsDryRun ? null : Work;
        var result = await _trainer.RunAsync(task);
        if (result is not StepExecutor.Computed || !IsCharged)
            return result;
        foreach (var row in _patients!.Train.Rows.Concat(_patients.Test.Rows))
            _partsOfRows[row] = _partsOfRows.GetValueOrDefault(row) + task.Round.Step.Noise!.Parts;
        return result;
    }

    /// <summary>What each patient adds to the step that was just answered, if the sampling draws her.</summary>
    public async Task<List<double[]>> ListContributionsAsync(Step step)
    {
        var question = step is DpSgdStep training
            ? training.CreateGradientQuestion(training.Weights.Parameters.ToArray())
            : ((SumStep)step).Question.For(_site.Hospital);
        var vectors = await _patients!.SplitByPatientAsync(question, default);
        var length = question.Length;
        var contributions = new List<double[]>();
        var expected = new ExpectedVectors(vectors);
        for (var patient = 0; patient < vectors.Patients; patient++)
        {
            var sum = await ClippedSum.AddAsync(expected, (int[])[patient], length, step.Noise!.Privacy.Clip, default);
            contributions.Add(sum.Values.ToArray());
        }
        return contributions;
    }

    public async ValueTask<IJobData> OpenAsync(
        HospitalId hospital, AnalysisRun job, Digest snapshot, CancellationToken cancellationToken)
    {
        var view = Watch(await _data.OpenAsync(hospital, job, _snapshot, cancellationToken));
        return view with { ReadLater = () => new WatchedPatients(this, Watch(view.ReadPatients())) };
    }

    public async ValueTask DisposeAsync()
    {
        await _data.DisposeAsync();
        _ledger.Dispose();
        _folder.Delete(recursive: true);
    }

    private JobPatients Watch(IJobData data)
    {
        var patients = (JobPatients)data;
        if (_ledger.Ledger.Grants.All(grant => grant.Charged == 0))
            FreeRows += patients.Train.Table.Rows;
        return patients;
    }

    // A step must get a restricted view, so this one answers nothing.
    private sealed class WatchedPatients(WatchedHospital hospital, JobPatients all) : IJobData
    {
        public IJobData Restrict(PatientSets sets) => hospital._patients = (JobPatients)all.Restrict(sets);

        public Readiness CheckReadiness(IQuestion question) => throw new NotSupportedException();

        public ValueTask AnswerAsync(IQuestion question, Memory<double> answer, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask<IPatientVectors> SplitByPatientAsync(
            IQuestion question, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }

    // Lets a network compute all patients in the same blocks, although each has a sum of her own.
    private sealed class ExpectedVectors : IPatientVectors
    {
        private readonly IPatientVectors _all;

        public ExpectedVectors(IPatientVectors all)
        {
            _all = all;
            all.Prefetch(Enumerable.Range(0, all.Patients).ToArray());
        }

        public int Patients => _all.Patients;

        public int BorrowedLength => _all.BorrowedLength;

        public BorrowedCoordinates Borrowed => _all.Borrowed;

        public PatientStatus GetStatus(int patient) => _all.GetStatus(patient);

        public ValueTask WriteAsync(int patient, Memory<double> vector, CancellationToken cancellationToken) =>
            _all.WriteAsync(patient, vector, cancellationToken);
    }
}
