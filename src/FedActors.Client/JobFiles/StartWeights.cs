using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Client.JobFiles;

/// <summary>The weights from which a script's training starts.</summary>
/// <param name="Tensors">As <see cref="ModelPlan.Tensors"/>.</param>
/// <param name="Model">All weights, in the order of the tensors.</param>
internal sealed record StartWeights(ImmutableArray<string> Tensors, GlobalModel Model)
{
    /// <param name="path">A file in the format safetensors, which the script writes if it runs alone.</param>
    /// <exception cref="FaultException">The file is missing, is not of this format, or contains patient data.
    /// </exception>
    public static StartWeights Read(string path)
    {
        try
        {
            PatientDataMark.ThrowIfMarked(path, where: path);
            using var file = File.OpenRead(path);
            var (layout, numbers) = Safetensors.ReadInitialWeights(file);
            var model = GlobalModel.Wrap(numbers, Digest.Of(numbers), layout.Length, layout.Element);
            return new StartWeights(layout.Lines, model);
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            var (number, what) = e is FormatException
                ? (InputFaults.WrongType, $"The initial weights cannot be used. {e.Message}")
                : (InputFaults.DataFileMissing, $"The initial weights cannot be read: {path}.");
            throw new FaultException(new Fault(number, what, path,
                "Run the script once on its own, for example 'python3 train.py'. "
                + "It writes start.safetensors."));
        }
    }
}
