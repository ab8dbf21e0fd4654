using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Studies;

/// <summary>Describes whom a study trusts, and what it can reveal. All privacy statements on an approval page and in a
/// dossier are generated here from the study's plan and jobs.</summary>
/// <param name="jobs">All jobs that count towards the level.</param>
/// <param name="minCount">The <c>minimum-count</c> of the hospital's policy.</param>
/// <param name="colluders">The maximum number of hospitals that may collude with the hub, under the weakest noise that
/// the policy allows.</param>
public sealed class AccessLevelText(StudyPlan plan, ImmutableArray<StudyJob> jobs, long minCount, int colluders)
{
    /// <summary>The first words of the heading of <see cref="Describe"/>.</summary>
    public const string Heading = "Risks at access level:";

    /// <summary>The risk that remains in each job with differential privacy.</summary>
    public const string SideChannels = "Epsilon does not cover how long a job takes or whether it fails. Either can "
        + "reveal a patient's data to the researchers and the hub. Formulas and built-in models keep timing "
        + "differences small, but check that no filter or variable singles out a few patients.";

    // Each exact statistic is an equation about the patients. A security review reconstructed rows from results of this
    // size.
    private const int RiskyResultSize = 1000;

    public StudyAccess Access { get; } = StudyAccess.Derive(plan, jobs, minCount);

    /// <summary>Whether a hospital's own node writes the text. A dossier is written for all hospitals.</summary>
    public bool IsAtHospital { get; init; }

    /// <summary>Whether the hospital has no Python environment, so that it accepts no network unseen.</summary>
    public bool LacksEnvironment { get; init; }

    private ImmutableArray<HospitalId> Hospitals => plan.Hospitals;

    private bool HasExactSums => Access.Level > AccessLevel.Private;

    // An unplanned job may bring a network, and so may a job that explores at the level trusted.
    private bool MayRunNetwork => jobs.Any(job => job.LimitsWithoutNoise.RunsNetwork)
        || (AllowsUnseenNetworks && (plan.UnplannedJobs > 0 || Access.Level == AccessLevel.Trusted));

    private bool AllowsUnseenNetworks => plan.AllowsNetworks() && !LacksEnvironment;

    private bool ExploresHospitals => plan.ListsHospital() && (plan.Explore.Jobs > 0 || plan.UnplannedJobs > 0);

    private bool MayShowHospitals => ExploresHospitals || jobs.Any(job => job.LimitsWithoutNoise.ShowsHospitals);

    private string CollusionClause =>
        colluders == 1 ? "at most 1 hospital colludes" : $"at most {colluders} hospitals collude";

    /// <summary>The level and the names of the special risks. A page begins with them, so that no long
    /// text of a researcher can push them out of sight.</summary>
    public PageSection Summarise(AccessLevelText? before = null)
    {
        var gist = Access.Level switch
        {
            AccessLevel.Private => "Every job uses differential privacy.",
            AccessLevel.Planned => "This study can reveal facts about individual patients.",
            _ => "This study can reveal all of your patients' rows.",
        };
        var names = ListRisks(before).Select(risk => risk.Name).Distinct().DefaultIfEmpty("none");
        return new PageSection(
            $"Access level: {EnumText.Of(Access.Level)}", [$"{gist} Special risks: {string.Join(", ", names)}."]);
    }

    /// <summary>The level, what it means, each special risk, and the risks that come with the level.</summary>
    /// <param name="before">What the officer has approved so far; null if there is nothing to compare.</param>
    public PageSection Describe(AccessLevelText? before = null)
    {
        var known = before?.ListRisks().Concat(before.ListGeneralRisks()).ToHashSet();
        var risks = ListRisks(before).Concat(ListGeneralRisks())
            .Select(risk => known?.Contains(risk) == false ? risk with { Text = $"NEW. {risk.Text}" } : risk);
        List<string> paragraphs = [DescribeLevel()];
        if (before is not null && before.Access.Level != Access.Level)
            paragraphs.Add($"Until now, the level was {EnumText.Of(before.Access.Level)}.");
        if (Access.Level == AccessLevel.Trusted)
            paragraphs.Add(
                $"People: {string.Join(", ", plan.People)}. Hospitals: {string.Join(", ", plan.Hospitals)}.");
        return new PageSection($"{Heading} {EnumText.Of(Access.Level)}", paragraphs, risks);
    }

