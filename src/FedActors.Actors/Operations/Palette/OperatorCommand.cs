using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Actors.Configuration;
using FedActors.Core.Faults;

namespace FedActors.Actors.Operations.Palette;

/// <summary>
/// One operator command: its arguments and its action at the hub. Each command is defined once. The management
/// endpoint, the command line and Petabridge.Cmd are all built from this definition.
/// </summary>
/// <param name="Group">First word, such as <c>job</c>.</param>
/// <param name="Name">Second word, such as <c>submit</c>.</param>
/// <param name="Example">The example without the program's name.</param>
/// <param name="Run">Runs the command. Throws a <see cref="FaultException"/> if it fails or is refused.</param>
/// <param name="IsChange">Whether the command changes anything. An HTTP GET never runs such a command.</param>
/// <param name="IsStream">Whether the command keeps sending answers until it is cancelled or has no more to report.
/// Other commands give one answer.</param>
public sealed record OperatorCommand(
    string Group, string Name, string Description, string Example, ImmutableArray<OperatorArgument> Arguments,
    Func<OperatorRequest, CancellationToken, IAsyncEnumerable<OperatorReply>> Run, bool IsChange = false,
    bool IsStream = false);

/// <param name="Name">Lower case. An option has two dashes before its name.</param>
/// <param name="Value">The placeholder for the value in help texts.</param>
public sealed record OperatorArgument(
    string Name, string Value, string Description, ArgumentKind Kind, bool IsRequired = false);

public enum ArgumentKind
{
    /// <summary>A value without a name.</summary>
    Word = 1,

    /// <summary>
    /// The path of a file on the machine where the command is typed. The hub receives the file's text, and its path for
    /// error messages.
    /// </summary>
    File = 2,

    /// <summary>A value with a name.</summary>
    Option = 3,

    /// <summary>A name without a value.</summary>
    Switch = 4,
}

/// <summary>A command's arguments, and the hub that runs the command.</summary>
/// <param name="Values">The values by argument name. A file argument has two entries: its text, and its path under <see
/// cref="PathOf"/>.</param>
public sealed record OperatorRequest(OperatorHub Hub, IReadOnlyDictionary<string, string> Values)
{
    /// <summary>The entry with the path of a file argument.</summary>
    public static string PathOf(string argument) => argument + "-path";

    public string? Get(string argument) => Values.GetValueOrDefault(argument);

    /// <summary>Reads a file on the machine where its path was typed.</summary>
    /// <exception cref="FaultException">The file cannot be read.</exception>
    public static string TextOf(string file) => HoconStructure.ReadFile(file, FaultNumber.JobFileMissing,
        "Give the path of a job file, for example samples/breast-tumour/job.conf.");
}

/// <summary>An answer, as JSON for programs and as text for people.</summary>
/// <param name="Text">One or more lines, without a final line break.</param>
public sealed record OperatorReply(JsonNode Document, string Text);
