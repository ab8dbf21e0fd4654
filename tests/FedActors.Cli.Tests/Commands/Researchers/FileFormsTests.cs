using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace FedActors.Cli.Tests.Commands.Researchers;

/// <summary>One table, saved in many ways, gives the same result in every command that reads patients.</summary>
[Category("Slow")]
public sealed class FileFormsTests
{
    private const string Columns = "patient, age, crp, sex, month(seen) AS month, died";

    private static readonly string Clean = "patient,hospital,age,crp,sex,seen,died\n" + string.Concat(Enumerable
        .Range(0, 90).Select(i => FormattableString.Invariant(
            $"P{i},h{i % 3},{40 + i * 7 % 41},{(i == 4 ? "" : i * 13 % 50 + 0.5)},{(i % 4 < 2 ? "male" : "female")},")
            + $"{new DateTime(2023, 1, 1).AddDays(i * 37 % 365):yyyy-MM-dd},{i % 5 % 2}\n"));

    private static readonly Dictionary<string, Func<string, string>> Texts = new()
    {
        ["title.csv"] = text => $"sep=,\n# Exported: 2024-01-31\nWard 3,,,,,,\n,,,,,,\n{text}",
        ["empty.csv"] = text => text.Replace("\n", ",\n").Replace("\nP7,", "\n   \n\nP7,") + ",,,,,,,\n",
        ["notes.csv"] = text => text.Replace("\n", ",'frail'\n").Replace("died,'frail'", "died,note")
            .Replace("'frail'\nP9,", "\"fell,\nhurt\"\r\nP9,"),
        ["spaces.csv"] = text => text.Replace(",", " , ").ReplaceLineEndings("\r\n"),
        ["german.csv"] = text => RespellDates(text.Replace(',', ';').Replace('.', ','), "dd.MM.yyyy"),
        ["american.tsv"] = text => RespellDates(text.Replace(",,", ",NULL,").Replace(',', '\t'), "M/d/yyyy"),
        ["words.csv"] = text => RespellDates(text, "d MMM yyyy").Replace(",,", ",n/a,")
            .Replace("0.5,male", "0.5,MALE").Replace("P3,h0", "P3,H0"),
    };

    private static readonly string[] Forms = [.. Texts.Keys, "book.xlsx", "parts.parquet", "lines.ndjson", "p.csv.zst"];

    private PatientFiles _files = null!;
    private Dictionary<string, string> _expected = null!;

    [OneTimeSetUp]
    public void RunOnCleanFile()
    {
        _files = new PatientFiles();
        _files.Write("clean.csv", Clean);
        foreach (var (name, change) in Texts)
            _files.Write(name, change(Clean));
        _files.WriteWorkbook("book.xlsx", ("Ward", $"Ward 3\n\n{Clean}"));
        var table = $"FROM '{In("clean.csv")}'";
        _files.Export("parts.parquet/part-0.parquet", $"{table} LIMIT 50");
        _files.Export("parts.parquet/part-1.parquet", $"{table} OFFSET 50");
        _files.Export("lines.ndjson", table);
        _files.Export("p.csv.zst", table);
        _files.Write("d.conf", """
            dictionary {
              age.type = number, crp.type = number, month.type = number, died.type = boolean
              sex { type = category, values = [female, male] }
            }
            """);
        _expected = RunAllCommands("clean.csv");
    }

    [OneTimeTearDown]
    public void RemoveFiles() => _files.Dispose();

    [Test]
    public void Every_command_gives_the_result_of_the_clean_file([ValueSource(nameof(Forms))] string file) =>
        Assert.That(RunAllCommands(file), Is.EqualTo(_expected));

    [Test]
    public void A_prediction_refuses_a_value_beyond_a_limit_as_a_hospital_does()
    {
        _files.Write("limit.csv", "age,crp,sex\n50,<5,male\n60,7.5,male\n");
        Assert.That(Fedactors.RunHere("predict", In("clean.csv.out"), "--data", In("limit.csv")).Error,
            Does.Contain("FA-2070").And.Contain("To take the limit as the value"));
    }

