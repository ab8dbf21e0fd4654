using System.Collections.Immutable;
using FedActors.Infrastructure.Commands;
using Petabridge.Cmd;

namespace FedActors.PetabridgeCmd;

/// <summary>
/// The operator commands as Petabridge.Cmd commands. <c>rounds watch</c> is called <c>fed rounds-watch</c>. Every value
/// has a switch, because <c>pbm</c> has no positional values. Every switch of <c>pbm</c> takes a value, so one without
/// a value becomes part of the name: <c>--last</c> gives a second command that ends in <c>-last</c>.
/// </summary>
internal static class FedCommands
{
    /// <summary>The first word of every command.</summary>
    public const string Name = "fed";

    /// <summary>Every command that an operator may run, with the switch that it turns on and its definition.</summary>
    public static ImmutableArray<(OperatorCommand Command, OperatorArgument? On, CommandDefinition Definition)> All
    { get; } =
    [
        .. from command in OperatorPalette.All
           where command.Roles.Contains(Caller.Machine.Role)
           from flag in (OperatorArgument?[])[null, .. command.Arguments.Where(IsSwitch)]
           select (command, flag, DefinitionOf(command, flag)),
    ];

    public static CommandPalette Palette { get; } = new(Name, All.Select(pair => pair.Definition).ToArray());

    public static string SwitchOf(OperatorArgument argument) => "--" + argument.Name;

    public static bool IsSwitch(OperatorArgument argument) => argument.Kind == ArgumentKind.Switch;

    private static CommandDefinition DefinitionOf(OperatorCommand command, OperatorArgument? flag)
    {
        var builder = new CommandDefinitionBuilder()
            .WithName($"{command.Group}-{command.Name}{(flag is null ? "" : $"-{flag.Name}")}")
            .WithDescription($"{command.Description} {flag?.Description}".TrimEnd());
        foreach (var argument in command.Arguments.Where(argument => !IsSwitch(argument)))
            builder = builder.WithArgument(made => made
                .WithName(argument.Name)
                .WithDescription(argument.Kind == ArgumentKind.File
                    ? $"{argument.Description} The path is on the hub's machine." : argument.Description)
                .IsMandatory(argument.IsRequired)
                .WithSwitch(SwitchOf(argument)));
        return builder.Build();
    }
}
