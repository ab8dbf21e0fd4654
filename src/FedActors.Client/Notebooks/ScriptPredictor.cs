//  Predictions of a model that a script has trained
//      Only the script can apply its weights. It gets an ordinary test, in which all new patients are held out.
//  Outcomes: a test needs them, so each row gets a random one. The script sends them back with its predictions, and
//            so they show whether it has kept the order of the rows.

using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Datasets.Queries;
using FedActors.Datasets.Sections;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Export;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using FedActors.Runners.Patients;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts;
using FedActors.Runners.Scripts.Folders;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Client.Notebooks;

/// <summary>Lets a job's script apply its trained model to a data frame, on this machine.</summary>
/// <param name="request">Has the job, the folder of its result, and the new patients.</param>
/// <param name="hospitals">Those of the job, because its filter or its subgroups may name them.</param>
internal sealed class ScriptPredictor(NotebookRequest request, TrainedModel model, IEnumerable<string> hospitals)
{
    private const string LoadYourself = "Alternatively, load model.safetensors in your script.";

    private TargetPlan Target => model.Design.Target;

    /// <returns>As <see cref="TrainedModel.Predict"/>.</returns>
    /// <exception cref="FaultException">FA-4050: the job names no script, or that gives no predictions. Or the script
    /// fails, or the patients do not fit the job.</exception>
    public async Task<double[]> PredictAsync(CancellationToken cancellationToken)
    {
        if (model.Metadata.Outcome == OutcomeKind.Nothing)
            throw Refuse("The job has no target, so its script sends no predictions.", "Specify a target.");
        var file = request.Job is null ? null : request.ReadJob().Rename(model.Job).Open(request.ReadDefinitions());
        if (file is not { RunsScript: true })
            throw Refuse("Only its script can apply this model, and no job specifies that script.",
                "Train the model again.");
        var run = file.Check(AddDictionary(file.Read()), hospitals);
        var job = TrainableModel.Find(run.Model)!.WithDesign(model.Design).Weights;
        var source = request.RequireFrame().ToSource();
        var patients = ReadPatients(run, job.WithheldColumns, source);

        var scratch = Directory.CreateTempSubdirectory("fedactors-");
        try
        {
            var folder = new PatientFolder(patients, patients, source);
            if (folder.Files.CheckMissing() is { } missing)
                throw new FaultException(missing);
            await using var trainer =
                new ScriptTrainer(file.CreateScriptWorkspace(scratch.FullName, log: _ => { }), folder);
            if ((await trainer.PrepareAsync(job, cancellationToken)).Fault is { } fault)
                throw new FaultException(fault);
            return ReadPredictions(
                await trainer.PredictAsync(model.Weights.ParameterBytes(), cancellationToken), patients.Count);
        }
        finally
        {
            UntrustedFiles.DeleteFolder(scratch.FullName);
        }
    }

    private FaultException Refuse(string what, string fix) =>
        new(new Fault(AnalysisFaults.ScriptCannotStart, what, request.Folder, $"{fix} {LoadYourself}"));

    // A simulation writes the dictionary that it ran with.
    private JobContext AddDictionary(JobContext job)
    {
        var file = Path.Combine(request.Folder, DictionaryFile.DefaultName);
        if (File.Exists(file))
        {
            var entries = DictionaryFile.Read(file, DictionarySection.Read).Entries;
            return job with { Settings = job.Settings with { Dictionary = entries } };
        }
        if (job.Dictionary.IsEmpty)
            throw Refuse("The script's input columns are unknown.",
                $"Save the dataset's dictionary as {DictionaryFile.DefaultName} in this folder.");
        return job;
    }

    // A new patient may lie outside the range of the training, and need not pass the job's filter.
    private PatientRecords ReadPatients(AnalysisRun run, IEnumerable<string> withheld, PatientSource source)
    {
        var inputs = model.Design.Inputs;
        var sources = model.Variables.ListSources(inputs).Entries.Select(column => column.Name);
        var listed = inputs.Concat(sources).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var unread = Target.Columns.Concat(withheld).ToHashSet(StringComparer.OrdinalIgnoreCase);
        if (!listed.Contains(StudyPlan.HospitalColumn))
            unread.Add(StudyPlan.HospitalColumn);
        var takesAll = model.Design.Listed.TakesAllColumns;
        var needed = new DataDictionary(JobColumns.ListUsed(run).Entries
            .Where(column => !unread.Contains(column.Name))
            .Where(declaredColumn =>
                takesAll || declaredColumn.Type == ColumnType.File || listed.Contains(declaredColumn.Name))
            .Select(column => column with { Minimum = null, Maximum = null }));

        var table = new DictionaryCheck(source.Frame!.ToTable(), source).Apply(needed).Keep(needed);
        var random = new SplitMix64(1);
        var outcomes = Target.Columns.Select(column => DrawOutcomes(column, table.Rows, random));
        table = table with { Columns = [.. table.Columns, .. model.Variables.Compute(inputs, table), .. outcomes] };
        int[] rows = [.. Enumerable.Range(0, table.Rows)];
        return new PatientRecords(table, rows, rows);
    }

    private Column DrawOutcomes(string name, int rows, SplitMix64 random)
    {
        double[] draws = [.. Enumerable.Range(0, rows).Select(_ => random.NextUniform())];
        if (model.Metadata.Outcome == OutcomeKind.Class)
        {
            var codes = Array.ConvertAll(draws, draw => (int)(draw * Target.Classes.Length));
            return new Column(name, codes, Target.Classes) { Declared = ColumnType.Category };
        }
        if (model.Metadata.Outcome == OutcomeKind.Real)
            return new Column(name, Array.ConvertAll(draws, Unscale));
        return new Column(name, Array.ConvertAll(draws, Math.Round));
    }

    private double[] ReadPredictions(Predictions test, int rows)
    {
        if (test.Truth.Rows != test.TableRows.Length)
            throw Refuse("The script sent no predictions.",
                "In round 0, the script must send a prediction and an outcome for each held-out row.");
        if (test.Match != OutcomeMatch.SameRows)
            throw Refuse("The script's outcomes do not match its rows, so predictions cannot be assigned to patients.",
                "In round 0, the script must keep the order of patients.csv.");
        double[] answers = [.. Enumerable.Repeat(double.NaN, rows * test.Outputs)];
        foreach (var (row, own) in test.TableRows.ToArray().Zip(test.Values.ToArray().Chunk(test.Outputs)))
            own.CopyTo(answers, row * test.Outputs);
        return model.Metadata.Outcome == OutcomeKind.Real ? Array.ConvertAll(answers, Unscale) : answers;
    }

    private double Unscale(double number) => (Target.Centre ?? 0) + (Target.Scale ?? 1) * number;
}
