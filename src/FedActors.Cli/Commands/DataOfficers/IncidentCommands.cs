using System.CommandLine;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Text;
using FedActors.Reports.Studies;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.DataOfficers;

/// <summary><c>fedactors incidents</c>: shows a data officer why jobs with differential privacy have stopped, and lets
/// them continue.
/// It also shows manipulated fits.</summary>
internal sealed class IncidentCommands(Terminal terminal, Option<bool> json)
{
    private readonly Option<string> _config = Required("--config", "NODE.conf", "The hospital's node file.");

    public Command Create() =>
        new("incidents",
            "At a hospital: shows manipulated fits, and incidents that stop jobs with differential privacy.")
    {
        CreateList(), CreateAcknowledge(),
    };

    private CommandWithExample CreateList()
    {
        var command = new CommandWithExample("list",
            "Lists the incidents, and the crashes and missed deadlines that count towards one. The node may be "
                + "running.",
            "fedactors incidents list --config node.conf") { _config };
        command.SetAction(parsed =>
        {
            var config = parsed.GetValue(_config)!;
            var log = new DataOfficer(HospitalNode.Read(config), officer: "", terminal.Clock).ListIncidents();
            Print(parsed, log, Describe(log, config));
        });
        return command;
    }

    private CommandWithExample CreateAcknowledge()
    {
        var number = new Argument<int>("NUMBER") { Description = "The incident's number, from 'incidents list'." };
        var officer = OfficerCommands.CreateOfficerOption();
        var reason = Required("--reason", "TEXT", "What you found. The reason stays at the hospital.");
        var command = new CommandWithExample("acknowledge",
            "Acknowledges an incident. Jobs with differential privacy resume once no other incident is open.",
            "fedactors incidents acknowledge 1 --config node.conf --reason 'The server ran out of memory.'")
        {
            number, _config, officer, reason,
        };
        command.SetAction(parsed =>
        {
            var node = HospitalNode.Read(parsed.GetValue(_config)!);
            var log = new DataOfficer(node, OfficerCommands.RequireText(parsed, officer), terminal.Clock)
                .Acknowledge(parsed.GetValue(number), OfficerCommands.RequireText(parsed, reason));
            var open = string.Join(", ", log.Stopping.Select(incident => incident.Number));
            var outlook = open.Length == 0 ? "Jobs with differential privacy can run."
                : $"Jobs with differential privacy are still blocked by: {open}.";
            Print(parsed, log, $"Acknowledged incident {parsed.GetValue(number)}. {outlook}");
        });
        return command;
    }

    private void Print(ParseResult parsed, IncidentLog log, string text)
    {
        var incidents = log.All.Select(incident => new
        {
            incident.Number,
            incident.Study,
            IsOpen = incident.Acknowledgement is null,
            Failures = incident.Failures.ConvertAll(ToDocument),
            incident.Acknowledgement,
        });
        var document = new { Incidents = incidents.ToList(), Interruptions = log.Interruptions.ConvertAll(ToDocument) };
        terminal.WriteResult(parsed.GetValue(json), document, text);
    }

    private static object ToDocument(StudyEvent.ReadingFailed failure) =>
        new { failure.At, failure.Job, failure.Round, Kind = EnumText.Of(failure.Kind), failure.Cause };

    private static string Describe(IncidentLog log, string config)
    {
        PageSection[] sections =
        [
            .. log.Open.Select(incident => DescribeOpen(incident, config)),
            new("Acknowledged incidents", log.All.Except(log.Open).Select(incident => incident.Summarise())),
            new($"Crashes and missed deadlines ({IncidentLog.InterruptionsPerIncident} in one study count as an "
                + "incident)",
                log.Interruptions.Select(failure => failure.Describe())),
        ];
        var state = log switch
        {
            { Open.IsEmpty: true } => "There are no open incidents.",
            { Stopping.IsEmpty: true } => "A partner may have manipulated a fit. No job has stopped.",
            _ => "All jobs with differential privacy at this hospital have stopped. Jobs without differential privacy "
                + "continue.",
        };
        var shown = sections.Where(section => !section.IsEmpty()).Select(section => $"{section}");
        return string.Join("\n\n", shown.Prepend(state));
    }

    private static PageSection DescribeOpen(Incident incident, string config)
    {
        var target = $"{incident.Study} --config {config}";
        var job = incident.Failures[^1].GetShortName();
        return new PageSection($"Incident {incident.Number} needs your review",
        [
            incident.Describe(),
            incident.Risk,
            "To read the job, refuse it or withdraw from its study:",
            $"fedactors study show {target} --job {job}",
            $"fedactors study refuse {target} --job {job} --reason TEXT",
            $"fedactors study withdraw {target} --reason TEXT",
            incident.IsSteeredFit ? "To close the incident:" : "To let jobs with differential privacy continue:",
            $"fedactors incidents acknowledge {incident.Number} --config {config} --reason TEXT",
        ]);
    }
}
