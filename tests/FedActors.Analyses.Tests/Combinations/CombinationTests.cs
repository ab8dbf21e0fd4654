using System.Reflection;
using System.Text.RegularExpressions;
using FedActors.Core.Results;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.Regression;

namespace FedActors.Analyses.Tests.Combinations;

/// <summary>The adversary of the checks. It crosses each family with each option and each planted fault of a hospital.
/// A job is refused before any approval, or it works, warns, and gives advice that works.</summary>
[Parallelizable(ParallelScope.Children)]
public sealed class CombinationTests
{
    private const string Marker = "<!-- CombinationTests.cs writes this table. -->\n";
    private const string Noise = "privacy { mode = patient-distributed, epsilon = 3 }";

    private const Planted OfColumns = Planted.OtherUnit | Planted.CodeForMissing | Planted.SwappedTerm;
    private const Planted OfDesign = Planted.Confounding | Planted.ExposureOfHospitals;

    // The warnings that say something is wrong with a hospital, or with comparing hospitals.
    private static readonly string[] Findings = ["FA-4086", "FA-4108", "FA-4112", "FA-4120", "FA-4130"];

    private static IEnumerable<string> Families => Combination.Families.Select(one => one.Family);

    [Test]
    [Category("Slow")]
    public async Task Each_family_with_each_option_finds_each_planted_fault(
        [ValueSource(nameof(Families))] string family)
    {
        // These faults lie in different columns, so few runs carry them all.
        var problems = await AttackAsync(
            ListJobs(family), Planted.Nothing, OfColumns | Planted.SwappedOutcome, OfDesign);

        Assert.That(string.Join('\n', problems), Is.Empty);
    }

    [Test]
    [Category("ManyRuns")]
    public async Task Each_fault_is_also_found_alone([ValueSource(nameof(Families))] string family) =>
        Assert.That(string.Join('\n', await AttackAsync(ListJobs(family), Enum.GetValues<Planted>()[..^1])), Is.Empty);

    [Test]
    [Category("ManyRuns")]
    public async Task Two_options_work_together_or_are_refused([ValueSource(nameof(Families))] string family)
    {
        var options = RegressionOption.All;
        var pairs = options.SelectMany(
            (first, index) => options.Take(index), (first, second) => Combination.Of(family, first, second));

        Assert.That(string.Join('\n', await AttackAsync(pairs.Where(job => !job.IsRefused), OfDesign)), Is.Empty);
    }

    [Test]
    public void The_adversary_knows_each_family_and_each_key()
    {
        var jobs = string.Join(' ', Families.SelectMany(ListJobs)).Replace("-", "", StringComparison.Ordinal);
        var keys = typeof(RegressionSettings).GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Select(key => key.Name).Except([nameof(RegressionSettings.PatientsPerCoefficient)]);

        Assert.That(Families, Is.EquivalentTo(new RegressionKind().ListChoices("family")));
        Assert.That(keys.Where(key => !jobs.Contains(key, StringComparison.OrdinalIgnoreCase)), Is.Empty);
    }

    [Test]
    public void The_table_of_combinations_in_the_guide_follows_from_the_adversary()
    {
        var path = Path.Combine(Checkout.Root, "docs", "reference", "formulas.md");
        var page = File.ReadAllText(path).ReplaceLineEndings("\n");
        var start = page.IndexOf(Marker, StringComparison.Ordinal) + Marker.Length;
        var expected = page[..start] + WriteTable() + page[page.IndexOf("\n\n", start, StringComparison.Ordinal)..];
        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllText(path, expected);

        Assert.That(File.ReadAllText(path).ReplaceLineEndings("\n"), Is.EqualTo(expected),
            "Run: dotnet cake --target=Reference");
    }

    private static IEnumerable<Combination> ListJobs(string family) =>
        RegressionOption.All.Select(option => Combination.Of(family, option)).Where(job => !job.IsRefused);

    private static string WriteTable()
    {
        List<string> lines = [$"| | {string.Join(" | ", Families)} |",
            $"|---|{string.Concat(Families.Select(_ => "---|"))}"];
        foreach (var option in RegressionOption.All.Skip(1).Append(new RegressionOption("noise", Keys: Noise)))
        {
            var cells = Families.Select(family => Combination.Of(family, option).IsRefused ? "–" : "yes");
            lines.Add($"| {option.Name} | {string.Join(" | ", cells)} |");
        }
        return string.Join('\n', lines);
    }

