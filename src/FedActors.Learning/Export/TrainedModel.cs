using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Export;

/// <summary>
/// A trained model with everything that a prediction needs: the preparation of the columns, the weights, and the scale
/// or the baseline of the target.
/// </summary>
/// <param name="Job">The name of the job.</param>
/// <param name="Weights">In the order and the number type of the model's layout.</param>
/// <param name="Sha256">The <see cref="ModelHash"/>, as text.</param>
public sealed record TrainedModel(string Job, ModelPlan Model, GlobalModel Weights, string Sha256)
{
    private const string Schema = "fedactors.model/3";
    private const string WeightsFile = "model.safetensors";

    // The weights of a larger model, of a network and of a script are only in model.safetensors.
    private const int MaxWeightsInJson = 100_000;

    private static readonly JsonSerializerOptions Json = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>The <see cref="NetworkFile.Graph"/>; empty unless the model is a network.</summary>
    public ReadOnlyMemory<byte> Graph { get; init; }

    /// <summary>Null unless a Cox model predicts risks.</summary>
    public BaselineHazard? Baseline => Model.Baseline;

    /// <summary>The probability from which a case counts as positive; null if the model has no single
    /// probability.</summary>
    public double? Threshold { get; init; }

    /// <summary>The result's warnings about the model, such as FA-4030; null if there are none.</summary>
    public string? Warning { get; init; }

    /// <summary>Whether the model was fitted to one hospital's patients. No job accepts such a model.</summary>
    public bool ContainsPatientData { get; init; }

    /// <summary>How to derive the target, and a script's inputs, if they are variables.</summary>
    public StoredVariables Variables { get; init; } = StoredVariables.None;

    /// <summary>Why the model does not predict what its users expect; null if it does.</summary>
    public string? Caveat => Model.Outcome == OutcomeKind.Survival && Baseline is null
        ? "This model has no baseline hazard, so it predicts relative hazards. For risks, its job needs times within "
            + "the follow-up period, such as times = [365, 1825]."
        : null;

    /// <summary>Everything that a user of the model should read: the warning and the caveat.</summary>
    public IEnumerable<string> Notes => new[] { Warning, Caveat }.OfType<string>();

    public ModelMetadata Metadata => Model.ToMetadata();

    public ModelDesign Design => Model.Design;

    /// <summary>A copy of the weights as doubles. For a network, use <see cref="Weights"/>.</summary>
    public ImmutableArray<double> Parameters => [.. Weights.Parameters];

    /// <summary>The content of <c>model.json</c>.</summary>
    public byte[] ToJson()
    {
        var isScript = Model.Kind == ModelKind.Script;
        var file = new JsonObject
        {
            ["schema"] = Schema,
            ["job"] = Job,
            ["kind"] = EnumText.Of(Model.Kind),
            ["formula"] = Formula,
            ["preparation"] = isScript ? "" : "The inputs are the features of the design: the columns of R's "
                + "model.matrix, each as (value - centre) / scale. A design without a formula adds its inputs. Then "
                + "fill stands for a missing number, and an unknown level counts as missing.",
            ["inputs"] = new JsonArray([.. Model.Features.Select(feature => JsonValue.Create(feature))]),
            ["design"] = DesignJson.Write(Design),
            ["tensors"] = new JsonArray([.. Model.Layout.Tensors.Select(tensor => new JsonObject
            {
                ["name"] = tensor.Name,
                ["shape"] = new JsonArray([.. tensor.Shape.Select(size => JsonValue.Create(size))]),
                ["values"] = HasWeightsInJson(Model) ? ListValues(tensor) : null,
            })]),
            ["modelSha256"] = Sha256,
        };
        ModelJson.WriteKeysOfKind(Model, file);
        if (Model.IsNetwork)
            file["numbers"] = EnumText.Of(Model.Element);
        if (!Variables.Definitions.IsEmpty)
            file[StoredVariables.Key] = Variables.ToJson();
        if (Threshold is { } threshold)
            file["threshold"] = threshold;
        if (Warning is not null)
            file["warning"] = Warning;
        if (ContainsPatientData)
            file[PatientDataMark.Key] = true;
        return JsonSerializer.SerializeToUtf8Bytes(file, Json);
    }

