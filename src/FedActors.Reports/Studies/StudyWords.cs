using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Studies;
using FedActors.Protocol.Studies;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Studies;

/// <summary>Says in plain words what a study asks. The approval page and the dossier share these sentences.</summary>
/// <param name="planned">The planned jobs.</param>
/// <param name="dictionary">Gives the labels.</param>
public sealed class StudyWords(
    StudyPlan plan, ImmutableArray<StudyJob> planned, DataDictionary dictionary, AnalysisCatalog analyses)
{
    private const string NotStated = "not stated";

    public StudyPlan Plan => plan;

    public ImmutableArray<StudyJob> Planned => planned;

    /// <summary>Names a person for people. The default is the name in the federation.</summary>
    public Func<string, string> NamePerson { get; init; } = name => name;

    /// <summary>Whether the hospital's policy allows jobs without noise.</summary>
    public bool AllowsExactJobs { get; init; } = true;

    /// <summary>Whether the study plans or explores without noise.</summary>
    public bool HasExactJobs => AllowsExactJobs && (plan.Explore.Jobs > 0 || planned.Any(job => !job.HasNoise));

    private ColumnLabels Labels => field ??= new(dictionary.Entries, plan.Variables);

    /// <summary>The whole decision, for one screen.</summary>
    /// <param name="patients">Says whose data the study gets, in a sentence.</param>
    public IEnumerable<Fact> Summarise(string patients)
    {
        var legal = plan.Legal;
        yield return new("Who asks", $"{string.Join("; ", plan.People.Select(NamePerson))}. "
            + $"Responsible: {Say(legal.Controller)}. Contact: {Say(legal.Contact)}.");
        yield return new("Why", plan.Title.Length > 0 ? $"{plan.Title}. \"{plan.Purpose}\"" : $"\"{plan.Purpose}\"");
        yield return new("Legal basis", $"{Say(legal.Basis)}. Permit: {Say(legal.Permit)}. "
            + $"Ethics vote: {Say(plan.Ethics)}. FedActors cannot check these.");
        yield return new("Which data", $"{patients} Jobs read only the columns that are listed below.");
        yield return new("What leaves", $"Masked sums over the patients, for {DescribeJobs()}, until "
            + $"{plan.Ends:yyyy-MM-dd}. They are added up over {string.Join(", ", plan.Hospitals)}.");
        yield return new("Guarantee", string.Join(' ', ListGuarantees()));
        var risks = ListSpecialRisks(planned).ToList();
        if (AllowsExactJobs && plan.Explore.Jobs > 0)
            risks.Add("EXPLORING: these jobs have no noise, and no officer approves them one by one.");
        yield return new("Special risks", string.Join(' ', risks.DefaultIfEmpty("None.")));
    }

    public Passage DescribeData()
    {
        var variables = plan.Variables.Select(variable => Define(variable, Labels));
        var populations = plan.Populations.Select(DescribePopulation);
        return new Passage("The data", [], [new("Columns", NameColumns(plan.Columns)), .. variables, .. populations]);
    }

    /// <summary>The columns by their labels. A pattern also covers columns that the hospital adds later.</summary>
    public string NameColumns(IEnumerable<string> columns)
    {
        var names = new List<string>();
        foreach (var column in columns)
        {
            var single = plan with { Columns = [column] };
            var declared = dictionary.Entries.Where(entry => single.Covers(entry.Name)).ToList();
            names.AddRange(declared.Select(entry => Labels.Name(entry.Name)));
            if (column.EndsWith('*'))
                names.Add(column == "*"
                    ? "each column that the dictionary gains"
                    : $"each column that fits \"{column}\"");
            else if (declared.Count == 0)
                names.Add(dictionary.Find(column) is null ? $"\"{column}\" (not in the dictionary)" : column);
        }
        return $"{string.Join("; ", names.Distinct())}.";
    }

    public Fact DescribeVariable(Definition variable) => Define(variable, Labels);

    public Fact DescribePopulation(Definition population) =>
        new(NameDefinition(population), $"The patients with {Labels.Write(population.Is)}.");

    public Passage DescribePlannedJobs() => new("The planned jobs", [], planned.Select(Describe));

    /// <summary>All settings of a job that differ from their defaults, except for its name and its dictionary.
    /// </summary>
    public Fact Describe(StudyJob job)
    {
        var settings = job.Job.Settings;
        var own = settings.Variables.Except(plan.Variables).ToList();
        var labels = own.Count == 0 ? Labels : new ColumnLabels(dictionary.Entries, [.. plan.Variables, .. own]);
        var work = job.Limits.Work.DefaultIfEmpty($"runs the analysis {settings.Analysis}").Select(ResultText.Capital);
        var parts = ChangedSettings.List(job.Job, analyses.Find(settings.Analysis)!, labels)
            .Select(setting => $"{ResultText.Capital(setting.Name)}: {setting.Text}");
        if (settings.Population is { } population)
            parts = parts.Prepend(plan.Populations.Contains(population)
                ? $"Patients: {NameDefinition(population)}"
                : $"Patients: {NameDefinition(population)}, those with {labels.Write(population.Is)}");
        var variables = own.Select(variable => Define(variable, labels)).Select(one => $"{one.Name}: {one.Text}");
        return new Fact(
            job.Job.ShortName, string.Join(' ', work.Concat(parts).Select(part => $"{part}.").Concat(variables)));
    }

    public string DescribeExploring() => plan.Explore.Jobs == 0
        ? "Any other job without noise needs an amendment."
        : $"Up to {plan.Explore.Jobs} further jobs may explore without noise: {NameExplored()}. Such a job only "
            + "combines the columns, variables and populations above, or it leaves out terms of a planned job. A new "
            + "filter, cut or calculation needs an amendment. But a curve may count at any step of any number.";

    /// <summary>What an officer must not miss about these jobs, in sentences.</summary>
    public static IEnumerable<string> ListSpecialRisks(IReadOnlyCollection<StudyJob> jobs)
    {
        if (Name(job => job.Limits.CanHoldRows) is { } training)
            yield return $"TRAINING WITHOUT NOISE ({training}): the model can contain rows.";
        if (Name(job => job.Limits.ShowsHospitals) is { } single)
            yield return $"BY HOSPITAL ({single}): the result shows each hospital's own figures, under its name. "
                + "With a random intercept, readers may be able to compute them.";
        if (Name(job => job.Limits.RunsProgram) is { } program)
            yield return $"PROGRAM ({program}): a program of the hospital reads the patients.";
        if (Name(job => job.HasNoise && job.Job.Terms.StartFrom is not null) is { } heir)
            yield return $"EARLIER MODEL ({heir}): the job's noise does not protect the model that it starts from.";
        foreach (var trusted in jobs.SelectMany(job => job.Limits.Trusted).Distinct())
            yield return trusted;

        string? Name(Func<StudyJob, bool> hasRisk) => jobs.Where(hasRisk).ToList() is [_, ..] found
            ? $"job {string.Join(", ", found.Select(job => job.Job.ShortName).Distinct())}"
            : null;
    }

    public static Passage DescribeReaders() => new("Who can read what", [],
    [
        new("Results", "The study's people and hospitals. They may publish them."),
        new("Totals", "The nodes of the study's hospitals. Totals include the small counts that results hide."),
        new("The hub", "It reads the jobs, with any weights or score that they bring. It reads no total and no result, "
            + "unless one of the study's hospitals runs it or helps it."),
        new("One hospital's sums", "Nobody, unless a job is BY HOSPITAL. But the totals reveal them if most other "
            + "hospitals help the hub, or if only this hospital has a value."),
    ]);

    public IEnumerable<string> ListRemainingRisks()
    {
        if (AllowsExactJobs)
            yield return "Without noise, a crafted job or a hospital that steers a sum can reveal a patient. So can "
                + "the difference between two results: between two populations, or through missing values. Rates and "
                + "curves can imply hidden counts. No minimum count prevents this, so only people who are trusted "
                + "should ask.";
        if (plan.Budget is not null)
            yield return "An epsilon up to 1 is strong protection, up to 4 moderate, up to 8 weak, and above 8 hardly "
                + "any. Spent budget never comes back. Shared noise fails if more hospitals help the hub than the "
                + "policy assumes. Epsilon does not cover jobs without noise.";
    }

    /// <summary>The kinds of sum that the planned jobs send, in a sentence.</summary>
    public static string DescribeSums(IEnumerable<StudyJob> jobs) =>
        $"{ResultText.Capital(string.Join("; ", jobs.SelectMany(job => job.Limits.Sums).Distinct()))}.";

    private static string Say(string text) => text.Length == 0 ? NotStated : $"\"{text}\"";

    private static string NameDefinition(Definition named) =>
        named.Label.Length == 0 ? named.Name : $"{named.Label} ({named.Name})";

    private static Fact Define(Definition variable, ColumnLabels labels)
    {
        var unit = variable.Unit.Length > 0 ? $" Unit: {variable.Unit}." : "";
        var step = variable.Step is { } size ? FormattableString.Invariant($" It can be cut in steps of {size}.") : "";
        return new Fact(NameDefinition(variable), $"Derived as {labels.Write(variable.Is)}.{unit}{step}");
    }

    private string NameExplored() =>
        string.Join(", ", plan.Explore.Analyses.DefaultIfEmpty("only smaller planned jobs"));

    private string DescribeJobs()
    {
        List<string> kinds = [ResultText.Plural(plan.Jobs.Length, "planned job")];
        if (plan.Explore.Jobs > 0)
            kinds.Add($"up to {ResultText.Plural(plan.Explore.Jobs, "exploring job")}");
        if (plan.Budget is not null)
            kinds.Add("any job with noise within the budget");
        return string.Join(" and ", kinds);
    }

    private IEnumerable<string> ListGuarantees()
    {
        if (plan.Budget is { } budget)
            yield return $"Noise bounds what all jobs with noise reveal about a patient: {budget}.";
        if (HasExactJobs)
            yield return "Jobs without noise have no guarantee. Their results hide small counts, and the hospital "
                + "records each sum that leaves.";
        else
            yield return AllowsExactJobs
                ? "No job without noise runs unasked."
                : "The policy refuses jobs without noise.";
    }
}
