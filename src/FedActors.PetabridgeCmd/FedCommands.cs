using System.Collections.Immutable;
using FedActors.Infrastructure.Commands;
using Petabridge.Cmd;

namespace FedActors.PetabridgeCmd;

/// <summary>
/// The operator commands as Petabridge.Cmd commands. <c>rounds watch</c> is called <c>fed rounds-watch</c>. Every value
/// has a switch, because <c>pbm</c> has no positional values.
/// </summary>
internal static class FedCommands
{
    /// <summary>The first word of every command.</summary>
    public const string Name = "fed";

    /// <summary>Every command that an operator may run, with its Petabridge.Cmd definition.</summary>
    public static ImmutableArray<(OperatorCommand Command, CommandDefinition Definition)> All { get; } =
    [
        .. OperatorPalette.All.Where(command => command.Roles.Contains(Caller.Machine.Role))
            .Select(command => (command, DefinitionOf(command))),
    ];

    public static CommandPalette Palette { get; } = new(Name, All.Select(pair => pair.Definition).ToArray());

    public static string SwitchOf(OperatorArgument argument) => "--" + argument.Name;

    private static CommandDefinition DefinitionOf(OperatorCommand command)
    {
        var builder = new CommandDefinitionBuilder().WithName($"{command.Group}-{command.Name}").WithDescription(
            command.Description);
        foreach (var argument in command.Arguments)
            builder = builder.WithArgument(made => made
                .WithName(argument.Name)
                .WithDescription(argument.Kind == ArgumentKind.File
                    ? $"{argument.Description} The path is on the hub's machine." : argument.Description)
                .IsMandatory(argument.IsRequired)
                .WithSwitch(SwitchOf(argument)));
        return builder.Build();
    }
}
