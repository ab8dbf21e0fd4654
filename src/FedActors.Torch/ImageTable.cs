using System.Collections.Concurrent;
using System.Globalization;
using FedActors.Core.Jobs;
using FedActors.Imaging;
using Microsoft.VisualBasic.FileIO;
using static TorchSharp.torch;

namespace FedActors.Torch;

/// <summary>The images of a task's patients, in the size of the network.</summary>
internal sealed class ImageTable : IDisposable
{
    private const string Absent = "does not exist";

    // The mean and the deviation of photographs (ImageNet). Pretrained weights expect them.
    internal static readonly float[] Mean = [.485f, .456f, .406f], Deviation = [.229f, .224f, .225f];

    // For each image: channels, rows, columns. One array for all images could not exceed 2 GB.
    private readonly byte[]?[] _pixels;
    private readonly NetworkPlan _plan;
    private readonly Tensor _labels;
    private readonly Tensor _mean;
    private readonly Tensor _deviation;

    /// <param name="folder">Contains patients.csv and the images.</param>
    /// <param name="target">The column with the outcome: 0 or 1.</param>
    /// <param name="known">The images that were read before, by name. Receives the new ones.</param>
    /// <param name="say">Receives warnings about files.</param>
    public ImageTable(
        string folder, NetworkPlan plan, string target, ConcurrentDictionary<string, byte[]?> known, Device device,
        Action<string> say)
    {
        var (files, labels, heldOut) = (new List<string>(), new List<float>(), new List<int>());
        using (var csv =
            new TextFieldParser(Path.Combine(folder, "patients.csv")) { Delimiters = [","], TrimWhiteSpace = false })
        {
            var header = csv.ReadFields()!;
            int PlaceOf(string name) =>
                Array.FindIndex(header, column => column.Equals(name, StringComparison.OrdinalIgnoreCase));
            var (file, label, side) = (PlaceOf(PatientSource.FileColumn), PlaceOf(target), PlaceOf("held_out"));
            if (file < 0)
                throw new InvalidDataException(
                    "The patients have no column 'file'. Let the query return the names of the images as 'file'.");
            while (csv.ReadFields() is { } row)
            {
                if (row[side] == "1")
                    heldOut.Add(files.Count);
                files.Add(row[file]);
                labels.Add(float.Parse(row[label], CultureInfo.InvariantCulture));
            }
        }
        // A hospital may replace a file between two rounds.
        var keys = files.ConvertAll(file => new FileInfo(Path.Combine(folder, file)) is { Exists: true } info
            ? $"{file} {info.Length} {info.LastWriteTimeUtc.Ticks}" : file);
        var fresh = keys.Zip(files).Where(one => !known.ContainsKey(one.First)).DistinctBy(one => one.First).ToArray();
        var (readable, vanished) = (new List<(string, ImageFacts)>(), new List<string>());
        foreach (var (key, name) in fresh)
        {
            known[key] = Read(Path.Combine(folder, name), plan, out var facts);
            if (facts.Fault == Absent && key != name)
                vanished.Add(key);
            if (facts.Fault.Length > 0)
                say($"Left out: '{name}': {facts.Fault}.");
            else
                readable.Add((name, facts));
        }
        if (readable.Count < fresh.Length)
            say($"Files that are left out: {fresh.Length - readable.Count:#,0} of {fresh.Length:#,0}.");
        foreach (var note in readable.Count == 0 ? [] : ImageFacts.Notes(readable, ImageFacts.FirstFrameOnly))
            say(note);
        (_pixels, _plan) = ([.. keys.Select(key => known[key])], plan);
        // The node may have removed a file for another job just now. The file returns with the same key.
        foreach (var key in vanished)
            known.Remove(key, out _);
        using var scope = NewDisposeScope();
        _labels = tensor(labels.ToArray(), device: device).DetachFromDisposeScope();
        float[] mean = plan.Colours ? Mean : [Mean.Average()];
        float[] deviation = plan.Colours ? Deviation : [Deviation.Average()];
        _mean = (255 * tensor(mean, device: device)).view(1, -1, 1, 1).DetachFromDisposeScope();
        _deviation = (255 * tensor(deviation, device: device)).view(1, -1, 1, 1).DetachFromDisposeScope();
        HeldOut = [.. heldOut.Where(Has)];
        Trained = [.. Enumerable.Range(0, files.Count).Except(heldOut).Where(Has)];
        Files = [.. files];
        Labels = [.. labels];
    }