    /// <summary>The special risks, which an officer must not miss.</summary>
    /// <param name="before">What the officer has approved so far; null if there is nothing to compare.</param>
    public IEnumerable<Fact> ListRisks(AccessLevelText? before = null)
    {
        var risks = Access.Needs.Select(DescribeRequirement).OfType<Fact>().Concat(ListCustomAnalyses())
            .Concat(ListRisksOfJobs());
        if (before is null || !HasExactSums || before.Hospitals.SequenceEqual(Hospitals))
            return risks;
        return risks.Append(new Fact("CHANGED HOSPITALS",
            "Comparing exact results from two sets of hospitals reveals the totals of those that are in only one."));
    }

    /// <summary>Says that an analysis is not part of FedActors, and where it comes from.</summary>
    public string Introduce(CustomAnalysis analysis)
    {
        var origin = IsAtHospital
            ? "This hospital's operator has installed it."
            : "It runs only at hospitals whose operator has installed it.";
        return $"The analysis {analysis.Name}, revision {analysis.Revision}, is not part of FedActors. {origin} "
            + $"Its author describes it as: {Quotation.QuoteProse(analysis.Summary)}";
    }

    /// <summary>Who can read what.</summary>
    public IEnumerable<Fact> ListReaders()
    {
        yield return new("One hospital's sums", DescribeLocalSumReaders());
        yield return new("Aggregates", HasExactSums
            ? "These hospitals see them. Without differential privacy, they include exact counts, even small ones."
            : "These hospitals see them, with noise.");
        yield return new("Results", "The researchers and hospitals may publish them.");
        if (HasExactSums && plan.MinimumCount > 1)
            yield return new("Counts in results", new SmallCounts(plan.MinimumCount).Explanation
                + (plan.Budget is null ? "" : " With differential privacy, they are noisy instead."));
        yield return new("The hub", "It sees the jobs and any files or scores in them. It cannot read aggregates or "
            + "results unless one of these hospitals runs it or colludes with it.");
    }

    // Delta is the probability that the guarantee fails, so a large one makes any epsilon worthless.
    private static string RateProtection(double epsilon, double delta) => epsilon switch
    {
        _ when delta > 1e-3 => "hardly any",
        <= 8 when delta > 1e-4 => "weak",
        <= 1 => "strong",
        <= 4 => "moderate",
        <= 8 => "weak",
        _ => "hardly any",
    };

    private static Fact CreateRisk(string risk, IReadOnlyCollection<string> jobs, string text) =>
        new(risk, jobs.Count == 0 ? text : $"{text} {NameJobs(jobs)}");

    private static string NameJobs(IReadOnlyCollection<string> jobs) =>
        $"This applies to {(jobs.Count == 1 ? "job" : "jobs")} {ResultText.JoinWithAnd(jobs.Select(Quotation.Quote))}.";

    private IEnumerable<Fact> ListGeneralRisks()
    {
        if (HasExactSums)
            yield return new("Exact results",
                "Readers can derive small counts from exact estimates, and partner hospitals see event times. A "
                    + "crafted job, a hospital that manipulates a sum, or the difference between two results (across "
                    + "populations, or through missing values) can reveal a patient. No minimum count prevents this.");
        if (plan.Budget is not { } budget)
            yield break;
        yield return new("Privacy budget",
            $"Jobs may spend {budget} in total. "
                + $"That is {RateProtection(budget.Epsilon, budget.Delta)} protection, provided "
                + $"{CollusionClause} with the hub. What is released stays spent. Epsilon does not cover exact "
                + "results from any study.");
        yield return new("Timing and failures", SideChannels);
    }

