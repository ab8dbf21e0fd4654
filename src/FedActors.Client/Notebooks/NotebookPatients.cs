using System.Globalization;
using FedActors.Client.Connection;
using FedActors.Client.Results;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Data.Drafting;
using FedActors.Data.Queries;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Regression;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Client.Notebooks;

/// <summary>Makes up patients for Python and R, and predicts for theirs.</summary>
public static class NotebookPatients
{
    /// <summary>The patients of <see cref="MockPatients"/>. A code for a missing value is a missing value.</summary>
    public static List<NotebookColumn> MakeUp(DataDictionary dictionary, int patients, string[] hospitals)
    {
        var lines = MockPatients.MakeLines(dictionary, patients, hospitals).ToList();
        return [.. lines[0].Select((name, k) => Convert(name, lines.Skip(1).Select(line => line[k])))];

        NotebookColumn Convert(string name, IEnumerable<string> cells)
        {
            var column = dictionary.Find(name);
            return new NotebookColumn(name, [.. cells.Select(cell => ReadCell(cell, column))])
            {
                Values = column?.Type == ColumnType.Category ? column.Values : null,
                Label = column?.Label is { Length: > 0 } label ? label : null,
            };
        }
    }

    /// <summary>The column <c>response</c>, with one prediction for each row. A regression also gives <c>link</c>.
    /// A model of classes or labels gives the probability of each, in a column such as <c>p:AML</c>.</summary>
    /// <param name="request">Its folder holds a result.</param>
    /// <exception cref="FaultException">FA-4008: the result predicts nothing. Or the patients do not fit it.
    /// </exception>
    public static async Task<List<NotebookColumn>> PredictAsync(
        NotebookRequest request, ProgressLog progress, CancellationToken cancel)
    {
        var folder = request.Folder;
        var frame = request.RequireFrame();
        var file = Path.Combine(folder, "result.json");
        if (!File.Exists(file))
            throw Refuse("The result's folder is gone.", folder, "Repeat the call that gave the result.");
        var result = JobResult.Parse(File.ReadAllBytes(file));
        if (result.Predictor is { } predictor)
            return Predict(predictor, KeptVariables.Of(result), frame, progress);
        if (result.WeightsSha256 is null)
            throw Refuse("This result predicts nothing for new patients.", folder,
                "A training predicts. So does a gaussian, binomial, count or Cox regression that has converged and "
                    + "shows all its coefficients. It has no random intercept, and only a Cox model may have "
                    + "strata(hospital).");
        var model = TrainedModel.Read(folder);
        if (model.Facts.Program is not null)
        {
            var numbers = await new ProgramPredictor(request, model, result.Hospitals).PredictAsync(cancel);
            return [.. ListColumns(model.Facts, numbers)];
        }
        var patients = new NewPatients(model, frame.ToSource(), [], readsTarget: false, cancel);
        foreach (var note in patients.Notes)
            progress.Note(note);
        return [.. ListColumns(model.Facts, patients.Numbers)];
    }

    private static IEnumerable<NotebookColumn> ListColumns(ModelFacts model, double[] numbers)
    {
        if (model.Outcome != OutcomeKind.Labels)
            yield return new NotebookColumn("response", NewPatients.ListAnswers(model, numbers));
        foreach (var (k, name) in model.Classes.Index())
        {
            var probabilities = numbers.Chunk(model.Classes.Length).Select(object (own) => own[k]);
            yield return new NotebookColumn($"p:{name}", [.. probabilities]);
        }
    }

    private static List<NotebookColumn> Predict(
        LinearPredictor predictor, KeptVariables variables, DataFrame frame, ProgressLog progress)
    {
        var needed = predictor.ListNeeded(variables);
        var table = frame.ToTable();
        table = table with { Columns = table.Columns.RemoveAll(column => !IsRead(column.Name)) };
        if (TableRules.FindMissing(needed.Entries.Select(column => column.Name), table) is { } missing)
            throw new FaultException(missing with { Where = "the new patients", Fix = "Add it to the data frame." });

        table = NewPatients.CheckWithoutRanges(table, needed, frame.ToSource());
        foreach (var note in table.Notes)
            progress.Note(note);
        var (link, response) = predictor.Predict(table, variables);
        return [new("link", [.. link.Cast<object>()]), new("response", [.. response.Cast<object>()])];

        bool IsRead(string column) => needed.Find(column) is not null || EncodedColumns.IsMark(column);
    }

    private static object? ReadCell(string cell, DeclaredColumn? column)
    {
        if (column?.Missing.Contains(cell) == true)
            return null;
        var isNumber = column?.Type is ColumnType.Number or ColumnType.Boolean;
        return isNumber ? double.Parse(cell, CultureInfo.InvariantCulture) : cell;
    }

    private static FaultException Refuse(string what, string folder, string fix) =>
        new(new Fault(JobFaults.NoModelToStartFrom, what, folder, fix));
}
