using FedActors.Core.Dictionaries;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Formulas;

namespace FedActors.Runners.Patients;

/// <summary>Decides which columns a job reaches. The answer depends on the job and on dictionaries only.</summary>
public static class JobColumns
{
    /// <summary>The entries of the job's dictionary that the job uses. A program gets all files, and all other columns
    /// unless the job lists its inputs.</summary>
    /// <exception cref="FaultException">FA-2071: the job uses a column that it does not declare.</exception>
    public static DataDictionary ListUsed(AnalysisRun job)
    {
        var dictionary = job.Context.DeclareColumns();
        var columns = job.Limits.Columns;
        return new DataDictionary(columns.Select(column => dictionary.Require(column, "job.dictionary")));
    }

    /// <summary>As <see cref="ListUsed"/>, if the hospital declares each of these columns as the job does.</summary>
    /// <exception cref="FaultException">FA-2071, FA-2072: the hospital declares a column otherwise, or not at all.
    /// </exception>
    public static DataDictionary Admit(AnalysisRun job, DataDictionary own)
    {
        var used = ListUsed(job);
        // The study declares the column hospital.
        foreach (var column in used.Entries.Where(entry => !StudyPlan.IsHospital(entry.Name)))
        {
            var declared = own.Require(column.Name, $"the hospital's dataset {job.Context.Settings.Dataset}");
            if (column.ListDifferences(declared).ToList() is [_, ..] keys)
                throw Refuse(column.Name, string.Join(", ", keys));
        }
        // Otherwise the pattern f* would reach a column fever that the hospital declares, and the job does not name.
        var unnamed = own.Entries.ExceptBy(
            used.Entries.Select(entry => entry.Name), entry => entry.Name, StringComparer.OrdinalIgnoreCase);
        if (unnamed.FirstOrDefault(entry => used.Find(entry.Name) is not null) is { } covered)
            throw Refuse(covered.Name, "a pattern in the job, and an entry of its own at the hospital");
        // Only the inputs of an earlier or a finished model do not follow from the dictionary.
        if (job.Model is not ITableModel { Metadata: { Script: null } model })
            return used;
        var target = model.Design.Target;
        if (model.Design.Columns.FirstOrDefault(
            own => !model.Design.MatchesDeclaration(own, Find(own.Name))) is { } other)
            throw Refuse(other.Name, "type, range or values");
        if (target.Columns.Any(column => Find(column).Type == ColumnType.File)
            || target.Classes.Any(name => !Find(target.Name).Values.Contains(name)))
            throw Refuse(target.Name, "type or values");
        return used;

        DeclaredColumn Find(string column) =>
            (job.Limits.Variables.Contains(column) ? job.Context.Columns : used).Require(column, "job.dictionary");
    }

    private static FaultException Refuse(string column, string keys) => new(new Fault(JobFaults.DeclarationDiffers,
        $"The job and the hospital declare '{UntrustedText.Sanitize(column)}' differently: {keys}.", "job.dictionary",
        "Use the same dictionary in the job and at every hospital."));
}