    public string[] Files { get; }

    public float[] Labels { get; }

    /// <summary>The rows to train on. Those without a readable image are left out.</summary>
    public int[] Trained { get; }

    /// <summary>The rows to test with. Those without a readable image are left out.</summary>
    public int[] HeldOut { get; }

    /// <summary>Whether a row has a readable image.</summary>
    public bool Has(int row) => _pixels[row] is not null;

    /// <summary>Images as the network wants them, and their labels.</summary>
    public (Tensor Images, Tensor Labels) Load(int[] rows)
    {
        using var scope = NewDisposeScope();
        var index = tensor(Array.ConvertAll(rows, row => (long)row), device: _labels.device);
        var pixels = new byte[(long)rows.Length * Length];
        for (var i = 0; i < rows.Length; i++)
            _pixels[rows[i]]?.CopyTo(pixels, (long)i * Length);
        var batch = tensor(
            pixels, [rows.Length, _plan.Channels, _plan.ImageSize, _plan.ImageSize], device: _labels.device);
        var images = (batch.to(ScalarType.Float32) - _mean) / _deviation;
        return (images.MoveToOuterDisposeScope(), _labels.index_select(0, index).MoveToOuterDisposeScope());
    }

    /// <summary>The pixels of a row's image, from 0 to 255: channels, rows, columns.</summary>
    public byte[] PixelsOf(int row) => _pixels[row] is { } pixels ? [.. pixels] : new byte[Length];

    private int Length => _plan.Channels * _plan.ImageSize * _plan.ImageSize;

    public void Dispose()
    {
        foreach (var one in (Tensor[])[_labels, _mean, _deviation])
            one.Dispose();
    }

    /// <summary>Reads a file on trial.</summary>
    public static ImageFacts FactsOf(string path)
    {
        Read(path, new NetworkPlan(ImageSize: 16), out var facts);
        return facts;
    }

    // Null if there is no image.
    private static byte[]? Read(string path, NetworkPlan plan, out ImageFacts facts)
    {
        var window =
            plan.WindowWidth is { } width ? new GreyWindow((float)(plan.WindowCentre ?? 0), (float)width) : null;
        try
        {
            var file = File.ReadAllBytes(path);
            var picture = ImageReader.Read(file, plan.ImageSize, window, out facts)?.First();
            facts = facts with { Sha256 = $"{Core.Identity.Digest.Of(file)}" };
            if (picture is null)
                return null;
            if (!plan.Colours)
                picture = picture.ToGrey();
            picture = picture.Resize(plan.ImageSize, plan.ImageSize);
            var pixels = new byte[plan.Channels * plan.ImageSize * plan.ImageSize];
            for (var i = 0; i < pixels.Length; i++)
            {
                var (channel, pixel) = Math.DivRem(i, plan.ImageSize * plan.ImageSize);
                var value = picture.Values[picture.Channels == 1 ? pixel : 3 * pixel + channel];
                pixels[i] = (byte)Math.Clamp(MathF.Round(255 * value), 0, 255);
            }
            return pixels;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            facts = ImageFacts.Faulty(Absent);
        }
        catch (NotSupportedException e)
        {
            facts = ImageFacts.Faulty($"not supported: {e.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException || ImageReader.IsDamage(e))
        {
            facts = ImageFacts.Faulty("damaged, or cannot be read");
        }
        return null;
    }
}