    private static async Task<List<string>> AttackAsync(IEnumerable<Combination> jobs, params Planted[] faults)
    {
        var problems = new List<string>();
        foreach (var planted in faults)
        {
            var clinics = new PlantedClinics(planted);
            var followed = new HashSet<string>();
            foreach (var job in jobs)
            {
                var found = await JudgeAsync(clinics, planted, job, followed);
                problems.AddRange(found.Select(problem =>
                    $"[{planted}] {job}".ReplaceLineEndings("; ") + $": {problem}"));
            }
        }
        return problems;
    }

    /// <param name="followed">Many jobs get advice that leads to the same one. That one runs once.</param>
    private static async Task<List<string>> JudgeAsync(
        PlantedClinics clinics, Planted planted, Combination job, HashSet<string> followed)
    {
        var result = await clinics.RunAsync($"{job}");
        List<string> problems = [.. ListProblems(result, planted)];
        var isRobust = result.Methods.Any(method => method.Contains("are robust", StringComparison.Ordinal));
        if (job.Family == "poisson" && !isRobust && !Warns(result, "FA-", "as much as Poisson counts"))
            problems.Add("no warning of the overdispersion that all these counts have");
        // Advice depends on the job, and not on which column is spoilt.
        foreach (var warning in (planted & OfDesign) == 0 ? [] : result.Warnings)
        {
            var changes = Adviser.Follow(job, warning.Text).ToList();
            if (changes.Count == 0 && warning.Code == "FA-4120" && !result.IsWithinHospitals)
                problems.Add($"no advice in {warning}");
            foreach (var changed in changes.Where(one => followed.Add($"{warning.Code} {one}")))
            {
                if (await FollowAsync(clinics, changed, warning) is { } problem)
                    problems.Add($"after \"{warning.Text}\", {problem}");
            }
        }
        return problems;
    }

    private static async Task<string?> FollowAsync(PlantedClinics clinics, Combination changed,
        JobResult.Warning warning)
    {
        if (changed.IsRefused)
            return "the job is refused";
        var result = await clinics.RunAsync($"{changed}");
        if (result.Converged != true)
            return "the fit does not converge";
        var isAboutFit = warning.Text.Contains("separate intercept", StringComparison.Ordinal);
        if (isAboutFit && HasEffect(result, "drug"))
            return "the drug still has an effect";
        var isSilent = HasEffect(result, "bundle") && !Warns(result, "FA-", "as much as Poisson counts");
        return warning.Code == "FA-4130" && isSilent ? "the bundle still has an effect" : null;
    }

    private static IEnumerable<string> ListProblems(JobResult result, Planted planted)
    {
        var pools = result.Methods.Any(method => method.Contains("compared directly", StringComparison.Ordinal));
        if (result.Converged != true)
            yield return "the fit does not converge";
        if (planted == Planted.Nothing && result.Warnings.FirstOrDefault(IsFinding) is { } alarm)
            yield return $"false alarm {alarm}";
        if (planted.HasFlag(Planted.Confounding) && HasEffect(result, "drug") && !pools
            && !Warns(result, "FA-4120", "drug"))
            yield return "the useless drug has an effect, without a warning";
        if (planted.HasFlag(Planted.ExposureOfHospitals) && !Warns(result, "FA-4130", "'bundle'"))
            yield return "no warning names the hospitals as the units";
        if (Warns(result, "FA-4108", "'bundle'"))
            yield return "a warning takes the bundle for a fault of the data";
        (Planted Fault, string Word)[] expected =
        [
            (Planted.OtherUnit, "'crp'"), (Planted.CodeForMissing, "'age'"), (Planted.SwappedTerm, "'smoker'"),
            (Planted.SwappedOutcome, "(?i)outcome|'(score|sick|visits|rankin|died|cause)'"),
        ];
        foreach (var (fault, word) in expected.Where(one => planted.HasFlag(one.Fault)))
        {
            if (!Warns(result, "FA-(4086|4108|4112)", word))
                yield return $"no warning of {fault}";
        }
    }

    private static bool IsFinding(JobResult.Warning warning) => Findings.Contains(warning.Code);

    private static bool Warns(JobResult result, string code, string word) => result.Warnings.Any(warning =>
        Regex.IsMatch($"{warning}", $"^{code}.*({word})"));

    // The planted confounder moves an estimate by five standard errors or more.
    private static bool HasEffect(JobResult result, string term) => result.Terms.Any(one =>
        one.Name.Split(':')[^1] == term && Math.Abs((one.Estimate / one.StandardError) ?? 0) > 3.5);
}
