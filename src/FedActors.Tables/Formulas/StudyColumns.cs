using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Tables.Formulas;

/// <summary>Checks a study against a dictionary. The answer depends on no patient, so it may leave a hospital.
/// </summary>
public static class StudyColumns
{
    /// <exception cref="FaultException">FA-2071: the dictionary lacks a column. FA-1070: a variable or a population
    /// does not follow from the study's columns.</exception>
    public static void Require(StudyPlan study, DataDictionary dictionary)
    {
        var missing = study.Columns.Where(column => !IsDeclared(study with { Columns = [column] }, dictionary))
            .ToList();
        if (missing.Count > 0)
            throw new FaultException(new Fault(JobFaults.ColumnNotDeclared,
                UntrustedText.Sanitize(
                    $"The dictionary of dataset {study.Dataset} declares no column '{string.Join("', '", missing)}'."),
                "study.columns", "The hospital can add the column, or the researchers can amend the study."));
        RequireDefinitions(study, dictionary);
    }

    /// <summary>Why no officer can approve the study with these datasets; null if one can.</summary>
    public static Fault? FindObstacle(StudyPlan study, IEnumerable<OfferedDataset> datasets, ParsingBudget budget)
    {
        if (datasets.FirstOrDefault(dataset => dataset.Name == study.Dataset) is not { } offered)
            return new Fault(
                JobFaults.DatasetUnavailable,
                UntrustedText.Sanitize($"The hospital offers no dataset '{study.Dataset}'."),
                "study.dataset", "'fedactors datasets list' shows the datasets. If one is missing, ask the hospital's "
                    + "operator to run 'fedactors doctor'.");
        try
        {
            budget.Run(() => Require(study, new DataDictionary(offered.Columns)));
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0] with { What = $"{e.Faults[0].What} ({e.Faults[0].Where})" };
        }
    }

    /// <summary>As <see cref="Require"/>, but only for variables and populations.</summary>
    public static void RequireDefinitions(StudyPlan study, DataDictionary dictionary)
    {
        var entries = dictionary.Entries.Where(entry => entry.IsPattern || study.Covers(entry.Name));
        // A definition may read the hospital. Each job that uses the definition needs the approval for that column.
        var listed = new DataDictionary(entries).AddHospital(study.ListHospitalNames());
        var columns = Place(() => JobVariables.Declare(study.Variables, listed), "job.", "study.");
        // A column that an amendment has removed must not return as a variable.
        var all = dictionary.AddHospital(study.ListHospitalNames());
        Place(() => JobVariables.Declare(study.Variables, all), "job.", "study.");
        foreach (var population in study.Populations)
            Place(() => RowFilter.Parse(population.Is, columns), "job.where", $"study.populations.{population.Name}");
    }

    private static bool IsDeclared(StudyPlan single, DataDictionary dictionary) =>
        single.ListsHospital() || dictionary.Find(single.Columns[0]) is not null
        || dictionary.Entries.Any(entry => single.Covers(entry.Name));

    private static T Place<T>(Func<T> bind, string keyOfJob, string keyOfStudy)
    {
        try
        {
            return bind();
        }
        catch (FaultException e)
        {
            throw new FaultException(e.Faults.Select(fault => fault with
            {
                Where = UntrustedText.Sanitize(fault.Where.Replace(keyOfJob, keyOfStudy, StringComparison.Ordinal)),
                Fix = $"{fault.Fix} A definition can read only the study's columns and earlier variables.",
            }));
        }
    }
}
