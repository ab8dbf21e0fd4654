using System.Collections.Concurrent;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Datasets;
using FedActors.Datasets.Queries;
using FedActors.Hospital.Admin.Setup;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Runners.Patients;
using FedActors.Runners.Scripts;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Simulation.Tests;

/// <summary>
/// Three hospitals with 200 made-up patients each, as in the second security audit. They have a node's data layer and
/// the limits of the default policy. Patient 201, at hospital b, is the only one who is older than 89.
/// </summary>
internal sealed class AuditedHospitals : IDisposable
{
    private const string Declared = """
        age { type = number, minimum = 0, maximum = 110, step = 1 }
        crea { type = number, minimum = 0, maximum = 2000 }
        sex { type = category, values = [F, M] }
        hiv.type = boolean
        died.type = boolean
        """;

    private const string Columns = """
        range AS patient, range % 5 = 4 AS held_out, if(range = 201, 97, 30 + hash(range * 7) % 60)::int AS age,
        50 + hash(range * 7 + 1) % 1000 / 10 AS crea, if(hash(range * 7 + 2) % 2 = 0, 'F', 'M') AS sex,
        hash(range * 7 + 3) % 5 = 0 AS hiv, range % 3 = 0 AS died
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-audited-").FullName;
    private readonly ConcurrentQueue<Answer> _answers = [];
    private int _runs;

    /// <summary>One more column of the query, named x.</summary>
    public string X { get; set; } = "0";

    /// <summary>The declaration of x.</summary>
    public string DeclaredX { get; set; } = "type = number, step = 1";

    /// <summary>One letter for each hospital.</summary>
    public string Names { get; set; } = "abc";

    /// <summary>The number of a patient's hospital, from 0.</summary>
    public string Place { get; set; } = "range // 200";

    /// <summary>Each patient has this many equal rows.</summary>
    public int Visits { get; set; } = 1;

    /// <summary>The policies' <c>maximum-access</c>.</summary>
    public AccessLevel MaximumAccess { get; set; } = AccessLevel.Trusted;

    /// <summary>The policies' <c>minimum-hospitals</c>.</summary>
    public int MinimumHospitals { get; set; } = 1;

    /// <summary>What the hospitals have answered in the last job, before masking. Training is not among it.</summary>
    public IReadOnlyList<Answer> Answers => [.. _answers];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>The job as a hub reads it.</summary>
    public CompiledJob Read(string keys) => JobFile.Open(WriteJob(keys).JobFile, []).Compile();

    /// <summary>The same job and patients, for a simulation.</summary>
    public SimulationOptions WriteJob(string keys)
    {
        var file = Path.Combine(_folder, "job.conf");
        var query = $"SELECT 'h' || ({Place}) AS hospital, {SelectRows()}".ReplaceLineEndings(" ");
        File.WriteAllText(file, $$"""
            job {
              name = audit, dataset = ward
              data.query = "{{query}}"
              dictionary {
                {{Declared}}
                x { {{DeclaredX}} }
              }
              {{keys}}
            }
            """);
        return new SimulationOptions(file, null, Path.Combine(_folder, "out"), [], Fresh: true) { Compares = false };
    }

    public async Task<JobResult> RunAsync(string keys)
    {
        var job = Read(keys);
        _answers.Clear();
        var hospitals = new Dictionary<HospitalId, IHospitalData>();
        foreach (var (number, name) in Names.Index())
            hospitals[new HospitalId($"{name}")] = Load($"{name}", number);
        var sizes = hospitals.Keys.Select(hospital => KeyValuePair.Create(hospital, 200L));
        var limits = PolicyFile.DefaultUpdates with { MaximumAccess = MaximumAccess };
        using var policies = SimulatedPrivacy.Open(null, sizes, TimeProvider.System,
            (_, policy) => policy with { Updates = limits, MinimumHospitals = MinimumHospitals });
        var setup = new FederationSetup { Privacy = policies };
        return (await InProcessFederation.AnalyseAsync(job, hospitals, setup)).Result;
    }

    private string SelectRows() =>
        $"{Columns}, {X} AS x FROM range(600), (SELECT range AS visit FROM range({Visits}))";

    private WatchedData Load(string name, int hospital)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_folder, $"node-{_runs++}")).FullName;
        var source = new PatientSource($"SELECT {SelectRows()} WHERE {Place} = {hospital}", "node.conf");
        var dictionary = new DataDictionary(JobContext.Read(Read("analysis = describe")).Dictionary);
        var programs = new RunnerOptions([], folder, _ => { });
        var snapshots = new SnapshotFolder(folder);
        var data = LoadedDatasets.Load([], programs, new byte[32], snapshots).Data;
        return new WatchedData(name, data, PaperStudy.StoreSnapshot(new(snapshots), source, dictionary), _answers);
    }

    /// <param name="Columns">The columns that the hospital had opened for the job.</param>
    public sealed record Answer(string Hospital, string Question, double[] Numbers, string[] Columns);

    private sealed class WatchedData(string name, IHospitalData data, Digest rows, ConcurrentQueue<Answer> answers)
        : IHospitalData
    {
        public async ValueTask<IJobData> OpenAsync(
            HospitalId hospital, AnalysisRun job, Digest snapshot, CancellationToken cancellationToken) =>
            new WatchedJob(name, (JobPatients)await data.OpenAsync(hospital, job, rows, cancellationToken), answers);

        public ValueTask DisposeAsync() => data.DisposeAsync();
    }

    private sealed class WatchedJob(string hospital, JobPatients patients, ConcurrentQueue<Answer> answers)
        : ITrainingData
    {
        public ITrainer Trainer => patients.Trainer;

        public Readiness CheckReadiness(IQuestion question) => patients.CheckReadiness(question);

        public async ValueTask AnswerAsync(
            IQuestion question, Memory<double> answer, CancellationToken cancellationToken)
        {
            await patients.AnswerAsync(question, answer, cancellationToken);
            var columns = patients.Train.Table.Columns.Select(column => column.Name);
            answers.Enqueue(new Answer(hospital, question.GetType().Name, answer.ToArray(), [.. columns]));
        }

        public ValueTask<IPatientVectors> SplitByPatientAsync(
            IQuestion question, CancellationToken cancellationToken) =>
            patients.SplitByPatientAsync(question, cancellationToken);

        public IJobData ReadPatients() => patients.ReadPatients();

        public ValueTask CloseAsync() => patients.CloseAsync();
    }
}
