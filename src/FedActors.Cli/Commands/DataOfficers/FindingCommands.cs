using System.CommandLine;
using FedActors.Datasets;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Reports.Studies;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.DataOfficers;

/// <summary><c>fedactors findings</c>: shows a data officer what the checks have found in their hospital's data, and
/// lets them mark a finding as checked.</summary>
internal sealed class FindingCommands(Terminal terminal, Option<bool> json)
{
    private readonly Option<string> _config = Required("--config", "NODE.conf", "The hospital's node file.");
    private readonly Argument<string> _study = new("STUDY") { Description = "The study's name." };
    private readonly Argument<string> _column = new("COLUMN") { Description = "As shown by 'findings list'." };

    public Command Create() => new("findings", "At a hospital: shows the findings of the data checks.")
    {
        CreateList(), CreateCheck(), CreateReopen(),
    };

    private CommandWithExample CreateList()
    {
        var command = new CommandWithExample("list",
            "Lists the findings in each study's snapshot, grouped by column. The node may be running.",
            "fedactors findings list --config node.conf") { _config };
        command.SetAction(parsed =>
        {
            var studies = OpenOffice(parsed, officer: "").ListStudies();
            Print(parsed, [.. studies.SelectMany(
                review => review.ListFindings().Select(finding => new Entry(review.Plan.Name, finding)))]);
        });
        return command;
    }

    private CommandWithExample CreateCheck()
    {
        var officer = OfficerCommands.CreateOfficerOption();
        var reason = Required("--reason", "TEXT", "Why the data are correct. The reason stays at the hospital.");
        var command = new CommandWithExample("check",
            "Marks a finding as checked because the data are correct. Later results report it as checked instead of "
                + "warning about it.",
            "fedactors findings check heparin age --config node.conf --reason 'We treat children.'")
        {
            _study, _column, _config, officer, reason,
        };
        command.SetAction(parsed =>
        {
            var study = parsed.GetValue(_study)!;
            var finding = OpenOffice(parsed, OfficerCommands.RequireText(parsed, officer))
                .Findings.Check(study, parsed.GetValue(_column)!, OfficerCommands.RequireText(parsed, reason));
            Print(parsed, [new Entry(study, finding)]);
        });
        return command;
    }

    private CommandWithExample CreateReopen()
    {
        var command = new CommandWithExample("reopen",
            "Reopens a checked finding, so that later results warn about it again.",
            "fedactors findings reopen heparin age --config node.conf") { _study, _column, _config };
        command.SetAction(parsed =>
        {
            var study = parsed.GetValue(_study)!;
            var finding = OpenOffice(parsed, officer: "").Findings.Reopen(study, parsed.GetValue(_column)!);
            Print(parsed, [new Entry(study, finding)]);
        });
        return command;
    }

    private DataOfficer OpenOffice(ParseResult parsed, string officer) =>
        new(HospitalNode.Read(parsed.GetValue(_config)!), officer, terminal.Clock);

    private void Print(ParseResult parsed, List<Entry> entries)
    {
        var findings = entries.Select(entry => new
        {
            entry.Study,
            Column = entry.Finding.Subject,
            IsChecked = entry.Finding.Mark is not null,
            Kinds = entry.Finding.Kinds.Select(kind => new { kind.Text, kind.Details }).ToList(),
            entry.Finding.Jobs,
            entry.Finding.Mark,
        });
        var passages = entries.Select(entry => $"{Describe(entry, parsed.GetValue(_config)!)}");
        var text = string.Join("\n\n", passages.DefaultIfEmpty("The checks found nothing."));
        terminal.WriteResult(parsed.GetValue(json), new { Findings = findings.ToList() }, text);
    }

    private static PageSection Describe(Entry entry, string config)
    {
        var (study, finding) = entry;
        List<string> paragraphs =
        [
            .. finding.Kinds.Select(kind => $"{kind.Text} {kind.Details}"),
            $"Found by {string.Join(", ", finding.Jobs)}.",
        ];
        if (finding.Mark is { } mark)
        {
            paragraphs.Add(Invariant($"Checked by {mark.Officer} on {mark.At:yyyy-MM-dd}: {mark.Reason}"));
        }
        else
        {
            var target = $"{study} {Quote(finding.Subject)} --config {config}";
            paragraphs.Add("If the data are wrong, correct the query and renew the study. If they are correct:");
            paragraphs.Add($"fedactors findings check {target} --reason TEXT");
        }
        return new PageSection($"Study {study}: {PageSection.Clean(finding.Subject)}", paragraphs);
    }

    // For a shell.
    private static string Quote(string word)
    {
        if (word.All(letter => char.IsLetterOrDigit(letter) || letter is '.' or '_' or '-'))
            return word;
        return $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }

    private sealed record Entry(string Study, StoredFinding Finding);
}
