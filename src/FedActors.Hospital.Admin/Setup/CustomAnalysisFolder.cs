using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Analyses;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Statistics;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>
/// Describes a node's custom analyses to the program <c>fedactors</c>, which does not have their code. The node writes
/// down each analysis, and the <see cref="SumPlan"/> of each job. That is all that an approval page needs, so the data
/// officer's commands derive the same columns, sums and noise as the node. The node itself does not rely on it.
/// </summary>
/// <param name="data">The node's data folder.</param>
public sealed class CustomAnalysisFolder(string data)
{
    private readonly string _folder = Path.Combine(data, "custom-analyses");

    private string ListFile => Path.Combine(_folder, "analyses.json");

    /// <summary>The built-in analyses, and a stand-in for each of the node's. A stand-in can be read, but not run.
    /// </summary>
    public AnalysisCatalog ReadCatalog()
    {
        var listed = Read<CustomAnalysis[]>(ListFile) ?? [];
        return listed.Aggregate(AnalysisCatalog.BuiltIn, (catalog, custom) => catalog.With(new StandIn(custom, this)));
    }

    /// <summary>Replaces the folder when the node starts, because its program may have changed.</summary>
    /// <param name="jobs">All planned and received jobs in the study log.</param>
    public void Rewrite(AnalysisCatalog analyses, IEnumerable<CompiledJob> jobs)
    {
        TryWrite(() =>
        {
            if (Directory.Exists(_folder))
                Directory.Delete(_folder, recursive: true);
            if (analyses.Custom.IsEmpty)
                return;
            PrivateFile.EnsureFolder(_folder);
            PrivateFile.WriteAllText(ListFile, JsonSerializer.Serialize(analyses.Custom));
        });
        AddPlans(analyses, jobs);
    }

    /// <summary>Writes down the plans of those jobs that have a custom analysis.</summary>
    public void AddPlans(AnalysisCatalog analyses, IEnumerable<CompiledJob> jobs)
    {
        if (analyses.Custom.IsEmpty)
            return;
        foreach (var job in jobs)
            TryWrite(() => AddPlan(analyses, JobContext.Read(job)));
    }

    private void AddPlan(AnalysisCatalog analyses, JobContext job)
    {
        var file = LocatePlan(job.Settings.Analysis, job.Settings.Own);
        if (!File.Exists(file) && analyses.FindSumPlan(job) is { CanRun: true } plan)
            PrivateFile.WriteAllText(file, JsonSerializer.Serialize(plan with { InitialState = [] }));
    }

    private string LocatePlan(string analysis, JsonElement settings)
    {
        var key = new CanonicalWriter("FA/sum-plan/v1").Text(analysis).Text(settings.GetRawText()).ToDigest();
        return Path.Combine(_folder, $"{key}.json");
    }

    private static void TryWrite(Action write)
    {
        try
        {
            write();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FaultException)
        {
            // Without the file, the commands send the officer to the console, which does not need it.
        }
    }

    private static T? Read<T>(string file) where T : class
    {
        try
        {
            return File.Exists(file) ? JsonSerializer.Deserialize<T>(File.ReadAllText(file)) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            return null;
        }
    }

    private sealed class StandIn(CustomAnalysis custom, CustomAnalysisFolder folder)
        : SumAnalysis<JsonElement>, IPatientQuery
    {
        public override string Name => custom.Name;

        public override string Summary => custom.Summary;

        public override int Revision => custom.Revision;

        public void Write(PatientRows patient, Span<double> vector) => throw CreateException();

        protected override SumPlan Plan(JsonElement settings) =>
            Read<SumPlan>(folder.LocatePlan(Name, settings)) ?? throw CreateException();

        protected override IPatientQuery CreateQuery(JsonElement settings, ImmutableArray<double> state) => this;

        protected override JobResult Finish(JsonElement settings, ImmutableArray<double> state, JobResult result) =>
            throw CreateException();

        private FaultException CreateException() => new(new Fault(StudyFaults.OnlyNodeCanRead,
            $"The analysis {Name}, revision {Revision}, is not part of FedActors. This hospital's operator installed "
                + "it on the node, and only the node can describe this job.",
            "job.analysis",
            "Read and approve the study in the node's console. For its link, run 'fedactors console --config "
                + "NODE.conf'."));
    }
}
