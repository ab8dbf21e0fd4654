using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace FedActors.Cli.Tests;

[Category("Slow")]
public sealed partial class ModelCardTests
{
    // Exactly two held-out patients are on the wrong side of the age of 30.
    private const string Query = "SELECT 'h' || range % 4 AS hospital, range % 61 AS age, range >= 600 AS held_out, "
        + "(age > 30) != (range IN (610, 611) OR range < 600 AND range % 7 = 0) AS ill FROM range(900)";

    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-card-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void A_card_has_the_order_of_TRIPOD_AI_leaves_blanks_and_shows_no_hidden_figure()
    {
        WriteJob("fit", "target = ill, evaluation.threshold = 0.5");

        var card = Simulate("fit.conf", "model-card.html", "--leave-one-hospital-out");

        Assert.That(card, Does.Contain("a hospital that did not take part").And.Contain("on average"));
        Assert.That(card, Does.Not.Contain("Left out"), "the rows of single hospitals hide no small count");
        var blanks = Blank().Matches(card).Select(blank => blank.Groups[1].Value);
        Assert.That(blanks, Is.EqualTo(["4", "3", "5", "8", "9", "10", "17", "18", "19", "25", "26", "27"]));
        Assert.That(card, Does.Contain("No differential privacy").And.Contain("no external validation"));
        var missed = (int)ReadJson("summary.json")["federated"]!["missed"]!;
        var positives = (int)ReadJson("summary.json")["test"]!["positives"]!;
        var found = $"{positives - missed} of {positives}";
        Assert.That(missed, Is.InRange(1, 4));
        Assert.That(File.ReadAllText(In("out/report.html")), Does.Contain(found), "a simulation's own test");
        Assert.That(card, Does.Not.Contain(found).And.Contain("rounded"));
    }

    [Test]
    public void The_card_of_a_private_model_has_its_epsilon()
    {
        WriteJob("fit", "target = ill, privacy { mode = patient-distributed, epsilon = 2 }");

        var card = Simulate("fit.conf", "model-card.html");

        Assert.That(card, Does.Contain("Differential privacy with ε ≤ 2").And.Not.Contain("No differential privacy"));
    }

    [Test]
    public void The_card_in_a_studys_folder_has_the_tests_of_its_own_model_only()
    {
        WriteJob("fit", "target = ill, where = \"hospital != 'h0'\"");
        WriteJob("other", "target = ill");
        WriteJob("external", "analysis = validate, model.from = out/fit, where = \"hospital == 'h0'\"");
        File.WriteAllText(In("study.conf"), """
            study {
              name = trial, purpose = "Find the ill.", ends = 2035-12-31, people = [ada], hospitals = [h0, h1, h2, h3]
              dataset = ward, columns = [age, ill, hospital], jobs = [fit.conf, other.conf, external.conf]
            }
            """);

        var card = Simulate("study.conf", "fit.model-card.html");

        var auroc = (double)ReadJson("external/result.json")["metrics"]!["auroc"]!;
        Assert.That(card, Does.Contain("the later evaluation “external”").And.Contain("Find the ill."));
        Assert.That(card, Does.Contain(FormattableString.Invariant($"AUROC {auroc:0.000}")));
        Assert.That(File.ReadAllText(In("out/other.model-card.html")), Does.Not.Contain("the later evaluation"));
        const string External = "This is an external validation: no patient from h0 was used to train the model.";
        Assert.That(card, Does.Contain(External));
        Assert.That(File.ReadAllText(In("out/study.html")), Does.Contain("href=\"fit.model-card.html\""));
    }

    [GeneratedRegex(@"To be completed by the authors \(item (\d+)")]
    private static partial Regex Blank();

    private void WriteJob(string name, string keys) =>
        File.WriteAllText(In($"{name}.conf"), $"job {{ name = {name}, {keys}, data.query = \"{Query}\" }}");

    private string Simulate(string file, string page, params string[] options)
    {
        var (exit, _, error) =
            Fedactors.RunHere(["simulate", In(file), "--out", In("out"), "--no-comparison", .. options]);
        Assert.That(exit, Is.Zero, error);
        return File.ReadAllText(In($"out/{page}"));
    }

    private JsonNode ReadJson(string name) => JsonNode.Parse(File.ReadAllText(In($"out/{name}")))!;

    private string In(string name) => Path.Combine(_folder, name);
}
