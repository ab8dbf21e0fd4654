using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using AsyncKeyedLock;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Runners.Processes;
using FedActors.Tables.Patients;

namespace FedActors.Runners.Networks;

/// <summary>What a runner must know of its job.</summary>
/// <param name="GraphPath">The file with the <see cref="NetworkFile.Graph"/>.</param>
/// <param name="Folders">Where the patients' files lie.</param>
public sealed record RunnerJob(NetworkDescription Network, string GraphPath, ImmutableArray<string> Folders)
{
    /// <summary>Whether the job uses differential privacy.</summary>
    public bool IsPrivate { get; init; }

    /// <summary>False if it only predicts.</summary>
    public bool Trains { get; init; } = true;
}

/// <summary>A predicted mask as PNG or NIfTI.</summary>
/// <param name="Extension">With its leading dot.</param>
public sealed record MaskFile(byte[] Content, string Extension);

/// <summary>Runs a neural network in a sandboxed Python worker. The worker processes start on demand, and stop when
/// idle or when another program waits for the GPU. Concurrent calls are serialised.</summary>
public sealed class PythonRunner : INetworkRunner
{
    private readonly PythonEnvironment _environment;
    private readonly RunnerJob _job;
    private readonly Action<string> _log;
    private readonly ImageReader _reader;
    private readonly GpuPool _gpus;
    private readonly GpuHandover _handover;
    private readonly Timer _idleTimer;
    private readonly CancellationTokenSource _closing = new();

    // The first lock guards the weights in the worker for a whole operation. The second guards a single request. They
    // are separate because a training operation reads images between its requests.
    private readonly AsyncNonKeyedLocker _weightsLock = new();
    private readonly AsyncNonKeyedLocker _requestLock = new();

    private readonly ConcurrentDictionary<FileReference, DecodedFile> _cache = [];
    private readonly ConcurrentDictionary<string, string> _grids = [];
    private long _freeCacheBytes;
    private WorkerProcess? _process;
    private RunnerShapes? _shapes;
    private int[] _encodedLengths = [];
    private float[]? _sentWeights;

    /// <param name="log">Receives messages about unreadable files and worker failures. They contain no patient
    /// data.</param>
    public PythonRunner(PythonEnvironment environment, RunnerJob job, Action<string> log)
        : this(environment, job, log, GpuPool.FindOnThisMachine())
    {
    }

    internal PythonRunner(PythonEnvironment environment, RunnerJob job, Action<string> log, GpuPool gpus)
    {
        _environment = environment;
        _job = job;
        _log = log;
        _reader = new ImageReader(environment, job.Folders, log);
        _gpus = gpus;
        _handover = new GpuHandover(environment, gpus, () => EndProcessAsync().AsTask());
        _idleTimer = new Timer(_ => _ = StopAsync());
        _freeCacheBytes = Math.Min(MemoryLimit, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes) / 8;
    }

    private long MemoryLimit => ProcessLimits.ChooseMemory(_environment);

    /// <inheritdoc/>
    public async ValueTask<RunnerShapes> StartAsync(CancellationToken cancellationToken)
    {
        if (_shapes is not null)
            return _shapes;
        using var reservation = await LoadAsync(cancellationToken);
        return _shapes!;
    }

    /// <inheritdoc/>
    public ValueTask<IDisposable?> ReserveGpusAsync(CancellationToken cancellationToken) =>
        _environment.Gpus > 0 ? LoadAsync(cancellationToken) : default;

    /// <inheritdoc/>
    public async ValueTask<DecodedFile> ReadAsync(FileReference file, CancellationToken cancellationToken)
    {
        if (_cache.TryGetValue(file, out var decoded))
            return decoded;
        await StartAsync(cancellationToken);
        decoded = await DecodeAsync(file, cancellationToken);
        if (decoded.Values is { } pixels && _encodedLengths.ElementAtOrDefault(file.Index) is > 0 and var length)
        {
            decoded = decoded with { Values = new float[length] };
            using var reservation = await LoadAsync(cancellationToken);
            await AskAsync(new { type = "encode", image = file.Index }, [pixels], [decoded.Values], cancellationToken);
        }
        // A full cache only means decoding again.
        var bytes = sizeof(float) * (decoded.Values?.LongLength ?? 0);
        if (bytes == 0 || Interlocked.Add(ref _freeCacheBytes, -bytes) >= 0)
            _cache[file] = decoded;
        return decoded;
    }

