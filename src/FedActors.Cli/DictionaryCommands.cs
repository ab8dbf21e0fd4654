using System.CommandLine;
using FedActors.Core.Dictionaries;
using FedActors.Core.Faults;
using FedActors.Core.Privacy;
using FedActors.Data;
using FedActors.Data.Drafting;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Hocon;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary><c>fedactors data check</c> and <c>fedactors data mock</c>.</summary>
internal static class DictionaryCommands
{
    public static Command Check(Terminal terminal, Option<bool> json)
    {
        var config = Required("--config", "NODE.conf", "The hospital's node file.");
        var command = new CommandWithExample(
            "check", "Checks the rows of each dataset against its dictionary. Exit code 4: a dataset has faults.",
            "fedactors data check --config /etc/fedactors/node.conf") { config };
        command.SetAction(parsed =>
        {
            var node = NodeFile.Read(parsed.GetValue(config)!);
            var hospital = node.Hospital ?? throw new FaultException(new Fault(InputFaults.Usage,
                "A hub has no datasets.", node.File, "Give the node file of a hospital."));
            var findings = hospital.Datasets.Select(Examine).ToList();
            var passed = findings.FindAll(one => one.Faults.Count == 0);
            var text = string.Join('\n', passed.Select(one =>
                $"Dataset {one.Name}: all {one.Rows:#,0} rows of {one.Patients:#,0} patients follow the dictionary."));
            terminal.Notes(findings.SelectMany(one => one.Notes.Select(note => $"Dataset {one.Name}: {note}")));
            if (passed.Count < findings.Count)
            {
                terminal.ProgressText.WriteLine(text);
                throw new FaultException(findings.SelectMany(one => one.Faults));
            }
            terminal.Answer(parsed.GetValue(json), new { Datasets = findings }, text);
        });
        return command;
    }

    public static Command Mock(Terminal terminal, Option<bool> json)
    {
        var file = new Argument<string>("DICTIONARY") { Description = "A dictionary file." };
        var output = Required("--out", "FILE.csv", "A new file for the patients.");
        var patients = Count("--patients", "N", "The number of patients.", 1000, 1, 10_000_000);
        var hospitals = Count("--hospitals", "N", "The number of hospitals.", 5, 1, 10_000);
        var command = new CommandWithExample(
            "mock", "Makes up patients and hospitals that follow a dictionary, to try jobs on. Results mean nothing.",
            "fedactors data mock stroke.dictionary.conf --out made-up.csv") { file, output, patients, hospitals };
        command.SetAction(parsed =>
        {
            var dictionary = DictionaryFile.Read(parsed.GetValue(file)!);
            var path = parsed.GetValue(output)!;
            var count = parsed.GetValue(patients);
            DataCommands.RequireNew(path);
            using (var csv = DataCommands.Create(path))
            {
                foreach (var cells in MockPatients.MakeLines(dictionary, count, parsed.GetValue(hospitals)))
                    csv.WriteLine(string.Join(',', cells.Select(DataCommands.Field)));
            }
            terminal.Answer(parsed.GetValue(json), new { File = path, Patients = count },
                $"{count:#,0} made-up patients are in {path}.");
        });
        return command;
    }

    // Needs neither identity nor holdout key, so a hospital can check its data before it joins.
    private static Finding Examine(DatasetPlan dataset)
    {
        try
        {
            var notes = new List<string>();
            var rows = DatasetRows.Read(dataset.Source with { MayQuote = true }, dataset.ReadDictionary());
            var patients = rows.Divide(new KeyedHoldout([]), notes).Patients;
            return new Finding(dataset.Name, rows.Table.Rows, patients, notes, []);
        }
        catch (FaultException e)
        {
            var faults = e.Faults.Select(fault => fault with { What = $"Dataset {dataset.Name}: {fault.What}" });
            return new Finding(dataset.Name, 0, 0, [], [.. faults]);
        }
    }

    private sealed record Finding(string Name, int Rows, int Patients, List<string> Notes, List<Fault> Faults);
}