    /// <summary>Reads a <c>model.json</c>.</summary>
    /// <param name="path">The file, or the folder of a run.</param>
    /// <exception cref="FaultException">FA-4008: there is no such file, or it is damaged.</exception>
    public static TrainedModel Read(string path)
    {
        var file = Directory.Exists(path) ? Path.Combine(path, "model.json") : path;
        var model = Read(() => JsonNode.Parse(File.ReadAllBytes(file))!, file);
        if ($"{ModelHash.Compute(model.Model, model.Weights.As(model.Model.Layout).ParametersHash)}" == model.Sha256)
            return model;
        throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
            "The model's inputs, target or weights have changed since its job ended: they no longer "
                + "match its modelSha256.",
            file, "Export the job's result again."));
    }

    /// <summary>The model of a job's result.</summary>
    /// <exception cref="FaultException">FA-4008: the weights do not fit the result.</exception>
    public static TrainedModel Read(JobResult result, GlobalModel weights)
    {
        var json = result.Model!.DeepClone();
        json["schema"] = Schema;
        json["job"] = result.Job;
        json["modelSha256"] = result.ModelSha256;
        // A warning about the evaluation of a model says nothing about its predictions.
        string[] evaluationCodes = [AnalysisFaults.MetricsTooGood.Code(), AnalysisFaults.NotEvaluated.Code()];
        var model = Read(() => json, file: "", weights) with { Variables = StoredVariables.Of(result) };
        var warnings = result.Warnings.RemoveAll(warning => evaluationCodes.Contains(warning.Code));
        return warnings.IsEmpty ? model : model with { Warning = string.Join(' ', warnings) };
    }

    /// <summary>What a result says about its model.</summary>
    /// <param name="result">Has a <see cref="JobResult.Model"/>.</param>
    public static ModelPlan ReadPlan(JobResult result) => ModelJson.Read(result.Model!);

    private static TrainedModel Read(Func<JsonNode> parse, string file, GlobalModel? weights = null)
    {
        try
        {
            var json = parse();
            if ((string?)json["schema"] != Schema)
                throw new FormatException();
            var model = ModelJson.Read(json);
            var saved = weights is null && !HasWeightsInJson(model) ? ReadAdjacentWeightsFile(file, model) : null;
            if (saved is not null && !model.IsBuiltIn)
                model = model with { Tensors = saved.Layout.Lines, Element = saved.Layout.Element };
            weights ??= saved?.Weights ?? ReadValues(json, model);
            var trained = new TrainedModel((string)json["job"]!, model, weights, (string)json["modelSha256"]!)
            {
                Graph = saved?.Graph ?? default,
                Threshold = (double?)json["threshold"] ?? model.Design.Target.Share,
                Warning = (string?)json["warning"],
                ContainsPatientData = (bool?)json[PatientDataMark.Key] == true,
                Variables = StoredVariables.Read(json[StoredVariables.Key]),
            };
            var matchesLayout = weights.Length == model.Layout.Length && weights.Element == model.Layout.Element;
            return matchesLayout ? trained : throw new FormatException();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or FormatException
            or NullReferenceException or InvalidOperationException or ArgumentException)
        {
            throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
                File.Exists(file) ? "This version finds no model in the file." : "There is no trained model.", file,
                "Specify the result folder that a researcher exported or a simulation wrote, such as out/stroke. If it "
                    + "comes from an older version, run the job again."));
        }
    }

    private static bool HasWeightsInJson(ModelPlan model) =>
        model.IsBuiltIn && model.Layout.Length <= MaxWeightsInJson;

    private JsonArray ListValues(ModelTensor tensor)
    {
        var values = Weights.Parameters.Slice(tensor.Offset, tensor.Length).ToArray();
        return new JsonArray([.. values.Select(value => JsonValue.Create(value))]);
    }

    private static GlobalModel ReadValues(JsonNode json, ModelPlan model)
    {
        double[] values = [.. json["tensors"]!.AsArray().SelectMany(tensor => ReadArray<double>(tensor!["values"]))];
        return GlobalModel.Of(values, element: model.Layout.Element);
    }

    private static SavedWeights ReadAdjacentWeightsFile(string file, ModelPlan model)
    {
        using var stream = File.OpenRead(Path.Combine(Path.GetDirectoryName(Path.GetFullPath(file))!, WeightsFile));
        return SavedWeights.Read(stream, model.Network);
    }

    private static IEnumerable<T> ReadArray<T>(JsonNode? array) =>
        array?.AsArray().Select(value => value!.GetValue<T>()) ?? [];

    /// <summary>Returns the table with its values spelled as in training: m as M, 1.0 as 1, yes as 1. Declared
    /// missing-value codes become missing.</summary>
    public Table NormalizeValues(Table table)
    {
        var inputs = Design.Columns.ToDictionary(input => input.Name, StringComparer.OrdinalIgnoreCase);
        return table with { Columns = [.. table.Columns.Select(Translate)] };

        Column Translate(Column column)
        {
            if (!inputs.TryGetValue(column.Name, out var input))
                return column;
            if (column.IsText)
                return column.MapValues(word => input.Missing.Contains(word) ? null : NormalizeValue(input, word));
            var isMissingCode = MissingCodes.FindMissingValues(column, input.Missing);
            var numbers = Enumerable.Range(0, table.Rows)
                .Select(row => isMissingCode(row) ? double.NaN : column.Number(row));
            return input.Missing.IsEmpty ? column : new Column(column.Name, [.. numbers]);
        }
    }

    private static string? NormalizeValue(DeclaredColumn input, string word)
    {
        if (input.Type == ColumnType.Number && ColumnChecks.IsMissingAmongNumbers(word))
            return null;
        var unknown = ColumnChecks.IsMissingMark(word) ? null : word;
        if (input.Type != ColumnType.Category)
            return Table.ParseBoolean(word) switch { 1 => "1", 0 => "0", _ => unknown };
        if (input.Values.Contains(word))
            return word;
        string[] similar = [.. input.Values.Where(value => LetterCase.Fold(value) == LetterCase.Fold(word)
            || value == word + ".0" || value + ".0" == word)];
        return similar is [var known] ? known : unknown;
    }

    /// <summary>
    /// The prediction for each row of a table: the probability, the number, or the relative hazard.
    /// For classes, the probability of each class, row after row. With a baseline, the risk until each of its times.
    /// </summary>
    /// <exception cref="FaultException">FA-4010: the table lacks a column that the model needs. FA-4050: only a script
    /// can apply this model.</exception>
    /// <param name="network">Computes the predictions of a network for some records; null for any other model.</param>
    public double[] Predict(Table table, Func<PatientRecords, double[]>? network = null)
    {
        var predictions =
            PredictCompleteRows(table, network ?? (records => ComputePredictions(ModelCatalog.Create(Model), records)));
        return Model.Outcome switch
        {
            OutcomeKind.Survival when Baseline is { } baseline => [.. predictions.SelectMany(baseline.PredictRisks)],
            OutcomeKind.Survival => Array.ConvertAll(predictions, Math.Exp),
            OutcomeKind.Real when Design.Target.HasLogLink => Array.ConvertAll(predictions, Math.Exp),
            OutcomeKind.Real => Array.ConvertAll(predictions, z => Design.Target.Centre!.Value + Model.Unit * z),
            _ => predictions,
        };
    }

    /// <summary>The linear predictor of each row, for a regression without classes, or any Cox model.</summary>
    /// <inheritdoc cref="Predict" path="/exception"/>
    public double[] PredictLink(Table table)
    {
        var withoutLink = Model.Outcome == OutcomeKind.Binary ? OutcomeKind.Real : Model.Outcome;
        var linearPredictors =
            PredictCompleteRows(
                table, records => ComputePredictions(new LinearModel(withoutLink, Model.Features.Length), records));
        var centre = Model.Outcome == OutcomeKind.Survival ? Design.PredictAtCentres(Parameters) : 0;
        return Array.ConvertAll(linearPredictors, linearPredictor => centre + linearPredictor);
    }

    private double[] ComputePredictions(IModel model, PatientRecords records)
    {
        var predictions = new double[records.Rows.Length * Model.Layout.Outputs];
        model.Predict(Weights.Parameters, Design.TabulateInputs(records), predictions);
        return predictions;
    }

    // A row that lacks a value of a formula gets NaN.
    private double[] PredictCompleteRows(Table table, Func<PatientRecords, double[]> compute)
    {
        if (Model.Kind == ModelKind.Script)
            throw new FaultException(new Fault(
                AnalysisFaults.ScriptCannotStart, "Only its script can apply this model.",
                "model.json", "Load model.safetensors in that script."));
        var images = Model.Network?.Images.Select(image => image.Column) ?? [];
        if (TableRules.FindMissing(Design.Columns.Select(input => input.Name).Concat(images), table) is { } missing)
            throw new FaultException(missing);
        if (TableRules.FindMismatch(Design.Columns, new TargetPlan(), table) is { } mismatch)
            throw new FaultException(mismatch with
            {
                Where = "the new patients",
                Fix = "If the job's query converts the column, do the same with --query. 'fedactors data describe' "
                    + "shows the values. Write yes and no as 1 and 0. Specify what a comma means: "
                    + "read_csv('FILE', decimal_separator = ','), or read_csv('FILE', thousands = ',').",
            });
        int[] rows = [.. Enumerable.Range(0, table.Rows)];
        RequireKnownHospitals(table, rows);
        var records = Design.Matrix.Predictable.Keep(new PatientRecords(table, rows, rows));
        var outputs = Model.Layout.Outputs;
        double[] predictions = [.. Enumerable.Repeat(double.NaN, table.Rows * outputs)];
        foreach (var (row, rowPredictions) in records.Rows.Zip(compute(records).Chunk(outputs)))
            rowPredictions.CopyTo(predictions, row * outputs);
        return predictions;
    }

    // Refuses rows from hospitals that the model was not trained on. Treating them like the reference level, as other
    // unknown levels are, would give an arbitrary baseline risk.
    private void RequireKnownHospitals(Table table, int[] rows)
    {
        var input = Design.Columns.FirstOrDefault(column => StudyPlan.IsHospital(column.Name));
        if (!Design.FillsMissing || input is null)
            return;
        var known = Design.ListValues(input);
        var levels = table.Find(input.Name)!.ReadLevels(known);
        var unknown = rows.Select(levels.ReadRow).Count(level => !(level >= 0));
        if (unknown > 0)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                Invariant($"The model has a term for each of its hospitals, and {unknown:#,0} rows match none of ")
                    + "them.",
                "the new patients", $"Provide only patients from: {string.Join(", ", known)}. For other hospitals, "
                    + "train without the input hospital."));
    }

    /// <summary>Writes <c>model.safetensors</c>, in the model's own number type.</summary>
    public void WriteSafetensors(Stream file)
    {
        file.Write(Model.IsNetwork ? Graph.Span : CreateSafetensorsHeader());
        file.Write(Weights.ParameterBytes().Span);
    }

    /// <summary>The bytes of <c>model.safetensors</c> before its numbers. A network has its graph there.</summary>
    public byte[] CreateSafetensorsHeader()
    {
        List<(string, string)> metadata =
            [("format", Schema), ("job", Job), ("kind", EnumText.Of(Model.Kind)), ("modelSha256", Sha256)];
        if (ContainsPatientData)
            metadata.Add((PatientDataMark.Key, "true"));
        return Safetensors.CreateHeader(Model.Layout, metadata);
    }

    private string Formula => Model.Kind switch
    {
        ModelKind.Script => "the job's script knows what the tensors in model.safetensors mean",
        ModelKind.Torch => "model.safetensors has the graph of the network, and its state_dict",
        _ => ModelCatalog.Create(Model).Formula + (Design.Target.HasLogLink ? "; the prediction is exp(number)" : ""),
    };
}
