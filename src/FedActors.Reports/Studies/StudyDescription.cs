using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Studies;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports.Wording;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Reports.Studies;

/// <summary>Says in plain words what a study asks. The approval page and the dossier share these sentences.</summary>
/// <param name="planned">The planned jobs.</param>
/// <param name="dictionary">Gives the labels.</param>
public sealed class StudyDescription(
    StudyPlan plan, ImmutableArray<StudyJob> planned, DataDictionary dictionary, AnalysisCatalog analyses,
    AccessLevelText access)
{
    private const string NotStated = "not stated";

    public StudyPlan Plan => plan;

    public ImmutableArray<StudyJob> Planned => planned;

    public AccessLevelText Access => access;

    /// <summary>Returns a person's display name. The default is the person's name in the federation.</summary>
    public Func<string, string> GetDisplayName { get; init; } = name => name;

    /// <summary>The rows that the reader's hospital has for the study; null if that is not known.</summary>
    public int? LocalRows { get; init; }

    private ColumnLabels Labels => field ??= new(dictionary);

    private ExpressionDescriber Describer =>
        field ??= new ExpressionDescriber(Labels, dictionary).WithVariables(plan.Variables);

    /// <summary>Summarises the facts that the data officer's decision depends on, short enough for one
    /// screen.</summary>
    /// <param name="patients">Says whose data the study gets, in a sentence.</param>
    public IEnumerable<Fact> Summarise(string patients)
    {
        var legal = plan.Legal;
        yield return new("Who asks", $"{string.Join("; ", plan.People.Select(GetDisplayName))}. "
            + $"Responsible: {QuoteOrNotStated(legal.Controller)}. Contact: {QuoteOrNotStated(legal.Contact)}.");
        yield return new("Why", plan.Title.Length > 0
            ? $"{QuoteOrNotStated(plan.Title)}: {QuoteOrNotStated(plan.Purpose)}" : QuoteOrNotStated(plan.Purpose));
        yield return new("Legal basis", $"{QuoteOrNotStated(legal.Basis)}. Permit: {QuoteOrNotStated(legal.Permit)}. "
            + $"Ethics vote: {QuoteOrNotStated(plan.Ethics)}. FedActors cannot check these.");
        yield return new("Which data", $"{patients} Jobs read only the columns that are listed below.");
        yield return new("What leaves", $"Masked sums over the patients, for {DescribeJobs()}, until "
            + Invariant($"{plan.Ends:yyyy-MM-dd}. They are added up over {string.Join(", ", plan.Hospitals)}."));
        foreach (var protection in access.ListProtections())
            yield return protection;
    }

    public PageSection DescribeData()
    {
        var variables = plan.Variables.Select(DescribeVariable);
        var populations = plan.Populations.Select(DescribePopulation);
        return new PageSection("The data", [Quotation.Legend],
            [new("Columns", DescribeColumns(plan.Columns)), .. variables, .. populations]);
    }

    /// <summary>The columns by their labels. A pattern also covers columns that the hospital adds later.</summary>
    public string DescribeColumns(IEnumerable<string> columns)
    {
        var names = new List<string>();
        foreach (var column in columns)
        {
            var singleColumnPlan = plan with { Columns = [column] };
            var declared = dictionary.Entries.Where(entry => singleColumnPlan.Covers(entry.Name)).ToList();
            names.AddRange(declared.Select(Labels.Name));
            if (column.EndsWith('*'))
                names.Add(column == "*"
                    ? "each column that the dictionary gains"
                    : $"each column that fits {Quotation.Quote(column)}");
            else if (singleColumnPlan.ListsHospital())
                names.Add("the hospital's name");
            else if (declared.Count == 0)
                names.Add(dictionary.Find(column) is null
                    ? $"{Quotation.Quote(column)} (not in the dictionary)"
                    : Quotation.QuoteUnlessPlain(column));
        }
        return $"{string.Join("; ", names.Distinct())}.";
    }

    public Fact DescribeVariable(NamedExpression variable) => Describer.DefineVariable(variable);

    public Fact DescribePopulation(NamedExpression population) => Describer.DefinePopulation(population);

    public PageSection DescribePlannedJobs() => new("The planned jobs", [], planned.Select(Describe));

    /// <summary>All settings of a job that differ from their defaults, except for its name and its dictionary.
    /// </summary>
    public Fact Describe(StudyJob job) => new(job.Job.ShortName, string.Join(' ', ListSentences(job)));

    /// <summary>The sentences of <see cref="Describe"/>. They define the job's population and each of its variables,
    /// so an officer needs no earlier page and trusts no name.</summary>
    public List<string> ListSentences(StudyJob job)
    {
        var settings = job.Job.Settings;
        var describer = (Describer with { Declared = job.Job.Columns, Scope = [] }).WithVariables(settings.Variables);
        var work = job.Limits.Work.DefaultIfEmpty($"runs the analysis {settings.Analysis}");
        var facts = new List<Fact>();
        if (settings.Population is { } population)
            facts.Add(describer.DefinePopulation(population));
        if (settings.Where.Length > 0)
            facts.Add(new("Filter", $"only the patients for whom {describer.Describe(settings.Where)}."));
        if (job.Run.Model is ITableModel { Facts: { Network: not null } model })
            facts.AddRange(DescribeNetwork(model, describer));
        if (job.Run.Model is ITableModel { Facts: { Script: not null, Layout: var layout } })
            facts.Add(new("Weights",
                Invariant($"{layout.Length:#,0} in {ResultText.Plural(layout.Tensors.Length, "tensor")}.")));
        if (TrainingWorkload.Estimate(job.Run.Model, plan.Hospitals.Length) is { } workload)
            facts.AddRange(DescribeWorkload(workload));
        if (job.Job.Privacy.IsDistributed && TrainableModel.Find(job.Run.Model) is not null)
            facts.Add(DescribeDropouts(job.Run.Quorum));
        var changedSettings = new ChangedSettings(describer).List(job.Job, analyses.Find(settings.Analysis)!);
        facts.AddRange(changedSettings.Select(setting => setting with { Text = $"{setting.Text}." }));
        facts.AddRange(job.Job.Terms.Files.Select(DescribeFile));
        facts.AddRange(settings.Variables.Select(describer.DefineVariable));
        var sentences = work.Select(text => $"{ResultText.Capitalize(text)}.");
        return [.. sentences, .. facts.Select(fact => $"{fact.Name}: {fact.Text}")];
    }

    /// <summary>Says which jobs may run although they are not planned.</summary>
    public IEnumerable<string> DescribeOtherJobs()
    {
        if (plan.UnplannedJobs > 0)
            yield return $"Up to {ResultText.Plural(plan.UnplannedJobs, "unplanned job")} with differential privacy "
                + "may run unseen, within the budget. Any further one waits for a decision.";
        else if (plan.Budget is not null)
            yield return "Any unplanned job with differential privacy waits for a decision.";
        yield return DescribeExploring();
        foreach (var custom in analyses.Custom.Where(custom => plan.Explore.Analyses.Contains(custom.Name)))
            yield return access.Introduce(custom);
    }

    /// <summary>The kinds of sum that the planned jobs send, in a sentence.</summary>
    public static string DescribeSums(IEnumerable<StudyJob> jobs) =>
        $"{ResultText.Capitalize(string.Join("; ", jobs.SelectMany(job => job.Limits.Sums).Distinct()))}.";

    private static IEnumerable<Fact> DescribeNetwork(ModelMetadata model, ExpressionDescriber describer)
    {
        var network = model.Network!;
        if (!network.Images.IsEmpty)
            yield return new("Its images", $"{string.Join("; ", network.Images.Select(DescribeImage))}.");
        if (!network.Terms.IsEmpty)
            yield return new("Its other inputs", $"{string.Join(", ", network.Terms.Select(Quotation.Quote))}.");
        yield return new("Its outcome", network switch
        {
            { Mask: { } mask } => $"the mask {DescribeImage(mask)}.",
            { Outcome: OutcomeKind.Class } => $"one of {network.Outputs} classes.",
            { Outcome: OutcomeKind.Binary } => "yes or no.",
            _ => "a number.",
        });
        yield return new("Kinds of layers", $"{string.Join(", ", network.Layers.DefaultIfEmpty("none"))}.");
        var trained = NetworkFile.HasOnlyPlaceholder(model.Layout) ? 0 : model.Layout.Length;
        yield return new("Weights", Invariant($"{trained:#,0} trained, {network.FrozenWeights:#,0} frozen."));

        string DescribeImage(ImageColumn image)
        {
            var size = $"{ResultText.Plural(image.Shape[0], "channel")} of {string.Join(" × ", image.Shape.Skip(1))}";
            var window =
                image.FindWindow() is var (low, high) ? Invariant($", in the window from {low} to {high}") : "";
            var labels = image.Labels is null ? "" : $", for the labels {ResultText.JoinWithAnd(image.NameClasses())}";
            return $"{describer.DescribeName(image.Column)}, as {size}{window}{labels}";
        }
    }

    private static Fact DescribeFile(AttachedFile file) =>
        new($"File {Quotation.Quote(file.Name)}", Invariant($"{file.Bytes:#,0} bytes, SHA-256 {file.Sha256}."));

    private static string QuoteOrNotStated(string text) => text.Length == 0 ? NotStated : Quotation.QuoteProse(text);

    private Fact DescribeDropouts(Quorum quorum)
    {
        var invited = quorum.Participation.CountInvited(plan.Hospitals.Length);
        return new("Hospitals that may be missing from a round", $"{quorum.CountMayBeMissing(invited)} of {invited}.");
    }

    private IEnumerable<Fact> DescribeWorkload(TrainingWorkload workload)
    {
        var total = ResultText.Bytes(workload.BytesPerRound * workload.Rounds);
        yield return new("Expected traffic", $"up to {ResultText.Bytes(workload.BytesPerRound)} per round in "
            + $"each direction, or {total} in {ResultText.Plural(workload.Rounds, "round")}.");
        yield return new("Rows in each round", DescribeRows(workload));
    }

    private string DescribeRows(TrainingWorkload workload)
    {
        if (workload.Passes is not { } passes)
            return "the script decides.";
        if (passes >= 1)
            return LocalRows is { } all ? Invariant(
                $"all training rows, which are up to {all:#,0} here.") : "all training rows.";
        var here = LocalRows is { } rows
            ? Invariant($", which would be {Math.Ceiling(passes * rows):#,0} if all {rows:#,0} rows here trained")
            : "";
        var growth = workload.GrowsForFewRows
            ? " The share grows if all hospitals together would use fewer than 32 rows."
            : "";
        return $"a random {NumberText.Of(100 * passes, 2)}% of the training rows and at least one{here}.{growth}";
    }

    private string DescribeExploring() => plan.Explore.Jobs == 0
        ? "Any other job without differential privacy waits for a decision, and counts towards the access level."
        : $"Up to {plan.Explore.Jobs} further jobs may explore without differential privacy: "
            + $"{string.Join(", ", plan.Explore.Analyses)}. "
            + "Such a job may ask anything about the columns above. Training by gradient steps still waits for a "
            + "decision. So does a job whose sums may lack a hospital.";

    private string DescribeJobs()
    {
        List<string> kinds = [ResultText.Plural(plan.Jobs.Length, "planned job")];
        if (plan.Explore.Jobs > 0)
            kinds.Add($"up to {ResultText.Plural(plan.Explore.Jobs, "exploring job")}");
        if (plan.UnplannedJobs > 0)
            kinds.Add($"up to {ResultText.Plural(plan.UnplannedJobs, "unplanned job")} with differential privacy");
        return string.Join(" and ", kinds);
    }
}
