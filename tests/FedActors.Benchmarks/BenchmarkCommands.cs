using System.CommandLine;
using FedActors.Cli.Shell;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Benchmarks;

/// <summary>The benchmarks. Each measures its floor in the same run, and prints the ratio as text or JSON.</summary>
internal static class BenchmarkCommands
{
    public const string Program = "dotnet run -c Release --project tests/FedActors.Benchmarks --";

    public static IReadOnlyList<Benchmark> All { get; } =
    [
        Feed(), Library(), Network(), Notebook(), Read(), Regression(), Round(), Simulation(), Training(), SecureSum(),
    ];

    /// <returns>The exit code.</returns>
    public static Task<int> RunAsync(Terminal terminal, IEnumerable<Benchmark> benchmarks, IReadOnlyList<string> args)
    {
        var json = CommandShell.CreateJsonOption();
        var root = new RootCommand("Measures the speed of this machine.") { json };
        foreach (var benchmark in benchmarks)
            root.Add(benchmark.ToCommand(terminal, json));
        return new CommandShell(terminal, root, Program, "Nothing is kept.").RunAsync(args);
    }

    private static Benchmark Feed()
    {
        var batches = Count("--batches", "N", "Number of measured batches, with 32 images each.", 30, 1, 10_000);
        return new Benchmark(
            "feed", "Measures how fast a node decodes and feeds images. FEDACTORS_PYTHON must have PyTorch.",
            "--batches 30", [batches],
            async (parsed, cancellationToken) => await FeedBench.RunAsync(parsed.GetValue(batches), cancellationToken));
    }

    private static Benchmark Library()
    {
        var rows = Count("--rows", "N", "Number of patients.", 1_000_000, 1000, 100_000_000);
        var seed = WithDefault("--seed", "S", "Seed of the generated patients.", 1L);
        return new Benchmark(
            "library", "Measures two simulated trainings on the same rows in C#.", "--rows 1000000", [rows, seed],
            async (parsed, cancellationToken) =>
                await LibraryBench.RunAsync(parsed.GetValue(rows), parsed.GetValue(seed), cancellationToken));
    }

    private static Benchmark Simulation()
    {
        var hospitals = Count("--hospitals", "N",
            "Number of simulated hospitals, with 50 patients each.", 1000, 1, 100_000);
        var rounds = Count("--rounds", "R", "Number of measured rounds, after a warm-up.", 50, 1, 100_000);
        var model = Model("logistic-regression or mlp (layers 30-64-2).", ModelKind.LogisticRegression);
        var repeats = CountRepeats();
        return new Benchmark(
            "simulation",
            "Measures training rounds of many simulated hospitals in this process.",
            "--hospitals 1000 --rounds 50",
            [hospitals, rounds, model, repeats],
            async (parsed, cancellationToken) => await SimulationBench.RunAsync(
                parsed.GetValue(hospitals), parsed.GetValue(rounds), KindOf(parsed, model), parsed.GetValue(repeats),
                cancellationToken));
    }

    private static Benchmark Network()
    {
        var model = WithDefault("--model", "MODEL", "A small CNN, or a ResNet-18 on 64 x 64 pixels.", NetworkBench.Cnn)
            .AcceptOnlyFromAmong(NetworkBench.Cnn, NetworkBench.ResNet);
        var patients = Count("--patients", "N",
            "Number of patients at all three hospitals. 0: 3,000 for the CNN, and 72 for the ResNet.", 0, 0, 100_000);
        var repeats = CountRepeats();
        return new Benchmark(
            "network", "Measures private steps of a network on real nodes. FEDACTORS_PYTHON must have PyTorch.",
            "--model resnet18", [model, patients, repeats],
            async (parsed, cancellationToken) =>
            {
                var bench = NetworkBench.Create(parsed.GetValue(model)!, parsed.GetValue(patients));
                return await Repeats.TakeMedianAsync(
                    parsed.GetValue(repeats), () => bench.RunAsync(cancellationToken), one => one.Ratio);
            });
    }

    private static Benchmark Notebook()
    {
        var calls = Count("--calls", "N", "Number of calls. Each is a job.", 100, 10, StudyRules.MaxJobs);
        var noise = Switch("--dp", "Let each second job have noise.");
        return new Benchmark(
            "notebook", "Measures small regressions from Python on real nodes, and the growth of the live heap.",
            "--calls 100", [calls, noise],
            async (parsed, cancellationToken) =>
                await new NotebookBench(parsed.GetValue(calls), parsed.GetValue(noise)).RunAsync(cancellationToken));
    }

    private static Benchmark Read()
    {
        var rows = Count("--rows", "N", "Number of rows, with 22 cells each.", 1_000_000, 1000, 100_000_000);
        var repeats = CountRepeats();
        return new Benchmark(
            "read", "Measures how long it takes to read and check a CSV file.", "--rows 1000000", [rows, repeats],
            async (parsed, _) => await ReadBench.RunAsync(parsed.GetValue(rows), parsed.GetValue(repeats)));
    }