    private string DescribeLevel() => Access.Level switch
    {
        AccessLevel.Private when MayRunNetwork =>
            "Differential privacy limits what the results reveal about a patient, but not what a neural network "
                + "reveals through timing.",
        AccessLevel.Private => "Differential privacy limits what the results reveal about a patient.",
        AccessLevel.Planned => "Exact results carry no mathematical guarantee. Their readers and the partner hospitals "
            + "can learn about individual patients, even whole rows.",
        _ => "These people and hospitals can reconstruct all rows of the listed columns, and nobody sees their "
            + "questions beforehand. Approve only if you would give them these rows under a pseudonym.",
    };

    private Fact? DescribeRequirement(AccessRequirement requirement) => requirement.Feature switch
    {
        AccessFeature.Exploring => CreateRisk("EXPLORING", requirement.Jobs, DescribeExploring()),
        AccessFeature.TrainingWithoutNoise => CreateRisk("TRAINING WITHOUT DP", requirement.Jobs,
            $"{AnalysisLimits.RowsWarning} It is trained without differential privacy, so its readers "
                + "may recover every row."),
        AccessFeature.Script => CreateRisk("SCRIPT", requirement.Jobs,
            "The researchers' own code reads the patients and can put whole rows or images into the sums. Ask "
                + "someone who knows Python to read its source, which is on the hospital's approval page."),
        AccessFeature.MissingHospitals => CreateRisk("MISSING HOSPITALS", requirement.Jobs,
            "A sum without differential privacy may lack a hospital, even from the start. The hub and one hospital can "
                + "then subtract two sums to read each hospital's own."),
        _ => null,
    };

    private IEnumerable<Fact> ListCustomAnalyses()
    {
        foreach (var group in jobs.Where(job => job.Custom is not null).GroupBy(job => job.Custom!))
        {
            List<string> sentences = [Introduce(group.Key)];
            if (group.Any(job => job.IsProvablyPrivate))
                sentences.Add("FedActors clips each patient's vector and adds the noise. The privacy guarantee relies "
                    + "on the analysis's query keeping nothing from one patient to the next, which FedActors cannot "
                    + "check.");
            if (group.Any(job => job.HasNoise && !job.IsProvablyPrivate))
                sentences.Add("Its code can read the whole table and bypass the noise, so epsilon holds only if that "
                    + "code is correct.");
            if (group.Any(job => !job.HasNoise))
                sentences.Add("Without differential privacy, its code decides what goes into the sums and the result, "
                    + "which can be whole rows.");
            yield return CreateRisk(
                "CUSTOM ANALYSIS", [.. group.Select(job => job.ShortName).Distinct()], string.Join(' ', sentences));
        }
    }

    private string DescribeExploring() => plan.Explore.Jobs > 0
        ? $"Up to {NumberText.Plural(plan.Explore.Jobs, "job")} without differential privacy may run without an "
            + "officer's review. A few crafted ones can read whole rows."
        : "Jobs without differential privacy have run without an officer's review. They may have read whole rows.";

