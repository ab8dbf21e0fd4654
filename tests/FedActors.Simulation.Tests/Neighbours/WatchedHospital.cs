using System.Text.Json;
using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Data;
using FedActors.Data.Programs;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Records;
using FedActors.Hospital.Sessions;
using FedActors.Learning;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Federation;
using FedActors.Tables.Questions;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Simulation.Tests.Neighbours;

/// <summary>A node's own code from the stored snapshot to the encoded update, with a ledger and seeded noise. It serves
/// one job.</summary>
internal sealed class WatchedHospital : IHospitalData
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");
    private readonly PrivacyLedgerFile _ledger =
        PrivacyLedgerFile.InMemory("ward", CompositionRule.Basic, DateTimeOffset.UnixEpoch);

    private readonly MemoryReleases _releases = new();
    private readonly IHospitalData _data;
    private readonly Digest _snapshot;
    private readonly HospitalSite _site;
    private readonly StepExecutor _trainer;
    private JobPatients? _patients;

    public WatchedHospital(HospitalId id, SiteSecurity security, Snapshot snapshot, int seed, TrainerProgram? program)
    {
        var snapshots = new SnapshotFolder(_folder.FullName, _ => { });
        using var draft = new SnapshotStore(snapshots).Write(snapshot);
        draft.Publish();
        _snapshot = draft.Hash;
        var work = Path.Combine(_folder.FullName, "work");
        var programs = new HospitalPrograms(program is null ? [] : [program], work, _ => { });
        _data = HospitalTrainers.Load([], programs, new byte[32], snapshots).Data;
        var policy = SimulatedPrivacy.PolicyOf(id, NeighbouringTables.NominalPatients) with
        {
            // The ledger then refuses a job with the largest epsilon.
            Lifetime = new(50, 1e-4),
            PerJob = new(100, 1e-5),
        };
        var privacy = new SitePrivacy(policy, _ledger, null, new SeededSource((ulong)seed), new FakeTimeProvider());
        _site = new HospitalSite(id, this, security, AnalysisCatalog.BuiltIn.Create)
        {
            Privacy = privacy with { PatientId = "patient" },
            Releases = _releases,
        };
        _trainer = new StepExecutor(_site, _ => { });
    }

    /// <summary>The head of the ledger, which covers every charge, and the record of releases.</summary>
    public string Records => $"{_ledger.Ledger.Head} {JsonSerializer.Serialize(_releases.Entries.LastOrDefault())}";

    /// <summary>The rows that any code could read before the first charge.</summary>
    public int FreeRows { get; private set; }

    /// <summary>Whether the policy allows a round. It gets no patient.</summary>
    public bool Allows(RoundTask round) => StepRules.Check(round, _site) is null;

    public ValueTask<StepExecutor.Result> AnswerAsync(StepExecutor.Train task) => _trainer.RunAsync(task);

    /// <summary>What each patient adds to the step that was just answered, if the sampling draws her.</summary>
    public async Task<List<double[]>> ListContributionsAsync(Step step)
    {
        var training = step as TrainingStep;
        var question = (step as SumStep)?.Question.For(_site.Hospital);
        var vectors = training is null
            ? await _patients!.SplitByPatientAsync(question!, default)
            : ((IPatientGradients)_patients!.Trainer).SplitGradients(training.Weights.Parameters.ToArray());
        var length = question?.Length ?? training!.Weights.Length;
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
        HospitalId hospital, AnalysisRun job, Digest snapshot, CancellationToken stop)
    {
        var view = Watch(await _data.OpenAsync(hospital, job, _snapshot, stop));
        return view with { ReadLater = () => _patients = Watch(view.ReadPatients()) };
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

    // Lets a program compute all patients in one turn, although each has a sum of her own.
    private sealed class ExpectedVectors : IPatientVectors
    {
        private readonly IPatientVectors _all;

        public ExpectedVectors(IPatientVectors all)
        {
            _all = all;
            all.Expect(Enumerable.Range(0, all.Patients).ToArray());
        }

        public int Patients => _all.Patients;

        public ValueTask WriteAsync(int patient, Memory<double> vector, CancellationToken stop) =>
            _all.WriteAsync(patient, vector, stop);
    }
}
