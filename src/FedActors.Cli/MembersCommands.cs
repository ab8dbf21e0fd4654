using System.CommandLine;
using FedActors.Hub.Api;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Api;
using FedActors.Runtime.Membership;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary><c>fedactors members</c>: carries files between the hub and the office.</summary>
internal static class MembersCommands
{
    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("members", "Lists the members, and carries requests and members files between the hub and the office.")
        {
            OperatorCommands.Create(OperatorPalette.Find(new OperatorRequest.ListMembers()), terminal, json),
            Pull(terminal, json),
            OperatorCommands.Create(OperatorPalette.Find(new OperatorRequest.PushMembers("")), terminal, json),
            Import(terminal, json),
        };

    /// <summary>Runs code that writes files, and explains its failure.</summary>
    public static void WriteFiles(string where, Action write)
    {
        try
        {
            write();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"A file cannot be written: {e.Message.TrimEnd('.')}.", where,
                "Choose a place that this user may write, and run the command again."));
        }
    }

    private static CommandWithExample Pull(Terminal terminal, Option<bool> json)
    {
        var file = new Argument<string>("FILE")
        {
            Description = "Receives the requests.",
            DefaultValueFactory = _ => "requests.json",
        };
        var command = new CommandWithExample("pull",
            "Writes the requests to join or renew into a file for the office.", "fedactors members pull requests.json")
        { file };
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancel);
            var pull = new OperatorRequest.PullRequests();
            var requests = (await OperatorClient.AskAsync<RequestListing>(endpoint, pull, cancel)).Requests;
            var path = parsed.GetValue(file)!;
            WriteFiles(path, () => File.WriteAllBytes(path, MembershipJson.Write(requests)));
            var names = requests.Select(request => PeerText.Safe(request.Name)).ToList();
            var text = names.Count == 0
                ? $"No request waits for the office. {path} has an empty list."
                : $"{path} has the requests of {string.Join(", ", names)}. Carry it to the office.";
            terminal.Answer(parsed.GetValue(json), new { File = path, Requests = names }, text);
        });
        return command;
    }

    private static CommandWithExample Import(Terminal terminal, Option<bool> json)
    {
        var file = new Argument<string>("FILE") { Description = "The members file from the office." };
        var identity = Optional<string?>("--identity", "DIR",
            $"The identity folder. Default: {HubOptions.IdentityVariable}, or '{IdentityFolder.UsualName}'.");
        var command = new CommandWithExample("import",
            "Gives a members file to one node or person, without the hub. A running node needs no restart.",
            "fedactors members import members.json --identity /var/lib/fedactors/identity")
        { file, identity };
        command.SetAction(parsed =>
        {
            var usual = terminal.Variable(HubOptions.IdentityVariable) is { Length: > 0 } named
                ? named
                : IdentityFolder.UsualName;
            var folder = new IdentityFolder(parsed.GetValue(identity) ?? usual);
            var path = parsed.GetValue(file)!;
            WriteFiles(folder.Location, () => folder.Import(MembersFile.ReadBytes(path), path));
            var members = folder.ReadMembers()!;
            if (members.CheckExpiry(terminal.Clock.GetUtcNow()) is { } expired)
                terminal.Notes([$"{expired}"]);
            var name = folder.ReadOwner().Name;
            if (folder.IsWaiting || members.List.Find(name) is null)
                terminal.Notes([$"This file does not admit '{name}'."]);
            terminal.Answer(parsed.GetValue(json), new { Name = name, members.List.Version },
                $"'{name}' now has the members file of version {members.List.Version}.");
        });
        return command;
    }
}
