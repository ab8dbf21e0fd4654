using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Commands;

/// <summary>
/// Defines an operator command: its name, its arguments and who may run it. The management endpoint, the command line
/// and Petabridge.Cmd are all built from this single definition.
/// </summary>
/// <param name="Group">First word, such as <c>job</c>.</param>
/// <param name="Name">Second word, such as <c>submit</c>.</param>
/// <param name="Example">The example without the program's name.</param>
public abstract record OperatorCommand(
    string Group, string Name, string Description, string Example, ImmutableArray<OperatorArgument> Arguments)
{
    /// <summary>Whether the command changes anything. An HTTP GET never runs such a command.</summary>
    public bool IsChange { get; init; }

    /// <summary>Whether the command keeps sending answers until it is cancelled or has no more to report. Other
    /// commands give one answer.</summary>
    public bool IsStream { get; init; }

    /// <summary>Whether the command hands out results or records. The hub journals it, as it does a change.</summary>
    public bool IsExport { get; init; }

    /// <summary>Who may run the command. The hub's own machine counts as an operator.</summary>
    public ImmutableArray<Role> Roles { get; init; } = [Role.Operator];

    /// <summary>The command's path at the management endpoint.</summary>
    public string Path => $"/fed/{Group}/{Name}";

    public abstract Type RequestType { get; }

    public abstract void AddTo(IOperatorRoutes routes);

    /// <summary>The same command for these roles only.</summary>
    public OperatorCommand For(params ImmutableArray<Role> roles) => this with { Roles = roles };

    /// <summary>The same command as an export.</summary>
    public OperatorCommand AsExport() => this with { IsExport = true };

    /// <summary>Makes the command's request from the words that a person has typed.</summary>
    /// <param name="read">Returns an argument's value, or null if an optional argument was left out.</param>
    /// <exception cref="FaultException">A file cannot be read, or a number is malformed.</exception>
    public OperatorRequest Parse(Func<OperatorArgument, string?> read)
    {
        if (RequestType == typeof(OperatorRequest.PushMembers))
            return OperatorRequest.PushMembers.Read(read(Arguments[0])!);
        var values = new JsonObject();
        foreach (var argument in Arguments)
        {
            if (read(argument) is { } word)
                values[argument.Name] = ParseValue(argument, word);
        }
        return (OperatorRequest)values.Deserialize(RequestType, JsonSerializerOptions.Web)!;
    }

    private JsonNode ParseValue(OperatorArgument argument, string word)
    {
        if (argument.Kind == ArgumentKind.Switch)
            return true;
        if (argument.Kind != ArgumentKind.Number)
            return word;
        if (int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            return number;
        throw new FaultException(new Fault(InputFaults.Usage,
            $"The {argument.Name} must be a whole number, not '{word}'.", "command line", $"Example: {Example}."));
    }
}

/// <summary>An operator command with a strongly typed request.</summary>
public sealed record OperatorCommand<TRequest>(
    string Group, string Name, string Description, string Example, ImmutableArray<OperatorArgument> Arguments)
    : OperatorCommand(Group, Name, Description, Example, Arguments) where TRequest : OperatorRequest
{
    public override Type RequestType => typeof(TRequest);

    public override void AddTo(IOperatorRoutes routes) => routes.Add(this);
}

/// <summary>Visits each command with its request type, so that a web server can bind the request.</summary>
public interface IOperatorRoutes
{
    void Add<TRequest>(OperatorCommand<TRequest> command) where TRequest : OperatorRequest;
}

/// <param name="Name">Lower case. An option has two dashes before its name.</param>
/// <param name="Value">The placeholder for the value in help texts.</param>
public sealed record OperatorArgument(
    string Name, string Value, string Description, ArgumentKind Kind, bool IsRequired = false);

public enum ArgumentKind
{
    /// <summary>A value without a name.</summary>
    Word = 1,

    /// <summary>
    /// The path of a file on the machine where the command is typed. The hub receives the file's text.
    /// </summary>
    File = 2,

    /// <summary>A value with a name.</summary>
    Option = 3,

    /// <summary>A name without a value.</summary>
    Switch = 4,

    /// <summary>A whole number without a name.</summary>
    Number = 5,
}
