using System.Diagnostics;
using System.Text.Json;
using FedActors.Benchmarks.Floors;
using FedActors.Client.Connection;
using FedActors.Client.Signing;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;
using FedActors.TestKit;

namespace FedActors.Benchmarks;

/// <summary>The mean cost of some calls from a notebook.</summary>
/// <param name="ClientCpuSeconds">Of the program <c>fedactors</c>, without Python.</param>
/// <param name="FloorCpuSeconds">Of the <see cref="BareHost"/>.</param>
public sealed record CallCost(double Seconds, double ClientCpuSeconds, double NodesCpuSeconds, double FloorCpuSeconds)
{
    public double Ratio => ClientCpuSeconds / FloorCpuSeconds;
}

/// <summary>The <see cref="LiveHeap"/> of a process after a tenth of the jobs, and after all of them.</summary>
public sealed record HeapGrowth(double EarlyMb, double LateMb)
{
    public double Ratio => LateMb / EarlyMb;
}

/// <param name="First">The call that starts the program. The nodes have run one other job.</param>
/// <param name="Warm">The calls after the first tenth.</param>
/// <param name="Heap">Of the hub, the first hospital, and the client.</param>
public sealed record NotebookCost(int Calls, CallCost First, CallCost Warm, Dictionary<string, HeapGrowth> Heap);

/// <summary>Python fits a logistic regression of 900 made-up patients at three running hospitals, again and again.
/// Each call is a new job.</summary>
/// <param name="hasNoise">Whether each second job has noise.</param>
internal sealed class NotebookBench(int calls, bool hasNoise)
{
    private const int Parts = 3;

    // Each person has her own study. A hub takes only so many requests of one person in an hour.
    private const int CallsOfPerson = 100;

    private static readonly ProgressLog Silent = new(_ => { }, TimeProvider.System);

    private static readonly Dictionary<string, string> HeapVariables = new()
    {
        ["DOTNET_STARTUP_HOOKS"] = typeof(StartupHook).Assembly.Location,
        [LiveHeap.Variable] = "on",
    };

    private LocalFederation _federation = null!;
    private Process _notebook = null!;
    private Answer _last = new(0, []);
    private int _called;

    private IEnumerable<string> People =>
        Enumerable.Range(0, 1 + (calls - 1) / CallsOfPerson).Select(number => $"person-{number}");

    private IEnumerable<string> Hospitals => _federation.Nodes.Keys.Except([LocalFederation.Hub]).Order();

    public Task<NotebookCost> RunAsync(CancellationToken cancellationToken) => Programs.InFolderAsync(async folder =>
    {
        var options = new SimulationOptions(Programs.Locate("sample/federation.conf"), null, null, [], Fresh: true);
        var study = RehearsedStudy.Load(options, long.MaxValue, cancellationToken);
        await using var rehearsal =
            new Rehearsal(study, Path.Combine(folder, "out"), port: 0, Silent) { StartNode = StartNode };
        _federation = rehearsal.Federation;
        await rehearsal.RunAsync(cancellationToken);
        foreach (var person in People)
            await OpenStudyAsync(person, folder, cancellationToken);

        using var notebook = _notebook = StartNotebook(folder);
        var first = await MeasureAsync(1, cancellationToken);
        await CallAsync(calls / 10 - 1, cancellationToken);
        var early = MeasureHeaps();
        var warm = await Repeats.TakeMedianAsync(
            Parts, () => MeasureAsync((calls - calls / 10) / Parts, cancellationToken), cost => cost.Ratio);
        var heap = MeasureHeaps().ToDictionary(late => late.Key, late => new HeapGrowth(early[late.Key], late.Value));
        notebook.StandardInput.Close();
        await notebook.WaitForExitAsync(cancellationToken);
        return new NotebookCost(_called, first, warm, heap);
    });

    // The hub starts first. The people join before that, so that all nodes know them from their start.
    private LocalNode StartNode(NodeLaunch launch, string folder, Action<LocalNode, string> logged)
    {
        foreach (var person in People.Where(_ => _federation.Nodes.Count == 0))
            _federation.Enrol(Role.Researcher, person);
        return NodeProcess.Start(launch with { Variables = HeapVariables }, folder, logged);
    }

