using System.Text.Json.Nodes;
using FedActors.Cli.Commands.Options;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;
using FedActors.Node.Configuration;
using FedActors.Protocol.Cryptography;

namespace FedActors.Cli.Tests.Commands.DataOfficers;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ReleaseCommandsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;
    private readonly ReleaseFile _record;

    public ReleaseCommandsTests()
    {
        File.WriteAllText(Config, """
            node {
              role = hospital
              hospital.datasets.stroke { query = "SELECT 1 AS patient, 70 AS age", dictionary = "dictionary.conf" }
            }
            """);
        File.WriteAllText(Path.Combine(_folder, "dictionary.conf"),
            "dictionary { age { type = number, minimum = 0, maximum = 110 } }");
        _record = new ReleaseFile(NodeFile.Read(Config).Data, TimeProvider.System);
        for (var round = 1; round <= 20; round++)
            _record.Append(Vector("fit", round) with { Epsilon = 1.25, Noise = "patient-local" });
        _record.Append(Vector("table-1", 1));
        _record.RecordDeletion("aspirin", Digest.Of([]), "=HYPERLINK(\"x\");+A1", "@officer");
    }

    private string Config => Path.Combine(_folder, "node.conf");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void The_summary_has_a_few_lines_for_each_job()
    {
        var (exit, output, error) = List();

        Assert.That(exit, Is.Zero, error);
        Assert.That(
            output, Does.Contain("Study heparin, job fit").And.Contain("20 vectors (20 in step train), 160 bytes")
            .And.Contain("epsilon 1.25 for the whole job").And.Contain("secure sums, without differential privacy")
            .And.Contain("@officer deleted snapshot").And.Contain("intact. It has 22 entries"));
        Assert.That(output.Split('\n'), Has.Length.LessThan(30));
    }

    [TestCase("--study", "heparin", 21)]
    [TestCase("--job", "table-1", 1)]
    [TestCase("--job", "heparin.fit", 20)]
    public void Study_and_job_select_entries(string option, string name, int entries) =>
        Assert.That(JsonNode.Parse(List(option, name, "--json").Output)!["entries"]!.AsArray(),
            Has.Count.EqualTo(entries));

    [Test]
    public void The_table_has_a_row_for_each_entry_and_no_formula()
    {
        var csv = Path.Combine(_folder, "releases.csv");

        List("--csv", csv);

        var rows = CsvFile.ReadRows(csv, ',').Select(row => row.Fields).ToList();
        Assert.That(rows, Has.Count.EqualTo(23).And.All.Length.EqualTo(rows[0].Length));
        Assert.That(rows[1][2..^1], Is.EqualTo((string[])
        [
            "vector", "ada", "heparin", "fit", "1", "1", "ab12", "age, sex", "train", "patient-local", "8",
            "milan, paris", "1.25", "", "",
        ]));
        Assert.That(rows[^1], Does.Contain("@officer").And.Contain("=HYPERLINK(\"x\");+A1"));
        Assert.That(File.ReadAllText(csv), Does.Contain(",'@officer,").And.Contain("'=HYPERLINK(\"\"x\"\");'+A1"));
    }

    [Test]
    public void A_changed_entry_gives_exit_code_6_and_the_doctor_sees_it()
    {
        var text = File.ReadAllText(_record.LinesPath);
        File.WriteAllText(_record.LinesPath, text.Replace("\"round\":7,", "\"round\":8,", StringComparison.Ordinal));

        var (exit, _, error) = List();

        Assert.That(exit, Is.EqualTo(6));
        Assert.That(error, Does.Contain("FA-8201").And.Contain("Entry 7 "));
        Assert.That(Fedactors.RunHere("doctor", "--config", Config).Output,
            Does.Match("fail +disclosure log +FA-8201"));
    }

    [Test]
    public void A_link_that_was_kept_elsewhere_reveals_a_record_that_was_written_anew()
    {
        var link = $"{_record.Append(Vector("fit", 21))}";
        _record.Append(Vector("fit", 22));
        Assert.That(List("--link", link).Output, Does.Contain("unchanged up to entry 23"));

        File.Delete(_record.LinesPath);
        File.Delete(_record.HeadPath);
        _record.Append(Vector("fit", 1));

        Assert.That((List().ExitCode, List("--link", link).ExitCode), Is.EqualTo((0, 6)));
    }

    private static ReleaseEntry Vector(string job, int round) => new(ReleaseKind.Vector, "ada", "heparin", job, "ab12")
    {
        Round = round,
        Attempt = 1,
        Columns = ["age", "sex"],
        Step = "train",
        Noise = "off",
        Bytes = 8,
        Partners = ["milan", "paris"],
    };

    private (int ExitCode, string Output, string Error) List(params string[] more) =>
        Fedactors.RunHere(["releases", "list", "--config", Config, .. more]);
}
