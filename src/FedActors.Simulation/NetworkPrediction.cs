using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Tabular.Export;
using FedActors.Tabular.Programs;
using FedActors.Tabular.Tables;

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
        var source = new PatientSource("", "the new patients") { Folders = folders, MayQuote = true };
        var program = ImagePrograms.Torch("model.json");
        var unreadable = ImageCheck.Of(table, source, program, notes, cancel).RowsWithoutImage!;
        int[] rows = [.. Enumerable.Range(0, table.Rows).Except(unreadable)];
        var answers = Enumerable.Repeat(double.NaN, table.Rows).ToArray();
        var work = Directory.CreateTempSubdirectory("fedactors-predict-");
        try
        {
            var found = await PredictAsync(model, WithTarget(table, model.Preparation.Target.Column), rows, source,
                program, work.FullName, cancel);
            // With fewer answers, a patient would get the answer of another one.
            if (found.Length != rows.Length)
                throw new FaultException(new Fault(FaultNumber.DataFileMissing,
                    "Some images could be read at first, but not when the network needed them.", source.Where,
                    "Do not change the images while the command runs. Then try again."));
            for (var i = 0; i < rows.Length; i++)
                answers[rows[i]] = found[i];
            return answers;
        }
        finally
        {
            work.Delete(recursive: true);
        }
    }

    private static async Task<double[]> PredictAsync(
        TrainedModel model, Table table, int[] rows, PatientSource source, TrainerProgram program, string work,
        CancellationToken cancel)
    {
        // The program must have a patient to train on, although nobody needs what it learns.
        int[] patients = [.. Enumerable.Range(0, rows.Length)];
        var folder = new PatientFolder(new Records(table, rows[..1], [0]), new Records(table, rows, patients), source);
        var job = new JobPlan(
            model.Job, Seed: 1, Patients: 1, model.Model,
            new TrainingPlan(Algorithm.FedAvg, Rounds: 1, LocalSteps: 1, LearningRate: 1e-4, BatchSize: 1, L2: 0),
            new CohortPlan(1, 1, TimeSpan.FromDays(1), [], 0, 1),
            new SecureAggregationPlan(false, RingBits: 64, Range: 8, WeightCap: 1, TimeSpan.FromMinutes(1)),
            new PrivacyPlan(PrivacyMode.Off), new EvaluationPlan(1, Metric.Auroc));
        await using var trainer = new ProgramTrainer(program, folder, work, _ => { });
        if ((await trainer.PrepareAsync(job, cancel)).Fault is { } fault)
            throw new FaultException(fault);
        var weights = new byte[model.Model.Element.Size() * model.Parameters.Length];
        model.Model.Element.Write(model.Parameters.AsSpan(), weights);
        return (await trainer.PredictAsync(weights, cancel)).Answers.ToArray();
    }

    // The program expects an outcome. New patients have none.
    private static Table WithTarget(Table table, string target) => table with
    {
        Columns = [.. table.Columns.Where(column => !PatientRoles.IsRole(column.Name)
            && !string.Equals(column.Name, target, StringComparison.OrdinalIgnoreCase)),
            new Column(target, new double[table.Rows])],
    };
}
