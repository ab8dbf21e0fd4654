using System.CommandLine;
using FedActors.Client.JobFiles;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Monitoring;
using FedActors.Node.Configuration;
using FedActors.Node.Diagnostics;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Operators;

/// <summary><c>fedactors config validate</c> and <c>fedactors doctor</c>: find problems before a node starts.</summary>
internal static class ConfigCommands
{
    public static Command CreateConfig(Terminal terminal, Option<bool> json) =>
        new("config", "Checks configuration files.") { Validate(terminal, json) };

    public static Command CreateDoctor(Terminal terminal, Option<bool> json)
    {
        var config = Required("--config", "FILE.conf", "The node's HOCON file.");
        var set = Optional<string[]>("--set", "KEY=VALUE", "Overrides a key, as it does for fedactors-node.");
        var command = new CommandWithExample(
            "doctor",
            "Checks a node: its file, identity, clock, folder, disk, journal, ports, patients and policy. Exit code 3: "
                + "the node is not ready.",
            "fedactors doctor --config /etc/fedactors/node.conf") { config, set };
        command.SetAction(async (parsed, _) =>
        {
            var findings = await new Doctor(terminal.Clock, LoadedDatasets.Load)
                .ExamineAsync(parsed.GetValue(config)!, parsed.GetValue(set) ?? []);
            var isReady = findings.All(finding => finding.Health != Health.Fail);
            var shown = findings.Select(finding =>
                new { finding.Check, Health = FormatHealth(finding.Health), finding.What, finding.Code, finding.Fix });
            terminal.WriteResult(parsed.GetValue(json), new { Ready = isReady, Findings = shown },
                () => Print(terminal.OutputText, findings, isReady));
            return (int)(isReady ? ExitCode.Done : ExitCode.NotReady);
        });
        return command;
    }

    private static CommandWithExample Validate(Terminal terminal, Option<bool> json)
    {
        var file = new Argument<string>("FILE.conf") { Description = "A node, job or policy file." };
        var command = new CommandWithExample(
            "validate",
            "Checks a node, job or policy file and lists every error. Exit code 4: the file has errors.",
            "fedactors config validate hocon/hospital.conf") { file };
        command.SetAction(parsed =>
        {
            var path = parsed.GetValue(file)!;
            var kind = ConfigFile.Check(path);
            // A node reads neither of these two kinds.
            if (kind == "job")
                JobSource.Read(path).WithTrialEpsilon().Open().Validate();
            else if (kind == StudyFile.Key)
                StudyFile.Read(path);
            terminal.WriteResult(parsed.GetValue(json), new { File = path, Kind = kind, Valid = true },
                $"{path} is a valid {kind} file.");
        });
        return command;
    }

    private static void Print(TextWriter output, IReadOnlyList<DoctorFinding> findings, bool isReady)
    {
        var width = findings.Max(finding => finding.Check.Length);
        foreach (var finding in findings)
        {
            output.WriteLine(
                $"{FormatHealth(finding.Health),-4}  {finding.Check.PadRight(width)}  "
                    + $"{Prefix(finding.Code)}{finding.What}");
            if (finding.Fix.Length > 0)
                output.WriteLine($"{new string(' ', 6 + width + 2)}fix: {finding.Fix}");
        }
        output.WriteLine();
        if (!isReady)
            output.WriteLine("Not ready.");
        else if (findings.Any(finding => finding.Code == InfrastructureFaults.HubUnreachable.Code()))
            output.WriteLine("Ready to start, but the hub did not answer. See the warning above.");
        else if (findings.All(finding => finding.Check != Node.Diagnostics.Doctor.RunningNode))
            output.WriteLine("Ready to start. The node is not running.");
        else
            output.WriteLine("Ready.");
    }

    private static string Prefix(string code) => code.Length == 0 ? "" : code + "  ";

    private static string FormatHealth(Health health) => health.ToString().ToLowerInvariant();
}
