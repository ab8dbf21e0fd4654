using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Regression;

/// <summary>The analysis <c>regression</c>. See Regression.md.</summary>
public sealed class RegressionKind : AnalysisKind<RegressionSettings>
{
    public const string Key = "regression";

    public override string Name => Key;

    public override string Summary => "Fits a formula exactly, as R does with pooled data, or with noise.";

    protected override bool AllowsNoise => true;

    protected override IEnumerable<IdleSetting> ListIdleSettings(RegressionSettings settings, JobContext job)
    {
        var idle = base.ListIdleSettings(settings, job);
        if (!job.HasNoise)
            return idle;
        return idle.Append(new IdleSetting(
            "patients-per-coefficient", "no count of patients ends a job with noise", "set privacy.mode = off"));
    }

    protected override IAnalysis Create(RegressionSettings settings, JobContext job) => job.HasNoise
        ? NoisyRegression.Create(settings, job)
        : new Sequence(new RegressionJob(settings, job).ListParts());
}
