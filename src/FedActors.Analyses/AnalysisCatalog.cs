using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Training;
using FedActors.Learning.Validation;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;
using FedActors.Statistics;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Regression;
using FedActors.Statistics.Survival;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Analyses;

/// <summary>The analyses that a program knows, by the names that jobs use. Immutable.</summary>
public sealed class AnalysisCatalog
{
    private const int MaxSummaryLength = 300;

    private AnalysisCatalog(params ImmutableArray<AnalysisKind> kinds) => Kinds = kinds;

    /// <summary>The analyses of FedActors. A new analysis needs one line here.</summary>
    public static AnalysisCatalog BuiltIn { get; } = new(
        new TrainKind(),
        new DescribeKind(),
        new RegressionKind(),
        new SurvivalKind(),
        new ValidateKind());

    public ImmutableArray<AnalysisKind> Kinds { get; }

    /// <summary>The analyses that are not part of FedActors.</summary>
    public ImmutableArray<CustomAnalysis> Custom => [.. Kinds.Select(DescribeIfCustom).OfType<CustomAnalysis>()];

    /// <summary>Is added to every revision, so that a test can run the nodes of another release.</summary>
    internal int RevisionOffset { get; private init; }

    /// <summary>The built-in analyses with a <see cref="RevisionOffset"/>.</summary>
    internal static AnalysisCatalog ShiftRevisions(int offset) => new(BuiltIn.Kinds) { RevisionOffset = offset };

    /// <summary>Null if no analysis has this name.</summary>
    public AnalysisKind? Find(string name) => Kinds.FirstOrDefault(kind => kind.Name == name);

    /// <summary>The inputs and the target that a job lists, before it has a dictionary. Null if its analysis finds its
    /// columns elsewhere.</summary>
    /// <exception cref="FaultException">The job's settings do not fit together.</exception>
    public ListedColumns? FindListed(JobContext job) =>
        (Find(job.Settings.Analysis)?.ReadOwnSettings(job) as IListsColumns)?.ListColumns();

    /// <summary>What the job's <see cref="SumAnalysis{TSettings}"/> reads and adds; null for any other analysis.
    /// </summary>
    /// <exception cref="FaultException">The analysis rejects the job's settings.</exception>
    public SumPlan? FindSumPlan(JobContext job)
    {
        if (Find(job.Settings.Analysis) is not { } kind)
            return null;
        return DescribeIfCustom(kind)?.Run("planning the job", () => SumAnalyses.FindPlan(kind, job));
    }

    /// <summary>The catalogue with one more analysis.</summary>
    /// <exception cref="ArgumentException">Another analysis has its name, or its name, revision or summary is not
    /// valid.</exception>
    public AnalysisCatalog With(AnalysisKind kind)
    {
        ArgumentNullException.ThrowIfNull(kind);
        if (FindObjection(kind) is { } objection)
            throw new ArgumentException($"{kind.GetType().Name} cannot be added. {objection}", nameof(kind));
        return new AnalysisCatalog(Kinds.Add(kind));
    }

    /// <summary>The catalogue without the analysis of this name.</summary>
    public AnalysisCatalog Without(string name) => new(Kinds.RemoveAll(kind => kind.Name == name));

    /// <inheritdoc cref="AnalysisFactory"/>
    public IAnalysis Create(JobContext job)
    {
        var name = job.Settings.Analysis;
        if (Find(name) is { } kind)
            return DescribeIfCustom(kind) is { } custom
                ? custom.Run("planning the job", () => AddNames(kind, job, custom))
                : AddNames(kind, job, custom: null);
        // An officer reads this fault. A stranger must not write sentences into it.
        var quoted = HospitalId.IsPlain(name) ? $"'{name}'" : "The job's analysis";
        throw SettingFault.Refuse(JobFaults.UnknownAnalysis, "analysis", $"{quoted} is not a known analysis.",
            "If it is a custom analysis, the hospital's operator must call AddFedActorsAnalysis in the node's host and "
                + $"restart the node. Known analyses: {string.Join(", ", Kinds.Select(known => known.Name))}.");
    }

    // The class decides, and not the name or anything else that an analysis says about itself.
    private static CustomAnalysis? DescribeIfCustom(AnalysisKind kind)
    {
        if (BuiltIn.Kinds.Any(builtIn => builtIn.GetType() == kind.GetType()))
            return null;
        return new CustomAnalysis(kind.Name, kind.Revision, kind.Summary, SeesOnePatient: SumAnalyses.Includes(kind));
    }

    // Data officers read the name and the summary on their approval page.
    private string? FindObjection(AnalysisKind kind)
    {
        if (!HospitalId.IsPlain(kind.Name) || kind.Name.Any(char.IsAsciiLetterUpper))
            return "Its name must have 1 to 64 lower-case ASCII letters, digits, '-', '_' or '.', as in 'two-means'.";
        if (Find(kind.Name) is not null)
            return $"The catalogue already has an analysis '{kind.Name}'.";
        if (kind.Revision < 1)
            return "Its revision must be at least 1.";
        var summary = kind.Summary;
        if (summary is not { Length: >= 1 and <= MaxSummaryLength } || UntrustedText.Sanitize(summary) != summary)
            return $"Its summary must be one line of 1 to {MaxSummaryLength} visible characters.";
        return null;
    }

    // Each result says what its columns and variables mean.
    private AnalysisSequence AddNames(AnalysisKind kind, JobContext job, CustomAnalysis? custom)
    {
        // A fault of a variable comes before the faults of its uses.
        var labels = new Labels(job.Columns);
        var analysis = kind.Create(job);
        var names = analysis.Limits.Columns.AddRange(job.Settings.Variables.Select(variable => variable.Name));
        var population = job.Settings.Where.Length == 0 ? job.Settings.Population?.Label ?? "" : "";
        var limits = new AnalysisLimits(0)
        {
            Revision = kind.Revision + RevisionOffset,
            Custom = custom,
            ExcludedHospitals = ListExcludedHospitals(job),
            Sums = job.HasNoise ? ["counts of selected patients without usable values, with differential privacy"] : [],
        };
        return new AnalysisSequence(analysis, new PublicationStage(limits, (_, result) =>
        {
            result = JobVariables.Publish(job, NameSelectedHospitals(job, result));
            result = SelectedPatients.WarnOfTrainedPatients(job, result);
            return labels.AddColumns(result, names).AddLabel(ResultRoles.Population, population);
        }));
    }

    private static ImmutableArray<string> ListExcludedHospitals(JobContext job)
    {
        if (!job.HasNoise || job.Settings.Hospitals is not { } hospitals)
            return [];
        return RowFilter.Parse(job).SelectHospitals(hospitals) is { } selected ? [.. hospitals.Except(selected)] : [];
    }

    private static JobResult NameSelectedHospitals(JobContext job, JobResult result)
    {
        if (RowFilter.Parse(job).SelectHospitals(result.Hospitals) is not { } selected)
            return result;
        // With differential privacy, no count says which hospitals have patients. But a filter may name those that have
        // none.
        if (result.Patients is { Hospitals: null } patients)
            result = result with { Patients = patients with { Hospitals = selected.Length } };
        // A model that continues another one also holds that job's patients.
        var continues = result.WeightsSha256 is not null && job.Terms.EarlierJob is not null;
        return continues ? result : result.WithSelectedHospitals(selected);
    }
}
