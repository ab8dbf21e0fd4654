using System.Diagnostics;
using System.Text;
using FedActors.Cli.Commands;
using FedActors.Cli.Shell;
using FedActors.Simulation.Runs;

namespace FedActors.TestKit;

/// <summary>The command line as a person runs it: a process of its own.</summary>
public static class Fedactors
{
    // This finds a hang, and is no limit for speed. A whole study shares two processors with two other tests.
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    /// <summary>The folder that holds <c>FedActors.sln</c>.</summary>
    public static string Root { get; } = FindRoot();

    /// <summary>Environment variables of every process that a test starts.</summary>
    public static IReadOnlyDictionary<string, string> QuickStart { get; } = new Dictionary<string, string>
    {
        // Profile-guided optimisation costs more than it saves in a run of a few seconds.
        ["DOTNET_TieredPGO"] = "0",
        // By default, a method is compiled again after 30 calls, which takes 40 % of a rehearsal. The value is in hex.
        ["DOTNET_TC_CallCountThreshold"] = "4000",
        // This protection of compiled code costs a quarter of each start, and the tests start hundreds of programs.
        ["DOTNET_EnableWriteXorExecute"] = "0",
        // A node trusts only its federation's root. .NET would still parse all of the system's certificates.
        ["SSL_CERT_FILE"] = "/dev/null",
        ["SSL_CERT_DIR"] = "/nonexistent",
        ["DOTNET_STARTUP_HOOKS"] = typeof(StartupHook).Assembly.Location,
    };

    /// <summary>Runs a command and waits for it to exit.</summary>
    public static (int ExitCode, string Output, string Error) Run(params string[] arguments)
    {
        using var run = Start(arguments);
        return run.Wait();
    }

    /// <summary>
    /// Runs a command in this process, which saves seconds of startup. Use it to check only results and messages.
    /// A rehearsal gets <see cref="HostedNode"/>s.
    /// </summary>
    public static (int ExitCode, string Output, string Error) RunHere(params string[] arguments) =>
        RunHere(TimeProvider.System, intercept: null, arguments);

    /// <inheritdoc cref="RunHere(string[])"/>
    /// <param name="intercept">As <see cref="Terminal.Intercept"/>.</param>
    public static (int ExitCode, string Output, string Error) RunHere(
        TimeProvider clock, Func<HttpMessageHandler, HttpMessageHandler>? intercept, string[] arguments) =>
        RunHere(clock, intercept, Environment.GetEnvironmentVariable, arguments);

    /// <inheritdoc cref="RunHere(string[])"/>
    /// <param name="variables">The command's only environment variables.</param>
    public static (int ExitCode, string Output, string Error) RunHere(
        IReadOnlyDictionary<string, string> variables, string[] arguments) =>
        RunHere(TimeProvider.System, intercept: null, name => variables.GetValueOrDefault(name), arguments);

    /// <inheritdoc cref="RunHere(string[])"/>
    public static (int ExitCode, string Output, string Error) RunHere(
        TimeProvider clock, Func<HttpMessageHandler, HttpMessageHandler>? intercept, Func<string, string?> variable,
        string[] arguments)
    {
        // Child processes use the same working directory.
        Environment.CurrentDirectory = Root;
        var (output, error) = (new StringWriter(), new StringWriter());
        var terminal = new Terminal(
            Terminal.CreateConsole(output, plain: true, colours: false),
            Terminal.CreateConsole(TextWriter.Synchronized(error), plain: true, colours: false), IsLive: false,
            variable, clock);
        terminal = terminal with { Intercept = intercept };
        var exit = new AllCommands(terminal, SimulationRun.RunAsync, HostedNode.Start).RunAsync(arguments);
        return (exit.WaitAsync(Timeout).GetAwaiter().GetResult(), output.ToString(), error.ToString());
    }

    /// <summary>The commands that have this option, such as "study show".</summary>
    public static IEnumerable<string> ListCommandsWith(string option)
    {
        return List(new AllCommands(Terminal.CreateForProcess(), SimulationRun.RunAsync).Root, "");

        IEnumerable<string> List(System.CommandLine.Command command, string words)
        {
            var below = command.Subcommands.SelectMany(one => List(one, $"{words} {one.Name}".Trim()));
            return command.Options.Any(one => one.Name == option) ? below.Prepend(words) : below;
        }
    }

    public static RunningProcess Start(params string[] arguments) => Start([], arguments);

    /// <summary>Starts a simulation or a rehearsal whose hospitals obey the brake.</summary>
    public static RunningProcess Start(JobBrake brake, params string[] arguments) =>
        Start([(JobBrake.Variable, brake.Folder)], arguments);

