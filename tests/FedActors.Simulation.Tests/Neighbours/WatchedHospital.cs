using FedActors.Analyses;
using FedActors.Analyses.Questions;
using FedActors.Analyses.Trainers;
using FedActors.Analyses.Training;
using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Data;
using FedActors.Data.Programs;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Records;
using FedActors.Hospital.Sessions;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Federation;

namespace FedActors.Simulation.Tests.Neighbours;

/// <summary>A node's own code from the stored snapshot to the encoded update, with a ledger and seeded noise.</summary>
internal sealed class WatchedHospital : IHospitalData
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");
    private readonly PrivacyLedgerFile _ledger =
        PrivacyLedgerFile.InMemory("ward", CompositionRule.Basic, DateTimeOffset.UnixEpoch);

    private readonly IHospitalData _data;
    private readonly Digest _snapshot;
    private readonly JobTrainer _trainer;
    private readonly HospitalId _id;
    private JobPatients? _patients;

    public WatchedHospital(HospitalId id, SiteSecurity security, Snapshot snapshot, int seed)
    {
        _id = id;
        var snapshots = new SnapshotFolder(_folder.FullName, _ => { });
        using var draft = new SnapshotStore(snapshots).Write(snapshot);
        draft.Publish();
        _snapshot = draft.Hash;
        var programs = new HospitalPrograms([], _folder.FullName, _ => { });
        _data = HospitalTrainers.Load([], programs, new byte[32], snapshots).Data;
        var policy = SimulatedPrivacy.PolicyOf(id, nominalPatients: 200) with { Lifetime = new(100, 1e-4) };
        var site = new HospitalSite(id, this, security, AnalysisCatalog.BuiltIn.Create)
        {
            Privacy = new SitePrivacy(policy, _ledger, null, new SeededSource((ulong)seed), TimeProvider.System),
        };
        _trainer = new JobTrainer(site, _ => { });
    }

    public long Charged => _ledger.Ledger.Grants.Sum(grant => grant.Charged);

    /// <summary>The rows that any code could read before the first charge.</summary>
    public int FreeRows { get; private set; }

    public ValueTask<JobTrainer.Result> AnswerAsync(JobTrainer.Train task) => _trainer.RunAsync(task);

    /// <summary>What each patient adds to the step that was just answered, if the sampling draws her.</summary>
    public async Task<List<double[]>> ListContributionsAsync(Step step)
    {
        var training = step as TrainingStep;
        var question = (step as SumStep)?.Question.For(_id);
        var vectors = training is null
            ? await _patients!.SplitByPatientAsync(question!, default)
            : ((IPatientGradients)_patients!.Trainer).SplitGradients(training.Weights.Parameters.ToArray());
        var length = question?.Length ?? training!.Weights.Length;
        var contributions = new List<double[]>();
        for (var patient = 0; patient < vectors.Patients; patient++)
        {
            var sum = await ClippedSum.AddAsync(vectors, (int[])[patient], length, step.Noise!.Privacy.Clip, default);
            contributions.Add(sum.Values.ToArray());
        }
        return contributions;
    }

    public async ValueTask<IJobData> OpenAsync(AnalysisRun job, Digest snapshot, CancellationToken stop)
    {
        var view = Watch(await _data.OpenAsync(job, _snapshot, stop));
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
        if (Charged == 0)
            FreeRows += patients.Train.Table.Rows;
        return patients;
    }
}
