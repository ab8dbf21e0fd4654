using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Studies;

/// <summary>
/// Computes what a hospital derives from a request before its approval, within one <see cref="ParsingBudget"/>, and
/// discards it. It uses no cache, so a request that passes is also cheap after a restart. The client makes the same
/// trial before it signs.
/// </summary>
public sealed class RequestCostCheck(AnalysisCatalog analyses, ParsingLimit limit) : IRequestCostCheck
{
    /// <inheritdoc/>
    public ParsingBudget CreateBudget() => new(limit);

    /// <inheritdoc/>
    public Fault? FindObstacle(StudyPlan study, IEnumerable<OfferedDataset> datasets) =>
        StudyColumns.FindObstacle(study, datasets, CreateBudget());

    /// <inheritdoc/>
    public void Read(SignedStudy study, CompiledJob? job = null, IEnumerable<DeclaredColumn>? columns = null)
    {
        try
        {
            CreateBudget().Run(() => Derive(study, job, columns));
        }
        catch (FaultException e) when (e.Faults[0].Number == StudyFaults.TooCostly)
        {
            throw new FaultException(e.Faults[0] with { Where = job is null ? "study" : $"{job}" });
        }
        // A stranger's text can cause any exception. Without an answer, the hub would send it again and again.
        catch (Exception e) when (e is not FaultException)
        {
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"The settings do not fit together: {UnexpectedError.Locate(e)}.", "study",
                "Submit the request with the version of FedActors that the hospitals have."));
        }
    }

    private void Derive(SignedStudy study, CompiledJob? single, IEnumerable<DeclaredColumn>? columns)
    {
        var plan = study.Plan;
        ParsingBudget.ReserveList(plan.People.Length + plan.Hospitals.Length + plan.Explore.Analyses.Length);
        var reader = new StudyReader(analyses.Create);
        var jobs = single is null ? reader.CheckPlanned(study).Known : [reader.ReadJob(study, single, "job")];
        columns ??= jobs.SelectMany(job => job.Context.Dictionary).DistinctBy(column => column.Name);
        var dictionary = new DataDictionary(columns);
        var words = CreateDescription(plan, jobs, dictionary);
        foreach (var job in jobs)
        {
            RunWithinBudget(() => _ = job.Run.Outline);
            RunWithinBudget(() => _ = job.Run.Budget?.Terms);
            RunWithinBudget(() => job.Run.FindFaults(plan.Hospitals, "job"));
            RunWithinBudget(() => words.Describe(job, "Job"));
        }
        if (single is not null)
            return;
        RunWithinBudget(() => StudyColumns.RequireDefinitions(plan, dictionary));
        RunWithinBudget(() => words.DescribeData(patients: ""));
    }

    private StudyDescription CreateDescription(
        StudyPlan plan, ImmutableArray<StudyJob> jobs, DataDictionary dictionary) =>
        new(plan, jobs, dictionary, analyses,
            new AccessLevelText(plan, jobs, StudyAccess.LowestMinCount, colluders: 0));

    private static void RunWithinBudget(Action work)
    {
        try
        {
            ParsingBudget.Check();
            work();
        }
        catch (FaultException e) when (e.Faults[0].Number != StudyFaults.TooCostly)
        {
            // Only the cost matters here. The code that needs the answer reports this fault.
        }
    }
}
