using System.CommandLine;
using FedActors.Cli.Commands.Options;
using FedActors.Client.Consoles;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Operators;

/// <summary><c>fedactors console</c>.</summary>
internal static class ConsoleCommand
{
    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var config = Optional<string?>("--config", "NODE.conf",
            "At a hospital: the node file. The command prints a link to the running node's console and exits.");
        var officer = WithDefault(
            "--officer", "NAME", "With --config: your name, for the record. Default: your user name.",
            Environment.UserName);
        var port = Count("--port", "N", "Without --config: the port on this machine. 0: a free one.", 0, 0, 65_535);
        var command = new CommandWithExample("console",
            "Shows the federation in your browser until you press Ctrl+C. With --config: the data officer's console at "
                + "a hospital. Each link works once.",
            "fedactors console --identity ~/.fedactors")
        {
            config, officer, port,
        };
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (parsed.GetValue(config) is { } file)
            {
                var link = OfficerLoginLink.Issue(ReadHospital(file), parsed.GetValue(officer)!, terminal.Clock);
                terminal.WriteResult(parsed.GetValue(json), new { Link = link }, $"{link}");
                terminal.WriteNotes(
                    [Invariant($"The link works once and expires in {LoginLinks.Lifetime.TotalMinutes} minutes.")]);
                return;
            }
            var user = new ConsoleUser(await hub.ConnectAsync(parsed, terminal, cancellationToken));
            await using var console = await RunningConsole.StartAsync(user, parsed.GetValue(port), terminal.Clock);
            terminal.WriteNotes(
                ["Open the link in your browser; it works once. Press Enter for a new link, or Ctrl+C to stop."]);
            await ServeAsync(() =>
            {
                var link = console.IssueLink();
                terminal.WriteResult(parsed.GetValue(json), new { Link = link }, $"{link}");
            }, cancellationToken);
        });
        return command;
    }

    private static HospitalNode ReadHospital(string file)
    {
        var node = NodeFile.Read(file);
        if (node.Hospital is null)
            throw new FaultException(new Fault(HospitalFaults.SettingOfAnotherRole,
                "A hub does not serve a console.", node.File,
                "Omit --config, and the command will serve the federation console itself."));
        return node.AsHospital();
    }

    /// <summary>Calls <paramref name="printLinks"/> now, and after each Enter. Returns after Ctrl+C.</summary>
    public static async Task ServeAsync(Action printLinks, CancellationToken cancellationToken)
    {
        printLinks();
        var keys = new Thread(() =>
        {
            while (Console.In.ReadLine() is not null && !cancellationToken.IsCancellationRequested)
                printLinks();
        });
        keys.IsBackground = true;
        if (!Console.IsInputRedirected)
            keys.Start();
        await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
