using System.CommandLine;
using FedActors.Cli.Commands.Operators;
using FedActors.Cli.Commands.Options;
using FedActors.Cli.Output;
using FedActors.Client.Connection;
using FedActors.Client.Office;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Membership;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Membership;

/// <summary><c>fedactors members</c>: carries files between the hub and the office.</summary>
internal static class MembersCommands
{
    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("members",
            "Lists the members, and transfers join requests and members files between the hub and the office.")
        {
            OperatorCommands.Create(OperatorPalette.Find(new OperatorRequest.ListMembers()), terminal, json),
            OperatorCommands.Create(OperatorPalette.Find(new OperatorRequest.ListApplicants()), terminal, json),
            Pull(terminal, json),
            OperatorCommands.Create(OperatorPalette.Find(new OperatorRequest.PushMembers("")), terminal, json),
            Import(terminal, json),
        };

    /// <summary>The option <c>--identity</c> of a command that needs no hub.</summary>
    public static Option<string?> CreateFolderOption() => Optional<string?>("--identity", "DIR",
        $"The identity folder. Default: {HubEndpoint.IdentityVariable}, or '{IdentityFolder.DefaultName}'.");

    /// <param name="option">The value of <see cref="CreateFolderOption"/>.</param>
    public static string ChooseFolder(string? option, Terminal terminal)
    {
        var named = option ?? terminal.Variable(HubEndpoint.IdentityVariable);
        return string.IsNullOrEmpty(named) ? IdentityFolder.DefaultName : named;
    }

    private static CommandWithExample Pull(Terminal terminal, Option<bool> json)
    {
        var file = new Argument<string>("FILE")
        {
            Description = "The file to write the requests to.",
            DefaultValueFactory = _ => "requests.json",
        };
        var force = Force();
        var command = new CommandWithExample("pull",
            "Writes the pending join requests to a file for the office.", "fedactors members pull requests.json")
        { file, force };
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            var path = parsed.GetValue(file)!;
            var names = await MembersFileTransfer.PullAsync(endpoint, path, parsed.GetValue(force), cancellationToken);
            var text = names.Count == 0
                ? $"No requests are pending, so {path} contains an empty list."
                : $"{path} contains requests from {string.Join(", ", names)}. Take it to the office.";
            terminal.WriteResult(parsed.GetValue(json), new { File = path, Requests = names }, text);
        });
        return command;
    }

    private static CommandWithExample Import(Terminal terminal, Option<bool> json)
    {
        var file = new Argument<string>("FILE") { Description = "The members file from the office." };
        var identity = CreateFolderOption();
        var command = new CommandWithExample("import",
            "Imports a members file for one node or person, without using the hub. A running node does not need a "
                + "restart.",
            "fedactors members import members.json --identity /var/lib/fedactors/identity")
        { file, identity };
        command.SetAction(parsed =>
        {
            var folder = new IdentityFolder(ChooseFolder(parsed.GetValue(identity), terminal));
            var members = MembersFileTransfer.Import(parsed.GetValue(file)!, folder, terminal.ToProgress());
            var name = folder.ReadOwner().Name;
            terminal.WriteResult(parsed.GetValue(json), new { Name = name, members.Version },
                $"'{name}' now has version {members.Version} of the members file.");
        });
        return command;
    }
}
