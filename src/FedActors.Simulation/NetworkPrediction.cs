using System.Collections.Immutable;
using System.Text.RegularExpressions;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Tabular.Export;
using FedActors.Tabular.Programs;
using FedActors.Tabular.Tables;

namespace FedActors.Simulation;

/// <summary>Applies a trained network to new images. The program <c>fedactors-torch</c> does the work.</summary>
public static partial class NetworkPrediction
{
    private const string Files = "file";

    // A line of the program's log.
    [GeneratedRegex(@"Left out: '(?<file>.*)': ", RegexOptions.Multiline)]
    private static partial Regex LeftOut();

    /// <param name="table">Its column <c>file</c> names the images.</param>
    /// <param name="folders">Where the images are.</param>
    /// <param name="notes">Receives a sentence if images are missing or damaged.</param>
    /// <returns>The probability for each row. NaN if its image cannot be read.</returns>
    /// <exception cref="FaultException">The program or the column is missing, or the program failed.</exception>
    public static async Task<double[]> PredictAsync(
        TrainedModel model, Table table, ImmutableArray<string> folders, ICollection<string> notes,
        CancellationToken cancel)
    {
        if (table.Find(Files) is not { IsText: true } names)
            throw new FaultException(new Fault(
                FaultNumber.UnknownColumn, "The table has no column 'file' with the names of images.",
                "the new patients", "Rename the column: --query \"SELECT *, image AS file FROM 'FILE'\"."));
        int[] rows = [.. Enumerable.Range(0, table.Rows)
            .Where(row => names.Text(row) is { } name
                && folders.Any(folder => File.Exists(Path.Combine(folder, name))))];
        var answers = Enumerable.Repeat(double.NaN, table.Rows).ToArray();
        var unread = new HashSet<string>();
        if (rows.Length > 0)
        {
            var work = Directory.CreateTempSubdirectory("fedactors-predict-");
            try
            {
                var found = await PredictAsync(model, WithTarget(table, model.Preparation.Target.Column), rows, folders,
                    work.FullName, cancel);
                foreach (var log in work.EnumerateFiles(ProgramProcess.LogFile, SearchOption.AllDirectories))
                    unread.UnionWith(LeftOut().Matches(await File.ReadAllTextAsync(log.FullName, cancel))
                        .Select(one => one.Groups["file"].Value));
                for (var i = 0; i < rows.Length; i++)
                    answers[rows[i]] = unread.Contains(names.Text(rows[i])!) ? double.NaN : found[i];
            }
            finally
            {
                work.Delete(recursive: true);
            }
        }
        var without = answers.Count(double.IsNaN);
        if (without > 0)
            notes.Add($"{without:#,0} rows have no prediction, because their image does not exist or cannot be read"
                + (unread.Count > 0 ? $", for example '{unread.Min()}'." : "."));
        return answers;
    }

    private static async Task<double[]> PredictAsync(
        TrainedModel model, Table table, int[] rows, ImmutableArray<string> folders, string work,
        CancellationToken cancel)
    {
        // The program must have a patient to train on, although nobody needs what it learns.
        int[] patients = [.. Enumerable.Range(0, rows.Length)];
        var folder = new PatientFolder(new Records(table, rows[..1], [0]), new Records(table, rows, patients),
            new PatientSource("", "the new patients") { Folders = folders, MayQuote = true });
        var job = new JobPlan(
            model.Job, Seed: 1, Patients: 1, model.Model,
            new TrainingPlan(Algorithm.FedAvg, Rounds: 1, LocalSteps: 1, LearningRate: 1e-4, BatchSize: 1, L2: 0),
            new CohortPlan(1, 1, TimeSpan.FromDays(1), [], 0, 1),
            new SecureAggregationPlan(false, RingBits: 64, Range: 8, WeightCap: 1, TimeSpan.FromMinutes(1)),
            new PrivacyPlan(PrivacyMode.Off), new EvaluationPlan(1, Metric.Auroc));
        await using var trainer = new ProgramTrainer(NetworkProgram.Find("model.json"), folder, work, _ => { });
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
