using System.Collections.Concurrent;
using System.Collections.Immutable;
using FedActors.Data.Processes;
using FedActors.Data.Scripts;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Protocol.Faults;

namespace FedActors.Data.Networks;

/// <summary>What a runner must know of its job.</summary>
/// <param name="GraphPath">The file with the <see cref="NetworkFile.Graph"/>.</param>
/// <param name="Folders">Where the patients' files lie.</param>
public sealed record RunnerJob(NetworkDescription Network, string GraphPath, ImmutableArray<string> Folders)
{
    /// <summary>Whether it computes for sums with noise.</summary>
    public bool IsPrivate { get; init; }

    /// <summary>False if it only predicts.</summary>
    public bool Trains { get; init; } = true;
}

/// <summary>Computes a network with our own runner, in a sandboxed Python. Its processes start when they are needed,
/// and end when they are idle. Callers take turns.</summary>
public sealed class PythonRunner : INetworkRunner
{
    // Another job may wait for the GPU.
    private static readonly TimeSpan IdleWithGpu = TimeSpan.FromSeconds(20);

    private readonly PythonEnvironment _environment;
    private readonly RunnerJob _job;
    private readonly Action<string> _log;
    private readonly ImageReader _reader;
    private readonly Timer _idle;
    private readonly CancellationTokenSource _closing = new();

    // The first is for the weights in the process. The second is for one request, because a training reads images.
    private readonly SemaphoreSlim _weightsTurn = new(1);
    private readonly SemaphoreSlim _requestTurn = new(1);

    private readonly ConcurrentDictionary<(int File, string Name), float[]?> _cache = [];
    private long _freeCacheBytes;
    private WorkerProcess? _process;
    private RunnerShapes? _shapes;
    private int[] _encoded = [];
    private float[]? _sentWeights;

    /// <param name="log">Hears of unreadable files, and of a runner that has failed. It gets no patient's value.
    /// </param>
    public PythonRunner(PythonEnvironment environment, RunnerJob job, Action<string> log)
    {
        _environment = environment;
        _job = job;
        _log = log;
        _reader = new ImageReader(environment, job.Folders, log);
        _idle = new Timer(_ => _ = StopAsync());
        _freeCacheBytes = Math.Min(Memory, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes) / 8;
    }

    private long Memory => ProgramLimits.ChooseMemory(_environment);

    /// <inheritdoc/>
    public async ValueTask<RunnerShapes> StartAsync(CancellationToken stop)
    {
        if (_shapes is null)
            await TakeTurnAsync(LoadAsync, stop);
        return _shapes!;
    }

    /// <inheritdoc/>
    public async ValueTask<float[]?> ReadAsync(int file, string name, CancellationToken stop)
    {
        if (_cache.TryGetValue((file, name), out var numbers))
            return numbers;
        await StartAsync(stop);
        var isMask = file == _job.Network.Images.Length;
        numbers = await TakeTurnAsync(either => _reader.ReadAsync(_job.Network.Files[file], isMask, name, either), stop);
        if (numbers is not null && _encoded.ElementAtOrDefault(file) is > 0 and var length)
        {
            var pixels = numbers;
            numbers = new float[length];
            await TakeTurnAsync(LoadAsync, stop);
            await AskAsync(new { type = "encode", image = file }, [pixels], [numbers], stop);
        }
        // A full cache only means decoding again.
        if (numbers is null || Interlocked.Add(ref _freeCacheBytes, -sizeof(float) * numbers.LongLength) >= 0)
            _cache[(file, name)] = numbers;
        return numbers;
    }

    /// <inheritdoc/>
    public async ValueTask ComputeAsync(
        NetworkPass pass, float[] weights, RowBlock block, float[][] outputs, CancellationToken stop)
    {
        using var turn = await Turn.TakeAsync(_weightsTurn, stop);
        await SendWeightsAsync(weights, stop);
        if (pass == NetworkPass.Gradient)
            await AskAsync(new { type = "gradients" }, [block.Seeds, block.Values], outputs, stop);
        else
            await AskAsync(new { type = "predict" }, [block.Values], outputs, stop);
    }

    /// <inheritdoc/>
    public async ValueTask<BatchLoss> TrainAsync(
        OptimizerOptions optimizer, float[] weights, IAsyncEnumerable<TrainingBatch> batches, CancellationToken stop)
    {
        using var turn = await Turn.TakeAsync(_weightsTurn, stop);
        await SendWeightsAsync(weights, stop);
        _sentWeights = null;
        var (name, weightDecay, proximalMu) = optimizer;
        await AskAsync(new { type = "optimizer", name, weightDecay, proximalMu }, [], [], stop);
        var total = new BatchLoss(0, 0);
        await foreach (var (rows, learningRate) in batches)
        {
            var request = new { type = "step", rows = rows.Seeds.Length, learningRate };
            var step = await AskAsync(request, [rows.Seeds, rows.Values], [], stop);
            total = new BatchLoss(total.Loss + step.Loss, total.Used + step.Used);
        }
        await AskAsync(new { type = "trained" }, [], [weights], stop);
        return total;
    }

