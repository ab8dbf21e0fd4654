using FedActors.Data.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Data.Programs;

/// <summary>The faults of a training program.</summary>
/// <param name="folder">Where the program works.</param>
/// <param name="mayQuote">Whether a fault may repeat what the program wrote. At a node, it may not.</param>
internal sealed class ProgramFaults(TrainerProgram program, string folder, bool mayQuote)
{
    private string Subject => $"The training program '{program.Name}'";

    private string LogFile => Path.Combine(folder, ProgramProcess.LogFile);

    public Fault DescribeMissingCommand() => new(AnalysisFaults.TrainerMissing,
        $"{Subject} needs '{program.Command[0]}', which is not installed.",
        program.Where, "Install it, or write its full path into the command.");

    public Fault DescribeMissingGpus(int cards) => new(AnalysisFaults.TrainerMissing,
        $"{Subject} needs {program.Gpus} GPUs. This machine has {cards}.",
        program.Where, "Lower the number of GPUs, or train on another machine.");

    public Fault DescribeUnusableFolder(Exception cause) => new(DataFaults.TrainerFolderUnusable,
        $"The folder of the training program '{program.Name}' cannot be used: {cause.Message}", folder,
        "Check the space on the disk and the rights of the node's user.");

    public Fault DescribeUnfitResult(Exception cause)
    {
        var what = $"The result of the training program '{program.Name}' does not fit.";
        if (mayQuote)
            return new(DataFaults.TrainerResultUnfit, $"{what} {cause.Message}", program.Where,
                "Correct the program.");
        return new(DataFaults.TrainerResultUnfit,
            $"{what} Its weights have other names or shapes than the model, or are not finite, "
                + "or its predictions or metrics do not fit the job.",
            program.Where, "'fedactors simulate' says what does not fit.");
    }

    public Fault DescribeEarlyEnd(ProgramProcess process)
    {
        var what = $"{Subject} {process.End} before it had a result.";
        if (mayQuote)
            what += $" Its last words: {PeerText.Safe(process.LastLine)}";
        return new(DataFaults.TrainerFailed, what, program.Where, $"Read the program's output: {LogFile}.");
    }

    /// <param name="hasBegun">Whether the program has reported any progress on its task.</param>
    public Fault DescribeStandstill(bool hasBegun)
    {
        if (program.IsAttached && !hasBegun)
            return new(AnalysisFaults.TrainerMissing, $"{Subject} did not connect.", program.Where,
                $"Start it with FEDACTORS_TRAINER={folder}, or with the name of this folder on the program's machine.");
        var read = program.IsAttached ? "Read the program's output." : $"Read the program's output: {LogFile}.";
        return new(DataFaults.TrainerHangs, $"{Subject} made no progress for {program.Timeout.TotalSeconds:0} s.",
            program.Where, $"{read} If its steps take longer, raise the program's patience.");
    }
}
