using System.Diagnostics;
using DuckDB.NET.Data;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Data;
using FedActors.Data.Programs;
using FedActors.Data.Queries;
using FedActors.Learning;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Describe;
using FedActors.Tables.Inputs;

namespace FedActors.Benchmarks;

/// <summary>
/// A hospital with many patients: the time of each step from its file to the inputs of a model, and the most memory.
/// The benchmark calls the trainer as a node does, so all checks of the patients are included.
/// </summary>
internal static class DataBench
{
    private const int Columns = 30;

    /// <param name="file">A CSV file with the columns pid, c0 to c29, and y. Without it, a made-up one.</param>
    /// <param name="hasIds">Whether the query names the patients. If not, the node hashes each row.</param>
    public static async Task RunAsync(int patients, string? file, bool hasIds)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-bench-");
        try
        {
            if (file is null)
                Make(file = Path.Combine(folder.FullName, "patients.csv"), patients);
            var (all, step, cpu) = (Stopwatch.StartNew(), Stopwatch.StartNew(), Environment.CpuUsage.TotalTime);
            var before = cpu;
            var source = new PatientSource(
                $"SELECT {(hasIds ? "pid AS patient, " : "")}* EXCLUDE (pid) FROM '{Path.GetFullPath(file)}'", "the benchmark")
            {
                Folders = ["/"],
                MayQuote = true,
            };
            var dictionary = new DataDictionary(new("c*", ColumnType.Number), new("y", ColumnType.Boolean));
            var loaded = HospitalTrainers.Load([new DatasetPlan("made-up", source, () => dictionary)],
                new HospitalPrograms([], folder.FullName, Console.WriteLine), [1], new(folder.FullName, _ => { }));
            await using var hospital = loaded.Data;
            Tell("read, check, hold out and sort");
            var run = AnalysisRun.Open(CompileJob(dictionary), AnalysisCatalog.BuiltIn.Create);
            var job = TrainKind.Bind(run.Job);
            var questions = InputStatistics.Before(job.Inputs);
            var sums = new double[questions.Length];
            var study = new StudyPlan("bench", "", "", default, [], [], "made-up", ["*"], []);
            using var draft = new SnapshotStore(new(folder.FullName, _ => { }))
                .Write(Snapshot.Take(study, DatasetRows.Read(source, dictionary), [1]));
            draft.Publish();
            Tell("take the snapshot of a study");
            var data = await hospital.OpenAsync(new HospitalId("own"), run, draft.Hash, CancellationToken.None);
            Tell("open it for a job");
            var trainer = ((ITrainingData)data).Trainer;
            await data.AnswerAsync(questions, sums, CancellationToken.None);
            Tell("count");
            job = job.With(InputStatistics.Complete(job.Inputs, sums).Form);
            await PrepareAsync(job);
            Tell("scale, and compare with the other hospitals");
            using var process = Process.GetCurrentProcess();
            Console.WriteLine(FormattableString.Invariant(
                $"{loaded.Trained:#,0} patients train, {loaded.Datasets[0].HeldOut:#,0} test, {job.Model.Features.Length} inputs: {all.Elapsed.TotalSeconds:F1} s, ")
                + FormattableString.Invariant(
                    $"CPU {(Environment.CpuUsage.TotalTime - cpu).TotalSeconds:F1} s, at most {process.PeakWorkingSet64 / 1e6:F0} MB"));

            async Task PrepareAsync(TrainingJob plan)
            {
                if ((await trainer.PrepareAsync(plan, CancellationToken.None)).Fault is { } fault)
                    throw new FaultException(fault);
            }

            void Tell(string what)
            {
                Console.WriteLine(FormattableString.Invariant(
                    $"{what}: {step.Elapsed.TotalSeconds:F2} s, CPU {(Environment.CpuUsage.TotalTime - before).TotalSeconds:F2} s, ")
                    + FormattableString.Invariant($"{Environment.WorkingSet / 1e6:F0} MB"));
                before = Environment.CpuUsage.TotalTime;
                step.Restart();
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static void Make(string file, int patients)
    {
        using var database = new DuckDBConnection("DataSource=:memory:");
        database.Open();
        using var copy = database.CreateCommand();
        // A third of the columns is 0 or 1.
        var columns = string.Join(", ", Enumerable.Range(0, Columns).Select(k =>
            k % 3 == 0 ? $"hash(range, {k}) % 2 AS c{k}" : $"hash(range, {k}) % 10000 / 100 AS c{k}"));
        copy.CommandText = $"COPY (SELECT 'P' || range AS pid, {columns}, hash(range) % 2 AS y FROM range({patients})) TO '{file}'";
        copy.ExecuteNonQuery();
    }

    private static CompiledJob CompileJob(DataDictionary dictionary)
    {
        var train = new TrainSettings
        {
            Inputs = [.. Enumerable.Range(0, Columns).Select(k => new InputSettings($"c{k}"))],
            Target = new TargetSettings { Column = "y" },
        };
        var settings = new JobSettings { Dataset = "made-up", Dictionary = dictionary.Entries };
        return new JobContext(new JobTerms("data", new ParticipationRules()), settings.WithOwn(train)).Compile();
    }
}
