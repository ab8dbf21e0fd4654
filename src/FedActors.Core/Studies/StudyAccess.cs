using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Studies;

/// <summary>
/// A study's access level, and the features that determine it. No disclosure rule can make a large number of exact
/// results safe, so each study has a level that states how much trust it requires, and a hospital's policy sets the
/// highest level that it accepts. See docs/concepts/disclosure-control.md.
/// </summary>
/// <param name="Needs">In the order of <see cref="AccessFeature"/>.</param>
public sealed record StudyAccess(ImmutableArray<AccessRequirement> Needs)
{
    /// <summary>The <c>minimum-count</c> of a policy that leaves exact counts to the data officer. A researcher, who
    /// knows no hospital's policy, derives the level with it.</summary>
    public const int LowestMinCount = 1;

    public AccessLevel Level => Needs.Select(need => need.Level).DefaultIfEmpty(AccessLevel.Private).Max();

    /// <summary>
    /// Derives the access level. The client, simulations, approval pages and the hospital's authorizer all use this
    /// method.
    /// </summary>
    /// <param name="jobs">The planned jobs, and any others that count: those that have run, or shall run.</param>
    /// <param name="policyMinCount">The <c>minimum-count</c> of the hospital's policy.</param>
    public static StudyAccess Derive(StudyPlan study, IEnumerable<StudyJob> jobs, long policyMinCount) =>
        Derive(jobs, explores: study.Explore.Jobs > 0, study.MinimumCount, policyMinCount);

    /// <summary>The level of a study that plans only this job.</summary>
    /// <param name="hospitals">Sorted.</param>
    public static StudyAccess Derive(AnalysisRun job, ImmutableArray<HospitalId> hospitals, long policyMinCount) =>
        Derive([StudyJob.Of(job, hospitals)], explores: false, job.Context.MinimumCount, policyMinCount);

    /// <summary>The level that a study and these jobs need under any policy.</summary>
    public static AccessLevel DeriveLevel(StudyPlan study, IEnumerable<StudyJob> jobs) =>
        Derive(study, jobs, policyMinCount: 0).Level;

    public bool Has(AccessFeature feature) => Needs.Any(need => need.Feature == feature);

    /// <summary>FA-8132 if the study needs more than this level; otherwise null. It names each feature above the level.
    /// </summary>
    public Fault? Check(AccessLevel maximum)
    {
        var excessNeeds = Needs.Where(need => need.Level > maximum).ToList();
        if (excessNeeds.Count == 0)
            return null;
        var reasons = excessNeeds.GroupBy(need => need.Level).Select(group => Explain(group.Key, group));
        return new Fault(StudyFaults.AccessAbovePolicy,
            $"The policy has maximum-access = {EnumText.Of(maximum)}. {string.Join(' ', reasons)}", "",
            $"{JoinRemedies(excessNeeds)} Alternatively, ask the data officer to {DescribePolicyChange(maximum)}.");
    }

    /// <summary>The smallest change with which a policy allows the study, as a part of a sentence.</summary>
    /// <param name="maximum">The policy's <c>maximum-access</c>, which is too low.</param>
    public string DescribePolicyChange(AccessLevel maximum)
    {
        var level = Needs.Where(need => need.Feature != AccessFeature.LowMinimumCount).Select(need => need.Level)
            .Append(AccessLevel.Planned).Max();
        List<string> changes = [];
        if (level > maximum)
            changes.Add($"set maximum-access = {EnumText.Of(level)}");
        if (level < Level)
            changes.Add("lower minimum-count to the study's");
        return $"{string.Join(" and ", changes)} in the hospital's policy";
    }

    /// <summary>Tells a researcher the level before any hospital does, and whether a new policy allows it.</summary>
    public string DescribeForResearcher() => Level == AccessLevel.Private
        ? $"{this}"
        : $"{this} A hospital with a new policy refuses that level ({StudyFaults.AccessAbovePolicy.Code()}). "
            + $"{JoinRemedies(Needs)} Alternatively, ask each data officer to "
            + $"{DescribePolicyChange(AccessLevel.Private)}.";

    /// <summary>The level and its cause, in a sentence.</summary>
    public override string ToString()
    {
        if (Level == AccessLevel.Private)
            return "The access level is private, because all jobs have differential privacy.";
        var causes = Needs.Where(need => need.Level == Level);
        return $"The access level is {EnumText.Of(Level)}, because of {JoinNeeds(causes)}.";
    }

    private static StudyAccess Derive(IEnumerable<StudyJob> jobs, bool explores, int studyMinCount, long policyMinCount)
    {
        var nonPrivateJobs = jobs.Where(job => !job.IsProvablyPrivate).ToList();
        var hasLowCount = explores && studyMinCount < policyMinCount;
        AccessRequirement?[] needs =
        [
            Find(AccessFeature.ExactJob, job => !job.HasNoise),
            Find(AccessFeature.Exploring, job => job.HasExplored, isInStudy: explores),
            Find(AccessFeature.TrainingWithoutNoise, job => job.CanHoldRows),
            Find(AccessFeature.Script, job => job.RunsScript),
            Find(AccessFeature.MissingHospitals, job => !job.HasNoise && !job.NeedsAll),
            Find(AccessFeature.LowMinimumCount, HasLowCount, isInStudy: hasLowCount),
            Find(AccessFeature.CustomAnalysis, job => job.Custom is not null),
        ];
        return new StudyAccess([.. needs.OfType<AccessRequirement>()]);

        bool HasLowCount(StudyJob job) => !job.HasNoise && job.MinimumCount < policyMinCount;

        AccessRequirement? Find(AccessFeature feature, Func<StudyJob, bool> hasFeature, bool isInStudy = false)
        {
            if (isInStudy)
                return new AccessRequirement(feature, Jobs: []);
            var names = nonPrivateJobs.Where(hasFeature).Select(job => job.ShortName).Distinct().ToImmutableArray();
            return names.IsEmpty ? null : new AccessRequirement(feature, names);
        }
    }

    // If exact jobs are refused, the remedy for that also covers training without noise.
    private static string JoinRemedies(IReadOnlyList<AccessRequirement> needs)
    {
        var needsNoise = needs.Any(need => need.Feature == AccessFeature.ExactJob);
        var distinct = needs.Where(need => !needsNoise || need.Feature != AccessFeature.TrainingWithoutNoise);
        return string.Join(' ', distinct.Select(need => need.Remedy));
    }

    private static string JoinNeeds(IEnumerable<AccessRequirement> needs) => string.Join(", and ", needs);

    private static string Explain(AccessLevel level, IEnumerable<AccessRequirement> needs) =>
        $"The level {EnumText.Of(level)} is needed for {JoinNeeds(needs)}.";
}
