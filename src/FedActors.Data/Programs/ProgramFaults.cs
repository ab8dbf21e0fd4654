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

    public Fault DescribeDependence(PatientPart part) => new(DataFaults.ScriptMixesPatients,
        $"{Subject} gave a made-up patient another {Name(part)} after a new start, with the patients and rounds in "
            + "another order. Noise cannot protect patients who affect each other.", program.Where,
        "Compute each patient alone. Keep no mean, count, list of words or loss from earlier patients or rounds. Load "
            + "frozen weights from a file or seed them, and draw only from the usual global generators.");

    public Fault DescribeOtherFunction() => new(DataFaults.ScriptMixesPatients,
        $"{Subject} trains another function than it predicts with. Its gradients for made-up patients do not fit the "
            + "slopes of its predictions.", program.Where,
        "Let the loss and predict call one function, with the same preparation of the inputs and the same layers. Let "
            + "the outcome meet only this function's result.");

    public Fault DescribeAttachedScript() => new(DataFaults.ScriptMixesPatients,
        $"{Subject} is started by the hospital. With noise for patients, the node must start a script itself.",
        program.Where, "Give the trainer a command instead of a folder.");

    /// <param name="error">The script's first error.</param>
    public Fault DescribeEmptyGradients(string? error) => new(DataFaults.ScriptMixesPatients,
        $"{Subject} gave no gradient for made-up patients with one row: each one failed, or was all zeros."
            + Quote(error), program.Where,
        "Read only patient.rows and her own files: with noise for patients, there is no patients.csv. The script must "
            + $"work for any values that the dictionary allows. Its output is in {LogFile}.");

    /// <param name="error">The script's first error.</param>
    public Fault DescribeUnfitPredictions(string reason, string? error) => new(DataFaults.TrainerResultUnfit,
        $"{Subject} gave predictions for made-up patients that do not fit. {reason}{Quote(error)}", program.Where,
        $"Let predict return one prediction for each row. If it raises an error, read {LogFile}.");

    /// <summary>A sentence for the hospital's own log.</summary>
    /// <param name="error">The script's first error.</param>
    public string DescribeLostPatients(PatientPart part, int patients, string? error) =>
        $"{Subject} gave no {Name(part)} for {patients:#,0} patients. They add nothing to the job.{Quote(error)}";

    public Fault DescribeLackOfMemory() => new(DataFaults.TrainerOverLimit,
        $"The node ended the training program '{program.Name}', because its memory ran out.", program.Where,
        "Let the script cache fewer tensors, or train on a larger machine.");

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

    private static string Name(PatientPart part) => part == PatientPart.Gradients ? "gradient" : "prediction";

    private string Quote(string? error) =>
        mayQuote && error is not null ? $" Its first error: {PeerText.Safe(error)}" : "";
}
