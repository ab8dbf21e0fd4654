using System.Globalization;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>
/// Real patients, dealt to hospitals at random, differ only by chance. The deals have fixed seeds. The Cake target
/// <c>FalseAlarms</c> runs 200 of them.
/// </summary>
public sealed class FalseAlarmTests
{
    private static readonly int Deals =
        int.Parse(Environment.GetEnvironmentVariable("FEDACTORS_DEALS") ?? "2", CultureInfo.InvariantCulture);

    private static readonly string[] StrokeJobs =
        ["table-1", "aspirin-outcomes", "heparin-outcomes", "adjusted", "subgroup", "survival", "score"];

    [Test]
    [Category("Slow")]
    public Task At_most_one_deal_of_the_biopsies_in_twenty_has_a_finding([Values(3, 5, 10, 20)] int hospitals) =>
        DealAsync(DealtPatients.Open(Locate("breast-tumour", "job"), data: null), hospitals);

    [Test]
    [Category(Needs.SharedData)]
    [Category("ManyRuns")]
    public Task At_most_one_deal_of_the_stroke_trial_in_twenty_has_a_finding(
        [ValueSource(nameof(StrokeJobs))] string job, [Values(5, 40)] int hospitals) =>
        DealAsync(DealtPatients.Open(Locate("stroke-trial", job), SharedFolder.Path("data/ist")), hospitals);

    private static string Locate(string sample, string job) =>
        Path.Combine(Checkout.FindJobFolder(sample), $"{job}.conf");

    private static async Task DealAsync(DealtPatients patients, int hospitals)
    {
        var alarms = new List<string>();
        var ranks = patients.RankRows();
        for (var seed = 1; seed <= Deals; seed++)
        {
            var order = Enumerable.Range(0, ranks.Length).ToArray();
            new Random(seed).Shuffle(order);
            await patients.CheckAsync(row => order[ranks[row]] % hospitals);
            if (!patients.Findings.IsEmpty)
                alarms.Add($"seed {seed}: {string.Join(' ', patients.Findings.Select(one => one.Finding.Text))}");
        }

        await TestContext.Out.WriteLineAsync($"{TestContext.CurrentContext.Test.Name}: {alarms.Count} of {Deals}");
        Assert.That(alarms, Has.Count.AtMost((Deals + 19) / 20), string.Join('\n', alarms));
    }
}
