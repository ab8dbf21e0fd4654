using static FedActors.Cli.Tests.MadeUpClinic;

namespace FedActors.Cli.Tests;

/// <summary><c>privacy plan</c> predicts the intervals that the job then gives.</summary>
public sealed class ExpectedWidthTests
{
    private const string Keys = """
        analysis = regression, privacy.epsilon = 2
        dictionary {
          x { type = number, minimum = -9, maximum = 9 }, z { type = number, minimum = -9, maximum = 9 }
          died.type = boolean, days { type = number, minimum = 0, maximum = 1000, step = 1 }
        }
        """;

    [TestCase("binomial", "died ~ x + z")]
    [TestCase("cox", "Surv(days, died) ~ x + z")]
    public void The_plan_is_within_a_third_of_the_result(string family, string formula)
    {
        using var clinic = new MadeUpClinic();
        var rows = Enumerable.Range(0, 4).SelectMany(number => clinic.Draw($"h{number}", 1500, (x, _) => 0.3 * x));
        var job = clinic.WriteJob($"{Keys}\nfamily = {family}, formula = \"{formula}\"", clinic.Write("all.csv", rows));

        var plan = Run("privacy", "plan", job);

        var terms = Run("simulate", job, "--out", clinic.In("out"))["terms"]!.AsArray();
        var error = (double)terms.Single(term => (string)term!["name"]! == "x")!["standardError"]!;
        var expected = plan["intervals"]!.AsArray().Single(interval => (string)interval!["figure"]! == "x")!;
        Assert.That((double)expected["margin"]!, Is.EqualTo(1.96 * error).Within(33).Percent);
        Assert.That((double)plan["widening"]!, Is.InRange(1, 1.5));
    }

    [Test]
    public void Without_data_more_patients_promise_a_narrower_interval()
    {
        using var clinic = new MadeUpClinic();
        var job = clinic.In("job.conf");
        File.WriteAllText(job, $"job {{ name = clinic, family = binomial, formula = \"died ~ x + z\"\n{Keys} }}");

        var widening = Array.ConvertAll([1000, 100_000], patients =>
            (double)Run("privacy", "plan", job, "--set", $"job.patients={patients}")["widening"]!);

        Assert.That(widening[0], Is.GreaterThan(1.1));
        Assert.That(widening[1], Is.InRange(1, 1.01));
    }
}
