using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text.Json;
using FedActors.Core.Jobs;
using static TorchSharp.torch;

namespace FedActors.Torch;

/// <summary>Does the tasks of a node, one after another.</summary>
/// <param name="say">Writes to the program's log, which stays at the hospital.</param>
internal sealed class Worker(Device device, Action<string> say)
{
    private readonly ConcurrentDictionary<string, byte[]?> _known = [];
    private string _knownFor = "";                                              // the network of the known images

    /// <summary>Works until the node has no further task.</summary>
    /// <param name="folder">The trainer's folder.</param>
    public void Run(string folder)
    {
        using var node = new Node(folder);
        while (node.Next() is { } task)
        {
            try
            {
                using var scope = NewDisposeScope();
                var (patients, loss) = Do(task, done => node.Progress(done, Math.Max(done, task.Plan.Steps)));
                node.Finish(task, patients, loss);
            }
            catch (Exception e)
                when (e is DirectoryNotFoundException or FileNotFoundException && !Directory.Exists(task.Folder))
            {
                say($"Round {task.Round} ended before this program was ready. Nobody needs the result.");
                node.Forget();
            }
        }
    }

    /// <summary>Writes the files of a result.</summary>
    /// <returns>On how many patients the program trained, and the mean loss.</returns>
    internal (long Patients, double? Loss) Do(NodeTask task, Action<int> onStep)
    {
        var plan = task.Plan;
        using var file = File.OpenRead(Path.Combine(task.Folder, "weights.safetensors"));
        var (layout, numbers) = Safetensors.ReadAll(file);
        using var network = new Network(plan.Network, layout, numbers, device);
        var wanted = $"{plan.Network}";
        if (wanted != _knownFor)
            _known.Clear();
        _knownFor = wanted;
        using var images = new ImageTable(task.Data, plan.Network, plan.Target, _known, device, say);
        if (task.Clip is { } clip)
            Add(task, network, images, clip, onStep);
        else if (task.Shows)
            NodeFiles.Write(task.Result + ".images.json", JsonSerializer.SerializeToUtf8Bytes(
                Explanation.Of(network, images, [.. RowsOf(task).Select(rows => rows[0])]), JsonSerializerOptions.Web));
        if (task.Clip is not null || task.Shows)
            return (0, null);
        var predictions = Training.Predict(network, images, images.HeldOut);
        var loss = (double?)null;
        if (task.Round > 0 && images.Trained.Length > 0)
            loss = Training.Run(network, images, plan, task.Round, task.Seed, onStep);
        Write(task.Result + ".safetensors", layout, network.ToBytes());
        var count = predictions.Length;
        if (count > 0)
            Write(task.Result + ".predictions.safetensors",
                ModelLayout.Of([$"predictions {count}", $"outcomes {count}"], OutcomeKind.Binary, 1),
                MemoryMarshal.AsBytes<double>(
                    [.. predictions, .. images.HeldOut.Select(row => (double)images.Labels[row])]));
        return (images.Trained.Length, loss is { } known && double.IsFinite(known) ? known : null);
    }

    private static void Add(NodeTask task, Network network, ImageTable images, double clip, Action<int> onStep)
    {
        var patients =
            RowsOf(task).Select(rows => rows.Where(images.Has).ToArray()).Where(rows => rows.Length > 0).ToArray();
        var plan = network.Plan;
        var gradients = new ClippedGradients(network, [plan.Channels, plan.ImageSize, plan.ImageSize]);
        var sum = gradients.Sum(patients, clip, images.Load, onStep);
        Write(task.Result + ".safetensors", network.Layout with { Element = ElementType.Float64 },
            MemoryMarshal.AsBytes<double>(sum));
    }

    // For each patient of the task, the rows in patients.csv.
    private static int[][] RowsOf(NodeTask task) =>
        JsonSerializer.Deserialize<int[][]>(File.ReadAllBytes(Path.Combine(task.Folder, "rows.json")))!;

    private static void Write(string path, ModelLayout layout, ReadOnlySpan<byte> numbers)
    {
        var copy = numbers.ToArray();
        NodeFiles.Write(path, file => Safetensors.Write(file, layout, copy));
    }
}
