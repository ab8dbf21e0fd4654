using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Tables.Checks;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Describe;

/// <summary>The analysis <c>describe</c>: count, check, describe.</summary>
public sealed class DescribeKind : AnalysisKind<DescribeSettings>
{
    public const string Key = "describe";

    public override string Name => Key;

    public override string Summary => "Describes the patients: their flow, and Table 1.";

    public override int Revision => 5;

    protected override bool AllowsNoise => true;

    /// <summary>The columns that a job describes, with their declarations.</summary>
    /// <exception cref="FaultException">The settings do not fit together, or do not fit the dictionary.</exception>
    public static DescribedColumns Bind(DescribeSettings settings, JobContext job)
    {
        var listed = settings.ListColumns();
        var target = DeclaredTarget.Bind(listed.Target, job.Columns) with { Kind = listed.Target.Kind };
        return new DescribedColumns(job, listed.Declare(job.Columns), target);
    }

    protected override IAnalysis Create(DescribeSettings settings, JobContext job)
    {
        var inputs = Bind(settings, job);
        if (job.HasNoise)
            return new NoisyDescription(inputs).CreateAnalysis();
        var description = new DescriptionStage(inputs);
        return new AnalysisSequence(description.Cohort, new DataCheckStage(job, description.Cohort), description);
    }
}
