using System.CommandLine;
using System.Runtime.InteropServices;
using System.Text.Json;
using FedActors.CommandLine;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Torch;

/// <summary><c>weights</c>: the pretrained weights that a job can start from.</summary>
internal static class WeightsCommand
{
    /// <summary>The program's command line.</summary>
    public static CommandShell Shell(Terminal terminal)
    {
        var json = CommandShell.Json();
        var root = new RootCommand("Trains networks for images. A hospital's node or a simulation starts this program.")
        {
            json,
            Create(terminal, json),
            CheckCommand.Create(terminal),
        };
        return new CommandShell(terminal, root, "fedactors-torch", "");
    }

    private static CommandWithExample Create(Terminal terminal, Option<bool> json)
    {
        var output = new Option<string>("--out")
        {
            Description = "The file that the job names in model.start.",
            HelpName = "FILE.safetensors",
            Required = true,
        };
        var command = new CommandWithExample(
            "weights", "Writes the weights of a ResNet-18 that was trained with photographs.",
            "fedactors-torch weights --out resnet-18.safetensors")
        { output };
        command.SetAction(parsed =>
        {
            var path = parsed.GetValue(output)!;
            var (plan, weights) =
                PretrainedWeights.Read(File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "ResNet18.onnx")));
            var layout = ModelLayout.Of(plan.Tensors, OutcomeKind.Binary, 1) with { Element = ElementType.Float32 };
            try
            {
                NodeFiles.Write(path, file => Safetensors.Write(file, layout, MemoryMarshal.AsBytes<float>(weights)));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new FaultException(ExitCode.Failed, new Fault(FaultNumber.OutputUnwritable,
                    $"The file cannot be written: {e.Message.TrimEnd('.')}.", path,
                    "Give a file in a folder that you may write to."));
            }
            if (parsed.GetValue(json))
                terminal.OutputText.WriteLine(
                    JsonSerializer.Serialize(new { Out = path, Weights = weights.Length }, ResultJson.Indented));
            else
                terminal.OutputText.WriteLine(
                    $"{path} has {weights.Length:#,0} weights. "
                        + $"Use them with: model {{ kind = resnet-18, norm = none, start = {Path.GetFileName(path)} }}");
        });
        return command;
    }
}
