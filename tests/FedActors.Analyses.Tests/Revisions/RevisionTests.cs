namespace FedActors.Analyses.Tests.Revisions;

/// <summary>Ties each revision of an analysis to recorded results. See docs/reference/formats.md.</summary>
[Category("Slow")]
public sealed class RevisionTests
{
    private const string Noise = "privacy { mode = patient-distributed, epsilon = 8, delta = 1e-6 }, patients = 624";
    private const string Sick = "inputs = [arm, stage, score], target = sick";
    private const string Steps = "rounds = 3, learning-rate = 0.1";

    private static readonly string Recorded = Path.Combine(Checkout.Root, "tests", "recorded", "revisions.txt");

    // The exact jobs have each family and each key of a formula. Another test sees to that.
    private static readonly ExactJob[] Jobs =
    [
        .. ExactJob.All,
        new("describe", null, $"inputs = [sick, score], by = arm, {Noise}"),
        new("regression", null, $"family = binomial, formula = \"sick ~ arm + score\", {Noise}"),
        new("regression", null, $"family = gaussian, formula = \"score ~ arm\", {Noise}"),
        new("survival", null, $"formula = \"Surv(days, died) ~ arm\", times = [30, 60, 90], {Noise}"),
        new("validate", null, $"target = sick, prediction = \"ifelse(arm == 'B', 0.62, 0.33)\", {Noise}"),
        new("train", null, $"{Sick}, training.algorithm = dp-auto, {Noise}"),
        new("train", null, $"{Sick}, training {{ algorithm = dp-sgd, {Steps} }}, {Noise}"),
        .. "fedavg fedprox fedavgm fedadam fedyogi fedadagrad".Split(' ').Select(
            name => new ExactJob("train", null, $"{Sick}, training {{ algorithm = {name}, {Steps} }}")),
    ];

    private static IEnumerable<string> Analyses => AnalysisCatalog.BuiltIn.Kinds.Select(kind => kind.Name);

    // FEDACTORS_WRITE_REFERENCE adds the lines of a new revision or a new job. It never changes a line.
    [Test]
    public async Task A_revision_always_gives_the_same_sums_states_and_results()
    {
        var recorded = File.ReadLines(Recorded).Select(line => line.Split(" | "))
            .ToDictionary(parts => parts[0], parts => parts[1]);
        var mayWrite = Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true";
        var table = new PlantedTable(new Random(1));
        var lines = new List<string>();
        var faults = new List<string>();

        foreach (var job in Jobs)
        {
            var revision = AnalysisCatalog.BuiltIn.Find(job.Analysis)!.Revision;
            var input = Fingerprint.Hash($"{job} {PlantedTable.Dictionary} {table.Write()}");
            var key = $"{job.Analysis} {revision} {input}";
            var fingerprint = new Fingerprint();
            fingerprint.AddResult(await job.RunAsync(table, minimum: 5, fingerprint.AddRound));
            var known = recorded.GetValueOrDefault(key);
            lines.Add($"{key} | {known ?? $"{fingerprint}"}");
            if (known is null && !mayWrite)
                faults.Add($"Record revision {revision} with FEDACTORS_WRITE_REFERENCE=true. {job}");
            if (known is not null && fingerprint.FindChange(known) is { } change)
                faults.Add($"Raise the Revision of {job.Analysis}, because this job has {change}. {job}");
        }

        if (mayWrite)
            await File.WriteAllLinesAsync(Recorded, lines.Order(StringComparer.Ordinal));
        Assert.That(string.Join('\n', faults), Is.Empty);
    }

    [TestCaseSource(nameof(Analyses))]
    public void Each_analysis_is_recorded_with_and_without_noise(string analysis)
    {
        var jobs = Jobs.Where(job => job.Analysis == analysis);

        Assert.That(jobs.Select(job => job.Keys.Contains(Noise)).Distinct().Count(), Is.EqualTo(2));
    }
}
