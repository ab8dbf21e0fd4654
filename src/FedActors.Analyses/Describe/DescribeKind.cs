using FedActors.Analyses.Checks;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Inputs;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Describe;

/// <summary>The analysis <c>describe</c>: count, check, describe.</summary>
public sealed class DescribeKind : AnalysisKind<DescribeSettings>
{
    public const string Key = "describe";

    public override string Name => Key;

    public override string Summary => "Describes the patients: their flow, and Table 1.";

    protected override bool AllowsNoise => true;

    /// <summary>The columns that a job describes, with their declarations.</summary>
    /// <exception cref="FaultException">The settings do not fit together, or do not fit the dictionary.</exception>
    public static JobInputs Bind(DescribeSettings settings, JobContext job)
    {
        if (job.Privacy.Mode is PrivacyMode.PatientLocal or PrivacyMode.Hospital)
            throw SettingFault.Refuse(InputFaults.NotAllowedTogether, "privacy.mode",
                "Statistics protect patients with noise that the hospitals share.",
                "Set mode = patient-distributed, or off for exact sums.");

        var dictionary = new DataDictionary(job.Dictionary);
        var declared = DeclaredInputs.Bind(settings.ToPreparation(), dictionary, InputUse.Description);
        if (job.HasNoise)
            declared = new PublicConstants(dictionary).AddRanges(declared);
        return new JobInputs(job, declared, InputUse.Description);
    }

    protected override IAnalysis Create(DescribeSettings settings, JobContext job)
    {
        var inputs = Bind(settings, job);
        var groups = new CountGroups(inputs);
        if (job.HasNoise)
            return new Sequence(groups, new DescribePatients(inputs));
        return new Sequence(groups, new CheckHospitals(job, groups.Cohort), new DescribePatients(inputs));
    }
}
