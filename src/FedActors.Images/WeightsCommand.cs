using System.CommandLine;
using System.Runtime.InteropServices;
using System.Text.Json;
using FedActors.CommandLine;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Protocol.Faults;

namespace FedActors.Images;

/// <summary><c>weights</c>: the pretrained weights that a PyTorch script can start from.</summary>
internal static class WeightsCommand
{
    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var output = new Option<string>("--out")
        {
            Description = "The file for the weights. samples/skin-lesions/train.py has the network.",
            HelpName = "FILE.safetensors",
            Required = true,
        };
        var command = new CommandWithExample(
            "weights", "Writes the weights of a ResNet-18 that was trained with photographs.",
            "fedactors-images weights --out resnet-18.safetensors")
        { output };
        command.SetAction(parsed =>
        {
            var path = parsed.GetValue(output)!;
            var onnx = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "ResNet18.onnx"));
            var weights = PretrainedWeights.Read(onnx);
            Write(path, weights);
            var text = parsed.GetValue(json)
                ? JsonSerializer.Serialize(new { Out = path, Weights = weights.Length }, ResultJson.Indented)
                : $"{path} has {weights.Length:#,0} weights.";
            terminal.OutputText.WriteLine(text);
        });
        return command;
    }

    private static void Write(string path, float[] weights)
    {
        var part = $"{path}.part";
        try
        {
            using (var file = File.Create(part))
                Safetensors.Write(file, PretrainedWeights.Layout, MemoryMarshal.AsBytes<float>(weights));
            File.Move(part, path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"The file cannot be written: {e.Message.TrimEnd('.')}.", path,
                "Give a file in a folder that you may write to."));
        }
    }
}
