using FedActors.Analyses;
using FedActors.Client.Files;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Core.Studies;
using FedActors.Datasets.Sections;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports;
using FedActors.Reports.Studies;
using FedActors.Tables.Formulas;

namespace FedActors.Client.Documents;

/// <summary>Writes the <see cref="Dossier"/> of a study file. It needs no node and no identity.</summary>
public static class StudyDossier
{
    // The assumed-colluders of a new policy. A job that is not planned may assume as few.
    private const int DefaultColluders = 1;

    /// <param name="dictionary">A file; null for those of the planned jobs, or else the one beside the study.</param>
    /// <exception cref="FaultException">A file has faults, or the document cannot be written.</exception>
    public static void Write(string study, string? dictionary, string output, bool force = false)
    {
        var plan = StudyFile.Read(study);
        var planned = StudyFile.Check(plan, AnalysisCatalog.BuiltIn);
        var beside = Path.Combine(Path.GetDirectoryName(study) ?? "", DictionaryFile.DefaultName);
        var ofJobs = planned.SelectMany(job => job.Context.Dictionary).DistinctBy(column => column.Name).ToList();
        var columns = dictionary is null && ofJobs.Count > 0
            ? new DataDictionary(ofJobs)
            : DictionaryFile.Read(dictionary ?? beside, DictionarySection.Read);
        Write(plan, columns, output, force);
    }

    /// <param name="output">The path of the HTML file to write.</param>
    /// <exception cref="FaultException">The study is invalid, or the document cannot be written.</exception>
    public static void Write(StudyPlan plan, DataDictionary columns, string output, bool force)
    {
        if (Path.GetExtension(output).ToLowerInvariant() is not (".html" or ".htm"))
            throw new FaultException(new Fault(FileFaults.OutputUnwritable, "The dossier is an HTML page.", output,
                "Choose a file name that ends in .html."));
        var planned = StudyFile.Check(plan, AnalysisCatalog.BuiltIn);
        StudyColumns.RequireDefinitions(plan, columns);

        var colluders = planned.Where(job => job.Context.Privacy.IsDistributed)
            .Select(job => job.Context.Privacy.AssumedColluders).Append(DefaultColluders).Min();
        var access = new AccessLevelText(plan, planned, StudyAccess.LowestMinCount, colluders);
        var description = new StudyDescription(plan, planned, columns, AnalysisCatalog.BuiltIn, access);
        OutputFile.WriteDraft(output, force, PageRenderer.Render<DossierPage>(description));
    }
}
