using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using CsvHelper;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Text;

namespace FedActors.Cli.Tests;

/// <summary>Puts formulas, escape sequences, direction overrides and markup into every field that a user can name. All
/// of them must reach the terminal, the pages and the tables as plain text.</summary>
[TestFixture(1UL)]
[TestFixture(2UL, Category = "Slow")]
[TestFixture(3UL, Category = "Slow")]
[TestFixture(4UL, Category = "Slow")]
public sealed partial class UsersTextTests(ulong seed)
{
    private static readonly string[] Formulas = ["=1+1", "@SUM(A1)", "+cmd|x!A0", "-2+3"];
    private static readonly string[] Markup = ["<script>", "[link=x]", "[/]", ";=2+2", "'"];
    private static readonly string[] Sequences = ["\e[2J", "\e]0;title\a", "\u009B31m", "\b\b"];
    private static readonly string[] Overrides = ["\u202E", "\u202B", "\u2067", "\u200F"];

    private SplitMix64 _random = null!;
    private string _folder = "";
    private string[] _classes = [];
    private string[] _arms = [];

    [SetUp]
    public void WriteFiles()
    {
        _random = new SplitMix64(seed);
        _folder = Directory.CreateTempSubdirectory("fedactors-text-").FullName;
        _classes = [DrawText("a"), DrawText("b"), DrawText("c")];
        _arms = [DrawText("d"), DrawText("e")];
        Directory.CreateDirectory(In("out"));
        WritePatients();
        File.WriteAllText(In("dictionary.conf"), $$"""
            dictionary {
              age   { type = number, minimum = 0, maximum = 110, step = 1, label = {{Draw()}}, unit = {{Draw()}} }
              died  { type = boolean, label = {{Draw()}} }
              arm   { type = category, values = {{Quote(_arms)}}, label = {{Draw()}} }
              sex   { type = category, values = [F, M], labels = [{{Draw("f")}}, {{Draw("m")}}] }
              grade { type = category, values = {{Quote(_classes)}} }
            }
            """);
        WriteJob("table", "analysis = describe, inputs = [age, sex, grade, old], by = arm, population = adults");
        WriteJob("fit", "analysis = regression, family = binomial, formula = \"died ~ arm + age + sex\"");
        WriteJob("model", "model.kind = softmax, target = grade, inputs = [age, arm], training.rounds = 2");
        File.WriteAllText(In("study.conf"), $$"""
            study {
              name = ward, people = [ada], ends = 2099-01-01, hospitals = [h0, h1, h2], dataset = ward
              title = {{Draw()}}, purpose = {{Draw()}}, ethics = {{Draw()}}
              legal { controller = {{Draw()}}, basis = {{Draw()}}, permit = {{Draw()}}, contact = {{Draw()}} }
              variables { old { is = "age >= 60", label = {{Draw()}} } }
              populations { adults { where = "age >= 18", label = {{Draw()}} } }
              columns = [age, died, arm, sex, grade], jobs = [table.conf, fit.conf, model.conf]
            }
            """);
    }

    [TearDown]
    public void DeleteFiles() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void A_study_shows_every_field_as_text()
    {
        Run("simulate", In("study.conf"), "--out", In("out"), "--no-comparison");
        Run("study", "dossier", In("study.conf"), "--out", In("out/dossier.html"));
        Run("predict", In("out/model"), "--data", In("patients.csv"), "--out", In("out/predictions.csv"));
        Run("predict", In("out/model"), "--data", In("patients.csv"));

        string[] expected = ["study.html", "dossier.html", "model-card.html", "report.html", "terms.csv"];
        Assert.That(CheckFiles(), Is.SupersetOf(expected));
        var predicted = ReadRows(In("out/predictions.csv")).Skip(1).Select(row => CsvCell.Unescape(row[^1]));
        Assert.That(predicted.Distinct(), Is.Not.Empty.And.SubsetOf(_classes));
    }

    [Test]
    public void A_table_is_described_as_text_and_its_json_keeps_the_values()
    {
        Assert.That(Run("data", "describe", In("patients.csv")), Does.Contain("\\u20"));

        var columns = JsonNode.Parse(Run("data", "describe", In("patients.csv"), "--json"))!["columns"]!.AsArray();
        Assert.That($"{columns[^1]!["name"]}", Is.EqualTo(ReadRows(In("patients.csv"))[0][^1]));
    }

