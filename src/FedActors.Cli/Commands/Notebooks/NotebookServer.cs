using System.Runtime.InteropServices;
using System.Text.Json;
using FedActors.Cli.Commands.Options;
using FedActors.Client.Connection;
using FedActors.Client.JobFiles;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;

namespace FedActors.Cli.Commands.Notebooks;

/// <summary>
/// <c>fedactors notebook serve</c>: runs the commands of one notebook, one after another. <see cref="NotebookPipes"/>
/// has the messages. Each call gets new commands and streams, and reads its identity and its files again. Calls share
/// only compiled code, decrypted keys and the connection to the hub.
/// </summary>
/// <remarks>The program stays only if a call has left nothing behind. An interruption, an unexpected error or a failed
/// training can leave threads that still work on patients. A large call can leave memory. The program then ends,
/// and the package starts another for its next call.</remarks>
internal sealed class NotebookServer(Terminal terminal, Simulate simulate, NotebookPipes pipes) : IDisposable
{
    private const long MaxIdleBytes = 512L << 20;
    private const int MaxCollections = 3;

    // The threads of a finished call refer to its patients for a moment longer.
    private static readonly TimeSpan TimeToUnwind = TimeSpan.FromMilliseconds(30);

    // A long computation may ignore its cancellation.
    private static readonly TimeSpan TimeToStop = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan BetweenParentChecks = TimeSpan.FromSeconds(1);

    private readonly UserConnection _connection = new();
    private KeyFiles? _keys;
    private string? _passphrase;
    private bool _hasUnfinishedTraining;

    /// <summary>Serves calls until the input ends, the parent ends, or the program cannot stay.</summary>
    /// <exception cref="FaultException">The input is no call.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var orphaned = WatchParentAsync(ending.Token);
        var next = ReadCallAsync();
        try
        {
            while (await Task.WhenAny(orphaned, next) == next && await next is { } call)
            {
                // A package sends nothing during a call. So this read ends early only if the package is gone.
                next = ReadCallAsync();
                if (!await AnswerAsync(call, Task.WhenAny(orphaned, next), ending.Token))
                    break;
            }
        }
        finally
        {
            await ending.CancelAsync();
        }
    }

    public void Dispose() => _connection.Dispose();

    // Returns whether the program stays.
    private async Task<bool> AnswerAsync(NotebookPipes.Call call, Task abandoned, CancellationToken cancellationToken)
    {
        pipes.SendBegun();
        using var output = new StringWriter();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var token = stop.Token;
        var running = Task.Run(() => RunCommandAsync(call, output, token), CancellationToken.None);
        var isStopped = await Task.WhenAny(running, abandoned) != running;
        await stop.CancelAsync();
        if (await Task.WhenAny(running, Task.Delay(TimeToStop, terminal.Clock, CancellationToken.None)) != running)
            return false;

        var exitCode = await running;
        var isClean = !isStopped && exitCode != (int)ExitCode.Failed && !_hasUnfinishedTraining;
        var stays = isClean && !cancellationToken.IsCancellationRequested && await TryShrinkAsync();
        pipes.Answer(exitCode, output.ToString(), stays);
        return stays;
    }

    // Returns whether the program is small enough to stay. Most memory of a large call is garbage by now.
    private async Task<bool> TryShrinkAsync()
    {
        for (var pass = 0; pass < MaxCollections && Environment.WorkingSet > MaxIdleBytes; pass++)
        {
            await Task.Delay(TimeToUnwind, terminal.Clock);
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }
        return Environment.WorkingSet <= MaxIdleBytes;
    }

    private async Task<int> RunCommandAsync(
        NotebookPipes.Call call, TextWriter output, CancellationToken cancellationToken)
    {
        using var progress = pipes.OpenProgress();
        var streams = terminal with
        {
            Output = Terminal.CreateConsole(output, plain: true, colours: false),
            Progress = Terminal.CreateConsole(progress, plain: true, colours: false),
            IsLive = false,
        };
        try
        {
            if (call.Folder is not null)
                Environment.CurrentDirectory = call.Folder;
            _passphrase = call.Passphrase;
            _keys ??= new KeyFiles(() => _passphrase ?? Passphrase.Read(terminal));
            var notebook = new NotebookTerminal(streams, call.Request, _connection, _keys);
            var commands = new AllCommands(notebook, SimulateAsync);
            return await commands.RunAsync(call.Arguments, cancellationToken);
        }
        finally
        {
            _passphrase = null;
            Array.Clear(call.Request);
            // The notebook may now move or delete each file and folder of this call.
            SqliteDatabase.CloseIdleConnections();
            Environment.CurrentDirectory = AppContext.BaseDirectory;
        }
    }

    private async Task<RunOutcome> SimulateAsync(
        JobFile file, SimulationOptions options, IRunObserver observer, CancellationToken cancellationToken)
    {
        // A training computes its baselines on other threads, and waits for them only if it succeeds.
        _hasUnfinishedTraining = file.Trains;
        var outcome = await simulate(file, options, observer, cancellationToken);
        _hasUnfinishedTraining = false;
        return outcome;
    }

    // A read of standard input cannot be cancelled, so it gets its own thread.
    private Task<NotebookPipes.Call?> ReadCallAsync() => Task.Factory.StartNew(
        ReadCall, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private NotebookPipes.Call? ReadCall()
    {
        try
        {
            return pipes.ReadCall();
        }
        catch (JsonException)
        {
            throw new FaultException(new Fault(InputFaults.Usage, "The input is not a valid call.", "standard input",
                "This command is only for the Python and R packages, whose version must match the program's."));
        }
    }

    // The input usually ends with the parent. But a worker that the parent has forked may hold the input open.
    // Windows has no forks. The task also ends with its cancellation.
    private async Task WatchParentAsync(CancellationToken cancellationToken)
    {
        if (OperatingSystem.IsWindows())
            await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
        var parent = GetParentId();
        while (GetParentId() == parent)
            await Task.Delay(BetweenParentChecks, terminal.Clock, cancellationToken);
    }

    [DllImport("libc", EntryPoint = "getppid")]
    private static extern int GetParentId();
}
