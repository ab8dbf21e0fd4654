using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Core.Results;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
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
    private const string Schema = "fedactors.model/2";
    private const string WeightsFile = "model.safetensors";

    // The weights of a larger model, and of any model of a program, are only in model.safetensors.
    private const int MostWeightsInJson = 100_000;

    private static readonly JsonSerializerOptions Json = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Null for a model that predicts no time.</summary>
    public Baseline? Baseline { get; init; }

    /// <summary>The probability from which a case counts as positive; null if the model has no single
    /// probability.</summary>
    public double? Threshold { get; init; }

    /// <summary>The horizon that the job asked for; null if it left the choice open.</summary>
    public double? WantedHorizon { get; init; }

    /// <summary>The result's warnings about the model, such as FA-4030; null if there are none.</summary>
    public string? Warning { get; init; }

    /// <summary>How to derive the inputs and the target that are variables.</summary>
    public KeptVariables Variables { get; init; } = KeptVariables.None;

    /// <summary>Why the model does not predict what its users expect; null if it does.</summary>
    public string? Caveat
    {
        get
        {
            if (Model.Outcome == OutcomeKind.Survival && Baseline is null)
                return "This model has no baseline hazard, so it predicts relative hazards instead of risks. "
                    + "A job computes the baseline in its last rounds, unless it has noise.";
            if (WantedHorizon > Baseline?.Horizon)
                return Baseline.ExplainShorterHorizon(WantedHorizon.Value);
            return null;
        }
    }

    /// <summary>Everything that a user of the model should read: the warning and the caveat.</summary>
    public IEnumerable<string> Notes => new[] { Warning, Caveat }.OfType<string>();

    public ModelFacts Facts => Model.ToFacts();

    public ShortForm Form => Model.Form;

    /// <summary>A copy of the weights as doubles. For a network, use <see cref="Weights"/>.</summary>
    public ImmutableArray<double> Parameters => [.. Weights.Parameters];

    /// <summary>The content of <c>model.json</c>.</summary>
    public byte[] ToJson()
    {
        var isExternal = Model.Kind == ModelKind.External;
        var file = new JsonObject
        {
            ["schema"] = Schema,
            ["job"] = Job,
            ["kind"] = EnumText.Of(Model.Kind),
            ["formula"] = Formula,
            ["preparation"] = isExternal ? "" : "number: (value - centre) / scale, with fill for a missing value; "
                + "with transform log, of the logarithm. A value in missingCodes, or a number without a logarithm, "
                + "is missing. category: one input for each value but the first, "
                + "1 if the column has it, else 0. A value in joined stands for its members. With isIgnored, all "
                + "inputs of a column are 0; with ignoresMarker, the one that marks a missing value is. "
                + "The inputs stand in the order of the columns.",
            ["inputs"] = new JsonArray([.. Model.Features.Select(feature => JsonValue.Create(feature))]),
            ["columns"] = Form.WriteInputs(),
            ["target"] = Form.WriteTarget(),
            ["tensors"] = new JsonArray([.. Model.Layout.Tensors.Select(tensor => new JsonObject
            {
                ["name"] = tensor.Name,
                ["shape"] = new JsonArray([.. tensor.Shape.Select(size => JsonValue.Create(size))]),
                ["values"] = HasWeightsInJson(Model) ? ListValues(tensor) : null,
            })]),
            ["modelSha256"] = Sha256,
        };
        ModelJson.WriteKeysOfKind(Model, file);
        if (!Variables.Definitions.IsEmpty)
            file[KeptVariables.Key] = Variables.ToJson();
        if (Threshold is { } threshold)
            file["threshold"] = threshold;
        if (WantedHorizon is { } wanted)
            file["wantedHorizon"] = wanted;
        if (Warning is not null)
            file["warning"] = Warning;
        if (Baseline is { } baseline)
            file["baseline"] = baseline.ToJson();
        return JsonSerializer.SerializeToUtf8Bytes(file, Json);
    }

    /// <summary>Reads a <c>model.json</c>.</summary>
    /// <param name="path">The file, or the folder of a run.</param>
    /// <exception cref="FaultException">FA-4008: there is no such file, or it is damaged.</exception>
    public static TrainedModel Read(string path)
    {
        var file = Directory.Exists(path) ? Path.Combine(path, "model.json") : path;
        var model = Read(() => JsonNode.Parse(File.ReadAllBytes(file))!, file);
        if ($"{ModelHash.Of(model.Model, model.Weights.As(model.Model.Layout).ParametersHash)}" == model.Sha256)
            return model;
        throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
            "The model's inputs, target or weights have changed since its job ended: they do not have its modelSha256.",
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
        // A warning about the test of a model says nothing about its predictions.
        string[] aboutTests = [AnalysisFaults.MetricsTooGood.Code(), AnalysisFaults.NotEvaluated.Code()];
        var model = Read(() => json, file: "", weights) with { Variables = KeptVariables.Of(result) };
        var warnings = result.Warnings.RemoveAll(one => aboutTests.Contains(one.Code) || one.Text == model.Caveat);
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
            if (json["layout"] is null && model.Kind == ModelKind.External)
            {
                (var stored, weights) = ReadWeightsBeside(file);
                model = model with { Tensors = stored.Lines, Element = stored.Element };
            }
            weights ??= HasWeightsInJson(model) ? ReadValues(json, model) : ReadWeightsBeside(file).Weights;
            var trained = new TrainedModel((string)json["job"]!, model, weights, (string)json["modelSha256"]!)
            {
                Threshold = (double?)json["threshold"] ?? model.Form.Target.Share,
                WantedHorizon = (double?)json["wantedHorizon"],
                Warning = (string?)json["warning"],
                Variables = KeptVariables.Read(json[KeptVariables.Key]),
                Baseline = json["baseline"] is { } baseline
                    ? new Baseline([.. Numbers<double>(baseline["times"])],
                        [.. Numbers<double>(baseline["cumulativeHazard"])], (double)baseline["horizon"]!)
                    : null,
            };
            var fits = weights.Length == model.Layout.Length && weights.Element == model.Layout.Element;
            return fits ? trained : throw new FormatException();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or FormatException
            or NullReferenceException or InvalidOperationException or ArgumentException)
        {
            throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
                File.Exists(file) ? "The file is not a model of this version." : "There is no trained model.", file,
                "Give the folder of a finished run, for example out/breast-tumour. A run of an older version must be "
                    + "repeated."));
        }
    }

    private static bool HasWeightsInJson(ModelPlan model) =>
        model.Kind != ModelKind.External && model.Layout.Length <= MostWeightsInJson;

    private JsonArray ListValues(ModelTensor tensor)
    {
        var values = Weights.Parameters.Slice(tensor.Offset, tensor.Length).ToArray();
        return new JsonArray([.. values.Select(value => JsonValue.Create(value))]);
    }

    private static GlobalModel ReadValues(JsonNode json, ModelPlan model)
    {
        double[] values = [.. json["tensors"]!.AsArray().SelectMany(tensor => Numbers<double>(tensor!["values"]))];
        return GlobalModel.Of(values, element: model.Layout.Element);
    }

    private static (ModelLayout Layout, GlobalModel Weights) ReadWeightsBeside(string file)
    {
        using var stream = File.OpenRead(Path.Combine(Path.GetDirectoryName(Path.GetFullPath(file))!, WeightsFile));
        var (layout, bytes) = Safetensors.ReadAll(stream);
        return (layout, GlobalModel.Own(bytes, Digest.Of(bytes), layout.Length, layout.Element));
    }

    private static IEnumerable<T> Numbers<T>(JsonNode? array) =>
        array?.AsArray().Select(value => value!.GetValue<T>()) ?? [];

    /// <summary>The same table with values as the model knows them. Declared codes become missing. The query of the
    /// training may have written m for M, 1.0 for 1, or 1 for yes.</summary>
    public Table Known(Table table)
    {
        var inputs = Form.Inputs.ToDictionary(input => input.Column, StringComparer.OrdinalIgnoreCase);
        return table with { Columns = [.. table.Columns.Select(Translate)] };

        Column Translate(Column column)
        {
            if (!inputs.TryGetValue(column.Name, out var input))
                return column;
            if (column.IsText)
                return column.With(word => input.MissingCodes.Contains(word) ? null : KnownWord(input, word));
            var isGap = MissingCodes.FindGaps(column, input.MissingCodes);
            var numbers = Enumerable.Range(0, table.Rows).Select(row => isGap(row) ? double.NaN : column.Number(row));
            return input.MissingCodes.IsEmpty ? column : new Column(column.Name, [.. numbers]);
        }
    }

    private static string KnownWord(InputPlan input, string word)
    {
        if (input.Kind != ColumnKind.Category)
            return Table.AnswerOf(word) switch { 1 => "1", 0 => "0", _ => word };
        if (input.Words.Contains(word))
            return word;
        string[] similar = [.. input.Words.Where(value => value.Equals(word, StringComparison.OrdinalIgnoreCase)
            || value == word + ".0" || value + ".0" == word)];
        return similar is [var known] ? known : word;
    }

    /// <summary>
    /// The prediction for each row of a table: the probability, the number, or the risk until the baseline's horizon.
    /// For classes, the probability of each class, row after row.
    /// </summary>
    /// <exception cref="FaultException">FA-4010: the table lacks a column that the model needs. FA-4050: only a program
    /// can apply this model.</exception>
    public double[] Predict(Table table)
    {
        if (Model.Kind == ModelKind.External)
            throw new FaultException(new Fault(
                AnalysisFaults.TrainerMissing, $"Only the program '{Model.Trainer}' can apply this model.",
                "model.json", "Load model.safetensors in that program."));
        // The new patients have no target.
        var form = Form with { Target = new TargetPlan() };
        if (TableRules.FindMissing(form.Inputs.Select(input => input.Column), table) is { } missing)
            throw new FaultException(missing);
        if (TableRules.FindMismatch(form, table) is { } misfit)
            throw new FaultException(misfit with
            {
                Where = "the new patients",
                Fix = "If the job's query converts the column, do the same with --query. 'fedactors data describe' "
                    + "shows the values. Write yes and no as 1 and 0. Say what a comma means: "
                    + "read_csv('FILE', decimal_separator = ','), or read_csv('FILE', thousands = ',').",
            });
        int[] rows = [.. Enumerable.Range(0, table.Rows)];
        RequireKnownHospitals(table, rows);
        var patients = form.TabulateInputs(new Records(table, rows, rows));
        var answers = new double[table.Rows * Model.Layout.Outputs];
        ModelCatalog.Create(Model).Predict(Weights.Parameters, patients, answers);
        var target = Form.Target;
        for (var i = 0; i < answers.Length; i++)
            answers[i] = Model.Outcome switch
            {
                OutcomeKind.Real => target.Centre!.Value + target.Scale!.Value * answers[i],
                OutcomeKind.Survival when Baseline is { } baseline =>
                    1 - Math.Exp(-baseline.At(baseline.Horizon) * Math.Exp(answers[i])),
                OutcomeKind.Survival => Math.Exp(answers[i]),
                OutcomeKind.Binary or OutcomeKind.Class => answers[i],
                _ => throw new InvalidOperationException($"Unknown kind of outcome: {Model.Outcome}."),
            };
        // Nothing can stand in for the whole score of a regression.
        foreach (var score in Form.Inputs.Where(RegressionModel.IsScore))
        {
            foreach (var row in rows.Where(table.Find(score.Column)!.IsMissing))
                answers[row] = double.NaN;
        }
        return answers;
    }

    // Any other unknown value counts as the reference. But another hospital's risk would be a guess.
    private void RequireKnownHospitals(Table table, int[] rows)
    {
        if (Form.Inputs.FirstOrDefault(input => StudyPlan.IsHospital(input.Column)) is not { } input)
            return;
        var levels = table.Find(input.Column)!.ReadLevels(input.Words);
        var unknown = rows.Select(levels.ReadRow).Count(level => !(level >= 0));
        if (unknown > 0)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The model has a term for each of its hospitals, and {unknown:#,0} rows name none of them.",
                "the new patients", $"Give only patients of: {string.Join(", ", input.Words)}. For other hospitals, "
                    + "train without the input hospital."));
    }

    /// <summary>Writes <c>model.safetensors</c>, in the model's own number type.</summary>
    public void WriteSafetensors(Stream file) => Safetensors.Write(file, Model.Layout, Weights.ParameterBytes().Span,
        ("format", Schema), ("job", Job), ("kind", EnumText.Of(Model.Kind)), ("modelSha256", Sha256));

    private string Formula => Model.Kind == ModelKind.External
        ? $"the program {Model.Trainer} knows what the tensors in model.safetensors mean"
        : ModelCatalog.Create(Model).Formula;
}
