using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Analyses.Export;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Models;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Validation;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>What <c>job.model.from</c> names: the folder with the result of a regression, or of a training. No node
/// reads that folder, so the job's settings get its content. A result of the job's own study is only named.</summary>
internal sealed class FinishedModel
{
    public const string Key = "from";

    private readonly JobResult _result;

    private readonly ResultClaim? _origin;

    private FinishedModel(JobResult result, ResultClaim? origin)
    {
        _result = result;
        _origin = origin;
    }

    /// <summary>Null for a regression.</summary>
    public GlobalModel? Weights { get; private init; }

    /// <summary>Null for a regression.</summary>
    public ModelPlan? Model { get; private init; }

    /// <summary>The variables that the model may use.</summary>
    public ImmutableArray<Definition> Variables => KeptVariables.Of(_result).Definitions;

    /// <param name="model">The section <c>job.model</c>.</param>
    /// <exception cref="FaultException">FA-4008: there is no such result, or it has no model.</exception>
    internal static FinishedModel Read(HoconReader model)
    {
        var folder = model.FilePath(Key);
        try
        {
            return ReadFolder(model, folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException || IsDamage(e))
        {
            throw Refuse(model, $"'{folder}' holds no result that can be read.",
                "Name the folder that 'simulate' or 'job run' wrote. A relative path begins at the job file.");
        }
    }

    /// <summary>The settings with this model. A regression becomes their prediction.</summary>
    /// <param name="model">The section <c>job.model</c>.</param>
    /// <exception cref="FaultException">FA-4008: the settings have a prediction of their own.</exception>
    internal ValidateSettings AddTo(ValidateSettings settings, HoconReader model)
    {
        if (_result.Score is not { } score)
            return settings with { Model = settings.Model with { Description = _result.Model!.ToJsonString() } };
        if (settings.Prediction is not null)
            throw Refuse(model, "The job names both a prediction and a model.", "Remove one of them.");
        return settings with
        {
            Target = settings.Target ?? score.Target,
            Prediction = score.Prediction,
            PredictionColumns = [.. score.Columns],
        };
    }

    /// <summary>The job without this model's numbers, if the hospitals have them. Else null.</summary>
    /// <remarks>Only files of this machine decide it. If a reply of the hub did, a lie would get the model.</remarks>
    /// <param name="federation">The fingerprint of the federation of the job's study.</param>
    internal JobContext? Conceal(JobContext job, Digest federation)
    {
        if (_origin is null || _origin.Study.Federation != federation || _origin.Study.Plan.Name != job.Terms.Study)
            return null;
        var own = new ValidateKind().ReadSettings(job) with { Prediction = null };
        if (Model is { } model)
        {
            var outline = ModelJson.Describe(model.With(model.Form.WithoutNumbers()));
            own = own with { Model = own.Model with { Description = outline.ToJsonString() } };
        }
        var terms = job.Terms with { StartFrom = _origin.Job.Job.Terms.Name, Weights = null };
        return job with { Terms = terms, Settings = job.Settings.WithOwn(own) };
    }

    // Null for a simulation's result, and for a folder whose result is not the signed one.
    private static ResultClaim? ReadOrigin(string folder)
    {
        if (!File.Exists(Path.Combine(folder, SignatureFile.Name)))
            return null;
        var claim = new SignedFolder(folder).ReadSignatures().Evidence.Claim;
        return claim.Result == Digest.Of(File.ReadAllBytes(Path.Combine(folder, "result.json"))) ? claim : null;
    }

    private static FinishedModel ReadFolder(HoconReader model, string folder)
    {
        var result = JobResult.Parse(File.ReadAllBytes(Path.Combine(folder, "result.json")));
        if (result.Score is not null)
            return new FinishedModel(result, ReadOrigin(folder));
        if (result.Model is not { } description)
            throw Refuse(model, "The result has no model that predicts for other patients.",
                "Name a training, or a regression that shows all its coefficients. Models of survival, strata and "
                    + "the effects of a job with noise give no prediction.");
        using var file = File.OpenRead(Path.Combine(folder, "model.safetensors"));
        var (layout, numbers) = Safetensors.ReadAll(file);
        var weights = GlobalModel.Own(numbers, Digest.Of(numbers), layout.Length, layout.Element);
        description["numbers"] = EnumText.Of(layout.Element);
        var trained = ModelJson.Read(description);
        if ($"{ModelHash.Of(trained, weights.Hash)}" != result.ModelSha256)
            throw Refuse(model, "The model does not have the SHA-256 that result.json names. Its description or "
                + "model.safetensors was changed.", "Export the result again.");
        return new FinishedModel(result, ReadOrigin(folder)) { Weights = weights, Model = trained };
    }

    private static bool IsDamage(Exception e) => e is JsonException or FormatException or NullReferenceException
        or OverflowException or InvalidOperationException or ArgumentException;

    private static FaultException Refuse(HoconReader model, string what, string fix) =>
        new(new Fault(JobFaults.NoModelToStartFrom, what, $"{model.File}: {model.PathOf(Key)}", fix));
}