    private async Task OpenStudyAsync(string person, string folder, CancellationToken cancellationToken)
    {
        var file = Path.Combine(folder, "study.conf");
        await File.WriteAllTextAsync(file, $$"""
            study {
              name = {{person}}, purpose = "Measure a call.", ends = "{{DateTime.UtcNow.AddDays(7):yyyy-MM-dd}}"
              people = [{{person}}], hospitals = [{{string.Join(", ", Hospitals)}}]
              dataset = stroke, columns = [age, sex, arm, died]
              explore { analyses = [regression], jobs = {{CallsOfPerson}} }
              privacy { epsilon = 2, delta = 1e-5, unplanned-jobs = {{CallsOfPerson}} }
            }
            """, cancellationToken);
        using var hub = await HubEndpoint.ConnectAsync(_federation.IdentityOf(person), Silent, cancellationToken);
        // The hub answers when the hospitals have the study.
        await OperatorClient.AskAsync<StudyDetails>(
            hub, new Researcher(hub, Silent).SignStudy(file), cancellationToken);
        foreach (var node in Hospitals.Select(hospital => HospitalNode.Read(_federation.PathOf(hospital, "node.conf"))))
            new DataOfficer(node, "officer", TimeProvider.System).Decisions.Approve(person);
    }

    private static Process StartNotebook(string folder)
    {
        var start = Programs.Plan(Programs.Python, Programs.Locate("notebook.py"));
        start.WorkingDirectory = folder;
        start.Environment["PYTHONPATH"] = Programs.Locate("python");
        start.Environment["FEDACTORS_PROGRAM"] = Programs.Locate("fedactors");
        foreach (var (name, value) in HeapVariables)
            start.Environment[name] = value;
        return Process.Start(start)!;
    }

    private async Task<CallCost> MeasureAsync(int count, CancellationToken cancellationToken)
    {
        var floor = await BareHost.MeasureAsync(cancellationToken);
        var client = _last.CpuSeconds;
        var nodes = MeasureNodes();
        var clock = Stopwatch.StartNew();
        await CallAsync(count, cancellationToken);
        return new CallCost(
            clock.Elapsed.TotalSeconds / count, (_last.CpuSeconds - client) / count, (MeasureNodes() - nodes) / count,
            floor);
    }

    private async Task CallAsync(int count, CancellationToken cancellationToken)
    {
        for (var end = _called + count; _called < end; _called++)
        {
            var person = People.ElementAt(_called / CallsOfPerson);
            var isNoisy = hasNoise && _called % 2 == 1;
            var call = new Call(Study: person, _federation.IdentityOf(person), $"fit-{_called}", isNoisy);
            await _notebook.StandardInput.WriteLineAsync(JsonSerializer.Serialize(call));
            var answer = await _notebook.StandardOutput.ReadLineAsync(cancellationToken)
                ?? throw new InvalidOperationException("The notebook has failed.");
            _last = JsonSerializer.Deserialize<Answer>(answer)!;
        }
    }

    private double MeasureNodes() => _federation.Nodes.Values.Sum(node => Programs.MeasureCpu(node.Id));

    private Dictionary<string, double> MeasureHeaps() => new()
    {
        ["hub"] = LiveHeap.Measure(_federation.Nodes[LocalFederation.Hub].Id) / 1e6,
        ["hospital"] = LiveHeap.Measure(_federation.Nodes[Hospitals.First()].Id) / 1e6,
        ["client"] = _last.Programs.Sum(LiveHeap.Measure) / 1e6,
    };

    private sealed record Call(string Study, string Identity, string Name, bool HasNoise);

    /// <param name="CpuSeconds">Of all programs since the notebook's start.</param>
    /// <param name="Programs">The process ids of those that still run.</param>
    private sealed record Answer(double CpuSeconds, int[] Programs);
}
