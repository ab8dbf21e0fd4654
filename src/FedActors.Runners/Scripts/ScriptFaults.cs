using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Folders;
using FedActors.Runners.Scripts.Tasks;
using FedActors.Tables.Faults;

namespace FedActors.Runners.Scripts;

/// <summary>The faults of a training script.</summary>
/// <param name="mayQuote">Whether the patients are the author's own, as in a simulation.</param>
internal sealed class ScriptFaults(ScriptWorkspace workspace, bool mayQuote)
{
    /// <summary>The place of all these faults.</summary>
    public const string Where = "job.model.run";

    // A whole fault must fit into a UntrustedText.
    private const int MaxQuoted = 1400;

    /// <summary>The fault of a dry run, for the job's author.</summary>
    /// <param name="end">How the script has failed.</param>
    /// <param name="folder">Of the dry run.</param>
    public Fault DescribeFailedStart(string end, string folder)
    {
        var what = $"The script {end} before it called fa.init.";
        if (mayQuote || Sandbox.IsAvailable)
            return new(AnalysisFaults.ScriptCannotStart, $"{what} {QuoteOutput(folder)}", Where,
                "Correct the script, or list a missing file in model.files. A script has no network access and "
                    + "receives patients only with a task. Packages come from the environment.");
        return new(AnalysisFaults.ScriptCannotStart, $"{what} Without a sandbox, its output stays at the hospital.",
            Where, "Ask its operator which packages the environment has.");
    }

    /// <summary>What the job's author learns of a failed task.</summary>
    public Fault DescribeForAuthor(Fault cause, ScriptTask task)
    {
        var what = $"The script failed {(task.Round > 0 ? $"in round {task.Round}" : "while evaluating the model")}.";
        return mayQuote
            ? cause with { What = $"{what} {cause.What}" }
            : new(cause.Number, $"{what} The details stay in this hospital's log.", Where,
                "Ask its operator. 'fedactors simulate' shows the error if your own data cause it too.");
    }

    public Fault DescribeUnusableFolder(Exception cause) => new(DataFaults.TrainerFolderUnusable,
        $"The script's folder cannot be used: {cause.Message}", workspace.Folder,
        "Check the free disk space and the permissions of the node's user. The file system must support Unix sockets.");

    public Fault DescribeUnfitResult(Exception cause)
    {
        if (mayQuote)
            return new(DataFaults.TrainerResultUnfit, $"Its result does not fit. {cause.Message}", Where,
                "Correct the script.");
        return new(DataFaults.TrainerResultUnfit,
            "The script's weights differ from the model's in name or shape or are not finite, "
                + "or its predictions or metrics do not fit the job.",
            Where, "'fedactors simulate' says what does not fit.");
    }

    public Fault DescribeEarlyEnd(ScriptProcess process)
    {
        var what = $"The script {process.ExitDescription} before it produced a result.";
        return new(
            DataFaults.TrainerFailed, mayQuote ? $"{what} {QuoteOutput(workspace.Folder)}" : what, Where, ReadLog);
    }

    public Fault DescribeStandstill() => new(DataFaults.TrainerHangs,
        Invariant($"The script made no progress for {workspace.Environment.Timeout.TotalSeconds:0} s."), Where,
        $"{ReadLog} If its steps take longer, raise the environment's timeout.");

    private string ReadLog => $"Read the script's output: {Path.Combine(workspace.Folder, ScriptProcess.LogFile)}.";

    // One line, with the end of the output. The lines with which Python underlines code make no sense in it.
    private static string QuoteOutput(string folder)
    {
        var lines = ScriptProcess.ReadOutput(folder).Split('\n', StringSplitOptions.TrimEntries);
        var text = string.Join(" | ", lines.Where(line => line.Trim('^', '~').Length > 0));
        var traceback = text.LastIndexOf("Traceback (most recent call last)", StringComparison.Ordinal);
        text = text[Math.Max(0, traceback)..];
        // The beginning has the author's own lines, and the end has the error.
        if (text.Length > MaxQuoted)
            text = $"{text[..(MaxQuoted / 2)]} ... {text[^(MaxQuoted / 2)..]}";
        return text.Length == 0 ? "It printed nothing." : $"Its output: {UntrustedText.Sanitize(text)}";
    }
}
