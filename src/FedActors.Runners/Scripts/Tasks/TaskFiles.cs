//  The files of a task
//      tasks/ID: weights.safetensors from the node. The script can only read it.
//      results:  ID.safetensors, the script's test of the model and, as the last, ID.json from the script.
//      A finished task survives a restart of the node and of the script.
//  Trust:    the script can put anything into results, also links and pipes. So the node touches it only through
//            UntrustedFiles.

using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using System.Text.Json;
using FedActors.Core.Quantization;
using FedActors.Files;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Evaluation;
using FedActors.Runners.Scripts.Folders;
using FedActors.Statistics.Evaluation;

namespace FedActors.Runners.Scripts.Tasks;

/// <summary>The files of one task.</summary>
/// <param name="Root">The workspace.</param>
internal sealed record TaskFiles(string Root, string Id)
{
    private const string WeightsFile = "weights.safetensors";
    private const string ResultSuffix = ".safetensors";
    private const string PredictionsSuffix = ".predictions.safetensors";
    private const string MetricsSuffix = ".metrics.safetensors";
    private const string ImagesSuffix = ".images.json";
    private const string DoneSuffix = ".json";
    private const int MaxImageBytes = 32 << 20;

    /// <summary>The task's folder.</summary>
    private string Folder => Path.Combine(Root, ScriptProcess.TasksFolder, Id);

    /// <summary>Whether a script can have begun the task.</summary>
    public bool Exists => File.Exists(GetTaskPath(WeightsFile));

    /// <summary>Whether the script has finished the task.</summary>
    public bool IsDone => HasResult(DoneSuffix);

    public void Write(ScriptTask task)
    {
        Directory.CreateDirectory(Folder);
        AtomicFile.Write(
            GetTaskPath(WeightsFile), file => Safetensors.Write(file, task.Job.Model.Layout, task.Model.Span),
            isFlushed: false, isPrivate: false, temporary: GetTaskPath($"{WeightsFile}.part"));
    }

    /// <summary>Reads the script's trained model.</summary>
    /// <param name="patients">Says how many patients there are to train on. The script may not claim more.</param>
    /// <param name="update">Overwritten with result - model. No copy of either is made.</param>
    /// <exception cref="FormatException">The result does not fit the model, or is not finite.</exception>
    public TrainingResult ReadResult(
        ModelLayout layout, ReadOnlySpan<byte> model, Span<byte> update, PatientFolder patients)
    {
        using (var file = OpenResult(ResultSuffix))
            Safetensors.Read(file, layout, update);
        var isFinite = layout.Element == ElementType.Float64
            ? SubtractAndCheckFinite(MemoryMarshal.Cast<byte, double>(model), MemoryMarshal.Cast<byte, double>(update))
            : SubtractAndCheckFinite(MemoryMarshal.Cast<byte, float>(model), MemoryMarshal.Cast<byte, float>(update));
        if (!isFinite)
            throw new FormatException("The weights are not finite.");
        var message = ReadMessage();
        return message is { Patients: >= 0 and var trained }
            ? new TrainingResult(Math.Min(trained, patients.TrainedRows), message.Loss ?? double.PositiveInfinity)
            : throw new FormatException("The number of patients is missing.");
    }

    /// <summary>Reads the weights that the script sent back, in the layout's type.</summary>
    /// <exception cref="FormatException">The result does not fit the model.</exception>
    public byte[] ReadWeights(ModelLayout layout)
    {
        var weights = new byte[layout.Element.Size() * layout.Length];
        using var file = OpenResult(ResultSuffix);
        Safetensors.Read(file, layout, weights);
        return weights;
    }

