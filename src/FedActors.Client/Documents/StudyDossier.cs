using FedActors.Analyses;
using FedActors.Client.Files;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Core.Studies;
using FedActors.Data.Sections;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;
using FedActors.Reports.Word;
using FedActors.Runtime.Hocon;
using FedActors.Tables.Formulas;

namespace FedActors.Client.Documents;

/// <summary>Writes the <see cref="Dossier"/> of a study file. It needs no node and no identity.</summary>
public static class StudyDossier
{
    // The assumed-colluders of a new policy. A job that is not planned may assume as few.
    private const int DefaultColluders = 1;

    /// <param name="dictionary">A file; null for those of the planned jobs, or else the one beside the study.</param>
    /// <exception cref="FaultException">A file has faults, or the document cannot be written.</exception>
    public static void Write(string study, string? dictionary, string output)
    {
        var plan = StudyFile.Read(study);
        var planned = StudyFile.Check(plan, AnalysisCatalog.BuiltIn);
        var beside = Path.Combine(Path.GetDirectoryName(study) ?? "", DictionaryFile.DefaultName);
        var ofJobs = planned.SelectMany(job => job.Job.Dictionary).DistinctBy(column => column.Name).ToList();
        var columns = dictionary is null && ofJobs.Count > 0
            ? new DataDictionary(ofJobs)
            : DictionaryFile.Read(dictionary ?? beside, DictionarySection.Read);
        Write(plan, columns, output);
    }

    /// <exception cref="FaultException">The study has faults, or the document cannot be written.</exception>
    public static void Write(StudyPlan plan, DataDictionary columns, string output)
    {
        var planned = StudyFile.Check(plan, AnalysisCatalog.BuiltIn);
        StudyColumns.RequireDefinitions(plan, columns);

        var colluders = planned.Where(job => job.Job.Privacy.IsDistributed)
            .Select(job => job.Job.Privacy.AssumedColluders).Append(DefaultColluders).Min();
        var access = new AccessLevelText(plan, planned, StudyAccess.DefaultMinCount, colluders);
        var words = new StudyDescription(plan, planned, columns, AnalysisCatalog.BuiltIn, access);
        var document = new WordFile(Dossier.Name(words));
        foreach (var section in Dossier.Write(words))
            document.Add(section);
        OutputFile.Write(output, document.ToBytes());
    }
}