    private static Benchmark Regression()
    {
        var rows = Count("--rows", "N", "Number of patients, with 20 inputs each.", 1_000_000, 1000, 100_000_000);
        var repeats = CountRepeats();
        return new Benchmark(
            "regression", "Measures 'fedactors simulate' of a logistic regression.", "--rows 1000000", [rows, repeats],
            async (parsed, cancellationToken) =>
                await RegressionBench.RunAsync(parsed.GetValue(rows), parsed.GetValue(repeats), cancellationToken));
    }

    private static Benchmark Round()
    {
        var hospitals = Count("--hospitals", "N", "Number of hospitals.", 5, 3, Thresholds.MaxHospitals);
        var parameters = Count("--parameters", "D", "Number of weights of the model.", 31, 2, 100_000_000);
        var rounds = Count("--rounds", "R", "Number of measured rounds, after a warm-up.", 200, 1, 100_000);
        var warmUp = Count("--warm-up", "R", "Rounds of the warm-up. 0: twice --rounds, at most 400.", 0, 0, 100_000);
        var repeats = CountRepeats();
        var guarded = Switch("--guarded", "Let the job allow dropouts, so that its attempts are guarded.");
        var program = Switch("--program", "A Python script holds the weights in float32, and only adds a constant.");
        var proxy = Optional<string?>("--proxy", "URL", "The hospitals reach the hub through this HTTP proxy.");
        var megabits = Count(
            "--megabits", "N", "Each hospital's line has so many Mbit/s, and 20 ms of delay. 0: loopback.", 0, 0, 1000);
        return new Benchmark(
            "round", "Measures rounds of training on real nodes: one process for the hub and for each hospital.",
            "--hospitals 5 --parameters 31 --rounds 200",
            [hospitals, parameters, rounds, warmUp, repeats, guarded, program, proxy, megabits],
            async (parsed, cancellationToken) =>
            {
                using var link = parsed.GetValue(megabits) is > 0 and var rate ? new SlowLink(rate) : null;
                var measured = parsed.GetValue(rounds);
                var bench = new NodeRoundBench(parsed.GetValue(hospitals), parsed.GetValue(parameters), measured)
                {
                    WarmUp = parsed.GetValue(warmUp) is > 0 and var chosen ? chosen : Math.Min(2 * measured, 400),
                    IsGuarded = parsed.GetValue(guarded),
                    HasProgram = parsed.GetValue(program),
                    Proxy = link?.Url ?? parsed.GetValue(proxy),
                };
                return await Repeats.TakeMedianAsync(
                    parsed.GetValue(repeats), () => bench.RunAsync(cancellationToken), cost => cost.Ratio);
            });
    }

    private static Option<int> CountRepeats() =>
        Count("--repeats", "N", "How often floor and product alternate. The median ratio counts.", 3, 1, 100);

    private static Benchmark Training()
    {
        var model = Model("logistic-regression or mlp (layers 784-256-10).", ModelKind.Mlp);
        var @private = Switch("--dp", "Also measure training with clipping and noise.");
        return new Benchmark(
            "training",
            "Measures one pass over generated patients on one thread.",
            "--model mlp --dp",
            [model, @private],
            (parsed, _) => Task.FromResult<object>(
                TrainingBench.Run(KindOf(parsed, model), parsed.GetValue(@private))));
    }

    private static Option<string> Model(string description, ModelKind defaults) =>
        WithDefault("--model", "MODEL", description, EnumNames.Of(defaults))
            .AcceptOnlyFromAmong(EnumNames.Of(ModelKind.LogisticRegression), EnumNames.Of(ModelKind.Mlp));

    private static ModelKind KindOf(ParseResult parsed, Option<string> model) =>
        parsed.GetValue(model) == EnumNames.Of(ModelKind.Mlp) ? ModelKind.Mlp : ModelKind.LogisticRegression;

    private static Benchmark SecureSum()
    {
        var hospitals = Count("--hospitals", "N", "Number of hospitals.", 100, 3, Thresholds.MaxHospitals);
        var parameters = Count("--parameters", "D", "Number of coordinates in an update.", 100_000, 2, 100_000_000);
        var dropout = WithDefault("--dropout", "P",
            "Share of hospitals that drop out after they sent their key shares.", 0.1);
        var seed = WithDefault("--seed", "S", "Seed of the generated updates.", 1L);
        return new Benchmark(
            "secagg",
            "Measures one secure sum in memory: the cost for a hospital and for the hub. Also checks the sum.",
            "--hospitals 100 --parameters 1000000 --dropout 0.1",
            [hospitals, parameters, dropout, seed],
            (parsed, _) => Task.FromResult<object>(SecureAggregationBench.Run(
                parsed.GetValue(hospitals), parsed.GetValue(parameters),
                Tolerated(parsed.GetValue(dropout), parsed.GetValue(hospitals)), parsed.GetValue(seed))));
    }

    private static double Tolerated(double dropout, int hospitals)
    {
        var most = Thresholds.For(hospitals).ToleratedDropouts;
        return dropout >= 0 && (int)(dropout * hospitals) <= most
            ? dropout
            : throw new FaultException(new Fault(
                InputFaults.ValueOutOfRange, $"{dropout} is out of range.", "--dropout",
                $"At most {most} of {hospitals} hospitals may drop out. Write a share from 0 to "
                    + $"{Math.Floor(100.0 * most / hospitals) / 100}."));
    }
}
