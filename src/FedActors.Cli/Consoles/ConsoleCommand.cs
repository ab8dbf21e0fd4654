using System.CommandLine;
using FedActors.Consoles;
using FedActors.Hospital.Faults;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Storage;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli.Consoles;

/// <summary><c>fedactors console</c>.</summary>
internal static class ConsoleCommand
{
    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var config = Optional<string?>("--config", "NODE.conf",
            "At a hospital: the node file. The command prints a link to the running node's console, and ends.");
        var officer = WithDefault(
            "--officer", "NAME", "With --config: your name, for the record. Default: your user name.",
            Environment.UserName);
        var port = Count("--port", "N", "Without --config: the port on this machine. 0: a free one.", 0, 0, 65_535);
        var command = new CommandWithExample("console",
            "Shows the federation in your browser, until Ctrl+C. With --config: the console of a hospital's data "
                + "officer. Each link works once.",
            "fedactors console --identity ~/.fedactors")
        {
            config, officer, port,
        };
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancel) =>
        {
            if (parsed.GetValue(config) is { } file)
            {
                var link = InviteOfficer(NodeFile.Read(file), parsed.GetValue(officer)!, terminal.Clock);
                terminal.Answer(parsed.GetValue(json), new { Link = link }, $"{link}");
                terminal.Notes([$"The link works once, within {LoginLinks.Lifetime.TotalMinutes} minutes."]);
                return;
            }
            var line = new HubLine(
                await hub.ConnectAsync(parsed, terminal, cancel), again => hub.ConnectAsync(parsed, terminal, again));
            await using var console = await OpenConsole.StartAsync(line, parsed.GetValue(port), terminal);
            terminal.Notes(["Open the link in your browser. It works once. Enter prints a new one, and Ctrl+C ends."]);
            await OpenConsole.ServeAsync(() =>
            {
                var link = console.IssueLink();
                terminal.Answer(parsed.GetValue(json), new { Link = link }, $"{link}");
            }, cancel);
        });
        return command;
    }

    /// <summary>A link that logs an officer in at a running node.</summary>
    /// <exception cref="FaultException">FA-8300: the node serves no console on loopback.</exception>
    public static Uri InviteOfficer(NodePlan node, string officer, TimeProvider clock)
    {
        if (node.Hospital is null)
            throw new FaultException(new Fault(HospitalFaults.SettingOfAnotherRole, "A hub serves no pages.", node.File,
                "Leave --config out. The command then serves the federation's console itself."));
        if (string.IsNullOrWhiteSpace(officer) || officer.Length > PeerText.Longest)
            throw new FaultException(new Fault(
                InputFaults.Usage, "--officer is empty or too long.", "command line", "Give your name."));
        try
        {
            var link = IsRunning(node) ? LoginLinks.OfNode(node.Data, clock).Issue(officer.Trim()) : null;
            return link ?? throw Unavailable("No running node serves a console for this node file.",
                "Start the node. Check that node.hospital.console.port is not off, and read the node's log.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unavailable("The node's data folder cannot be written.", "Run this as the user that runs the node.");
        }

        FaultException Unavailable(string what, string fix) =>
            new(new Fault(ConsoleFaults.ConsoleUnavailable, what, node.File, fix));
    }

    private static bool IsRunning(NodePlan node)
    {
        if (!Directory.Exists(node.Data))
            return false;
        using var held = FolderLock.Hold(node.Data);
        return held is null;
    }
}
