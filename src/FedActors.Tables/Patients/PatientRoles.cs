using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Tables.Patients;

/// <summary>The columns of a query with a special meaning. All other columns can be inputs.</summary>
public sealed partial class PatientRoles
{
    /// <summary>The patient's hospital. Only a simulation's query has this column. A patient without a hospital only
    /// tests models.</summary>
    public const string Hospital = "hospital";

    /// <summary>Whose record a row is. Without this column, each row is a patient.</summary>
    public const string Patient = "patient";

    /// <summary>Names a file for each row, such as an image.</summary>
    public const string File = "file";

    /// <summary>
    /// Whether the patient only tests models. Without this column, a keyed hash of the patient decides.
    /// </summary>
    public const string HeldOut = "held_out";

    // A spreadsheet rounds all numbers of a column.
    private const int Glance = 1000;

    [GeneratedRegex(@"(?<![\w.])\d([.,]\d+)?E\+\d+$", RegexOptions.IgnoreCase)]
    private static partial Regex Rounded();

    /// <exception cref="FaultException">FA-2005: held_out has other values than true and false.</exception>
    public PatientRoles(Table table, string where)
    {
        (HospitalColumn, PatientColumn, HeldOutColumn) =
            (table.Find(Hospital), table.Find(Patient), table.Find(HeldOut));
        if (HeldOutColumn is { IsText: true } text)
            HeldOutColumn = new Column(
                text.Name,
                [.. Enumerable.Range(0, table.Rows).Select(row => Table.ParseBoolean(text.Text(row) ?? ""))]);
        for (var row = 0; HeldOutColumn is not null && row < table.Rows; row++)
        {
            if (HeldOutColumn.Number(row) is not (0 or 1))
                throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                    "The column held_out must be true or false in every row.", where,
                    "Write a condition, for example year >= 2020 AS held_out, or leave the column out."));
        }
        if (PatientColumn?.DistinctValues.Take(Glance).Any(Rounded().IsMatch) == true)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                "The column patient has numbers such as 4.5E+15. "
                + "A spreadsheet has rounded them, so several people can have the same one.",
                where, "Export the patients again, with this column as text."));
        if (PatientColumn?.DistinctValues.FirstOrDefault(
            id => id.Length <= 4 && ColumnChecks.IsMissingMark(id)) is { } mark)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The column patient has the value '{mark}'. All records with it would count as one person.", where,
                $"Fill in the patients, or leave the rows out: WHERE patient <> {Sql.Text(mark)}."));
        for (var row = 0; PatientColumn is not null && row < table.Rows; row++)
        {
            if (PatientColumn.IsMissing(row))
                throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                    $"Row {row + 1} has no patient id: its column patient is empty. "
                    + "Rows are numbered across all files.", where,
                    "Look for empty lines, and for a line of units below the header. Fill in the "
                    + "patient, or leave the row out: WHERE patient IS NOT NULL."));
        }
    }

    public Column? HospitalColumn { get; }

    public Column? PatientColumn { get; }

    public Column? HeldOutColumn { get; }

    public static bool IsName(string column) => Is(column, Hospital) || Is(column, Patient);

    public static bool IsRole(string column) => IsName(column) || Is(column, HeldOut);

    private static bool Is(string column, string role) =>
        string.Equals(column, role, StringComparison.OrdinalIgnoreCase);
}
