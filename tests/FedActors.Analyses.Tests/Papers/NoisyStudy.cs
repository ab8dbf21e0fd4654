using FedActors.Core.Results;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Runs regressions on 10,000 synthetic patients at five hospitals, with and without noise.</summary>
/// <param name="Arm">SQL for the probability of treatment. It can read <c>site</c> (0 to 4), <c>age</c> and
/// <c>male</c>.</param>
/// <param name="Risk">SQL for the linear predictor of both outcomes, which can also read <c>arm</c>.</param>
internal sealed record NoisyStudy(string Arm, string Risk)
{
    /// <summary>SQL for the shape of the Weibull distribution of the times.</summary>
    public string Shape { get; init; } = "0.8";

    private string Query => $"""
        SELECT 'h' || site AS hospital, age, male, arm, if(u5 < 0.2, NULL, u5 < 0.6) AS smoker,
          u3 < 1 / (1 + exp(-({Risk}))) AS dead, 400 * pow(-ln(u3) / exp({Risk}), 1 / ({Shape})) AS span,
          least(ceil(span), 200 + ceil(1600 * u4)) AS days, span <= days AS died, round(({Risk}) + 4 * u4, 2) AS score
        FROM (SELECT *, u2 < ({Arm}) AS treated, treated::int AS arm
          FROM (SELECT range % 5 AS site, {Draw(0)} < 0.5 AS man, man::int AS male, 40 + floor(50 * {Draw(1)}) AS age,
            {Draw(2)} AS u2, {Draw(3)} AS u3, {Draw(4)} AS u4, {Draw(5)} AS u5 FROM range(10000)))
        """;

    public static JobResult.Term Find(JobResult result, string name) =>
        result.Terms.Concat(result.Effects ?? []).Single(term => term.Name == name);

    /// <summary>Asserts that a private estimate is as near to the exact one as its noise allows.</summary>
    /// <param name="maxWidth">As a multiple of the exact interval's.</param>
    public static void AssertAgree(JobResult noisy, JobResult exact, string name, double maxWidth = 1.6)
    {
        var (found, wanted) = (Find(noisy, name), Find(exact, name));
        Assert.That(found.Estimate, Is.Not.Null, $"{name}: {string.Join(' ', noisy.Warnings)}");
        Assert.That(found.Estimate, Is.EqualTo(wanted.Estimate).Within(1.5 * found.StandardError!.Value), name);
        Assert.That(found.StandardError / wanted.StandardError, Is.InRange(0.75, maxWidth), name);
    }

    public async Task<JobResult> RunAsync(string keys, double epsilon = 3) =>
        (await Open(keys, epsilon).RunAsync(seed: 1)).Result;

    public Task<JobResult> RunExactlyAsync(string keys) => Paper.RunTextAsync(Write(keys), ".");

    public NoisyRun Open(string keys, double epsilon = 3) =>
        NoisyRun.Open(Write(FormattableString.Invariant($"{keys}, privacy.epsilon = {epsilon}")));

    private static string Draw(int stream) => $"(md5_number_lower(range || ' {stream}') % 1000000 + 0.5) / 1000000";

    private string Write(string keys) => $$"""
        job {
          name = study, analysis = regression, {{keys}}
          dictionary {
            age { type = number, minimum = 0, maximum = 110, step = 1 }
            days { type = number, minimum = 0, maximum = 5000, step = 1 }
            score { type = number, minimum = -10, maximum = 15 }
            male.type = boolean, arm.type = boolean, smoker.type = boolean, dead.type = boolean, died.type = boolean
          }
          data.query = "{{Query.ReplaceLineEndings(" ")}}"
        }
        """;
}
