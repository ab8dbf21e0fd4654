using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy.Sampling;
using FedActors.Datasets.Faults;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets;

/// <summary>What a dataset's query returns now. Each row follows the dictionary.</summary>
/// <param name="Table">With the columns that have a special meaning, and with undeclared ones.</param>
public sealed record DatasetRows(Table Table, PatientSource Source, DataDictionary Dictionary)
{
    private static readonly HospitalId Own = new("own");

    /// <summary>Runs the query, and checks its rows.</summary>
    /// <exception cref="FaultException">FA-20nn: the query fails, or a row breaks the dictionary.</exception>
    public static DatasetRows Read(PatientSource source, DataDictionary dictionary)
    {
        var table = PatientSqlQuery.Read(source, dictionary);
        if (table.Find(PatientRoles.Hospital) is not null)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                "The query has a column 'hospital', which only a simulation needs, because all of a node's patients "
                    + "belong to one hospital.",
                source.Where, "Leave the column out: SELECT * EXCLUDE (hospital)."));
        return new DatasetRows(new DictionaryCheck(table, source).Apply(dictionary), source, dictionary);
    }

    /// <summary>FA-8115 if no patient can be left out; otherwise null.</summary>
    public Fault? FindObstacleToOptOuts() => Table.Find(PatientSource.PatientColumn) is not null
        ? null
        : new Fault(DataFaults.OptOutsUnusable,
            "Patients have opted out, but the query does not say which patient each row belongs to.",
            Source.Where, "Make the query return the column patient, with the same ids as the opt-out list, and remove "
                + "one-row-per-patient.");

    /// <summary>
    /// The rows of all other patients. No trace of these patients stays, not even the name of a file.
    /// </summary>
    /// <param name="optedOut">Ids as in the column patient.</param>
    /// <exception cref="FaultException">FA-8115: the query does not say whose a row is.</exception>
    public DatasetRows LeaveOut(IReadOnlySet<string> optedOut)
    {
        if (optedOut.Count == 0)
            return this;
        var ids = Table.Find(PatientSource.PatientColumn) ?? throw new FaultException(FindObstacleToOptOuts()!);
        var rows = Enumerable.Range(0, Table.Rows).Where(row => !optedOut.Contains(ids.Text(row)?.Trim() ?? ""))
            .ToArray();
        if (rows.Length == Table.Rows)
            return this;
        var columns = Table.Columns.Select(column => KeepRows(column, rows));
        return this with { Table = new Table([.. columns], rows.Length) { Notes = Table.Notes } };
    }

    /// <summary>Decides who trains and who tests. The result has one hospital, and only declared columns.</summary>
    /// <param name="notes">Receives advice for the hospital; null if nobody reads it.</param>
    /// <exception cref="FaultException">FA-20nn: a column with a special meaning is wrong, or the rows fail
    /// <see cref="PrivacyUnit"/>.</exception>
    public Cohort Divide(KeyedHoldout holdout, List<string>? notes = null)
    {
        var whole = Cohort.Of(Table, Own, holdout, Source.Where);
        PrivacyUnit.RequireAtHospital(whole, Source);
        var declared = whole.Select(all => all, whole.Table.Keep(Dictionary));
        notes?.AddRange(Advise(whole, declared));
        return declared;
    }

    private static List<string> Advise(Cohort whole, Cohort declared)
    {
        var table = declared.Table;
        List<string> notes = [.. whole.Notes, .. ColumnChecks.ListUselessColumnWarnings(declared.Hospitals[0].Train)];
        notes.AddRange(table.Columns.Select(column => NumberChecks.FindWarning(column, table.Rows)).OfType<string>());
        if (whole.Table.Columns.Except(table.Columns).Select(column => column.Name).ToList() is [_, ..] hidden)
            notes.Add($"No job can read these columns, because they are not declared: {TruncatedList.Of(hidden)}.");
        return notes;
    }

    private static Column KeepRows(Column column, int[] rows)
    {
        if (!column.IsText)
            return new Column(column.Name, Array.ConvertAll(rows, column.Number)) { Declared = column.Declared };
        var codes = Array.ConvertAll(rows, column.Code);
        if (column.Declared == ColumnType.Category)
            return new Column(column.Name, codes, column.DistinctValues) { Declared = column.Declared };
        var used = codes.Where(code => code >= 0).Distinct().Order().ToArray();
        var renumbered = Array.ConvertAll(codes, code => code < 0 ? code : Array.BinarySearch(used, code));
        return new Column(
            column.Name, renumbered, [.. used.Select(code => column.DistinctValues[code])])
        { Declared = column.Declared };
    }
}
