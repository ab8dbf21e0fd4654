using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Studies;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>
/// What <c>job.model.from</c> names: the result of a regression, or of a training. A hub reads no files, so a
/// submission replaces the folder with a section that says the same.
/// </summary>
public sealed class FinishedModel
{
    public const string Key = "from";

    private static readonly string[] Keys = ["target", "prediction", "columns", "model", "weights"];

    // Either a score's target, prediction and columns, or a model's description and the SHA-256 of its weights.
    private readonly JsonObject _section;

    private FinishedModel(JsonObject section) => _section = section;

    /// <summary>Null for a regression, and if the job gives only their SHA-256.</summary>
    public StartWeights? Weights { get; private init; }

    /// <summary>A line for a job file that replaces the folder.</summary>
    public string WriteLine() => $"job.model.{HoconWriter.WriteLine(Key, _section)}";

    /// <param name="model">The section <c>job.model</c>.</param>
    /// <exception cref="FaultException">FA-4008: there is no such result, or it has no model.</exception>
    internal static FinishedModel Read(HoconReader model, bool mayOpenFiles)
    {
        if (model.HasSection(Key))
        {
            var section = model.Section(Key);
            var given = Keys.Where(section.Has).Select(key => KeyValuePair.Create(key, (JsonNode?)section.Text(key)));
            var finished = new FinishedModel(new JsonObject(given));
            section.Done();
            return finished;
        }
        if (!mayOpenFiles)
            throw Refuse(model, "A hub reads no files of a job.", "Send the job with 'fedactors job run'.");
        try
        {
            return ReadFolder(model, model.FilePath(Key));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException || IsDamage(e))
        {
            throw Refuse(model, $"'{model.FilePath(Key)}' holds no result that can be read.",
                "Name the folder that 'simulate' or 'job run' wrote. A relative path begins at the job file.");
        }
    }

    /// <summary>The plan with this model. A regression goes into the analysis's settings instead.</summary>
    /// <exception cref="FaultException">FA-4008: the section is damaged.</exception>
    internal JobPlan AddTo(JobPlan plan, HoconReader model, JsonObject settings)
    {
        var given = SettingReader.Read<ModelPlan>(model);
        var programSettings = ProgramSettingsSection.Read(model.Section("settings"));
        model.Done();
        if (_section["prediction"] is { } prediction)
        {
            if (!settings.TryAdd("prediction", prediction.DeepClone()))
                throw Refuse(model, "The job names both a prediction and a model.", "Remove one of them.");
            settings.TryAdd("target", _section["target"]?.DeepClone());
            if (_section["columns"] is { } columns)
                settings[Score.ColumnsKey] = columns.DeepClone();
            return plan;
        }
        try
        {
            var trained = ModelSettings.Read(JsonNode.Parse((string)_section["model"]!)!);
            trained = Preparation.Of(trained).In(trained with { Program = given.Program, Settings = programSettings });
            _ = trained.Layout;
            var weights = Digest.TryParse((string)_section["weights"]!, out var hash)
                ? hash
                : throw new FormatException();
            return plan with { Model = trained, Start = weights };
        }
        // Another party may have written the section.
        catch (Exception e) when (IsDamage(e))
        {
            throw Refuse(model, "The description of the model is damaged.", "Name the folder of a result.");
        }
    }

    private static FinishedModel ReadFolder(HoconReader model, string folder)
    {
        var result = JobResult.Parse(File.ReadAllBytes(Path.Combine(folder, "result.json")));
        if (result.Score is { } score)
            return new FinishedModel(new JsonObject
            {
                ["target"] = score.Target,
                ["prediction"] = score.Prediction,
                ["columns"] = JsonSerializer.Serialize(score.Columns, ResultJson.Compact),
            });
        if (result.Model is not { } description)
            throw Refuse(model, "The result has no model that predicts for other patients.",
                "Name a training, or a regression that has converged and has neither strata nor family = cox.");
        using var file = File.OpenRead(Path.Combine(folder, "model.safetensors"));
        var (layout, numbers) = Safetensors.ReadAll(file);
        var weights = GlobalModel.Own(numbers, Digest.Of(numbers), layout.Length, layout.Element);
        description["numbers"] = EnumText.Of(layout.Element);
        if ($"{ModelHash.Of(ModelSettings.Read(description), weights.Hash)}" != result.ModelSha256)
            throw Refuse(model, "The model does not have the SHA-256 that result.json names. Its description or "
                + "model.safetensors was changed.", "Export the result again.");
        var section = new JsonObject { ["model"] = description.ToJsonString(), ["weights"] = $"{weights.Hash}" };
        return new FinishedModel(section) { Weights = new StartWeights(layout.Lines, weights) };
    }

    private static bool IsDamage(Exception e) => e is JsonException or FormatException or NullReferenceException
        or OverflowException or InvalidOperationException or ArgumentException;

    private static FaultException Refuse(HoconReader model, string what, string fix) =>
        new(new Fault(JobFaults.NoModelToStartFrom, what, $"{model.File}: {model.PathOf(Key)}", fix));
}
