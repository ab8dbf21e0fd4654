using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using FedActors.Client.Files;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Protocol.Faults;
using FedActors.Runners.Networks;
using FedActors.Tables.Patients;

namespace FedActors.Client.Results;

/// <summary>Applies a trained network to one table on this machine.</summary>
/// <param name="folders">Where the patients' files lie.</param>
public sealed class NetworkPredictor(TrainedModel model, ImmutableArray<string> folders)
{
    /// <summary>Why rows have no prediction, one sentence each.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>For each row: the probability of each pixel, as binary32. Empty unless the network outlines.</summary>
    public byte[][] Masks { get; private set; } = [];

    private NetworkDescription Network => field ??= model.Facts.Network!;

    /// <summary>As <see cref="TrainedModel.Predict"/>. The number for a mask is its share of all pixels.</summary>
    /// <exception cref="FaultException">The table does not fit, or no row has a prediction.</exception>
    public double[] Predict(Table table, CancellationToken cancellationToken)
    {
        if (Network.Mask is { } mask)
            Masks = [.. Enumerable.Repeat(Pack(Enumerable.Repeat(double.NaN, mask.Length)), table.Rows)];
        var numbers =
            model.Predict(table, records => ComputeAsync(records, cancellationToken).GetAwaiter().GetResult());
        var lost = numbers.Count(double.IsNaN) / model.Facts.Layout.Outputs;
        if (lost > 0 && lost == table.Rows)
            throw new FaultException(new Fault(InputFaults.DataFileMissing,
                string.Join(' ', Notes.Prepend("No row has a prediction.")), folders[0],
                "Name the folder of the images with a second --data, or in Python with files=."));
        if (lost > 0)
            Notes.Add($"Rows without a prediction: {lost:#,0} of {table.Rows:#,0}.");
        return numbers;
    }

    /// <summary>Writes the <see cref="Masks"/> as one array, in NumPy's format 1.0.</summary>
    /// <exception cref="FaultException">FA-3001: the file cannot be written.</exception>
    public void WriteMasks(string path) => OutputFile.Write(path, () =>
    {
        const byte HeaderBytes = 118;
        var shape = string.Join(", ", Network.Mask!.Shape.Prepend(Masks.Length));
        var header = $"{{'descr': '<f4', 'fortran_order': False, 'shape': ({shape})}}".PadRight(HeaderBytes - 1);
        using var file = File.Create(path);
        file.Write([0x93, .. "NUMPY"u8, 1, 0, HeaderBytes, 0, .. Encoding.ASCII.GetBytes($"{header}\n")]);
        foreach (var mask in Masks)
            file.Write(mask);
    });

    private static byte[] Pack(IEnumerable<double> pixels) =>
        MemoryMarshal.AsBytes(pixels.Select(pixel => (float)pixel).ToArray().AsSpan()).ToArray();

    private async Task<double[]> ComputeAsync(PatientRecords records, CancellationToken cancellationToken)
    {
        await using var local =
            new LocalRunner(model.Graph, path => new RunnerJob(Network, path, folders) { Trains = false }, Notes.Add);
        var weights = MemoryMarshal.Cast<byte, float>(model.Weights.ParameterBytes().Span).ToArray();
        var numbers = new List<double>();
        await foreach (var answer in new NetworkModel(local.Runner, model.Facts)
            .PredictAsync(weights, records, cancellationToken))
        {
            if (Network.Mask is null)
            {
                numbers.AddRange(answer);
                continue;
            }
            Masks[records.Rows[numbers.Count]] = Pack(answer);
            numbers.Add(answer.Average(probability => Math.Round(probability)));
        }
        return [.. numbers];
    }
}