    private IEnumerable<Fact> ListRisksOfJobs()
    {
        var recommendedMinimum = Math.Max(StudyPlan.DefaultMinimumCount, minCount);
        if (HasExactSums && plan.MinimumCount < recommendedMinimum)
            yield return new Fact("SMALL COUNTS",
                $"Results may show counts and estimates of groups with fewer than {recommendedMinimum} patients. "
                    + $"The study has minimum-count = {plan.MinimumCount}.");
        if (plan.UnplannedJobs > 0)
            yield return new Fact("UNPLANNED JOBS",
                $"Up to {NumberText.Plural(plan.UnplannedJobs, "job")} with differential privacy may run without an "
                    + "officer's review, so nobody can check whether one is crafted to reveal a patient's data "
                    + "through its duration or failure. Such a job may supply its own "
                    + (AllowsUnseenNetworks ? "network and initial weights." : "initial weights."));
        if (MayShowHospitals)
            yield return CreateRisk(
                "BY HOSPITAL", ListJobNames(job => job.LimitsWithoutNoise.ShowsHospitals),
                DescribePerHospitalResults());
        if (ListJobNames(job => !job.HasNoise && job.LimitsWithoutNoise.MaxCells > RiskyResultSize)
            is [_, ..] largeJobs)
            yield return CreateRisk("LARGE RESULTS", largeJobs,
                Invariant(
                    $"A result can have more than {RiskyResultSize:#,0} exact figures. Hundreds of coefficients, or a ")
                    + "curve with hundreds of times, can reveal whole rows. Check that the study's purpose needs "
                    + "them.");
        if (MayRunNetwork)
            yield return new Fact("NETWORK", DescribeNetworkRisk());
        if (ListJobNames(job => job.HasNoise && job.SignedTerms.StartFrom is not null) is [_, ..] warmStarts)
            yield return CreateRisk(
                "EARLIER MODEL", warmStarts, "A job's noise does not protect the model that the job starts from.");
        if (ListJobNames(job => job.HasNoise && !job.SignedTerms.Files.IsEmpty) is [_, ..] jobsWithFiles)
            yield return CreateRisk("INITIAL WEIGHTS", jobsWithFiles,
                "Epsilon does not cover what the initial weights or frozen layers already contain, e.g. from training "
                + "on your patients. The hub can read a job's attached files.");
        if (ListJobNames(job =>
            !job.HasNoise && job.SignedTerms is not { StartFrom: null, Weights: null }) is [_, ..] jobsWithGivenModel)
            yield return CreateRisk("SUPPLIED MODEL", jobsWithGivenModel,
                "A job without differential privacy uses a model that this page cannot show. A crafted one can single "
                    + "out patients. "
                    + "The node cannot check the origin of weights that arrive as a file.");
    }

    private string DescribeNetworkRisk()
    {
        var text = "By approving, you trust a network's author not to attack through timing. A crafted network can "
            + "select a patient itself, take many times longer for that patient if they have a certain value, and ask "
            + "a new question in every round. The researchers see how long each round takes. Epsilon does not cover "
            + "this, and nothing on this page would reveal it.";
        if (ListJobNames(job => job.LimitsWithoutNoise.RunsNetwork) is [_, ..] networks)
            text += $" {NameJobs(networks)}";
        if (AllowsUnseenNetworks && plan.UnplannedJobs > 0)
            text += " Any unplanned job may include a network.";
        if (AllowsUnseenNetworks && Access.Level == AccessLevel.Trusted)
            text += " At the trusted level, assume that the study can run a network.";
        return text;
    }

    private string DescribePerHospitalResults()
    {
        var text = "Results show each hospital's own figures, or a random intercept from which readers may compute "
            + "them.";
        if (plan.ListsHospital() || jobs.Any(job => job.LimitsWithoutNoise.ReadsHospital))
            text += " A job that reads the column hospital may select a single hospital, whatever minimum-hospitals "
                + "says. Its sums are then that hospital's own.";
        if (plan.ListsHospital() && plan.Explore.Jobs > 0)
            text += " Any exploratory job may do so.";
        if (plan.ListsHospital() && plan.UnplannedJobs > 0)
            text += " Any unplanned job with differential privacy may do so.";
        return text;
    }

    private List<string> ListJobNames(Func<StudyJob, bool> hasRisk) =>
        [.. jobs.Where(hasRisk).Select(job => job.ShortName).Distinct()];

    private string DescribeLocalSumReaders()
    {
        if (Access.Has(AccessFeature.MissingHospitals))
            return "The hub and any one hospital can uncover them together.";
        if (MayShowHospitals)
            return "Anyone who reads a result by hospital can see them.";
        if (!HasExactSums)
            return "They contain noise, even if the hub and other hospitals collude to unmask them.";
        var others = plan.Hospitals.Length - 1;
        return $"The aggregates reveal them if the other {others} hospitals collude, or if only this hospital has a "
            + "value. So does another study with the same job and one hospital fewer.";
    }
}
