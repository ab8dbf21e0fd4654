using FedActors.CommandLine;
using FedActors.Torch;
using TorchSharp;

// A node starts the program without arguments, and names the folder where they meet.
if (args.Length == 0 && Environment.GetEnvironmentVariable("FEDACTORS_TRAINER") is { Length: > 0 } folder)
{
    NativeMemory.Keep();
    torch.set_num_threads(1);
    try
    {
        new Worker(torch.cuda.is_available() ? torch.CUDA : torch.CPU, Console.WriteLine).Run(folder);
        return 0;
    }
    catch (Exception e)
    {
        // The node's message repeats the last line.
        Console.WriteLine($"{e}\n{e.Message.ReplaceLineEndings(" ")}");
        return 1;
    }
}
return await WeightsCommand.Shell(Terminal.OfProcess()).RunAsync(args);
