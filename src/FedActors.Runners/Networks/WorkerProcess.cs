//  A Python process of our own package
//      The node writes one frame, and the process answers with one frame. It ends when its input does.
//  Frame:    two lengths as 32-bit numbers, a JSON message, and a body.
//  Sandbox:  it sees its environment and at most one file of the job. It sees no patient's file, and keeps no file.

using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Runners.Processes;

namespace FedActors.Runners.Networks;

/// <summary>A worker has exited, stalled or sent an invalid reply. The message never quotes the worker's
/// output.</summary>
internal sealed class WorkerException(string message) : Exception(message);

/// <summary>Exchanges frames with one process. Not thread-safe.</summary>
internal sealed class WorkerProcess : IAsyncDisposable
{
    private const int MaxMessageBytes = 1 << 16;

    private readonly PythonEnvironment _environment;
    private readonly Process _process;
    private readonly GpuLock? _gpus;
    private readonly string _filterFile = Path.GetTempFileName();
    private bool _isOverLimit;

    /// <param name="module">Its name in <c>fedactors.networks</c>.</param>
    /// <param name="files">The process can read them, and gets their paths as arguments.</param>
    public WorkerProcess(PythonEnvironment environment, string module, GpuLock? gpus = null, params string[] files)
    {
        _environment = environment with { Python = environment.FindPython() ?? environment.Python };
        _gpus = gpus;
        string[] commandLine = [_environment.Python, "-m", $"fedactors.networks.{module}", .. files];
        string[] folders = ["--tmpfs", Sandbox.Scratch, .. files.SelectMany(file => new[] { "--ro-bind", file, file })];
        if (Sandbox.IsAvailable)
            commandLine = ["setsid", .. Sandbox.WrapCommand(_environment, commandLine, folders, _filterFile)];
        var start = new ProcessStartInfo(commandLine[0], commandLine[1..])
        {
            WorkingDirectory = PythonEnvironment.Modules,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        _environment.SetVariables(start.Environment, gpus);
        // Idle threads would spin while the node works.
        start.Environment.TryAdd("OMP_WAIT_POLICY", "PASSIVE");
        // glibc would return each block's memory to the system, which costs a tenth of a step.
        start.Environment.TryAdd("MALLOC_MMAP_THRESHOLD_", $"{32 << 20}");
        start.Environment.TryAdd("MALLOC_TRIM_THRESHOLD_", $"{128 << 20}");
        _process = gpus is null ? StartChild() : gpus.Start(StartChild);
        LastErrorLine = ReadLastLineAsync(_process.StandardError);
        if (OperatingSystem.IsLinux())
            _ = WatchAsync();

        Process StartChild() => ChildProcess.StartWithInput(start);
    }

    public bool HasExited => _process.HasExited;

    /// <summary>The last line of the process's standard error. Show it only if the process has never received patient
    /// data.</summary>
    public Task<string> LastErrorLine { get; }

    /// <summary>Sends one request. After an exception, the process has ended.</summary>
    /// <param name="body">Arrays of numbers, which are sent one after the other.</param>
    /// <param name="outputs">Receive the body of a reply that is no error. If this is null, the reply has a
    /// <see cref="WorkerReply.Body"/> of any length instead.</param>
    /// <exception cref="WorkerException">There is no fitting reply.</exception>
    public async Task<WorkerReply> AskAsync(
        object message, Array[] body, float[][]? outputs, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(_environment.Timeout);
        await using var killOnTimeout = timeout.Token.Register(Kill);
        try
        {
            // Blocking calls copy large frames with far fewer switches of threads.
            return await Task.Factory.StartNew(
                Exchange, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            // A process that has closed its pipes may still print its error.
            await Task.WhenAny(LastErrorLine, Task.Delay(ProcessLimits.Interval, CancellationToken.None));
            Kill();
            await _process.WaitForExitAsync(CancellationToken.None);
            cancellationToken.ThrowIfCancellationRequested();
            throw new WorkerException(DescribeEnd(hasStalled: timeout.IsCancellationRequested));
        }

        WorkerReply Exchange()
        {
            WriteFrame(_process.StandardInput.BaseStream, message, body);
            return ReadFrame(_process.StandardOutput.BaseStream, outputs);
        }
    }

    public async ValueTask DisposeAsync()
    {
        Kill();
        await _process.WaitForExitAsync();
        await _process.StandardInput.BaseStream.DisposeAsync();
        _process.StandardOutput.Dispose();
        _gpus?.Dispose();
        File.Delete(_filterFile);
    }

    private static void WriteFrame(Stream pipe, object message, Array[] body)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(message, JsonSerializerOptions.Web);
        uint[] lengths = [(uint)json.Length, checked((uint)body.Sum(part => (long)AsBytes(part).Length))];
        pipe.Write([.. MemoryMarshal.AsBytes(lengths.AsSpan()), .. json]);
        foreach (var part in body)
            pipe.Write(AsBytes(part));
        pipe.Flush();
    }

    private static WorkerReply ReadFrame(Stream pipe, float[][]? outputs)
    {
        Span<uint> lengths = stackalloc uint[2];
        pipe.ReadExactly(MemoryMarshal.AsBytes(lengths));
        var json = new byte[Math.Min(lengths[0], MaxMessageBytes)];
        pipe.ReadExactly(json);
        var reply = JsonSerializer.Deserialize<WorkerReply>(json, JsonSerializerOptions.Web);
        if (reply is null || lengths[0] != json.Length)
            throw new JsonException();
        if (outputs is null)
            reply = reply with { Body = new byte[Math.Min(lengths[1], Array.MaxLength)] };
        Array[] expected = reply.Error is null ? [.. outputs ?? [], reply.Body] : [];
        if (lengths[1] != expected.Sum(output => (long)AsBytes(output).Length))
            throw new JsonException();
        foreach (var output in expected)
            pipe.ReadExactly(AsBytes(output));
        return reply;
    }

    private static Span<byte> AsBytes(Array numbers) => numbers switch
    {
        float[] values => MemoryMarshal.AsBytes(values.AsSpan()),
        UInt128[] seeds => MemoryMarshal.AsBytes(seeds.AsSpan()),
        _ => (byte[])numbers,
    };

    private static async Task<string> ReadLastLineAsync(StreamReader errors)
    {
        using var reader = errors;
        var last = "";
        while (await reader.ReadLineAsync().ConfigureAwait(false) is { } commandLine)
            last = commandLine.Length > 0 ? commandLine : last;
        return last;
    }

    private string DescribeEnd(bool hasStalled)
    {
        if (_isOverLimit)
            return "used more memory or threads than its environment allows";
        return hasStalled
            ? Invariant($"did not respond for {_environment.Timeout.TotalSeconds:0} s")
            : $"exited with code {_process.ExitCode}";
    }

    private async Task WatchAsync()
    {
        var tree = new ProcessTree(_process.Id);
        while (!_isOverLimit && !HasExited)
        {
            _isOverLimit = ProcessLimits.Check(_environment, tree.List()) is not null;
            if (_isOverLimit)
                Kill();
            await Task.Delay(ProcessLimits.Interval).ConfigureAwait(false);
        }
    }

    private void Kill() => ChildProcess.Kill(_process, leadsGroup: Sandbox.IsAvailable && !HasExited);
}

/// <summary>The fields of all replies. Each request reads its own.</summary>
internal sealed record WorkerReply
{
    /// <summary>Null if the request has succeeded.</summary>
    public string? Error { get; init; }

    /// <summary>The name of the <see cref="Tables.Patients.FileDefect"/> that has caused the error.</summary>
    public string? Defect { get; init; }

    /// <summary>The rows in each block.</summary>
    public int Block { get; init; }

    /// <summary>For each image: the numbers after its frozen first layers, or 0.</summary>
    public int[]? Encoded { get; init; }

    /// <summary>As <see cref="Learning.Models.NetworkDescription.ListSizes"/>, by the runner's reading.</summary>
    public int[]? Sizes { get; init; }

    public double Loss { get; init; }

    public long Used { get; init; }

    public string? Versions { get; init; }

    public bool LacksPackage { get; init; }

    public string? Grid { get; init; }

    public string? Extension { get; init; }

    [JsonIgnore]
    public byte[] Body { get; init; } = [];
}
