using System.Text.Json.Nodes;
using FedActors.Analyses;
using FedActors.Core.Settings;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;

namespace FedActors.Client.JobFiles;

/// <summary>Names a job by what it asks. A job runs once, so the same question then costs nothing a second time.
/// </summary>
public static class ContentBasedName
{
    /// <summary>The name of a job while it is read.</summary>
    public const string None = "unnamed";

    private const int Digits = 10;

    // A name must survive an update, so it treats all built-in analyses as if they had this revision.
    private const int NamedRevision = 4;

    /// <summary>Such as <c>regression-3fa2c1d09b</c>.</summary>
    public static string Write(string start, Digest content) => $"{start}-{$"{content}"[..Digits]}";

    /// <summary>The job under its own name, or else under that of its content.</summary>
    public static CompiledJob Apply(CompiledJob compiled)
    {
        if (compiled.Terms.Name != None)
            return compiled;
        var job = Normalise(JobContext.Read(compiled));
        var isBuiltIn = AnalysisCatalog.BuiltIn.Find(job.Settings.Analysis) is not null;
        var content = isBuiltIn ? job.WithRevision(NamedRevision) : job;
        return job.Compile().Rename(Write(job.Settings.Analysis, content.Compile().Hash));
    }

    /// <summary>The planned job that asks the same; null if there is none. A job with a name finds only its namesake.
    /// </summary>
    public static CompiledJob? FindPlanned(CompiledJob job, StudyPlan study, AnalysisCatalog catalog)
    {
        var content = HashWithoutDictionary(job);
        return study.Jobs.Where(planned => job.Terms.Name == None || job.Terms.Name == planned.Terms.Name)
            .Where(planned => HashWithoutDictionary(planned) == content)
            .FirstOrDefault(
                planned => UsedColumns.List(planned, catalog).SequenceEqual(UsedColumns.List(job, catalog)));
    }

    // R rewrites spaces and quotes, so they must not change the name of a job.
    private static JobContext Normalise(JobContext job)
    {
        var settings = job.Settings;
        if (settings.Where.Length > 0)
            settings = settings with { Where = ExpressionText.Normalise(settings.Where) };
        var own = JsonObject.Create(settings.Own)!;
        if ((string?)own["formula"] is { } formula)
            own["formula"] = ExpressionText.Normalise(formula);
        return job with { Settings = settings.WithOwn(own) };
    }

    // Hospitals accept only their own declarations, so two jobs that run cannot differ in them.
    private static Digest HashWithoutDictionary(CompiledJob compiled)
    {
        var job = Normalise(JobContext.Read(compiled)).WithRevision(NamedRevision);
        return (job with { Settings = job.Settings with { Dictionary = [] } }).Compile().Rename(None).Hash;
    }
}
