using FedActors.Client.JobFiles;
using FedActors.Protocol.Faults;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>The fuzz test of ClippedSum.md, with jobs just below the limit on the work for one row. Each one selects
/// only the hostile patient.</summary>
[Category("Slow")]
public sealed class LargestJobTests
{
    [TestCase("wide", 975, 980)]
    [TestCase("many neurons", 41_000, 42_000)]
    [TestCase("formula", 14, 16)]
    public async Task The_largest_jobs_work_equally_for_a_selected_patient_and_larger_ones_are_refused(
        string kind, int largest, int beyond)
    {
        await CompareAsync(kind, largest);

        var refusal = Assert.Throws<FaultException>(() => Open(kind, beyond));
        Assert.That(refusal.Faults[0].Code, Is.EqualTo("FA-4141"));
    }

    [Test]
    public Task A_perceptron_of_1500_layers_works_equally_for_a_selected_patient() => CompareAsync("deep", 1500);

    private static async Task CompareAsync(string kind, int size)
    {
        // Some tables have no ids, or she adds nothing.
        for (var seed = 0; seed < 20; seed++)
        {
            var job = Open(kind, size);
            await job.CompareAsync(new Random(seed), maxPatients: 2);
            if (job is { HasEqualWork: true, MovedBy: not null })
                return;
        }
        Assert.Fail("No table has brought her to a sum.");
    }

    private static NeighbourJob Open(string kind, int size)
    {
        var keys = kind switch
        {
            "wide" => WritePerceptron([size, size]),
            "many neurons" => WritePerceptron([size]),
            "deep" => WritePerceptron(Enumerable.Repeat(1, size)),
            _ => WriteRegression(size),
        };
        var text = $$"""
            job {
              name = largest, dataset = ward, patients = 600, where = "age == 97", privacy.mode = patient-local
              {{NeighbouringTables.Dictionary}}
              {{keys}}
            }
            """;
        return NeighbourJob.Open(JobFile.FromText(text, "job.conf", []).Read(), weights: null, earlier: null);
    }

    private static string WritePerceptron(IEnumerable<int> hidden) => $$"""
        target = died, inputs = [age], model { kind = mlp, hidden = [{{string.Join(',', hidden)}}] }
        training { algorithm = dp-sgd, rounds = 1, local-steps = 1 }, privacy.noise-multiplier = 100
        """;

    // Each variable doubles the work of the one before it.
    private static string WriteRegression(int terms)
    {
        var variables = Enumerable.Range(0, 9).Select(k => $"v{k + 1}.is = \"v{k} + v{k}\"");
        var right = Enumerable.Range(1, terms).Select(k => $"I(v9 + {k})");
        return $$"""
            analysis = regression, family = binomial, formula = "died ~ {{string.Join(" + ", right)}}"
            variables { v0.is = "sqrt(age)", {{string.Join(", ", variables)}} }
            privacy { epsilon = 1, rows-per-patient = 1000 }
            """;
    }
}
