using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Statistics.Survival;

/// <summary>The analysis <c>survival</c>. See Survival.md.</summary>
public sealed class SurvivalKind : AnalysisKind<SurvivalSettings>
{
    public const string Key = "survival";

    public override string Name => Key;

    public override string Summary => "Compares the survival of groups: curves, and the log-rank test.";

    public override int Revision => 5;

    protected override bool AllowsNoise => true;

    protected override IAnalysis Create(SurvivalSettings settings, JobContext job)
    {
        if (job.HasNoise)
            return new AnalysisSequence(new NoisyCurves(new SurvivalJob(settings, job)).ListParts());
        return new SurvivalJob(settings, job).CreateAnalysis();
    }
}
