using System.Text.RegularExpressions;
using FedActors.Core.Results;
using FedActors.Statistics.Regression;

namespace FedActors.Cli.Tests;

/// <summary>The nine planned jobs of the indomethacin trial (Elmunzer et al., N Engl J Med 2012;366:1414). Its centres
/// have 413, 164, 22 and 3 patients. R has computed 581 numbers from the pooled rows.</summary>
[Category("Slow")]
[Category(Needs.SharedData)]
public sealed partial class TrialTests
{
    private string _folder = "";

    [SetUp]
    public void CopyStudy()
    {
        _folder = Directory.CreateTempSubdirectory("fedactors-trial-").FullName;
        foreach (var file in Directory.GetFiles(SharedFolder.Path("reviews/2.0/study/cases/indomethacin")))
            File.Copy(file, Path.Combine(_folder, Path.GetFileName(file)));
    }

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void With_a_minimum_count_of_1_all_numbers_equal_those_of_R()
    {
        File.AppendAllText(Path.Combine(_folder, "study.conf"), "\nstudy.minimum-count = 1\n");

        var numbers = Simulate();

        Assert.That(numbers, Has.Count.EqualTo(581));
        Assert.That(numbers.Where(number => !number.IsEqual), Is.Empty);
        var centres = HospitalEstimateRow.Table.Read(ReadResult("centres")).Select(row => Math.Exp(row.Estimate));
        Assert.That(centres, Is.EqualTo([double.NaN, 0.547, 1.222, 0.413]).Within(1e-3));
    }

    [Test]
    public void With_the_usual_count_every_job_finishes_with_rounded_counts_and_the_estimates_of_R()
    {
        var numbers = Simulate().ToLookup(number => number.IsCount);

        Assert.That(numbers[true].Where(count => !count.IsRounded), Is.Empty);
        // The random intercept leaves out the centre with three patients.
        Assert.That(ReadResult("mixed").Patients!.Used, Is.EqualTo(599));
        var estimates = numbers[false]
            .Where(one => one.Job != "mixed" && !one.Row.EndsWith("|share", StringComparison.Ordinal));
        Assert.That(estimates.Where(one => !one.IsEqual && one is not { Shown: null, Column: "hospital=case" }),
            Is.Empty);
    }

    [GeneratedRegex("""(?<=^|,)(?:"(?<cell>[^"]*)"|(?<cell>[^,]*))""")]
    private static partial Regex CsvCell();

    private static List<string[]> ReadCsv(string file) => File.Exists(file)
        ? [.. File.ReadLines(file).Select(
            line => CsvCell().Matches(line).Select(one => one.Groups["cell"].Value).ToArray())]
        : [[]];

    private JobResult ReadResult(string job) =>
        JobResult.Parse(File.ReadAllBytes(Path.Combine(_folder, "out", job, "result.json")));

    private List<Number> Simulate()
    {
        var (exit, _, error) = Fedactors.RunHere(
            ["simulate", Path.Combine(_folder, "study.conf"), "--out", Path.Combine(_folder, "out")]);
        Assert.That(exit, Is.Zero, error);
        return [.. ReadCsv(Path.Combine(_folder, "expected.csv")).Skip(1).Select(Compare)];
    }

    private Number Compare(string[] expected)
    {
        var number = new Number(Job: expected[0], File: expected[1], Row: expected[2], Column: expected[3])
        {
            Wanted = SharedFolder.Number(expected[4]),
        };
        var table = ReadCsv(Path.Combine(_folder, "out", number.Job, $"{number.File}.csv"));
        var labels = number.File == "patients" ? 3 : 1;
        var row = table.Skip(1).SingleOrDefault(cells => string.Join('|', cells.Take(labels)) == number.Row);
        if (row?.ElementAtOrDefault(Array.IndexOf(table[0], number.Column)) is not { Length: > 0 } cell)
            return number;
        var wanted = number.Wanted;
        var error = Math.Abs(SharedFolder.Number(cell) - wanted) / Math.Max(1, Math.Abs(wanted));
        return number with { Shown = cell, IsEqual = error <= SharedFolder.Number(expected[5]) };
    }

    private sealed record Number(string Job, string File, string Row, string Column)
    {
        public string? Shown { get; init; }

        public bool IsEqual { get; init; }

        public double Wanted { get; init; }

        public bool IsCount => Regex.IsMatch($"{Row}|{Column}", @"\|(patients|missing|events)\b");

        // The total of a table stays exact.
        public bool IsRounded => Wanted switch
        {
            _ when (Row, Column) == ("||patients", "all") => IsEqual,
            > 0 and <= 7 => Shown is null,
            _ => Shown == $"{5 * Math.Round(Wanted / 5)}",
        };
    }
}