    [Test]
    public void Synthetic_patients_have_no_formula_and_are_read_back_with_their_values()
    {
        Run("data", "mock", In("dictionary.conf"), "--patients", "200", "--out", In("out/mock.csv"));

        Assert.That(CheckFiles(), Is.EqualTo((string[])["mock.csv"]));
        File.Copy(In("out/mock.csv"), In("patients.csv"), overwrite: true);
        Run("simulate", In("fit.conf"), "--out", In("fit"));
        var terms = JsonNode.Parse(File.ReadAllText(In("fit/result.json")))!["terms"]!.AsArray();
        Assert.That(terms.Select(term => $"{term!["name"]}"), Does.Contain($"arm{_arms[1]}"));
    }

    [Test]
    public void An_error_quotes_keys_paths_and_arguments_as_text()
    {
        WriteJob("bad", $"analysis = {Draw()}, {Draw()} = 1");
        string[][] commands = [["simulate", In("bad.conf")], ["simulate", In(DrawText("x"))], [DrawText("x")]];

        foreach (var command in commands)
        {
            var (exit, output, error) = Fedactors.RunHere(command);
            Assert.That(exit, Is.EqualTo(4), error);
            Assert.That(output + error, Does.Not.Match(ControlPattern()));
        }
    }

    private static string Quote(object value) => JsonSerializer.Serialize(value);

    private static string Run(params string[] arguments)
    {
        var (exit, output, error) = Fedactors.RunHere(arguments);
        Assert.That(exit, Is.Zero, error);
        Assert.That(output + error, Does.Not.Match(ControlPattern()));
        return output;
    }

    private static List<string[]> ReadRows(string path)
    {
        using var csv = CsvReader.FromFile(path, new CsvReaderOptions { HasHeader = false, Separator = ',' });
        var rows = new List<string[]>();
        while (csv.Read())
            rows.Add(csv.Current.ToArray());
        return rows;
    }

    private static bool IsFormula(string part) =>
        part is ['=' or '+' or '-' or '@', _, ..] && !double.TryParse(part, CultureInfo.InvariantCulture, out _);

    [GeneratedRegex(@"[\p{Cc}\p{Cf}-[\t\n\r]]|\r(?!\n)")]
    private static partial Regex ControlPattern();

    private string In(string name) => Path.Combine(_folder, name);

    private string Pick(string[] choices) => choices[(int)(_random.NextUniform() * choices.Length)];

    private string DrawText(string word) => Pick(Formulas) + Pick(Overrides) + Pick(Sequences) + Pick(Markup) + word;

    private string Draw(string word = "x") => Quote($"{DrawText(word)}\rover");

    private void WritePatients()
    {
        using var csv = CsvWriter.ToFile(In("patients.csv"), new CsvWriterOptions { NewLine = "\n" });
        // A semicolon in the header would be taken for the delimiter.
        var note = DrawText("note").Replace(';', ' ');
        csv.WriteRecord((string[])["hospital", "patient", "age", "died", "arm", "sex", "grade", note]);
        for (var row = 0; row < 180; row++)
            csv.WriteRecord((string[])
            [
                $"h{row % 3}", $"p{row}", $"{30 + row % 53}", Pick(["0", "1"]), Pick(_arms), Pick(["F", "M"]),
                Pick(_classes), DrawText("note"),
            ]);
    }

    private void WriteJob(string name, string keys) => File.WriteAllText(In($"{name}.conf"), $$"""
        job {
          name = {{name}}, dictionary = dictionary.conf, {{keys}}
          data {
            query = "SELECT hospital, patient, age, died, arm, sex, grade FROM 'patients.csv'"
            title = {{Draw()}}, attribution = {{Draw()}}
            words { positive = {{Draw()}}, plural = {{Draw()}}, case = {{Draw()}} }
          }
        }
        """);

    // Returns the names of the pages, figures and tables that it has checked.
    private List<string> CheckFiles()
    {
        var files = Directory.GetFiles(In("out"), "*", SearchOption.AllDirectories).ToLookup(Path.GetExtension);
        foreach (var page in files[".html"].Concat(files[".svg"]))
        {
            var html = File.ReadAllText(page);
            Assert.That(html, Does.Not.Contain("<script"), page);
            Assert.That(ControlPattern().Count(WebUtility.HtmlDecode(html).Replace('\r', ' ')), Is.Zero, page);
        }
        foreach (var table in files[".csv"])
        {
            var parts = ReadRows(table).SelectMany(row => row).SelectMany(cell => cell.Split(';', '\t', '\r', '\n'));
            Assert.That(parts.Where(IsFormula), Is.Empty, table);
        }
        return [.. files[".html"].Concat(files[".svg"]).Concat(files[".csv"]).Select(file => Path.GetFileName(file))];
    }
}
