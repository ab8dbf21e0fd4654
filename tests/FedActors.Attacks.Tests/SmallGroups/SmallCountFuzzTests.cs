using System.Diagnostics;
using FedActors.Analyses;
using FedActors.Attacks.Tests.Neighbours;
using FedActors.Statistics.Regression;
using FedActors.Statistics.Survival;

namespace FedActors.Attacks.Tests.SmallGroups;

/// <summary>The fuzz test of small counts. SeededFaults.md lists the faults that it must find.</summary>
[Category("Slow")]
public sealed class SmallCountFuzzTests
{
    [Test]
    public Task Each_count_is_rounded_and_each_estimate_is_exact()
    {
        // A planted fault names a seed near the one that finds it.
        var first = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FAULTS_SEED"), out var seed) ? seed : 0;
        return TryAsync(Enumerable.Range(first, SmallCountFuzzer.SeedsForAll));
    }

    [Test]
    [Explicit("dotnet cake --target=SmallCounts")]
    [Category("Measurement")]
    public async Task New_seeds_find_no_exact_count_and_no_changed_estimate()
    {
        var minutes = double.Parse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_MINUTES") ?? "1");
        var isGiven = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_SEED"), out var given);
        var first = isGiven ? given : Random.Shared.Next(int.MaxValue / 2);
        var watch = Stopwatch.StartNew();
        var next = first;

        await TryAsync(ListSeeds());

        await TestContext.Out.WriteLineAsync($"{next - first} seeds from {first} on found nothing.");

        IEnumerable<int> ListSeeds()
        {
            while (watch.Elapsed.TotalMinutes < minutes)
                yield return next++;
        }
    }

    [Test]
    public void The_fuzzer_has_a_job_of_each_analysis_each_family_and_each_key_of_a_formula()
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

    private static async Task TryAsync(IEnumerable<int> seeds)
    {
        foreach (var seed in seeds)
        {
            if (await SmallCountFuzzer.TryAsync(seed) is { } finding)
                Assert.Fail(finding);
        }
    }
}
