using System.Text;
using FedActors.Core.Results;
using FedActors.Reports.Papers;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Tiles of a slide share their patient's label, and each tile alone says little about it.</summary>
public sealed class PatientAurocTests
{
    private const string Score = "analysis = validate, target = sick, prediction = \"x / 100\"";

    private static readonly Tile[] Tiles =
    [
        .. from patient in Enumerable.Range(0, 120)
           let isSick = patient % 7 < 3
           from tile in Enumerable.Range(0, 1 + patient % 8)
           select new Tile(patient, isSick, X: 10 + (patient * 31 + tile * tile * 17) % 61 + (isSick ? 12 : 0)),
    ];

    [Test]
    public async Task A_validation_leads_with_the_AUROC_of_the_patients_mean_predictions()
    {
        var result = await RunAsync(Score, Tiles);

        var local = Evaluator.Estimate(ToPredictions(Tiles));
        Assert.That(local.PatientAuroc,
            Is.EqualTo(RankPatients()).Within(1e-3).And.GreaterThan(local.Auroc!.Value + 0.05));
        Assert.That(result.Metrics!.PatientAuroc, Is.EqualTo(RankPatients()).Within(2e-3));
        Assert.That(result.Metrics!.PatientAurocInterval!.Value.Low,
            Is.EqualTo(local.PatientAurocInterval!.Value.Low).Within(3e-3));
        Assert.That(result.Metrics!.Auroc, Is.EqualTo(local.Auroc).Within(2e-3));
        Assert.That(Headline.Create(result), Does.StartWith("Patient AUROC 0."));
    }

    [TestCase("logistic-regression", "sick")]
    [TestCase("softmax", "grade")]
    [Category("Slow")]
    public async Task A_training_reports_it_too(string model, string target)
    {
        var result = await RunAsync(
            $"model.kind = {model}, inputs = [x], target = {target}, evaluation.held-out = 0", Tiles);

        Assert.That(result.Metrics!.PatientAuroc, Is.EqualTo(RankPatients()).Within(0.02));
        Assert.That(result.Metrics!.Main, Is.EqualTo(result.Metrics!.PatientAuroc));
    }

    [Test]
    public async Task One_patient_with_two_outcomes_leaves_only_the_AUROC_over_rows()
    {
        Tile[] tiles = [.. Tiles, Tiles[^1] with { IsSick = !Tiles[^1].IsSick }];

        var result = await RunAsync(Score, tiles);

        Assert.That(result.Metrics!.PatientAuroc, Is.Null);
        Assert.That(Evaluator.Estimate(ToPredictions(tiles)).PatientAuroc, Is.Null);
        Assert.That(Encoding.UTF8.GetString([.. result.ToBytes()]), Does.Contain("no AUROC over patients"));
        Assert.That(Headline.Create(result), Does.StartWith("AUROC 0."));
    }

    [Test]
    public async Task One_row_for_each_patient_needs_no_further_sum()
    {
        var single = await RunAsync(Score, [.. Tiles.DistinctBy(tile => tile.Patient)]);

        Assert.That(single.Metrics!.PatientAuroc, Is.Null);
        Assert.That(single.Steps.Single(step => step.Name == "evaluate").Rounds, Is.EqualTo(2));
    }

    // A hundred tiles make the patients' means lie far closer together than the tiles.
    [TestCase(4)]
    [TestCase(100)]
    [Category("Slow")]
    public async Task With_noise_the_interval_covers_the_AUROC_over_patients(int tiles)
    {
        var exact = await Paper.RunTextAsync(WriteSlides(tiles, "mode = off"), ".");
        var run = NoisyRun.Open(WriteSlides(tiles, $"epsilon = 2, rows-per-patient = {tiles}"));

        var results = new List<JobResult>();
        for (var seed = 0ul; seed < 10; seed++)
            results.Add((await run.RunAsync(seed)).Result);

        var truth = exact.Metrics!.PatientAuroc!.Value;
        Assert.That(truth, Is.GreaterThan(exact.Metrics!.Auroc!.Value + 0.1));
        Assert.That(results.Average(result => result.Metrics!.PatientAuroc!.Value), Is.EqualTo(truth).Within(0.02));
        Assert.That(results.Select(result => result.Metrics!.PatientAurocInterval!.Value)
            .Count(interval => interval.Low < truth && truth < interval.High), Is.AtLeast(9));
        Assert.That(results.SelectMany(result => result.Warnings, (_, warning) => warning.Text),
            Has.None.Contain("no better than chance"));
        Assert.That(Headline.Create(results[0]), Does.StartWith("Patient AUROC 0."));
    }

    [TestCase(1, "false")]
    [TestCase(4, "patient % 10 = 0 AND tile = 0")]
    [Category("Slow")]
    public async Task With_noise_single_rows_and_mixed_outcomes_give_no_AUROC_over_patients(int tiles, string flipped)
    {
        var run = NoisyRun.Open(WriteSlides(tiles, $"epsilon = 2, rows-per-patient = {tiles}", flipped));

        var result = (await run.RunAsync(seed: 1)).Result;

        Assert.That((result.Metrics!.Auroc is > 0.5, result.Metrics!.PatientAuroc), Is.EqualTo((true, (double?)null)));
    }

    private static string WriteSlides(int tiles, string privacy, string flipped = "false")
    {
        var query = FormattableString.Invariant($"""
            SELECT 'h' || patient % 3 AS hospital, patient, (patient % 7 < 3) != ({flipped}) AS sick,
              md5_number_lower(patient || '-' || tile) % 1000 / 250 - 2
                + (patient % 7 < 3)::INT * {1.8 / Math.Sqrt(tiles)} AS x
            FROM range(900) patients(patient), range({tiles}) tiles(tile)
            """);
        return $$"""
            job {
              name = slides, analysis = validate, target = sick, prediction = "plogis(x)"
              privacy { {{privacy}} }
              dictionary { x { type = number, minimum = -4, maximum = 4 }, sick.type = boolean }
              data.query = "{{query.ReplaceLineEndings(" ")}}"
            }
            """;
    }

    private static double RankPatients()
    {
        var means = Tiles.GroupBy(tile => tile.Patient)
            .ToLookup(tiles => tiles.First().IsSick, tiles => tiles.Average(tile => tile.X));
        return means[true].Average(sick => means[false].Average(well => (1 + Math.Sign(sick - well)) / 2.0));
    }

    private static Predictions ToPredictions(Tile[] tiles) =>
        new(Array.ConvertAll(tiles, tile => tile.X / 100.0),
            Outcomes.Binary(Array.ConvertAll(tiles, tile => tile.IsSick ? 1.0 : 0)))
        {
            Patients = Array.ConvertAll(tiles, tile => tile.Patient),
        };

    private static Task<JobResult> RunAsync(string keys, Tile[] tiles)
    {
        var rows = tiles.Select(tile => $"('h{tile.Patient % 3}', {tile.Patient}, {tile.X}, {tile.IsSick})");
        return Paper.RunAsync(keys, "SELECT *, if(sick, 'high', 'low') AS grade "
            + $"FROM (VALUES {string.Join(", ", rows)}) tiles(hospital, patient, x, sick)");
    }

    private sealed record Tile(int Patient, bool IsSick, int X);
}
