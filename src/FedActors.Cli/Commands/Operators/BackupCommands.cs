using System.CommandLine;
using FedActors.Cli.Commands.Options;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Node.Backups;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Operators;

/// <summary><c>fedactors backup</c> and <c>fedactors restore</c>.</summary>
internal static class BackupCommands
{
    private const string AboutPassphrase =
        $"The passphrase is read from the keyboard, {Passphrase.Variable} or {Passphrase.FileVariable}.";

    public static Command CreateBackup(Terminal terminal, Option<bool> json)
    {
        var config = Required("--config", "NODE.conf", "The node file of a hub or a hospital.");
        var output = Optional<string?>("--out", "FILE", "A new file, or a folder. Default: the current folder.");
        var force = Switch("--force", "Replaces an existing file, even an earlier backup.");
        var command = new CommandWithExample("backup",
            "Writes a node's keys, settings, database, ledger, decisions and disclosure log to one encrypted file. The "
                + $"node may be running. The file contains no patient snapshots. {AboutPassphrase}",
            "fedactors backup --config node.conf --out /mnt/backups") { config, output, force };
        command.SetAction(parsed =>
        {
            var node = NodeFile.ReadPaths(parsed.GetValue(config)!);
            var file = parsed.GetValue(output) ?? ".";
            if (Directory.Exists(file))
                file = Path.Combine(file, NameFile(node, terminal.Clock.GetUtcNow()));
            var passphrase = ChoosePassphrase(terminal);
            var backup = NodeBackup.Write(node, file, passphrase, terminal.Clock, overwrite: parsed.GetValue(force));
            var bytes = new FileInfo(file).Length;
            terminal.WriteResult(
                parsed.GetValue(json), new { backup.Owner.Name, File = file, Bytes = bytes, backup.TakenAt },
                Invariant($"Backed up {backup.Owner.Name} to {file} ({bytes:#,0} bytes). Keep it on another ")
                    + "machine, and the passphrase in a third place. It cannot be restored without the passphrase.");
        });
        return command;
    }

    public static Command CreateRestore(Terminal terminal, Option<bool> json)
    {
        var file = new Argument<string>("FILE") { Description = "The backup." };
        var config = Required("--config", "NODE.conf",
            "The node file. If it is missing, it is restored from the backup.");
        var replace = Switch("--replace",
            "Move the node's current state aside. Without this option, the node must have no state.");
        var keep = Switch("--keep-database", "Keep the existing PostgreSQL database, if it survived.");
        var command = new CommandWithExample("restore",
            "Verifies a backup and restores a stopped node from it. A restored hospital releases nothing until its "
                + $"ledger is reconciled and its data officer has approved again. {AboutPassphrase}",
            "fedactors restore berlin.backup --config node.conf") { file, config, replace, keep };
        command.SetAction(parsed =>
        {
            var passphrase = Passphrase.Read(terminal) ?? throw RefusePassphrase("No passphrase was provided.");
            var restore = new NodeRestore(parsed.GetValue(config)!, Environment.UserName, terminal.Clock)
            {
                MayReplaceState = parsed.GetValue(replace),
                KeepsDatabase = parsed.GetValue(keep),
            };
            Show(terminal, parsed.GetValue(json), restore.Run(parsed.GetValue(file)!, passphrase));
        });
        return command;
    }

    private static string NameFile(NodeOptions node, DateTimeOffset now) =>
        Invariant($"{new IdentityFolder(node.Identity).ReadOwner().Name}-{now:yyyyMMdd-HHmmss}.backup");

    private static void Show(Terminal terminal, bool isJson, RestoreReport report)
    {
        var backup = report.Backup;
        var steps = (report.Node.Hospital is null ? ListHubSteps(report) : ListHospitalSteps(report)).ToList();
        terminal.WriteNotes(report.Notes);
        var document = new { backup.Owner.Name, backup.TakenAt, report.LedgerRecord, report.Notes, NextSteps = steps };
        terminal.WriteResult(isJson, document,
            Invariant($"Restored {backup.Owner.Name} from the backup taken at {backup.TakenAt:u}. ")
            + $"Next:\n{string.Join('\n', steps.Select((step, index) => $"{index + 1}. {step}"))}");
    }

    private static IEnumerable<string> ListHubSteps(RestoreReport report)
    {
        yield return AskForMembers(report);
        yield return "Start the node.";
        yield return "Tell the researchers. Studies and results that are newer than the backup are lost. Any job that "
            + "continued after the backup will fail and needs a new name.";
    }

    private static IEnumerable<string> ListHospitalSteps(RestoreReport report)
    {
        var config = report.Node.File;
        yield return AskForMembers(report);
        yield return "Restore what backups do not contain: the patient files, the opt-out list and training programs. "
            + $"Check that the policy is current.\n     fedactors data check --config {config}";
        if (report.Node.Hospital!.Privacy is { Ledger: var ledger })
            yield return "Reconcile the ledger. The hub's operator can find its HEAD with 'fedactors privacy status'. "
                + "Omit --witness only if you know that no job with differential privacy has run since the backup.\n   "
                + $"  fedactors privacy reconcile --ledger {ledger} --operator NAME --reason restored --shared-up-to "
                + $"{report.LedgerRecord} --witness HEAD";
        yield return "Start the node.";
        yield return "The data officer approves each study again, and then each of its jobs. Until then, nothing "
            + $"leaves the hospital.\n     fedactors study list --config {config}";
    }

    private static string AskForMembers(RestoreReport report) =>
        "Get the newest members file from the office, because the one in the backup may admit revoked members.\n     "
        + $"fedactors members import members.json --identity {report.Node.Identity}";

    private static string ChoosePassphrase(Terminal terminal)
    {
        var passphrase = Passphrase.Choose(terminal, isWanted: !Console.IsInputRedirected);
        return passphrase?.Length >= Passphrase.MinLength
            ? passphrase
            : throw RefusePassphrase($"A backup needs a passphrase of at least {Passphrase.MinLength} characters.");
    }

    private static FaultException RefusePassphrase(string what) => new(new Fault(
        InfrastructureFaults.PassphraseWrong, what, "",
        $"Type it at a terminal, or set {Passphrase.Variable} or {Passphrase.FileVariable}."));
}
