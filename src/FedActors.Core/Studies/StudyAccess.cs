using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Studies;

/// <summary>
/// The access level of a study, and the features that cause it. No rule makes many exact answers safe. So a study says
/// whom it trusts, and a hospital's policy names the highest level that it allows. See docs/concepts/disclosure-control.md.
/// </summary>
/// <param name="Needs">In the order of <see cref="AccessFeature"/>.</param>
public sealed record StudyAccess(ImmutableArray<AccessRequirement> Needs)
{
    /// <summary>The <c>maximum-access</c> of the policy that <c>fedactors join</c> writes.</summary>
    public const AccessLevel DefaultMaximum = AccessLevel.Planned;

    /// <summary>The <c>minimum-count</c> of that policy. So an officer can approve exact counts.</summary>
    public const int DefaultMinCount = 1;

    public AccessLevel Level => Needs.Select(need => need.Level).DefaultIfEmpty(AccessLevel.Private).Max();

    /// <summary>Derives the level. Researchers, simulations, approval pages and the hospital's judge all ask here.
    /// </summary>
    /// <param name="jobs">The planned jobs, and any others that count: those that have run, or shall run.</param>
    /// <param name="minCount">The <c>minimum-count</c> of the hospital's policy.</param>
    public static StudyAccess Derive(StudyPlan study, IEnumerable<StudyJob> jobs, long minCount) =>
        Derive(jobs, explores: study.Explore.Jobs > 0, study.MinimumCount, minCount);

    /// <summary>The level of a study that plans only this job.</summary>
    /// <param name="hospitals">Sorted.</param>
    public static StudyAccess Derive(AnalysisRun job, ImmutableArray<HospitalId> hospitals, long minCount) =>
        Derive([StudyJob.Of(job, hospitals)], explores: false, job.Job.MinimumCount, minCount);

    public bool Has(AccessFeature feature) => Needs.Any(need => need.Feature == feature);

    /// <summary>FA-8132 if the study needs more than this level; else null. It names each feature above the level.
    /// </summary>
    public Fault? Check(AccessLevel maximum)
    {
        var beyond = Needs.Where(need => need.Level > maximum).ToList();
        if (beyond.Count == 0)
            return null;
        var reasons = beyond.GroupBy(need => need.Level).Select(same => Explain(same.Key, same));
        var remedies = beyond.Select(need => need.Remedy).Append("Or ask the data officer to raise the policy.");
        return new Fault(StudyFaults.AccessAbovePolicy,
            $"The policy has maximum-access = {EnumText.Of(maximum)}. {string.Join(' ', reasons)}", "",
            string.Join(' ', remedies));
    }

    /// <summary>Tells a researcher the level before any hospital does, and whether a new policy allows it.</summary>
    public string Forecast()
    {
        if (Level <= DefaultMaximum)
            return $"{this}";
        var remedies = Needs.Where(need => need.Level > DefaultMaximum).Select(need => need.Remedy);
        return $"{this} A hospital with a new policy refuses that level ({StudyFaults.AccessAbovePolicy.Code()}). "
            + string.Join(' ', remedies);
    }

    /// <summary>The level and its cause, in a sentence.</summary>
    public override string ToString()
    {
        if (Level == AccessLevel.Private)
            return "The access level is private, because all jobs have differential privacy.";
        var causes = Needs.Where(need => need.Level == Level);
        return $"The access level is {EnumText.Of(Level)}, because of {Join(causes)}.";
    }

    private static StudyAccess Derive(IEnumerable<StudyJob> jobs, bool explores, int minimumCount, long minCount)
    {
        var exact = jobs.Where(job => !job.HasNoise).ToList();
        var hasLowCount = explores && minimumCount < minCount;
        AccessRequirement?[] needs =
        [
            Find(AccessFeature.ExactJob, _ => true),
            Find(AccessFeature.Exploring, job => job.HasExplored, isInStudy: explores),
            Find(AccessFeature.TrainingWithoutNoise, job => job.CanHoldRows),
            Find(AccessFeature.Script, job => job.RunsScript),
            Find(AccessFeature.MissingHospitals, job => !job.NeedsAll),
            Find(AccessFeature.LowMinimumCount, job => job.MinimumCount < minCount, isInStudy: hasLowCount),
        ];
        return new StudyAccess([.. needs.OfType<AccessRequirement>()]);

        AccessRequirement? Find(AccessFeature feature, Func<StudyJob, bool> hasIt, bool isInStudy = false)
        {
            if (isInStudy)
                return new AccessRequirement(feature, Jobs: []);
            var names = exact.Where(hasIt).Select(job => job.ShortName).Distinct().ToImmutableArray();
            return names.IsEmpty ? null : new AccessRequirement(feature, names);
        }
    }

    private static string Join(IEnumerable<AccessRequirement> needs) => string.Join(", and ", needs);

    private static string Explain(AccessLevel level, IEnumerable<AccessRequirement> needs) =>
        $"The level {EnumText.Of(level)} is needed for {Join(needs)}.";
}
