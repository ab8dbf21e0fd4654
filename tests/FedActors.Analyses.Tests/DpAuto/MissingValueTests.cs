using FedActors.Protocol.Randomness;
using static System.FormattableString;

namespace FedActors.Analyses.Tests.DpAuto;

/// <summary>A private model does not mistake an empty cell for a value. No column declares a code for it.</summary>
public sealed class MissingValueTests
{
    private const string Job = """
        job {
          name = missing, target = died, privacy { epsilon = 2, evaluation-share = 0 }
          dictionary {
            stage { type = category, values = [local, regional, distant] }
            smokes.type = boolean
            age { type = number, minimum = 18, maximum = 100 }
            died.type = boolean
          }
          data.query = "FROM 'patients.csv'"
        }
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-missing-").FullName;

    // The frail patients die more often. Only an empty cell can show who they are.
    [OneTimeSetUp]
    public void WritePatients()
    {
        var random = new SplitMix64(1);
        File.WriteAllText(Path.Combine(_folder, "job.conf"), Job);
        File.WriteAllLines(Path.Combine(_folder, "patients.csv"),
            ["hospital,held_out,stage,smokes,age,frail,died", .. Enumerable.Range(0, 9000).Select(Draw)]);

        string Draw(int patient)
        {
            var stage = (int)(3 * random.NextUniform());
            var smokes = random.NextUniform() < 0.3;
            var age = 40 + 50 * random.NextUniform();
            var frail = random.NextUniform() < 0.15;
            var score = stage - 2.5 + (smokes ? 0.5 : 0) + (age - 65) / 30 + (frail ? 1.5 : 0);
            var died = random.NextUniform() < 1 / (1 + Math.Exp(-score));
            var name = stage switch { 0 => "local", 1 => "regional", _ => "distant" };
            return Invariant($"h{patient % 5},{patient % 3 == 0},{name},{smokes},{age},{frail},{died}");
        }
    }

    [OneTimeTearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [TestCase("stage", "logistic-regression", "dp-auto")]
    [TestCase("smokes", "logistic-regression", "dp-auto")]
    [TestCase("age", "logistic-regression", "dp-auto")]
    [TestCase("stage", "logistic-regression", "dp-sgd", Category = "Slow")]
    [TestCase("stage", "mlp", "dp-auto", Category = "Slow")]
    public async Task Patients_who_lack_an_input_get_their_own_risk(string input, string kind, string algorithm)
    {
        var trained = await TrainAsync(input, "frail", $"model.kind={kind}", $"training.algorithm={algorithm}");

        var (predicted, observed) = CompareRisks(trained, input);
        Assert.That(observed, Is.GreaterThan(0.45));
        Assert.That(predicted, Is.EqualTo(observed).Within(0.06));
    }

    [TestCase("logistic-regression")]
    [TestCase("mlp", Category = "Slow")]
    public async Task A_category_that_no_training_patient_lacked_counts_as_average_where_it_is_empty(string kind)
    {
        var trained = await TrainAsync("stage", "held_out", $"model.kind={kind}");

        // The first stage has half of this risk.
        var (predicted, observed) = CompareRisks(trained, "stage");
        Assert.That(predicted, Is.EqualTo(observed).Within(0.05));
    }

    [Test]
    public async Task The_indicator_of_a_number_that_is_never_empty_gets_no_noise()
    {
        var trained = await TrainAsync("age", "false");

        Assert.That(trained.Weights[FindIndicator(trained, "age")], Is.Zero);
    }

    private static int FindIndicator(NoisyFederation.Outcome trained, string input) =>
        trained.Design.Features.Index().Single(feature => feature.Item.Name.StartsWith($"is.na({input})")).Index;

    private static (double Predicted, double Observed) CompareRisks(NoisyFederation.Outcome trained, string input)
    {
        var indicator = FindIndicator(trained, input);
        var test = trained.Data.Test;
        var rows = Enumerable.Range(0, test.Rows).Where(row => test.Row(row)[indicator] == 1).ToList();
        var predicted = rows.Average(row => trained.Tested.GetValue(row, 0));
        var observed = rows.Average(row => trained.Tested.Truth.Labels[row]);
        TestContext.Out.WriteLine(Invariant($"{predicted:0.000} predicted, {observed:0.000} observed"));
        return (predicted, observed);
    }

    private Task<NoisyFederation.Outcome> TrainAsync(string input, string isEmpty, params string[] settings)
    {
        var query = $"SELECT * EXCLUDE (frail) REPLACE (if({isEmpty}, NULL, {input}) AS {input}) FROM 'patients.csv'";
        return new NoisyFederation(Path.Combine(_folder, "job.conf"), null, [$"data.query=\"{query}\"", .. settings])
            .TrainAsync(seed: 1);
    }
}