    /// <inheritdoc/>
    public async ValueTask<DecodedFile> DecodeAsync(FileReference file, CancellationToken cancellationToken)
    {
        string? grid = null;
        if (file.ImageName is { } image && !_grids.TryGetValue(image, out grid))
        {
            grid = (await ReadAsync(new FileReference(0, image), cancellationToken)).Grid;
            if (grid is null)
                return DecodedFile.Skip(FileDefect.Unreadable);
            // The cache may have no room for the image, which would then be decoded again for each use of its mask.
            _grids[image] = grid;
        }
        var column = _job.Network.Files[file.Index];
        var isMask = file.Index == _job.Network.Images.Length;
        return await RunExclusivelyAsync(
            linked => _reader.ReadAsync(column, isMask, file.Name, grid, linked), cancellationToken);
    }

    /// <summary>Turns the probabilities of a predicted mask into a file of labels on the grid of its image.</summary>
    /// <param name="grid">The <see cref="DecodedFile.Grid"/> of the row's first image.</param>
    /// <exception cref="FaultException">The decoder fails.</exception>
    public ValueTask<MaskFile> EncodeMaskAsync(
        float[] probabilities, string grid, CancellationToken cancellationToken) =>
        RunExclusivelyAsync(
            linked => _reader.EncodeMaskAsync(_job.Network.Mask!, probabilities, grid, linked), cancellationToken);

