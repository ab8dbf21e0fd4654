using FedActors.Analyses.Describe;
using FedActors.Analyses.Questions;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;

namespace FedActors.Analyses.Tests.Describe;

/// <summary>Who counts in a description.</summary>
public sealed class QuestionnaireTests
{
    [Test]
    public async Task A_description_with_noise_counts_the_held_out_patients_too()
    {
        var table = new Table([new Column("sick", [0, 1, 1, 1])], 4);
        var train = new Records(table, [0, 1], [0, 1]);
        var heldOut = new Records(table, [2, 3], [0, 0]);
        await using var patients = new JobPatients(train, heldOut, new TabularTrainer(train, heldOut));
        var questions = new Questionnaire([new GroupsQuestion([CountAxis.YesOrNo("sick")]) { IsNoisy = true }]);
        var counts = new double[questions.Length];

        var split = await questions.SplitByPatientAsync(patients, CancellationToken.None);
        int[] all = [.. Enumerable.Range(0, split.Patients)];
        await split.ClippedSumAsync(default, all, 1, counts, CancellationToken.None);

        Assert.That(counts.Sum(), Is.EqualTo(3).Within(1e-9));
    }
}
