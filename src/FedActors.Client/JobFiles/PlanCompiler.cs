using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.JobFiles;

/// <summary>Compiles the planned jobs of a study, from files, Python or R. A job can take its model from any other job
/// of the plan. It names that job, or the result that stands for it.</summary>
/// <param name="study">Without jobs.</param>
internal sealed class PlanCompiler(StudyPlan study, AnalysisCatalog catalog)
{
    private const double MinScale = 0.2;

    /// <summary>The dictionary for <see cref="Complete"/>; null if each job must be complete.</summary>
    public ImmutableArray<DeclaredColumn>? Columns { get; init; }

    /// <summary>Is told of each job that tests the model of a simulation, because no planned job gives it.</summary>
    public Action<Fault>? OnSimulatedModel { get; init; }

    /// <summary>For an amendment: the planned jobs that may have begun.</summary>
    public ImmutableArray<CompiledJob> Begun { get; init; } = [];

    /// <summary>The jobs in the order of <see cref="Sort"/>.</summary>
    /// <exception cref="FaultException">A job has faults.</exception>
    public List<Entry> Compile(IReadOnlyList<JobSource> jobs) => Fit(jobs).Entries;

    /// <summary>The shares that <see cref="Compile(IReadOnlyList{JobSource})"/> gives to these jobs, for a simulation.
    /// That may lack a dictionary, and then cannot tell what sampling costs.</summary>
    public BudgetShares ChooseShares(IReadOnlyList<JobSource> jobs)
    {
        try
        {
            return Fit(jobs).Shares;
        }
        catch (FaultException)
        {
            return new BudgetShares(study, jobs, Begun);
        }
    }

    /// <summary>The jobs as they are listed, except that a job that gives a model precedes those that take it.
    /// </summary>
    /// <exception cref="FaultException">A job is not HOCON. FA-4008: jobs wait for each other.</exception>
    public static List<JobSource> Sort(IReadOnlyList<JobSource> jobs) =>
        [.. jobs.SelectMany(job => ListLineage(job, jobs)).Distinct<JobSource>(ReferenceEqualityComparer.Instance)];

    /// <summary>The job with a name and a dictionary, if it lacks them.</summary>
    public static JobSource Complete(JobSource job, ImmutableArray<DeclaredColumn> columns)
    {
        if (!job.Has("name"))
            job = job.Rename(ContentBasedName.None);
        return job.Has(DictionaryFile.Key)
            ? job
            : job.Set(DictionaryFile.Key, HoconWriter.FormatValue(DictionaryFile.Describe(columns)));
    }

    /// <summary>A job with its own dictionary must stay as <c>job run</c> would sign it.</summary>
    public static CompiledJob Trim(CompiledJob job, JobSource source, StudyPlan study, AnalysisCatalog catalog) =>
        source.Has(DictionaryFile.Key) ? job : UsedColumns.Keep(job, study, catalog);

    // Each job gives its model to the next one, and this job is the last.
    private static Stack<JobSource> ListLineage(JobSource job, IReadOnlyList<JobSource> jobs)
    {
        var lineage = new Stack<JobSource>([job]);
        while (FindOrigin(lineage.Peek(), jobs) is { } origin)
        {
            if (lineage.Contains(origin))
                throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
                    $"Job '{origin.FindName()}' depends on a job that in turn needs its model.",
                    $"{origin.Path}: job.{origin.ChooseOriginKey()}", "Remove this key, or specify another job."));
            lineage.Push(origin);
        }
        return lineage;
    }

    // The other job of the plan that gives this job its model.
    private static JobSource? FindOrigin(JobSource job, IReadOnlyList<JobSource> jobs)
    {
        var named = job.FindOrigin();
        if (named.Length == 0)
            return null;
        var others = jobs.Where(other => other != job).ToList();
        return others.Find(other => other.FindName() == named) ?? others.Find(other => other.Aliases.Contains(named));
    }

    // A job with sampling can take more of the study's budget than its epsilon suggests.
    private (BudgetShares Shares, List<Entry> Entries) Fit(IReadOnlyList<JobSource> jobs)
    {
        for (var scale = 1.0; ; scale *= 0.9)
        {
            var shares = new BudgetShares(study, jobs, Begun) { Scale = scale };
            var entries = Compile(jobs, shares);
            if (!shares.HasWeights || scale < MinScale || FitsBudget(entries))
                return (shares, entries);
        }
    }

    private List<Entry> Compile(IReadOnlyList<JobSource> jobs, BudgetShares shares)
    {
        var compiled = new OrderedDictionary<JobSource, Entry>(ReferenceEqualityComparer.Instance);
        foreach (var job in Sort(jobs))
        {
            var linked = job;
            if (FindOrigin(job, jobs) is { } origin)
                linked = job.Set(job.ChooseOriginKey(), HoconWriter.FormatText(compiled[origin].Job.Terms.Name));
            var soFar = study with { Jobs = [.. compiled.Values.Select(entry => entry.Job)] };
            compiled.Add(job, new Entry(linked, CompileNext(shares.Apply(linked), soFar)));
        }
        return [.. compiled.Values];
    }

    private bool FitsBudget(List<Entry> entries)
    {
        var runs = entries.Select(entry => AnalysisRun.Open(entry.Job, catalog.Create));
        return StudyReader.FitsBudget(study, [.. runs.Select(run => StudyJob.Of(run, study.Hospitals))], others: []);
    }

    private CompiledJob CompileNext(JobSource source, StudyPlan soFar)
    {
        if (Columns is not { } columns)
            return Prepare(source, soFar);
        return ContentBasedName.Apply(Trim(Prepare(Complete(source, columns), soFar), source, soFar, catalog));
    }

    private CompiledJob Prepare(JobSource source, StudyPlan soFar)
    {
        var file = source.OpenPlanned(soFar, catalog);
        if (file.Finished is { IsSimulated: true })
            OnSimulatedModel?.Invoke(new Fault(JobFaults.NoModelToStartFrom,
                $"Job '{source.FindName()}' would evaluate the fixed model of a simulation instead of a model from "
                    + "this study.",
                $"{source.Path}: job.{JobSource.ModelKey}",
                "Plan the job that fits the model, and specify it in model.from. In Python or R, add the evaluated "
                    + "result to the plan's jobs. To evaluate the fixed model on purpose, propose a study file."));
        if (file.Compared is { IsSimulated: true })
            OnSimulatedModel?.Invoke(new Fault(JobFaults.NoModelToStartFrom,
                $"Job '{source.FindName()}' would compare with the fixed model of a simulation instead of a model from "
                    + "this study.",
                $"{source.Path}: job.{JobSource.CompareKey}",
                "Run the job that fits the second model first, and then compare with its result. To compare with the "
                    + "fixed model on purpose, propose a study file."));
        return JobSubmission.Prepare(file, soFar).Compiled;
    }

    /// <summary>A compiled job of the plan.</summary>
    /// <param name="Source">It names the job that gives its model by that job's name in the plan.</param>
    public sealed record Entry(JobSource Source, CompiledJob Job);
}
