using System.Collections.Immutable;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Client.Files;
using FedActors.Infrastructure.Storage;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Protocol.Faults;
using FedActors.Runners.Networks;
using FedActors.Tables.Patients;

namespace FedActors.Client.Results;

/// <summary>A network's output for one row.</summary>
/// <param name="ImageName">The row's first image, as the table has it.</param>
/// <param name="Grid">That image's <see cref="DecodedFile.Grid"/>.</param>
/// <param name="Probabilities">For each class and pixel, in the network's own shape.</param>
public sealed record PredictedMask(string ImageName, string Grid, float[] Probabilities);

/// <summary>Applies a trained network to one table on this machine.</summary>
/// <param name="folders">Where the patients' files lie.</param>
public sealed class NetworkPredictor(TrainedModel model, ImmutableArray<string> folders)
{
    /// <summary>Why rows have no prediction, one sentence each.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>One for each row, or null if the row has no prediction. Empty unless the network segments.</summary>
    public PredictedMask?[] Masks { get; private set; } = [];

    /// <summary>Whether a linear probe also keeps its <see cref="TableWithFeatures"/>.</summary>
    public bool KeepsFeatures { get; init; }

    /// <summary>The predicted table with its <see cref="FeatureColumns"/>; null unless they were kept.</summary>
    public Table? TableWithFeatures { get; private set; }

    private NetworkDescription Network => field ??= model.Metadata.Network!;

    /// <summary>As <see cref="TrainedModel.Predict"/>. For a mask, it is the share of pixels in any class.</summary>
    /// <exception cref="FaultException">The table does not fit, or no row has a prediction.</exception>
    public double[] Predict(Table table, CancellationToken cancellationToken)
    {
        if (Network.Mask is not null)
            Masks = new PredictedMask?[table.Rows];
        var numbers =
            model.Predict(table, records => ComputeAsync(records, cancellationToken).GetAwaiter().GetResult());
        var lost = numbers.Count(double.IsNaN) / model.Metadata.Layout.Outputs;
        if (lost > 0 && lost == table.Rows)
            throw new FaultException(new Fault(InputFaults.DataFileMissing,
                string.Join(' ', Notes.Prepend("No row has a prediction.")), folders[0],
                "Specify the image folder with a second --data, or in Python with files=."));
        if (lost > 0)
            Notes.Add(Invariant($"Rows without a prediction: {lost:#,0} of {table.Rows:#,0}."));
        return numbers;
    }

    /// <summary>Writes each of the <see cref="Masks"/> on the grid of its image, as NIfTI or PNG.</summary>
    /// <param name="tablePath">The files are written beside this one. Their names add the row and the image's name to
    /// its own, as in <c>answers-07-scan.nii.gz</c>.</param>
    /// <returns>For each row, the name of its file, or null if it has no prediction.</returns>
    /// <exception cref="FaultException">FA-3001: a file cannot be written.</exception>
    public async Task<string?[]> WriteMasksAsync(string tablePath, bool force, CancellationToken cancellationToken)
    {
        await using var local = OpenRunner(note: _ => { });
        OutputFile.Write(tablePath, () => new FileInfo(tablePath).Directory?.Create());
        var earlierTable = new Lazy<string>(() => File.Exists(tablePath) ? File.ReadAllText(tablePath) : "");
        var names = new string?[Masks.Length];
        foreach (var (row, mask) in Masks.Index())
        {
            if (mask is null)
                continue;
            var file = await local.Runner.EncodeMaskAsync(mask.Probabilities, mask.Grid, cancellationToken);
            var number = $"{row + 1}".PadLeft($"{Masks.Length}".Length, '0');
            var path = $"{Path.ChangeExtension(tablePath, null)}-{number}-{GetStem(mask.ImageName)}{file.Extension}";
            // An interrupted command has written masks, but no table that lists them.
            OutputFile.RequireOwn(path, force, () => File.ReadAllBytes(path).SequenceEqual(file.Content)
                || earlierTable.Value.Contains(Path.GetFileName(path), StringComparison.Ordinal));
            OutputFile.Write(path, () => PrivateFile.ReplaceShared(path, file.Content));
            names[row] = Path.GetFileName(path);
        }
        return names;
    }

    /// <summary>Creates a runner for the network, which the caller must dispose of.</summary>
    /// <param name="note">Hears of unreadable files, and of a missing sandbox.</param>
    public LocalRunner OpenRunner(Action<string> note) =>
        new(model.Graph, path => new RunnerJob(Network, path, folders) { Trains = false }, note);

    private static double MeasureShareInside(double[] probabilities, int classes)
    {
        var highest = new double[probabilities.Length / classes];
        foreach (var channel in probabilities.Chunk(highest.Length))
            TensorPrimitives.Max(highest, channel, highest);
        return highest.Average(probability => Math.Round(probability));
    }

    private static string GetStem(string name) => Path.GetFileName(name.TrimEnd('/', '\\')).Split('.')[0];

    private async Task<double[]> ComputeAsync(PatientRecords records, CancellationToken cancellationToken)
    {
        await using var local = OpenRunner(Notes.Add);
        var weights = MemoryMarshal.Cast<byte, float>(model.Weights.ParameterBytes().Span).ToArray();
        var numbers = new List<double>();
        await foreach (var answer in new NetworkModel(local.Runner, model.Metadata)
            .PredictAsync(weights, records, cancellationToken))
        {
            if (Network.Mask is null)
            {
                numbers.AddRange(answer);
                continue;
            }
            var row = records.Rows[numbers.Count];
            var share = MeasureShareInside(answer, classes: Network.Mask.Shape[0]);
            numbers.Add(share);
            if (double.IsNaN(share))
                continue;
            var image = FileReference.Find(Network, index: 0, records.Table, row)!.Value;
            var decoded = await local.Runner.ReadAsync(image, cancellationToken);
            Masks[row] = new PredictedMask(image.Name, decoded.Grid!, Array.ConvertAll(answer, value => (float)value));
        }
        if (KeepsFeatures && Network.Probe is not null)
            TableWithFeatures = await new NetworkModel(local.Runner, model.Metadata with { IsProbe = true })
                .ReadFilesAsync(records.Table, records.Rows, cancellationToken);
        return [.. numbers];
    }
}
