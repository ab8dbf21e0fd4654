using System.Text.RegularExpressions;

namespace FedActors.EndToEnd.Tests;

/// <summary>Simulates each analysis under cultures that write and sort differently, and compares the files.</summary>
[Platform(Include = "Linux")]
[Category(Needs.Programs)]
public sealed partial class CultureTests
{
    private static readonly string[] Jobs =
    [
        "analysis = describe, inputs = [ICU, balance, Zinc], by = ward",
        "analysis = regression, family = binomial, formula = \"sick ~ ICU + balance + ward\", effects = ICU",
        "analysis = survival, formula = \"Surv(days, sick) ~ ward\", times = [30, 60]",
        "analysis = validate, target = sick, prediction = \"plogis(-0.5 + balance / 10)\", subgroups = [ward]",
        "inputs = [ICU, balance, Zinc, ward], target = sick, training { algorithm = fedavg, rounds = 2 }",
    ];

    private MadeUpJob _files;
    private Dictionary<string, string> _expected;

    [OneTimeSetUp]
    public void SimulateWithoutCulture()
    {
        _files = new MadeUpJob();
        WriteStudy();
        Simulate([]);
        _expected = ReadFiles();
    }

    [OneTimeTearDown]
    public void RemoveFiles() => _files.Dispose();

    [TestCase("tr-TR", Description = "A dotless i and a decimal comma")]
    [TestCase("sv-SE", Description = "Another minus sign and another alphabet")]
    [TestCase("th-TH", Description = "Another calendar, and comparisons that ignore punctuation")]
    public void A_simulation_writes_the_same_files_under_any_culture(string culture)
    {
        var error = Simulate(HostCulture.ListVariables(culture));

        var files = ReadFiles();
        Assert.That(error, Does.Contain(HostCulture.Confirm(culture)));
        Assert.That(files.Keys, Is.EquivalentTo(_expected.Keys).And.Some.EndsWith("report.html"));
        using var all = Assert.EnterMultipleScope();
        foreach (var (path, text) in files)
            Assert.That(text, Is.EqualTo(_expected[path]), path);
    }

    private string Simulate(Dictionary<string, string> variables)
    {
        using var run = Fedactors.Start(
            [.. variables.Select(variable => (variable.Key, variable.Value))],
            "simulate", _files.PathOf("study.conf"), "--out", _files.Out, "--fresh");
        var (exit, _, error) = run.Wait();
        Assert.That(exit, Is.Zero, error);
        return error;
    }

    // The files that are left out hold random keys or are compressed.
    private Dictionary<string, string> ReadFiles() =>
        Directory.EnumerateFiles(_files.Out, "*", SearchOption.AllDirectories)
            .Where(path => Path.GetExtension(path) is not (".db" or ".result"))
            .ToDictionary(path => path, path => Measurement().Replace(File.ReadAllText(path), ""));

    private void WriteStudy()
    {
        string[] hospitals = ["aarhus", "chur", "izmir"], wards = ["Zoo", "aa", "Ärzte", "A+", "A-"];
        var random = new Random(1);
        var rows = Enumerable.Range(0, 1200).Select(row => string.Join(',',
            hospitals[row % 3], wards[row % 5], random.Next(2), random.Next(-50, 20) / 4.0, random.Next(900, 5000),
            random.Next(1, 90), random.Next(2)));
        File.WriteAllLines(_files.PathOf("ward.csv"), rows.Prepend("hospital,ward,ICU,balance,Zinc,days,sick"));
        foreach (var (index, keys) in Jobs.Index())
        {
            File.WriteAllText(_files.PathOf($"job{index}.conf"), $$"""
                job {
                  name = job{{index}}, {{keys}}
                  data.query = "FROM 'ward.csv'"
                  dictionary {
                    ward { type = category, values = [Zoo, aa, "Ärzte", "A+", "A-"], labels = [z, a, b, plus, minus] }
                    balance { type = number, minimum = -13, maximum = 5.5, step = 0.25 }
                    Zinc { type = number, minimum = 0, maximum = 5000, step = 1 }
                    days { type = number, minimum = 0, maximum = 90, step = 1 }
                    ICU.type = boolean, sick.type = boolean
                  }
                }
                """);
        }
        File.WriteAllText(_files.PathOf("study.conf"), $$"""
            study {
              name = cultures, purpose = "A test.", ends = 2099-12-31, people = [researcher]
              hospitals = [{{string.Join(", ", hospitals)}}], dataset = ward, columns = ["*"]
              jobs = [{{string.Join(", ", Jobs.Select((_, index) => $"job{index}.conf"))}}]
            }
            """);
    }

    // Durations, memory use and times of day differ between any two runs.
    [GeneratedRegex("""(?<="(duration(Ms|Seconds)|peakMemoryMb)": ?)[\d.E-]+"""
        + @"|(?<=(Duration|[Mm]emory)</th><td>)[\d.]+|(?<=\d{4}-\d\d-\d\d[T ])[\d:.]+")]
    private static partial Regex Measurement();
}
