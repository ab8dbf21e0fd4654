using System.Diagnostics;
using System.Globalization;
using FedActors.Core.VectorCodes;
using FedActors.Data.Programs;
using FedActors.Data.Queries;
using FedActors.Learning.Algorithms;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Tables.Patients;

namespace FedActors.Benchmarks;

/// <summary>What a node adds to the rounds of a hospital's own program. Prints the median of the rounds after the first, which
/// starts the program.</summary>
public static class TrainerBench
{
    // Answers with the weights that it received, and says how long that took it.
    private const string Script = """
        import sys, time
        import numpy as np
        import fedactors as fa
        fa.init({"w": np.zeros(int(sys.argv[1]), np.float32)})
        while fa.is_running():
            task = fa.receive()
            start = time.perf_counter()
            weights = {"w": task.weights["w"] + np.float32(0.25)}
            own = time.perf_counter() - start
            fa.send(weights, patients=2, loss=own)
        """;

    public static async Task RunAsync(int parameters, int rounds)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
        try
        {
            File.WriteAllText(Path.Combine(folder, "train.py"), Script);
            var program = new TrainerProgram("bench", ["/usr/bin/python3", "train.py", $"{parameters}"], "bench")
            {
                Folder = folder,
                Files = ["train.py"],
            };
            var table = new Table([new Column("a", [1.0, 2.0])], 2);
            var source = new PatientSource("", "bench");
            var patients = new PatientFolder(new Records(table, [0], [0]), new Records(table, [1], [0]), source);
            await using var trainer = new ProgramTrainer(program, patients, Path.Combine(folder, "work"), Console.Error.WriteLine);
            var plan = PlanOf(parameters);
            await trainer.PrepareAsync(plan, CancellationToken.None);
            var (update, added, copied) = (new byte[4 * parameters], new List<double>(), new List<double>());
            for (var round = 1; round <= rounds; round++)
            {
                var model = GlobalModel.Of(new double[parameters], element: ElementType.Float32).ParameterBytes();
                var watch = Stopwatch.StartNew();
                var result = await trainer.TrainAsync(new TrainingTask(plan, round, model, 1), update, CancellationToken.None);
                added.Add(1000 * (watch.Elapsed.TotalSeconds - result.Loss));
                watch.Restart();
                model.CopyTo(update);
                copied.Add(watch.Elapsed.TotalMilliseconds);
            }
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"""
                {parameters:#,0} parameters in binary32, {4e-6 * parameters:#,0.0} MB
                first round     {added[0]:#,0} ms, with the start of the program
                later rounds    {Median(added.Skip(1)):#,0.0} ms more than the script alone (median of {rounds - 1})
                one copy in memory {Median(copied):#,0.0} ms
                """));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static double Median(IEnumerable<double> values)
    {
        var sorted = values.Order().ToArray();
        return sorted[sorted.Length / 2];
    }

    private static TrainingJob PlanOf(int parameters)
    {
        var model = new ModelSettings
        {
            Kind = ModelKind.External,
            Trainer = "bench",
            Tensors = [$"w {parameters}"],
            Numbers = ElementType.Float32,
        };
        return new MadeUpTraining(Features: 0, Patients: 2, new FedAvg()) { Model = model }.Bind();
    }
}