    /// <summary>Ends both processes, and forgets the images.</summary>
    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        await StopAsync();
        await _idle.DisposeAsync();
        await _reader.DisposeAsync();
        _cache.Clear();
    }

    private async ValueTask SendWeightsAsync(float[] weights, CancellationToken stop)
    {
        await TakeTurnAsync(LoadAsync, stop);
        if (ReferenceEquals(weights, _sentWeights))
            return;
        await AskAsync(new { type = "weights" }, [weights], [], stop);
        _sentWeights = weights;
    }

    private async ValueTask<WorkerProcess> LoadAsync(CancellationToken stop)
    {
        if (_process is { HasExited: false })
            return _process;
        await EndProcessAsync();
        if (EnvironmentRules.FindObstacle(_environment) is { } obstacle)
            throw new FaultException(obstacle);
        if (!_job.Network.Files.IsEmpty)
            await _reader.StartAsync(stop);
        var gpus = _environment.Gpus == 0
            ? null
            : await GpuLock.TakeAsync(_environment.Gpus, GpuPool.FindOnThisMachine(), stop);
        _process = EnvironmentCheck.Start(_environment, "runner", gpus, Path.GetFullPath(_job.GraphPath));
        var request = new { type = "load", memory = Memory, @private = _job.IsPrivate, trains = _job.Trains };
        var reply = await EnvironmentCheck.GreetAsync(_process, _environment, request, stop);
        // Otherwise the first block would fail, after the charge.
        if (reply.Error is null && !_job.Network.ListSizes().SequenceEqual(reply.Sizes ?? []))
            reply = reply with { Error = "Its graph has other inputs or outputs than the job describes." };
        if (reply.Error is not null)
        {
            await EndProcessAsync();
            throw new FaultException(new Fault(NetworkFaults.NetworkRefused,
                $"The runner refuses the network: {PeerText.Safe(reply.Error)}", "job.model.file",
                "Use a smaller network or smaller images, or export it with the hospitals' version of FedActors."));
        }
        _encoded = reply.Encoded ?? [];
        _shapes = new RunnerShapes(reply.Block, [.. _job.Network.Files.Select(MeasureFile)]);
        return _process;
    }

    private int MeasureFile(ImageColumn image, int file) =>
        _encoded.ElementAtOrDefault(file) is > 0 and var length ? length : image.Length;

    private async ValueTask<WorkerReply> AskAsync(
        object request, Array[] body, float[][] outputs, CancellationToken stop)
    {
        try
        {
            var reply = await TakeTurnAsync(ExchangeAsync, stop);
            return reply.Error is { } type ? throw new WorkerException($"raised {PeerText.Safe(type)}") : reply;
        }
        catch (WorkerException e)
        {
            var fault = new Fault(NetworkFaults.RunnerFailed, $"The runner of the network {e.Message}.",
                _environment.Where, "Check the machine's free memory, and the limits of the environment.");
            _log($"{fault}");
            throw new HospitalFailedException(fault with { Where = "job.model" });
        }

        ValueTask<WorkerReply> ExchangeAsync(CancellationToken either) =>
            new((_process ?? throw new WorkerException("has ended")).AskAsync(request, body, outputs, either));
    }

    private async ValueTask<T> TakeTurnAsync<T>(Func<CancellationToken, ValueTask<T>> work, CancellationToken stop)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, _closing.Token);
        using var turn = await Turn.TakeAsync(_requestTurn, either.Token);
        _idle.Change(Timeout.Infinite, Timeout.Infinite);
        try
        {
            return await work(either.Token);
        }
        finally
        {
            _idle.Change(_environment.Gpus > 0 ? IdleWithGpu : _environment.Timeout, Timeout.InfiniteTimeSpan);
        }
    }

    private async Task StopAsync()
    {
        using var ofWeights = await Turn.TakeAsync(_weightsTurn, CancellationToken.None);
        using var ofRequests = await Turn.TakeAsync(_requestTurn, CancellationToken.None);
        await EndProcessAsync();
        await _reader.StopAsync();
    }

    private ValueTask EndProcessAsync()
    {
        _sentWeights = null;
        return Interlocked.Exchange(ref _process, null)?.DisposeAsync() ?? default;
    }
}
