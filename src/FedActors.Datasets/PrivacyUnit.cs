using FedActors.Datasets.Faults;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets;

/// <summary>
/// Makes sure that epsilon protects a person, and not a row. Either the column <c>patient</c> says whose each row is,
/// or the source declares one row per patient, and the rows contradict neither. No fault contains a patient's value.
/// </summary>
public static class PrivacyUnit
{
    /// <summary>The line that declares one row per patient.</summary>
    public const string Declaration = $"{PatientSource.OneRowPerPatientKey} = true";

    /// <summary>A hospital must always say who its patients are, because an ID column can have any name.</summary>
    /// <param name="cohort">With all columns of the query.</param>
    /// <exception cref="FaultException">FA-2042, FA-2043.</exception>
    public static void RequireAtHospital(Cohort cohort, PatientSource source) =>
        Require(cohort, cohort.Table, source, mustDeclare: true,
            HospitalChecks.ListSharedIds(cohort, cohort.Table).FirstOrDefault());

    /// <summary>A simulation must say so only if a column looks like a repeating ID.</summary>
    /// <param name="table">Has the cohort's rows, and also the columns that no job reads.</param>
    /// <param name="suspect">A column whose values, whatever its name, suggest that it identifies patients.</param>
    /// <exception cref="FaultException">FA-2042, FA-2043.</exception>
    public static void RequireInSimulation(Cohort cohort, Table table, PatientSource source, string? suspect = null)
    {
        var idColumn = HospitalChecks.ListSharedIds(cohort, table, suspect).FirstOrDefault();
        Require(cohort, table, source, mustDeclare: idColumn is not null, idColumn);
    }

    private static void Require(Cohort cohort, Table table, PatientSource source, bool mustDeclare, string? idColumn)
    {
        var faults = new List<Fault>();
        if (mustDeclare && !cohort.HasPatientIds && !source.HasOneRowPerPatient)
            faults.Add(CreateUndeclaredFault(source, idColumn));
        if (source.HasOneRowPerPatient && cohort.Patients < table.Rows)
            faults.Add(new Fault(DataFaults.PatientIdRepeats,
                $"{Declaration} is set, but some patients have several rows.", source.Where,
                "Remove that setting. The column patient already says which rows belong to one person."));
        foreach (var column in HospitalChecks.ListSplitPeople(cohort, table))
            faults.Add(CreateSplitFault(cohort, source, column));
        if (faults.Count > 0)
            throw new FaultException(faults);
    }

    private static Fault CreateUndeclaredFault(PatientSource source, string? idColumn)
    {
        var evidence = idColumn is null ? "" : $", although '{idColumn}' looks like a patient ID and repeats";
        var declare = source.Frame is null
            ? $"add this line beside the query: {Declaration}"
            : "pass one_row_per_patient to the simulation in Python and R, or call WithOneRowPerPatient() in C#.";
        return new Fault(DataFaults.PatientsUnidentified,
            $"There is no column 'patient'{evidence}. Epsilon and patient counts could then refer to rows instead of "
                + "people.", source.Where,
            $"If a person can have several rows, {AdviseOnId(source, idColumn ?? "ID_COLUMN")}. If each row is a "
                + $"different person, {declare}");
    }

    private static Fault CreateSplitFault(Cohort cohort, PatientSource source, string idColumn)
    {
        var retraction = cohort.HasPatientIds ? ", and drop the present patient column" : "";
        if (source.HasOneRowPerPatient)
            retraction += $", and remove {PatientSource.OneRowPerPatientKey}";
        return new Fault(DataFaults.PatientIdRepeats,
            $"Rows with the same '{idColumn}' would count as different patients.", source.Where,
            $"If the column identifies a person, {AdviseOnId(source, idColumn)}{retraction}. Otherwise, leave it out "
                + "or rename it.");
    }

    private static string AdviseOnId(PatientSource source, string column) => source.Frame is null
        ? $"write {Sql.Name(column)} AS patient in the query"
        : $"name the column 'patient' (in Python and R, pass patient=\"{column}\" to the simulation)";
}
