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
    public const string Heading = "Access level";

    /// <summary>The risk that remains in each job with differential privacy.</summary>
    public const string SideChannels = "Differential privacy covers neither the duration nor the failure of a job, and "
        + "the researchers and the hub see both. A job that is slower, or fails, only if one patient has a certain "
        + "value can reveal that value for almost no epsilon. With formulas and built-in models, your node does the "
        + "same work for every patient, which keeps the difference in time small but not zero. For these jobs, check "
        + "whether a filter or variable singles out a few patients.";

    // Each exact statistic is an equation about the patients. A security review reconstructed rows from results of this
    // size.
    private const int RiskyResultSize = 1000;

    public StudyAccess Access { get; } = StudyAccess.Derive(plan, jobs, minCount);

    /// <summary>Whether a hospital's own node writes the text. A dossier is written for all hospitals.</summary>
    public bool IsAtHospital { get; init; }

    private ImmutableArray<HospitalId> Hospitals => plan.Hospitals;

    private bool HasExactSums => Access.Level > AccessLevel.Private;

    // An unplanned job may bring a network, and so may a job that explores at the level trusted.
    private bool MayRunNetwork =>
        jobs.Any(job => job.Limits.RunsNetwork) || plan.UnplannedJobs > 0 || Access.Level == AccessLevel.Trusted;

    private bool ExploresHospitals => plan.ListsHospital() && (plan.Explore.Jobs > 0 || plan.UnplannedJobs > 0);

    private bool MayShowHospitals => ExploresHospitals || jobs.Any(job => job.Limits.ShowsHospitals);

    private string CollusionClause =>
        colluders == 1 ? "at most 1 hospital colludes" : $"at most {colluders} hospitals collude";

    /// <summary>The level, what it means, and each special risk.</summary>
    /// <param name="before">What the officer has approved so far; null if there is nothing to compare.</param>
    public PageSection Describe(AccessLevelText? before = null)
    {
        var previousRisks = before?.ListRisks().ToHashSet();
        var risks = ListRisks().Select(risk => previousRisks?.Contains(risk) == false ? MarkAsNew(risk) : risk);
        if (before is not null && HasExactSums && !before.Hospitals.SequenceEqual(Hospitals))
            risks = risks.Append(MarkAsNew(new Fact("OTHER HOSPITALS",
                "Two results without differential privacy, over other hospitals, reveal the totals of those by which "
                    + "they differ.")));
        List<string> paragraphs = [DescribeLevel()];
        if (before is not null && before.Access.Level != Access.Level)
            paragraphs.Add($"So far, the level was {EnumText.Of(before.Access.Level)}.");
        if (Access.Level == AccessLevel.Trusted)
            paragraphs.Add(
                $"People: {string.Join(", ", plan.People)}. Hospitals: {string.Join(", ", plan.Hospitals)}.");
        return new PageSection($"{Heading}: {EnumText.Of(Access.Level)}", paragraphs,
            risks.DefaultIfEmpty(new Fact("Special risks", "None beyond those of this level.")));
    }

    /// <summary>What an officer must not miss about the study.</summary>
    public IEnumerable<Fact> ListRisks() =>
        Access.Needs.Select(DescribeRequirement).OfType<Fact>().Concat(ListCustomAnalyses()).Concat(ListRisksOfJobs());

    /// <summary>Says that an analysis is not part of FedActors, and where it comes from.</summary>
    public string Introduce(CustomAnalysis analysis)
    {
        var origin = IsAtHospital
            ? "This hospital's operator has installed it."
            : "It runs only at hospitals whose operator has installed it.";
        return $"The analysis {analysis.Name}, revision {analysis.Revision}, is not part of FedActors. {origin} "
            + $"Its author describes it as: {Quotation.QuoteProse(analysis.Summary)}";
    }

    public PageSection DescribeReaders() => new("Who can read what", [],
    [
        new("Results", "The study's people and hospitals. They may publish them."),
        new("Totals", HasExactSums
            ? "The nodes of the study's hospitals. Totals without differential privacy include exact counts, also "
                + "small ones."
            : "The nodes of the study's hospitals. Each total has noise."),
        new("The hub", "It reads the jobs, with any files or score that they bring. Totals and results are encrypted "
            + $"against it, unless one of the {plan.Hospitals.Length} hospitals runs it or colludes with it."),
        new("One hospital's sums", DescribeLocalSumReaders()),
    ]);

    public IEnumerable<string> ListRemainingRisks()
    {
        if (HasExactSums)
            yield return "Without differential privacy, a crafted job or a hospital that manipulates a sum can reveal "
                + "a patient. So can the difference between two results: between two populations, or through missing "
                + "values. A reader can derive a small count from an exact estimate, and partner hospitals see event "
                + "times. No minimum count prevents this.";
        if (plan.Budget is null)
            yield break;
        yield return "An epsilon up to 1 is strong protection, up to 4 moderate, up to 8 weak, and above 8 hardly "
            + "any. Spent budget never comes back. Epsilon does not cover jobs without differential privacy, in any "
            + "study.";
        yield return DescribeSideChannels();
    }

    /// <summary><see cref="SideChannels"/>, and why its advice does not help if the study could run a network.
    /// </summary>
    public string DescribeSideChannels()
    {
        if (!MayRunNetwork)
            return SideChannels;
        return $"{SideChannels} With a network, the difference can be large and no such check will find it, so you "
            + "have to trust its author (see NETWORK above).";
    }

    /// <summary>What protects the patients in this study.</summary>
    public IEnumerable<Fact> ListProtections()
    {
        if (plan.Budget is { } budget)
            yield return new("Differential privacy",
                $"All jobs with differential privacy together stay within {budget}, if {CollusionClause} with the "
                    + "hub.");
        if (HasExactSums)
            yield return new("Small counts", plan.MinimumCount > 1
                ? $"{new SmallCounts(plan.MinimumCount).Explanation} Estimates are exact, so that is no guarantee."
                : "Results without differential privacy have exact counts, because minimum-count is 1.");
    }

    private static Fact MarkAsNew(Fact risk) => risk with { Text = $"NEW. {risk.Text}" };

    private static Fact CreateRisk(string risk, IReadOnlyCollection<string> jobs, string text) =>
        new(risk, jobs.Count == 0 ? text : $"{text} This applies to job {string.Join(", job ", jobs)}.");

    private string DescribeLevel() => Access.Level switch
    {
        AccessLevel.Private when MayRunNetwork =>
            $"Epsilon bounds what this study's results reveal about a patient, if {CollusionClause} with the hub. It "
                + "does not bound what a neural network reveals through timing, so you must trust a network's author.",
        AccessLevel.Private =>
            $"Epsilon bounds what this study reveals about a patient, if {CollusionClause} with the hub.",
        AccessLevel.Planned => "Estimates are exact, and have no mathematical guarantee. Readers can derive small "
            + "counts, and partner hospitals see event times. Both can learn about single patients, even whole rows.",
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
            "The researchers' own code reads the patients, and decides what goes into the sums. It can put whole rows "
                + "or images there. Let somebody who knows Python read its source, which the hospital's page shows."),
        AccessFeature.MissingHospitals => CreateRisk("MISSING HOSPITALS", requirement.Jobs,
            "A sum without differential privacy may lack a hospital, also from the start. The hub and one hospital can "
                + "then subtract two sums, and so read each hospital's own."),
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
        ? $"Up to {ResultText.Plural(plan.Explore.Jobs, "job")} without differential privacy may run, and no officer "
            + "sees them first. "
            + "A few crafted ones can read whole rows."
        : "Jobs without differential privacy have run that no officer has seen first. They may have read whole rows.";

    private IEnumerable<Fact> ListRisksOfJobs()
    {
        var recommendedMinimum = Math.Max(StudyPlan.DefaultMinimumCount, minCount);
        if (HasExactSums && plan.MinimumCount < recommendedMinimum)
            yield return new Fact("SMALL COUNTS",
                $"Results may show counts and estimates of groups with fewer than {recommendedMinimum} patients. "
                    + $"The study has minimum-count = {plan.MinimumCount}.");
        if (plan.UnplannedJobs > 0)
            yield return new Fact("UNPLANNED JOBS",
                $"Up to {ResultText.Plural(plan.UnplannedJobs, "job")} with differential privacy may run that no "
                    + "officer sees first. The duration or the failure of a crafted job can reveal a patient's value. "
                    + "Epsilon does not cover that. Such a job may bring its own network and start weights.");
        if (MayShowHospitals)
            yield return CreateRisk(
                "BY HOSPITAL", ListJobNames(job => job.Limits.ShowsHospitals), DescribePerHospitalResults());
        if (ListJobNames(job => !job.HasNoise && job.Limits.MaxCells > RiskyResultSize) is [_, ..] largeJobs)
            yield return CreateRisk("MANY FIGURES", largeJobs,
                Invariant(
                    $"A result can have more than {RiskyResultSize:#,0} exact figures. Hundreds of coefficients, or a ")
                    + "curve with hundreds of times, can reveal whole rows. Check that the study's purpose needs "
                    + "them.");
        if (MayRunNetwork)
            yield return new Fact("NETWORK", DescribeNetworkRisk());
        if (ListJobNames(job => job.HasNoise && job.Job.Terms.StartFrom is not null) is [_, ..] warmStarts)
            yield return CreateRisk(
                "EARLIER MODEL", warmStarts, "A job's noise does not protect the model that the job starts from.");
        if (ListJobNames(job => job.HasNoise && !job.Job.Terms.Files.IsEmpty) is [_, ..] jobsWithFiles)
            yield return CreateRisk("START WEIGHTS", jobsWithFiles,
                "Epsilon does not cover what start weights already hold, for example from an earlier training on "
                + "your patients. The hub can read the files that a job brings.");
        if (ListJobNames(job =>
            !job.HasNoise && job.Job.Terms is not { StartFrom: null, Weights: null }) is [_, ..] jobsWithGivenModel)
            yield return CreateRisk("GIVEN MODEL", jobsWithGivenModel,
                "A job without differential privacy uses a model that this page cannot show. A crafted one can single "
                    + "out patients. "
                    + "The node cannot check where weights come from that a job brings as a file.");
    }

    private string DescribeNetworkRisk()
    {
        var text = "By approving, you trust a network's author not to attack through timing. A crafted network can "
            + "select a patient itself, take many times longer for that patient if they have a certain value, and ask "
            + "a new question in every round. The researchers see how long each round takes. Epsilon does not cover "
            + "this, and nothing on this page would reveal it.";
        if (ListJobNames(job => job.Limits.RunsNetwork) is [_, ..] networks)
            text += $" This applies to job {string.Join(", job ", networks)}.";
        if (plan.UnplannedJobs > 0)
            text += " Any unplanned job may bring a network.";
        if (Access.Level == AccessLevel.Trusted)
            text += " At the level trusted, assume that the study can run a network.";
        return text;
    }

    private string DescribePerHospitalResults()
    {
        var text = "Results show each hospital's own figures. Or they have a random intercept, from which readers may "
            + "compute such figures.";
        if (plan.ListsHospital() || jobs.Any(job => job.Limits.ReadsHospital))
            text += " A job that reads the column hospital may select a single hospital, whatever minimum-hospitals "
                + "says. Its sums are then that hospital's own.";
        if (plan.ListsHospital() && plan.Explore.Jobs > 0)
            text += " Any exploring job may do so.";
        if (plan.ListsHospital() && plan.UnplannedJobs > 0)
            text += " Any unplanned job with differential privacy may do so.";
        return text;
    }

    private List<string> ListJobNames(Func<StudyJob, bool> hasRisk) =>
        [.. jobs.Where(hasRisk).Select(job => job.Job.ShortName).Distinct()];

    private string DescribeLocalSumReaders()
    {
        if (Access.Has(AccessFeature.MissingHospitals))
            return "The hub together with any one hospital, because a sum may lack hospitals.";
        if (MayShowHospitals)
            return "The readers of each result by hospital.";
        if (!HasExactSums)
            return "Masks hide them. Hospitals that collude with the hub can uncover them only with their noise.";
        var others = plan.Hospitals.Length - 1;
        return $"Masks hide them. But the totals reveal them to the other {others} hospitals together, or if only this "
            + "hospital has a value. So does another study with the same job and one hospital fewer.";
    }
}
