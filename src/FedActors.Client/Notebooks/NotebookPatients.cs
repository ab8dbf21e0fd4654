using System.Globalization;
using System.Runtime.InteropServices;
using FedActors.Client.Connection;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Datasets.Drafting;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports.Comparisons;
using FedActors.Tables.Inputs;

namespace FedActors.Client.Notebooks;

/// <summary>Generates mock patients, and applies and adapts models, on behalf of the Python and R packages.</summary>
public static class NotebookPatients
{
    /// <summary>The patients of <see cref="MockPatients"/>. A code for a missing value is a missing value.</summary>
    public static List<NotebookColumn> CreateMock(
        DataDictionary dictionary, int patients, string[] hospitals, params IReadOnlyList<DatasetProfile> profiles)
    {
        var lines = MockPatients.GenerateRows(dictionary, patients, hospitals, profiles).ToList();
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
    /// A model of classes or labels gives the probability of each, in a column such as <c>p:AML</c>. A Cox model
    /// gives the risk until each of its times, in a column such as <c>p:60</c>. A network that segments gives
    /// only <c>mask</c> and <c>grid</c>.</summary>
    /// <param name="request">Its folder holds a result.</param>
    /// <exception cref="FaultException">FA-4008: the result predicts nothing. Or the patients do not fit it.
    /// </exception>
    public static async Task<List<NotebookColumn>> PredictAsync(
        NotebookRequest request, ProgressLog progress, CancellationToken cancellationToken)
    {
        var folder = request.Folder;
        var frame = request.RequireFrame();
        var model = ReadModel(folder, ResultFolder.ReadModel);
        // An adapted model has no result.
        var file = Path.Combine(folder, "result.json");
        var result = model.ContainsPatientData ? null : JobResult.Parse(File.ReadAllBytes(file));
        if (model.Metadata.Script is not null)
        {
            var predictions = await new ScriptPredictor(request, model, result!.Hospitals)
                .PredictAsync(cancellationToken);
            return [.. ListColumns(model.Metadata, predictions)];
        }
        var patients = new TablePredictor(model, frame.ToSource(), [], readsTarget: false, cancellationToken);
        // The notebook has already shown a regression's warnings. Every Cox model is treated as a regression, because
        // users of R and Python expect a relative hazard from it.
        var isRegression = result is { WeightsSha256: null } || model.Metadata.Outcome == OutcomeKind.Survival;
        foreach (var note in isRegression ? patients.RowNotes : patients.Notes)
            progress.Note(note);
        if (patients.Network?.Masks is [_, ..] masks)
            return [new("mask", [.. masks.Select(ToBytes)]), new("grid", [.. masks.Select(mask => mask?.Grid)])];
        if (model.Metadata.Outcome == OutcomeKind.Class)
            return [.. ListColumns(model.Metadata, patients.RawOutputs)];
        var response = new NotebookColumn("response", patients.ListPredictions());
        if (!isRegression)
            return [response];
        var link = model.PredictLink(patients.Table);
        if (model.Metadata.Outcome == OutcomeKind.Survival)
            response =
                new NotebookColumn("response", [.. link.Select(object (linearPredictor) => Math.Exp(linearPredictor))]);
        return [new("link", [.. link.Cast<object>()]), response, .. patients.Risks.Select(ToColumn)];
    }

    /// <summary>Adapts the model of the request's folder to its data frame.</summary>
    /// <returns>The new folder, and the content of its <c>adaptation.json</c>.</returns>
    /// <exception cref="FaultException">The model cannot be adapted, or the patients do not fit it.</exception>
    public static object Adapt(NotebookRequest request, ProgressLog progress, CancellationToken cancellationToken)
    {
        var frame = request.RequireFrame();
        var model = ReadModel(request.Folder, AdaptationFolder.ReadModel);
        // Each model and table get a folder of their own, so that a second call never changes the first one's model.
        var content = new CanonicalWriter("FA/adapted/v1").Text(model.Sha256).Digest(frame.Hash()).ToDigest();
        var path = request.Out ?? ContentBasedName.Write($"{request.Folder}-adapted", content);
        var folder = new AdaptationFolder(path, request.Force);
        var patients = new TablePredictor(model, frame.ToSource(), [], readsTarget: true, cancellationToken);
        var summary = folder.Adapt(model, patients, request.Participant);
        foreach (var note in patients.RowNotes.Concat(summary.Notes))
            progress.Note(note);
        var advice = AdaptationText.Recommend(summary);
        return new { Folder = path, Json = AdaptationFolder.Describe(summary), Text = $"{advice}\n{summary.Warning}" };
    }

    private static byte[]? ToBytes(PredictedMask? mask) =>
        mask is null ? null : MemoryMarshal.AsBytes(mask.Probabilities.AsSpan()).ToArray();

    private static NotebookColumn ToColumn(RisksUntil risks) =>
        new($"p:{NumberText.Of(risks.Time)}", [.. risks.Risks.Cast<object>()]);

    private static IEnumerable<NotebookColumn> ListColumns(ModelMetadata model, double[] predictions)
    {
        if (model.Outcome != OutcomeKind.Labels)
            yield return new NotebookColumn("response", TablePredictor.ToPredictionCells(model, predictions));
        foreach (var (k, name) in model.Classes.Index())
        {
            var probabilities = predictions.Chunk(model.Classes.Length)
                .Select(object (rowProbabilities) => rowProbabilities[k]);
            yield return new NotebookColumn($"p:{name}", [.. probabilities]);
        }
    }

    private static object? ReadCell(string cell, DeclaredColumn? column)
    {
        if (cell.Length == 0 || column?.Missing.Contains(cell) == true)
            return null;
        var isNumber = column?.Type is ColumnType.Number or ColumnType.Boolean;
        return isNumber ? double.Parse(cell, CultureInfo.InvariantCulture) : cell;
    }

    private static TrainedModel ReadModel(string folder, Func<string, TrainedModel> read)
    {
        if (Directory.Exists(folder))
            return read(folder);
        throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
            "The result's folder no longer exists.", folder, "Repeat the call that produced the result."));
    }
}
