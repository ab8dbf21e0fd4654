using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Validation;

/// <summary>The analysis <c>validate</c>. See Validation.md.</summary>
public sealed class ValidateKind : AnalysisKind<ValidateSettings>
{
    public const string Key = "validate";

    public override string Name => Key;

    public override string Summary => "Tests a score or a finished model on all selected patients.";

    protected override bool AllowsNoise => true;

    protected override IAnalysis Create(ValidateSettings settings, JobContext job) =>
        new Sequence(new ValidationJob(settings, job).ListParts());
}
