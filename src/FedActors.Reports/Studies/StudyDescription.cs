using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Studies;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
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

    /// <summary>Who is asking, why, and on what legal basis.</summary>
    public PageSection DescribeRequest()
    {
        var legal = plan.Legal;
        var title = plan.Title.Length > 0 ? $"{Quotation.QuoteProse(plan.Title)}: " : "";
        return new PageSection("Who is asking", [Quotation.Legend],
        [
            new("Researchers", string.Join("; ", plan.People.Select(GetDisplayName))),
            new("Responsible party", QuoteOrNotStated(legal.Controller)),
            new("Contact", QuoteOrNotStated(legal.Contact)),
            new("Purpose", title + QuoteOrNotStated(plan.Purpose)),
            new("Legal basis", QuoteOrNotStated(legal.Basis)),
            new("Permit", QuoteOrNotStated(legal.Permit)),
            new("Ethics approval", QuoteOrNotStated(plan.Ethics)),
        ]);
    }

    /// <summary>What leaves a hospital, and who can read it.</summary>
    /// <param name="ownRules">What the reader's hospital adds.</param>
    public PageSection DescribeDisclosure(params IEnumerable<Fact> ownRules) => new("What leaves the hospital",
        [
            Invariant($"Masked sums over patients, for {DescribeJobs()}, until {plan.Ends:yyyy-MM-dd}. ")
                + "Any other job needs a separate approval.",
            .. DescribeExploring(),
        ],
        [new("Hospitals", string.Join(", ", plan.Hospitals)), .. access.ListReaders(), .. ownRules]);

    /// <param name="patients">Says whose data the study gets, in a sentence.</param>
    public PageSection DescribeData(string patients) => new("The data", AdviseOnNames(planned),
    [
        new("Patients", patients), new("Columns", DescribeColumns(plan.Columns)),
        .. plan.Variables.Select(DescribeVariable), .. plan.Populations.Select(DescribePopulation),
    ]);

    /// <summary>A warning against misleading names, if the study or these jobs define any.</summary>
    public IEnumerable<string> AdviseOnNames(IEnumerable<StudyJob> jobs)
    {
        if (plan is not { Variables: [], Populations: [] }
            || jobs.Any(job => job.Context.Settings is not { Variables: [], Population: null }))
            yield return "Judge each variable and population by its definition, not by its name.";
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
                    ? "any column added to the dictionary"
                    : $"any column matching {Quotation.Quote(column)}");
            else if (singleColumnPlan.ListsHospital())
                names.Add("the hospital's name");
            else if (declared.Count == 0)
                names.Add(dictionary.Find(column) is null
                    ? $"{Quotation.Quote(column)} (not in the dictionary)"
                    : Quotation.QuoteUnlessPlain(column));
        }
        return string.Join("; ", names.Distinct());
    }

    public Fact DescribeVariable(NamedExpression variable) => Describer.DefineVariable(variable);

    public Fact DescribePopulation(NamedExpression population) => Describer.DefinePopulation(population);

    public IEnumerable<PageSection> DescribePlannedJobs() => planned.Select(job => Describe(job, "Planned job"));

    /// <summary>A job's settings as a table, without its dictionary. It defines the job's population and each of its
    /// variables, so an officer needs no earlier page and trusts no name.</summary>
    /// <param name="kind">The heading's words before the job's name.</param>
    public PageSection Describe(StudyJob job, string kind, params IEnumerable<string> paragraphs)
    {
        var settings = job.Context.Settings;
        var describer =
            (Describer with { Declared = job.Context.Columns, Scope = [] }).WithVariables(settings.Variables);
        var work = job.Limits.Work.DefaultIfEmpty($"runs the analysis {settings.Analysis}");
        List<Fact> facts = [new("Task", string.Join(". ", work.Select(ResultText.Capitalize)))];
        if (settings.Population is { } population)
            facts.Add(describer.DefinePopulation(population));
        if (settings.Where.Length > 0)
            facts.Add(new("Filter", $"only the patients for whom {describer.Describe(settings.Where)}."));
        if (job.Run.Model is ITableModel { Metadata: { Network: not null } model })
            facts.AddRange(DescribeNetwork(model, describer));
        if (job.Run.Model is ITableModel { Metadata: { Script: not null, Layout: var layout } })
            facts.Add(new("Weights",
                Invariant($"{layout.Length:#,0} in {NumberText.Plural(layout.Tensors.Length, "tensor")}")));
        if (TrainingWorkload.Estimate(job.Run.Model, plan.Hospitals.Length) is { } workload)
            facts.AddRange(DescribeWorkload(workload));
        if (job.Context.Privacy.IsDistributed && TrainableModel.Find(job.Run.Model) is not null)
            facts.Add(DescribeDropouts(job.Run.Quorum));
        var folded = new List<Fact>();
        facts.AddRange(new ChangedSettings(describer).List(job.Context, analyses.Find(settings.Analysis)!, folded));
        facts.AddRange(job.Context.Terms.Files.Select(DescribeFile));
        facts.AddRange(settings.Variables.Select(describer.DefineVariable));
        return new PageSection($"{kind} {Quotation.Quote(job.ShortName)}", paragraphs, facts) { Folded = [.. folded] };
    }

    /// <summary>The kinds of sum that the planned jobs send, in a sentence. If all of them have differential privacy,
    /// it says so once.</summary>
    public static string DescribeSums(IEnumerable<StudyJob> jobs)
    {
        const string WithPrivacy = ", with differential privacy";
        var sums = jobs.SelectMany(job => job.Limits.Sums).Distinct().ToList();
        return sums.Count > 1 && sums.All(sum => sum.EndsWith(WithPrivacy, StringComparison.Ordinal))
            ? $"All are differentially private: {string.Join("; ", sums.Select(sum => sum[..^WithPrivacy.Length]))}."
            : $"{ResultText.Capitalize(string.Join("; ", sums))}.";
    }

    private static IEnumerable<Fact> DescribeNetwork(ModelMetadata model, ExpressionDescriber describer)
    {
        var network = model.Network!;
        if (!network.Images.IsEmpty)
            yield return new("Images", string.Join("; ", network.Images.Select(DescribeImage)));
        if (!network.Terms.IsEmpty)
            yield return new("Other inputs", string.Join(", ", network.Terms.Select(Quotation.Quote)));
        yield return new("Network output", network switch
        {
            { Mask: { } mask } => $"the mask {DescribeImage(mask)}",
            { Outcome: OutcomeKind.Class } => $"one of {network.Outputs} classes",
            { Outcome: OutcomeKind.Binary } => "yes or no",
            _ => "a number",
        });
        yield return new("Layer types", LayerKinds.Describe(network.Layers.DefaultIfEmpty("none")));
        var trained = NetworkFile.HasOnlyPlaceholder(model.Layout) ? 0 : model.Layout.Length;
        yield return new("Weights", Invariant($"{trained:#,0} trained, {network.FrozenWeights:#,0} frozen"));

        string DescribeImage(ImageColumn image)
        {
            var size = $"{NumberText.Plural(image.Shape[0], "channel")} of {string.Join(" × ", image.Shape.Skip(1))}";
            var window =
                image.FindWindow() is var (low, high) ? Invariant($", in the window from {low} to {high}") : "";
            var labels = image.Labels is null ? "" : $", for the labels {ResultText.JoinWithAnd(image.NameClasses())}";
            return $"{describer.DescribeName(image.Column)}, as {size}{window}{labels}";
        }
    }

    private static Fact DescribeFile(AttachedFile file) =>
        new($"File {Quotation.Quote(file.Name)}", Invariant($"{file.Bytes:#,0} bytes, SHA-256 {file.Sha256}"));

    private static string QuoteOrNotStated(string text) => text.Length == 0 ? NotStated : Quotation.QuoteProse(text);

    private Fact DescribeDropouts(Quorum quorum)
    {
        var invited = quorum.Participation.CountInvited(plan.Hospitals.Length);
        return new("Dropouts tolerated", $"{quorum.GetMaxDropouts(invited)} of {invited} hospitals");
    }

    private IEnumerable<Fact> DescribeWorkload(TrainingWorkload workload)
    {
        var total = ResultText.Bytes(workload.BytesPerRound * workload.Rounds);
        yield return new("Expected traffic", $"up to {ResultText.Bytes(workload.BytesPerRound)} per round in "
            + $"each direction, or {total} in {NumberText.Plural(workload.Rounds, "round")}");
        yield return new("Rows per round", DescribeRows(workload));
    }

    private string DescribeRows(TrainingWorkload workload)
    {
        if (workload.Passes is not { } passes)
            return "the script decides";
        if (passes >= 1)
            return LocalRows is { } all ? Invariant(
                $"all training rows, which are up to {all:#,0} here") : "all training rows";
        var here = LocalRows is { } rows
            ? Invariant($", which would be {Math.Ceiling(passes * rows):#,0} if all {rows:#,0} rows here were used")
            : "";
        var growth = workload.GrowsForFewRows
            ? "; more if all hospitals together would use fewer than 32 rows"
            : "";
        return $"a random {NumberText.Of(100 * passes, 2)}% of the training rows and at least one{here}{growth}";
    }

    private IEnumerable<string> DescribeExploring()
    {
        if (plan.Explore.Jobs > 0)
            yield return "An exploratory job may ask anything about the study's columns with these analyses: "
                + $"{string.Join(", ", plan.Explore.Analyses)}. Training by gradient steps still needs an approval, "
                + "and so does a job whose sums may lack a hospital.";
        foreach (var custom in analyses.Custom.Where(custom => plan.Explore.Analyses.Contains(custom.Name)))
            yield return access.Introduce(custom);
    }

    private string DescribeJobs()
    {
        List<string> kinds = [NumberText.Plural(plan.Jobs.Length, "planned job")];
        if (plan.Explore.Jobs > 0)
            kinds.Add($"up to {NumberText.Plural(plan.Explore.Jobs, "exploratory job")}");
        if (plan.UnplannedJobs > 0)
            kinds.Add($"up to {NumberText.Plural(plan.UnplannedJobs, "unplanned job")} with differential privacy");
        return string.Join(" and ", kinds);
    }
}
