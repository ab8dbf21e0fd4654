using System.Diagnostics;
using FedActors.Learning;
using FedActors.Simulation.Tests.Neighbours;
using FedActors.Statistics.Regression;
using FedActors.Statistics.Survival;

namespace FedActors.Simulation.Tests.SmallGroups;

/// <summary>The adversary of the gate for small counts. SeededFaults.md lists the faults that it must find.</summary>
[Category("Slow")]
public sealed class SmallCountFuzzTests
{
    [Test]
    public async Task No_figure_gives_a_small_count_and_only_three_cases_end_a_job()
    {
        var adversary = new SmallCountAdversary();
        var seeds = Enumerable.Range(0, SmallCountAdversary.SeedsForAll);

        // A planted fault names the seed that has found it, and needs no further one.
        if (int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FAULTS_SEED"), out var given))
            await AttackAsync(adversary, seeds.Select(seed => (given + seed) % SmallCountAdversary.SeedsForAll), 1);
        else
            await AttackAsync(adversary, seeds);

        Assert.That(adversary.Used, Is.EquivalentTo(Enum.GetValues<Inversion>()), "The adversary has gone blind.");
        Assert.That(adversary.Ended, Is.Positive);
        Assert.That(adversary.Hidden, Is.GreaterThan(SmallCountAdversary.SeedsForAll / 4));
    }

    [Test]
    public Task No_small_group_passes_for_enough_because_its_patients_are_in_two_classes() =>
        AttackAsync(new SmallCountAdversary { PlantsLargest = true }, SmallCountAdversary.SeedsOfNumbers);

    // Only arm A has sick patients. Its size minus the share of the sick in Table 1 gave the three who are well.
    [Test]
    public async Task The_table_of_a_training_does_not_give_the_events_that_its_flow_hides()
    {
        var table = new PlantedTable(new Random(1));
        table.Thin(0, "sick", "1", "0", "arm=B");
        table.Thin(3, "sick", "0", "1", "arm=A");
        var job = ExactJob.All.First(one => one.Analysis == "train");

        Assert.That(await new SmallCountAdversary().AttackAsync(job, table, hasSmallGroups: true), Is.Null);
    }

    [Test]
    [Explicit("dotnet cake --target=SmallCounts")]
    [Category("Measurement")]
    public async Task New_seeds_find_no_small_count()
    {
        var minutes = double.Parse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_MINUTES") ?? "1");
        var isGiven = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_SEED"), out var given);
        var first = isGiven ? given : Random.Shared.Next(int.MaxValue / 2);
        var watch = Stopwatch.StartNew();
        var next = first;

        await AttackAsync(new SmallCountAdversary(), ListSeeds());

        await TestContext.Out.WriteLineAsync($"{next - first} seeds from {first} on found nothing.");

        IEnumerable<int> ListSeeds()
        {
            while (watch.Elapsed.TotalMinutes < minutes)
                yield return next++;
        }
    }

    [Test]
    public void The_adversary_has_a_job_of_each_analysis_each_family_and_each_key_of_a_formula()
    {
        var settings = JobSetting.All.Where(one => one.Analysis is RegressionKind.Key or SurvivalKind.Key);

        var lacking = settings.Where(setting => !ExactJob.All.Any(job => Has(job, setting)));

        Assert.That(ExactJob.All.Select(job => job.Analysis).Distinct(),
            Is.EquivalentTo(AnalysisCatalog.BuiltIn.Kinds.Select(kind => kind.Name)));
        Assert.That(lacking.Select(setting => $"{setting}"), Is.Empty, "Add a job to ExactJob.All.");

        static bool Has(ExactJob job, JobSetting setting)
        {
            if (setting.Key == "family")
                return job.Keys.StartsWith($"family = {setting.Value},", StringComparison.Ordinal);
            var key = setting.Key == "contrasts" ? "contrasts.both" : setting.Key;
            return job.Analysis == setting.Analysis && job.Has(key);
        }
    }

    private static async Task AttackAsync(SmallCountAdversary adversary, IEnumerable<int> seeds, int mostFindings = 60)
    {
        var findings = new List<string>();
        foreach (var seed in seeds.TakeWhile(_ => findings.Count < mostFindings))
        {
            if (await adversary.AttackAsync(seed) is not { } finding)
                continue;
            findings.Add(finding);
            await TestContext.Progress.WriteLineAsync(finding);
        }
        if (findings.Count > 0)
            Assert.Fail(string.Join('\n', findings));
    }
}