    /// <inheritdoc/>
    public async ValueTask ComputeFeaturesAsync(float[] row, float[] layerInputs, CancellationToken cancellationToken)
    {
        using var reservation = await LoadAsync(cancellationToken);
        await AskAsync(new { type = "features" }, [row], [layerInputs], cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask ComputeAsync(
        NetworkPass pass, float[] weights, RowBlock block, float[][] outputs, CancellationToken cancellationToken)
    {
        using var lease = await _weightsLock.LockAsync(cancellationToken);
        using var reservation = await LoadAsync(cancellationToken);
        await SendWeightsAsync(weights, cancellationToken);
        if (pass == NetworkPass.Gradient)
            await AskAsync(new { type = "gradients" }, [block.Seeds, block.Values], outputs, cancellationToken);
        else
            await AskAsync(new { type = "predict" }, [block.Values], outputs, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<BatchLoss> SumAsync(
        float[] weights, RowBlock rows, float[]? gradient, CancellationToken cancellationToken)
    {
        using var lease = await _weightsLock.LockAsync(cancellationToken);
        using var reservation = await LoadAsync(cancellationToken);
        await SendWeightsAsync(weights, cancellationToken);
        var request = new { type = "sum", rows = rows.Seeds.Length, withGradient = gradient is not null };
        var sum = await AskAsync(request, [rows.Seeds, rows.Values], [gradient ?? []], cancellationToken);
        return new BatchLoss(sum.Loss, sum.Used);
    }

    /// <inheritdoc/>
    public async ValueTask<long> TrainAsync(
        OptimizerOptions optimizer, float[] weights, IAsyncEnumerable<TrainingBatch> batches,
        CancellationToken cancellationToken)
    {
        using var lease = await _weightsLock.LockAsync(cancellationToken);
        using var reservation = await LoadAsync(cancellationToken);
        await SendWeightsAsync(weights, cancellationToken);
        _sentWeights = null;
        var (name, weightDecay, proximalMu) = optimizer;
        await AskAsync(new { type = "optimizer", name, weightDecay, proximalMu }, [], [], cancellationToken);
        var used = 0L;
        await foreach (var (rows, learningRate) in batches)
        {
            var request = new { type = "step", rows = rows.Seeds.Length, learningRate };
            var step = await AskAsync(request, [rows.Seeds, rows.Values], [], cancellationToken);
            used += step.Used;
        }
        await AskAsync(new { type = "trained" }, [], [weights], cancellationToken);
        return used;
    }

    /// <summary>Ends both processes, and forgets the images.</summary>
    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        await _handover.DisposeAsync();
        await StopAsync();
        await _idleTimer.DisposeAsync();
        await _reader.DisposeAsync();
        _cache.Clear();
        _grids.Clear();
    }

    // Starts the process if necessary. It keeps its GPUs until the result is disposed.
    private async ValueTask<IDisposable?> LoadAsync(CancellationToken cancellationToken)
    {
        var reservation = await _handover.ReserveAsync(cancellationToken);
        try
        {
            await RunExclusivelyAsync(EnsureLoadedAsync, cancellationToken);
            return reservation;
        }
        catch
        {
            reservation?.Dispose();
            throw;
        }
    }

    private async ValueTask SendWeightsAsync(float[] weights, CancellationToken cancellationToken)
    {
        // Simulated hospitals take turns with equal weights, and comparing them is far cheaper than sending them.
        if (_sentWeights is null || !HaveSameBits(weights, _sentWeights))
            await AskAsync(new { type = "weights" }, [weights], [], cancellationToken);
        _sentWeights = weights;

        static bool HaveSameBits(ReadOnlySpan<float> first, ReadOnlySpan<float> second) =>
            MemoryMarshal.AsBytes(first).SequenceEqual(MemoryMarshal.AsBytes(second));
    }

    private async ValueTask<WorkerProcess> EnsureLoadedAsync(CancellationToken cancellationToken)
    {
        if (_process is { HasExited: false })
            return _process;
        await EndProcessAsync();
        if (EnvironmentRules.FindObstacle(_environment, _gpus) is { } obstacle)
            throw new FaultException(obstacle);
        if (!_job.Network.Files.IsEmpty)
            await _reader.StartAsync(cancellationToken);
        var gpus = _environment.Gpus == 0 ? null : await GpuLock.TakeAsync(_environment, _gpus, cancellationToken);
        _process = EnvironmentCheck.Start(_environment, "runner", gpus, Path.GetFullPath(_job.GraphPath));
        var request = new
        {
            type = "load",
            memory = MemoryLimit,
            @private = _job.IsPrivate,
            trains = _job.Trains,
            gpu = _environment.RequiresGpu,
        };
        WorkerReply reply;
        try
        {
            reply = await EnvironmentCheck.GreetAsync(_process, _environment, request, cancellationToken);
        }
        // Otherwise the next call would mistake this process for a loaded one.
        catch (OperationCanceledException)
        {
            await EndProcessAsync();
            throw;
        }
        // Check the shapes now. Otherwise the first block would fail after privacy budget has been charged.
        if (reply.Error is null && !_job.Network.ListSizes().SequenceEqual(reply.Sizes ?? []))
            reply = reply with { Error = "Its graph's inputs or outputs differ from those that the job describes." };
        if (reply.Error is not null)
        {
            await EndProcessAsync();
            throw new FaultException(new Fault(NetworkFaults.NetworkRefused,
                $"The runner rejected the network: {UntrustedText.Sanitize(reply.Error)}", "job.model.file",
                "Use a smaller network or smaller images, or export it with the hospitals' version of FedActors."));
        }
        _encodedLengths = reply.Encoded ?? [];
        _shapes = new RunnerShapes(reply.Block, [.. _job.Network.Files.Select(GetInputLength)]);
        return _process;
    }

    private int GetInputLength(ImageColumn image, int file) =>
        _encodedLengths.ElementAtOrDefault(file) is > 0 and var length ? length : image.Length;

    private async ValueTask<WorkerReply> AskAsync(
        object request, Array[] body, float[][] outputs, CancellationToken cancellationToken)
    {
        try
        {
            var reply = await RunExclusivelyAsync(ExchangeAsync, cancellationToken);
            return reply.Error is { } type
                ? throw new WorkerException($"raised {UntrustedText.Sanitize(type)}")
                : reply;
        }
        catch (WorkerException e)
        {
            var fault = new Fault(NetworkFaults.RunnerFailed, $"The network runner {e.Message}.",
                _environment.Where, "Check the machine's free memory and the environment's limits.");
            _log($"{fault}");
            throw new HospitalFailedException(fault with { Where = "job.model" });
        }

        ValueTask<WorkerReply> ExchangeAsync(CancellationToken linkedCancellation) =>
            new((_process ?? throw new WorkerException("has ended"))
                .AskAsync(request, body, outputs, linkedCancellation));
    }

    private async ValueTask<T> RunExclusivelyAsync<T>(
        Func<CancellationToken, ValueTask<T>> work, CancellationToken cancellationToken)
    {
        using var linkedCancellation =
            CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closing.Token);
        using var lease = await _requestLock.LockAsync(linkedCancellation.Token);
        _idleTimer.Change(Timeout.Infinite, Timeout.Infinite);
        try
        {
            return await work(linkedCancellation.Token);
        }
        finally
        {
            _idleTimer.Change(_environment.Timeout, Timeout.InfiniteTimeSpan);
        }
    }

    private async Task StopAsync()
    {
        using var weightsLease = await _weightsLock.LockAsync(CancellationToken.None);
        using var requestLease = await _requestLock.LockAsync(CancellationToken.None);
        await EndProcessAsync();
        await _reader.StopAsync();
    }

    private ValueTask EndProcessAsync()
    {
        _sentWeights = null;
        return Interlocked.Exchange(ref _process, null)?.DisposeAsync() ?? default;
    }
}