    [Test]
    public void A_time_zone_reaches_a_query_from_the_command_line_and_from_a_drafted_job()
    {
        _files.Export("times.csv", "SELECT range % 2 AS died, '2022-03-02T05:30:00Z' AS seen FROM range(60)");
        string[] describe = ["data", "describe", "--query", $"SELECT died, hour(seen) AS h FROM '{In("times.csv")}'"];

        Assert.That(Fedactors.RunHere(describe).Error, Does.Contain("FA-2051").And.Contain("--time-zone"));
        var table =
            Run([.. describe, "--time-zone", "America/Chicago", "--write", In("zone.conf"), "--target", "died"]);

        Assert.That($"{table["columns"]![1]!["values"]}", Does.StartWith("23 to 23"));
        Assert.That(Fedactors.RunHere("simulate", In("zone.conf"), "--set", "job.analysis=describe", "--out", In("z"))
            .ExitCode, Is.Zero);
    }

    [TestCase("n.conf", "")]
    [TestCase("n.conf", "\u00EF\u00BB\u00BF")]
    [TestCase("q.sql", "")]
    [TestCase("typed.conf", "")]
    public void A_typed_file_that_is_not_in_UTF_8_is_refused(string file, string byteOrderMark)
    {
        _files.Write("n.conf",
            "node { role = hospital, hospital.datasets.ward { query-file = q.sql, dictionary = typed.conf } } # ü");
        _files.Write("q.sql", "SELECT patient, age FROM 'clean.csv' WHERE sex <> 'zurückgezogen'");
        _files.Write("typed.conf", "dictionary.age { type = number, unit = \"µs\" }");
        Run("data", "check", "--config", In("n.conf"));

        _files.Write(file, Encoding.Latin1.GetBytes(byteOrderMark + File.ReadAllText(In(file))));

        Assert.That(Fedactors.RunHere("data", "check", "--config", In("n.conf")).Error,
            Does.Contain("FA-1013").And.Contain("Save the file as UTF-8"));
    }

    private Dictionary<string, string> RunAllCommands(string file)
    {
        _files.Write("job.conf", $$"""
            job { name = forms, analysis = regression, family = binomial, formula = "died ~ age + crp + sex"
              data.query = "SELECT hospital, {{Columns}} FROM '{{file}}'" }
            """);
        _files.Write("node.conf", $$"""
            node { role = hospital
              hospital.datasets.ward { query = "SELECT {{Columns}} FROM '{{file}}'", dictionary = d.conf } }
            """);
        var model = In("clean.csv.out");
        Run("simulate", In("job.conf"), "--out", In($"{file}.out"));
        var columns = Run("data", "describe", In(file))["columns"]!.AsArray();
        var adapted = Run("adapt", model, "--data", In(file), "--out", In($"{file}.adapted"));
        return new()
        {
            ["simulate"] = $"{JsonNode.Parse(File.ReadAllText(In($"{file}.out/result.json")))!["terms"]!.AsArray()}",
            ["describe"] = string.Concat(columns.Where(column => $"{column!["name"]}" != "note")),
            ["check"] = $"{Run("data", "check", "--config", In("node.conf"))["datasets"]!.AsArray()}",
            ["predict"] = $"{Run("predict", model, "--data", In(file))["predictions"]!.AsArray()}",
            ["adapt"] = $"{adapted["adapted"]!.AsObject()}",
        };
    }

    private static string RespellDates(string text, string format) => Regex.Replace(text, @"\d{4}-\d\d-\d\d", date =>
        DateTime.Parse(date.Value, CultureInfo.InvariantCulture).ToString(format, CultureInfo.InvariantCulture));

    private string In(string name) => Path.Combine(_files.Folder, name);

    private static JsonNode Run(params string[] arguments)
    {
        var (exit, output, error) = Fedactors.RunHere([.. arguments, "--json"]);
        Assert.That(exit, Is.Zero, output + error);
        return JsonNode.Parse(output)!;
    }
}
