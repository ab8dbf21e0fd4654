using System.CommandLine;
using FedActors.Cli.Commands.Options;
using FedActors.Client.Files;
using FedActors.Datasets;
using FedActors.Datasets.Drafting;
using FedActors.Datasets.Sections;
using FedActors.Infrastructure.Hocon;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Researchers;

/// <summary><c>fedactors data check</c> and <c>fedactors data mock</c>.</summary>
internal static class DictionaryCommands
{
    public static Command CreateCheck(Terminal terminal, Option<bool> json)
    {
        var config = Required("--config", "NODE.conf", "The hospital's node file.");
        var command = new CommandWithExample(
            "check", "Checks the rows of each dataset against its dictionary. Exit code 4: a dataset has errors.",
            "fedactors data check --config /etc/fedactors/node.conf") { config };
        command.SetAction(parsed =>
        {
            var node = NodeFile.Read(parsed.GetValue(config)!);
            var hospital = node.Hospital ?? throw new FaultException(new Fault(InputFaults.Usage,
                "A hub has no datasets.", node.File, "Specify a hospital's node file."));
            var findings = hospital.Datasets.Select(DatasetCheck.Examine).ToList();
            var passed = findings.FindAll(finding => finding.Faults.Count == 0);
            var text = string.Join('\n', passed.Select(datasetCheck =>
                Invariant(
                    $"Dataset {datasetCheck.Name}: all {datasetCheck.Rows:#,0} rows ({datasetCheck.Patients:#,0} ")
                    + "patients) match the dictionary."));
            terminal.WriteNotes(
                findings.SelectMany(finding => finding.Notes.Select(note => $"Dataset {finding.Name}: {note}")));
            if (passed.Count < findings.Count)
            {
                terminal.ProgressText.WriteLine(text);
                throw new FaultException(findings.SelectMany(finding => finding.Faults));
            }
            terminal.WriteResult(parsed.GetValue(json), new { Datasets = findings }, text);
        });
        return command;
    }

    public static Command CreateMock(Terminal terminal, Option<bool> json)
    {
        var file = new Argument<string>("DICTIONARY") { Description = "A dictionary file." };
        var output = Required("--out", "FILE.csv", "The file for the patients.");
        var force = Force();
        var command = new CommandWithExample(
            "mock", "Generates synthetic patients and hospitals from a dictionary, for trying out jobs. They follow "
                + "the hospitals' profiles if 'datasets show --write' has saved any. Results on these data are "
                + "meaningless.",
            "fedactors data mock stroke.dictionary.conf --out made-up.csv") { file, output, force };
        var size = new MockOptions(command);
        command.SetAction(parsed =>
        {
            var dictionary = DictionaryFile.Read(parsed.GetValue(file)!, DictionarySection.Read);
            var path = parsed.GetValue(output)!;
            var profiles = ProfileFile.ReadBeside(parsed.GetValue(file));
            var count = size.CountPatients(parsed, profiles);
            var rows = MockPatients.GenerateRows(dictionary, count, size.NameHospitals(parsed, profiles), profiles);
            if (!profiles.IsEmpty)
                terminal.WriteNotes([$"The patients follow {ProfileFile.Locate(parsed.GetValue(file)!)}."]);
            // A table of real patients has the same columns, so only the whole content shows whose file it is.
            OutputFile.RequireOwn(path, parsed.GetValue(force), () => File.ReadAllText(path) == CsvTables.Write(rows));
            using (var table = OutputFile.Create(path))
                CsvTables.Write(table, rows);
            terminal.WriteResult(parsed.GetValue(json), new { File = path, Patients = count },
                Invariant($"Wrote {count:#,0} synthetic patients to {path}."));
        });
        return command;
    }
}
