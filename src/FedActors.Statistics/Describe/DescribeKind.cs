using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Tables.Checks;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Describe;

/// <summary>The analysis <c>describe</c>: count, check, describe.</summary>
public sealed class DescribeKind : AnalysisKind<DescribeSettings>
{
    public const string Key = "describe";

    public override string Name => Key;

    public override string Summary => "Describes the patients: their flow, and Table 1.";

    public override int Revision => 2;

    protected override bool AllowsNoise => true;

    /// <summary>The columns that a job describes, with their declarations.</summary>
    /// <exception cref="FaultException">The settings do not fit together, or do not fit the dictionary.</exception>
    public static JobInputs Bind(DescribeSettings settings, JobContext job)
    {
        var dictionary = job.Columns;
        var declared = DeclaredInputs.Bind(settings.ToShortForm(), dictionary, InputUse.Description);
        return new JobInputs(job, declared, InputUse.Description);
    }

    protected override IAnalysis Create(DescribeSettings settings, JobContext job)
    {
        var inputs = Bind(settings, job);
        if (job.HasNoise)
            return new NoisyDescription(inputs).Compose();
        var groups = new CountGroups(inputs);
        var cohort = groups.Cohort;
        return new Sequence(groups, new CheckHospitals(job, cohort), new DescribePatients(inputs, cohort));
    }
}
