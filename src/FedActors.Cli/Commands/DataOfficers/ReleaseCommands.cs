using System.CommandLine;
using FedActors.Client.Files;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Records;
using FedActors.Node.Configuration;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.DataOfficers;

/// <summary><c>fedactors releases list</c>: shows a data officer what has left the hospital.</summary>
internal static class ReleaseCommands
{
    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("releases", "At a hospital: shows its disclosure log.") { List(terminal, json) };

    private static CommandWithExample List(Terminal terminal, Option<bool> json)
    {
        var config = Required("--config", "NODE.conf", "The hospital's node file.");
        var study = Optional<string?>("--study", "NAME", "Only the entries of this study.");
        var job = Optional<string?>("--job", "NAME", "Only the entries of this job.");
        var csv = Optional<string?>("--csv", "FILE", "Also writes the entries to this file, one per row.");
        var link = Optional<string?>("--link", "HASH",
            "Checks that the log still contains a link from an earlier listing or a signed result.");
        var force = Force();
        var command = new CommandWithExample(
            "list",
            "Verifies the hospital's disclosure log and summarises it by job. The node may be running. Exit code 6: "
                + "the log was altered.",
            "fedactors releases list --config node.conf --study heparin --csv releases.csv")
        {
            config, study, job, csv, link, force,
        };
        command.SetAction(parsed =>
        {
            var file = OpenRecord(parsed.GetValue(config)!, terminal.Clock);
            var listing = new ReleaseListing(parsed.GetValue(study), parsed.GetValue(job))
            {
                KnownLink = ReadLink(parsed.GetValue(link)),
                KeepsEntries = parsed.GetValue(json) || parsed.GetValue(csv) is not null,
            };
            listing.Read(file);
            if (parsed.GetValue(csv) is { } path)
                WriteCsv(path, parsed.GetValue(force), listing, terminal);
            terminal.WriteResult(parsed.GetValue(json), listing.ToDocument(), () => listing.Print(terminal.OutputText));
        });
        return command;
    }

    private static ReleaseFile OpenRecord(string config, TimeProvider clock)
    {
        var options = NodeFile.Read(config);
        if (options.Hospital is null)
            throw new FaultException(new Fault(InputFaults.Usage, "Only a hospital has a disclosure log.", config,
                "Specify a hospital's node file."));
        return new ReleaseFile(options.Data, clock);
    }

    private static Digest? ReadLink(string? text)
    {
        if (text is null)
            return null;
        return Digest.TryParse(text, out var link)
            ? link
            : throw new FaultException(new Fault(InputFaults.Usage, $"'{text}' is not a link.", "--link",
                "Enter the 64 hex digits that 'releases list' printed."));
    }

    private static void WriteCsv(string path, bool force, ReleaseListing listing, Terminal terminal)
    {
        OutputFile.RequireOwn(path, force, () => File.ReadLines(path).FirstOrDefault() == ReleaseListing.CsvHeader);
        OutputFile.Write(path, () =>
        {
            using var file = OutputFile.Create(path);
            listing.WriteCsv(file);
        });
        terminal.WriteNotes([$"Wrote the entries to {path}."]);
    }
}