    /// <summary>Reads images for people. There are none if the script drew none.</summary>
    /// <exception cref="FormatException">An image is not a PNG file, or the images are too large.</exception>
    public IReadOnlyList<ScriptPicture> ReadImages()
    {
        if (!HasResult(ImagesSuffix))
            return [];
        using var file = OpenResult(ImagesSuffix);
        if (file.Length > MaxImageBytes)
            throw new FormatException($"The pictures take more than {MaxImageBytes >> 20} MB.");
        var images = JsonSerializer.Deserialize<ScriptPicture?[]>(file, JsonSerializerOptions.Web) ?? [];
        if (!Array.TrueForAll(images, image => image is { Image: [] or [0x89, (byte)'P', (byte)'N', (byte)'G', ..] }))
            throw new FormatException("A picture is not a PNG file.");
        return images!;
    }

    /// <summary>Reads the script's predictions and metrics on the held-out patients. Both may be absent.</summary>
    /// <exception cref="FormatException">The predictions or metrics do not fit the job.</exception>
    public Predictions ReadPredictions(ScriptJob job, PatientFolder patients)
    {
        using var predictions = HasResult(PredictionsSuffix) ? OpenResult(PredictionsSuffix) : null;
        using var metrics = HasResult(MetricsSuffix) ? OpenResult(MetricsSuffix) : null;
        return new ScriptEvaluation(job, patients.HeldOut).Read(predictions, metrics);
    }

    /// <summary>Deletes the task and its result.</summary>
    public async Task DeleteAsync()
    {
        foreach (var suffix in (string[])[DoneSuffix, ResultSuffix, PredictionsSuffix, MetricsSuffix, ImagesSuffix])
            UntrustedFiles.DeleteFile(GetResultPath(suffix));
        // The script cannot write to this folder. Once it is empty, deleting it needs no sandboxed process.
        UntrustedFiles.DeleteFile(GetTaskPath(WeightsFile));
        await UntrustedFiles.TryDeleteFolderAsync(Folder);
    }

    /// <summary>Deletes older tasks. An evaluation task keeps the round's training task, because the hub may repeat the
    /// round.</summary>
    public async Task DeleteOthersAsync()
    {
        var isEvaluation = Id.StartsWith(ScriptTask.TestPrefix, StringComparison.Ordinal);
        var pattern = isEvaluation ? $"{ScriptTask.TestPrefix}*" : "*";
        var tasks = Directory.CreateDirectory(Path.Combine(Root, ScriptProcess.TasksFolder));
        foreach (var old in tasks.EnumerateDirectories(pattern).Where(old => old.Name != Id))
            await new TaskFiles(Root, old.Name).DeleteAsync();
    }

    private ScriptMessage? ReadMessage()
    {
        using var done = OpenResult(DoneSuffix);
        return done.Length <= ScriptMessage.MaxBytes
            ? JsonSerializer.Deserialize<ScriptMessage>(done, JsonSerializerOptions.Web)
            : null;
    }

    private string GetTaskPath(string name) => Path.Combine(Folder, name);

    private string GetResultPath(string suffix) => Path.Combine(Root, ScriptProcess.ResultsFolder, Id + suffix);

    private bool HasResult(string suffix) => UntrustedFiles.Exists(GetResultPath(suffix));

    private FileStream OpenResult(string suffix) =>
        UntrustedFiles.Open(GetResultPath(suffix)) ?? throw new FormatException($"The result has no file ID{suffix}.");

    // Works in chunks that fit the cache, so that each number is read from memory only once.
    private static bool SubtractAndCheckFinite<T>(ReadOnlySpan<T> model, Span<T> update)
        where T : IFloatingPointIeee754<T>
    {
        const int ChunkLength = 1 << 14;
        var isFinite = true;
        for (var start = 0; start < update.Length; start += ChunkLength)
        {
            var chunk = update.Slice(start, Math.Min(ChunkLength, update.Length - start));
            TensorPrimitives.Subtract(chunk, model.Slice(start, chunk.Length), chunk);
            isFinite &= TensorPrimitives.IsFiniteAll<T>(chunk);
        }
        return isFinite;
    }
}
