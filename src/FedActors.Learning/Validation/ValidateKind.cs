using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Models;

namespace FedActors.Learning.Validation;

/// <summary>The analysis <c>validate</c>. See Validation.md.</summary>
public sealed class ValidateKind : AnalysisKind<ValidateSettings>
{
    public const string Key = "validate";

    public override string Name => Key;

    public override string Summary => "Evaluates a score or a finished model on all selected patients.";

    public override int Revision => 5;

    protected override bool AllowsNoise => true;

    protected override JobContext AddDefaults(ValidateSettings settings, JobContext job, Func<string, bool> isGiven)
    {
        job = base.AddDefaults(settings, job, isGiven);
        if (settings.Thresholds?.Order().SequenceEqual(ValidateSettings.DefaultThresholds) == true)
            job = job.WithOwn(settings with { Thresholds = null });
        return settings.Model.Description is null ? job : job.AllowLongRounds(isGiven);
    }

    protected override IEnumerable<UnusedSetting> ListIdleSettings(ValidateSettings settings, JobContext job)
    {
        var idle = base.ListIdleSettings(settings, job);
        var model = settings.Model.Description is { } description ? ModelJson.Parse(description) : null;
        if (model is not { IsBuiltIn: false })
            idle = idle.Append(new("model.environment", "no Python applies the model", "specify a network in "
                + "model.from"));
        if (model is { IsScript: true })
            return idle;
        string[] keys = model?.Network?.Mask is null ? ["evaluation.minimum-patients"] : [];
        return idle.Concat(
            UnusedSetting.List("no script evaluates the model", "specify a script's model in model.from", keys));
    }

    protected override IAnalysis Create(ValidateSettings settings, JobContext job) => job.HasNoise
        ? new ValidationJob(settings, job).CreatePrivateAnalysis()
        : new ValidationJob(settings, job).CreateAnalysis();
}