    public static RunningProcess Start((string Name, string Value)[] environment, params string[] arguments) =>
        new("dotnet", [Path.Combine(AppContext.BaseDirectory, "fedactors.dll"), .. arguments], environment);

    public sealed class RunningProcess : IDisposable
    {
        private readonly Process _process;
        private readonly StringBuilder _output = new();
        private readonly StringBuilder _error = new();
        private readonly TaskCompletionSource<int> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public RunningProcess(
            string file, IEnumerable<string> arguments, params (string Name, string Value)[] environment)
        {
            var start = new ProcessStartInfo(file, arguments)
            {
                WorkingDirectory = Root,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            };
            foreach (var (name, value) in QuickStart)
                start.Environment[name] = value;
            foreach (var (name, value) in environment)
                start.Environment[name] = value;
            _process = new Process { StartInfo = start, EnableRaisingEvents = true };
            _process.Exited += (_, _) => _ended.TrySetResult(_process.ExitCode);
            _process.OutputDataReceived += (_, line) =>
            {
                if (line.Data is null)
                    return;
                lock (_output)
                    _output.AppendLine(line.Data);
            };
            _process.ErrorDataReceived += (_, line) =>
            {
                if (line.Data is null)
                    return;
                lock (_error)
                    _error.AppendLine(line.Data);
                Said?.Invoke(line.Data);
            };
            _process.Start();
            _process.BeginOutputReadLine();
            _process.BeginErrorReadLine();
        }

        /// <summary>Raised for each line of standard error.</summary>
        public event Action<string>? Said;

        /// <summary>Waits until standard error has this text. Otherwise the process is ended, and the test fails.
        /// </summary>
        public async Task HearAsync(string text)
        {
            var said = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Said += Receive;
            Receive(Heard);
            if (await Task.WhenAny(said.Task, Ended, Task.Delay(Timeout)) == said.Task)
                return;
            Dispose();
            Assert.Fail($"The process did not say '{text}'. It said:\n{Heard}");

            void Receive(string heard)
            {
                if (heard.Contains(text, StringComparison.Ordinal))
                    said.TrySetResult();
            }
        }

        /// <summary>Sends SIGKILL, so the process cannot clean up or flush.</summary>
        public void Kill() => _process.Kill();

        /// <param name="timeout">The timeout; null for ten minutes.</param>
        public (int ExitCode, string Output, string Error) Wait(TimeSpan? timeout = null)
        {
            if (!_process.WaitForExit(timeout ?? Timeout))
            {
                var threads = Threads();
                _process.Kill();
                Assert.Fail(
                    $"The process did not end within {timeout ?? Timeout}. It said:\n{Heard}\nIts threads:\n{threads}");
            }
            _process.WaitForExit();
            // Process.ExitCode is not thread-safe. It can be 0 while the handler of Exited reads it for the first time.
            return (_ended.Task.GetAwaiter().GetResult(), _output.ToString(), _error.ToString());
        }

        // Returns the stacks of all threads. They are the only way to diagnose a rare hang.
        private string Threads()
        {
            var start = new ProcessStartInfo("dotnet", ["dotnet-stack", "report", "--process-id", $"{Id}"])
            {
                WorkingDirectory = Root,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            };
            using var tool = Process.Start(start)!;
            var (output, error) = (tool.StandardOutput.ReadToEndAsync(), tool.StandardError.ReadToEndAsync());
            if (tool.WaitForExit(TimeSpan.FromSeconds(30)))
                return output.Result + error.Result;
            tool.Kill(entireProcessTree: true);
            return "Its runtime does not answer.";
        }

        public int Id => _process.Id;

        /// <summary>Standard output until now.</summary>
        public string Printed
        {
            get
            {
                lock (_output)
                    return _output.ToString();
            }
        }

        /// <summary>Standard error until now.</summary>
        public string Heard
        {
            get
            {
                lock (_error)
                    return _error.ToString();
            }
        }

        /// <summary>Returns the exit code, or null if the process did not exit in time.</summary>
        public int? WaitQuietly(TimeSpan timeout) => Ended.Wait(timeout) ? Ended.Result : null;

        /// <summary>The exit code, once the process has ended.</summary>
        public Task<int> Ended => _ended.Task;

        public void Dispose()
        {
            if (!_process.HasExited)
                _process.Kill();
            _process.WaitForExit(Timeout);
            // A disposed process raises no events, so complete Ended here.
            _ended.TrySetResult(_process.ExitCode);
            _process.Dispose();
        }
    }

    private static string FindRoot()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (folder is not null && !File.Exists(Path.Combine(folder.FullName, "FedActors.sln")))
            folder = folder.Parent;
        return folder?.FullName ?? throw new InvalidOperationException("FedActors.sln is not above the tests.");
    }
}
