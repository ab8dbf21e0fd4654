using System.Collections.Immutable;
using FedActors.Analyses.Export;
using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Data.Programs;

namespace FedActors.Simulation;

/// <summary>Applies a trained network to new images. The program <c>fedactors-torch</c> does the work.</summary>
public static class NetworkPrediction
{
    /// <param name="table">Its column <c>file</c> names the images.</param>
    /// <param name="folders">Where the images are.</param>
    /// <param name="notes">Receives sentences if images are missing or damaged.</param>
    /// <returns>The probability for each row. NaN if its image cannot be read.</returns>
    /// <exception cref="FaultException">The program or the column is missing, or the program failed.</exception>
    public static async Task<double[]> PredictAsync(
        TrainedModel model, Table table, ImmutableArray<string> folders, ICollection<string> notes,
        CancellationToken cancel)
    {
        var unreadable = ImageCheck.Of(table, SourceOf(folders), ImagePrograms.Torch("model.json"), notes, cancel)
            .RowsWithoutImage!;
        int[] rows = [.. Enumerable.Range(0, table.Rows).Except(unreadable)];
        var found = await AskAsync(model, table, rows, folders,
            async (trainer, weights) => (await trainer.PredictAsync(weights, cancel)).Answers, cancel);
        // With fewer answers, a patient would get the answer of another one.
        if (found.Length != rows.Length)
            throw new FaultException(new Fault(FaultNumber.DataFileMissing,
                "Some images could be read at first, but not when the network needed them.", "the new patients",
                "Do not change the images while the command runs. Then try again."));
        var answers = Enumerable.Repeat(double.NaN, table.Rows).ToArray();
        for (var i = 0; i < rows.Length; i++)
            answers[rows[i]] = found.Span[i];
        return answers;
    }

    /// <summary>The images of some rows, with the parts that matter to the network.</summary>
    /// <param name="rows">At least one. Each has a readable image.</param>
    internal static Task<IReadOnlyList<SeenImage>> ShowAsync(
        TrainedModel model, Table table, int[] rows, ImmutableArray<string> folders, CancellationToken cancel) =>
        AskAsync(model, table, rows, folders,
            (trainer, weights) => trainer.ShowAsync(weights, Enumerable.Range(0, rows.Length), cancel), cancel);

    // Starts the program with these rows as its held-out patients.
    private static async Task<T> AskAsync<T>(
        TrainedModel model, Table table, int[] rows, ImmutableArray<string> folders,
        Func<ProgramTrainer, ReadOnlyMemory<byte>, Task<T>> ask, CancellationToken cancel)
    {
        table = WithTarget(table, model.Preparation.Target.Column);
        // The program needs a patient to train on. Only its predictions are used.
        int[] patients = [.. Enumerable.Range(0, rows.Length)];
        var folder = new PatientFolder(
            new Records(table, rows[..1], [0]), new Records(table, rows, patients), SourceOf(folders));
        var job = new JobPlan(
            model.Job, Seed: 1, Patients: 1, model.Model,
            new TrainingPlan(Algorithm.FedAvg, Rounds: 1, LocalSteps: 1, LearningRate: 1e-4, BatchSize: 1, L2: 0),
            new CohortRules(1, 1, TimeSpan.FromDays(1), [], 0, 1),
            new SecureAggregationPlan(false, RingBits: 64, Range: 8, WeightCap: 1, TimeSpan.FromMinutes(1)),
            new PrivacyPlan(PrivacyMode.Off), new EvaluationPlan(1, Metric.Auroc));
        var work = Directory.CreateTempSubdirectory("fedactors-predict-");
        try
        {
            await using var trainer =
                new ProgramTrainer(ImagePrograms.Torch("model.json"), folder, work.FullName, _ => { });
            return (await trainer.PrepareAsync(job, cancel)).Fault is { } fault
                ? throw new FaultException(fault)
                : await ask(trainer, model.Weights.ParameterBytes());
        }
        finally
        {
            work.Delete(recursive: true);
        }
    }

    private static PatientSource SourceOf(ImmutableArray<string> folders) =>
        new("", "the new patients") { Folders = folders, MayQuote = true };

    // The program expects an outcome. New patients have none.
    private static Table WithTarget(Table table, string target) => table with
    {
        Columns = [.. table.Columns.Where(column => !PatientRoles.IsRole(column.Name)
            && !string.Equals(column.Name, target, StringComparison.OrdinalIgnoreCase)),
            new Column(target, new double[table.Rows])],
    };
}
