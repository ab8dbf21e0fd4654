using System.Text.RegularExpressions;
using FedActors.Tables.Patients;

namespace FedActors.Data.Drafting;

/// <summary>Drafts the query of a first job. It finds the columns of patients and hospitals by their names.</summary>
/// <param name="From">The text after FROM.</param>
/// <param name="Table">What <c>SELECT *</c> returns.</param>
public sealed partial record QueryDraft(string From, Table Table)
{
    // A column with more rows per distinct value does not identify patients, whatever its name.
    private const int MaxVisits = 100;

    // If several columns have such a name, the first name wins.
    private static readonly string[] Hospitals =
    [
        "hospital", "krankenhaus", "spital", "hopital", "hôpital", "ziekenhuis", "site", "studysite", "center",
        "centre", "zentrum", "clinic", "klinik", "institution", "institute", "inst", "hosp", "redcapdataaccessgroup",
        "dataaccessgroup", "region", "ward", "station",
    ];

    private static readonly string[] Patients =
        ["patient", "patient_id", "patientid", "pid", "person_id", "subject_id", "subject", "mrn"];

    /// <summary>The name of each row's file; null if there is one file. The column's own name is the SQL that computes
    /// it from <c>filename</c>. Each file is a hospital, unless a column names the hospitals.</summary>
    public Column? Files { get; init; }

    /// <summary>Columns with numbers of patients or hospitals that the query returns as 7.0.</summary>
    public IReadOnlyList<string> Points { get; init; } = [];

    /// <summary>Columns that are neither numbers nor words. The query leaves them out.</summary>
    public IReadOnlyList<string> Others { get; init; } = [];

    /// <summary>Whether no column or file names the hospitals, so that the query assigns the patients to three
    /// synthetic ones.</summary>
    public bool MakesUpHospitals => FindHospital() is null && Files is null;

    /// <summary>Whether a column with this name identifies a patient or a hospital.</summary>
    public static bool IsName(string column) => HospitalChecks.IsPatientName(column) || RankHospital(column) >= 0;

    /// <param name="replacement">An expression with the name of a column, such as <c>x = 2 AS x</c>; or null.</param>
    public string Write(string? replacement)
    {
        var hospital = FindHospital();
        var patient = FindPatient(hospital);
        var excluded = Table.Columns.Where(one => one == hospital || one == patient || PatientRoles.IsName(one.Name))
            .Where(one => !one.NamesFiles).Select(one => Sql.Name(one.Name)).Concat(Others.Select(Sql.Name)).ToList();
        if (Files is not null)
            excluded.Add("filename");
        List<string> items = ["*"];
        if (excluded.Count > 0)
            items[0] += $" EXCLUDE ({string.Join(", ", excluded.Distinct())})";
        if (replacement is not null)
            items[0] += $" REPLACE ({replacement})";
        var hospitalExpression = hospital is null ? Files?.Name : Spell(hospital);
        if (patient is not null)
        {
            var prefix = CountsAnew(patient, hospital ?? Files) ? $"{hospitalExpression} || '-' || " : "";
            items.Add($"{prefix}{Spell(patient)} AS patient");
        }
        var number = patient is null ? "row_number() OVER ()" : $"dense_rank() OVER (ORDER BY {Spell(patient)})";
        hospitalExpression ??= $"'made-up-' || ({number} % 3 + 1)";
        items.Add($"{hospitalExpression} AS hospital");
        return $"SELECT {string.Join(",\n      ", items)}\n    FROM {From}";
    }

    private Column? FindHospital() => Table.Columns
        .Where(column => RankHospital(column.Name) >= 0 && CountValues(column) > 1)
        .MinBy(column => RankHospital(column.Name));

    private Column? FindPatient(Column? hospital)
    {
        int[] rows = [.. Enumerable.Range(0, Table.Rows)];
        var candidates = Table.Columns.Where(column => column != hospital && !Others.Contains(column.Name)).ToList();
        return Patients.Select(Table.Find).FirstOrDefault(column => column is not null)
            ?? candidates.Find(
                one => HospitalChecks.IsPatientName(one.Name) && CountValues(one) > Table.Rows / MaxVisits)
            ?? candidates.Find(one => !one.HadPoints && HospitalChecks.TellsPatients(one, Table, rows) is not null);
    }

    // Whether most ids occur at several hospitals, which suggests that each hospital numbers its patients
    // independently.
    private bool CountsAnew(Column ids, Column? hospitals)
    {
        if (hospitals is null)
            return false;
        var hospitalsPerId = Enumerable.Range(0, Table.Rows).Where(row => !ids.IsMissing(row))
            .DistinctBy(row => (ids.Text(row), hospitals.Text(row))).CountBy(row => ids.Text(row)!).ToList();
        return hospitalsPerId.Count(one => one.Value > 1) > hospitalsPerId.Count / 2;
    }

    private string Spell(Column column) => Sql.Name(column.Name) + (Points.Contains(column.Name) ? "::BIGINT" : "");

    private int CountValues(Column column) =>
        Enumerable.Range(0, Table.Rows).Select(column.Text).OfType<string>().Distinct().Count();

    private static int RankHospital(string column) =>
        Array.IndexOf(Hospitals, Ending().Replace(column, "").ToLowerInvariant());

    // Separators and id suffixes. Removing them turns Study_Site_ID into StudySite.
    [GeneratedRegex(@"[_ .-]|[_ .-]?(id|name|no|nr|num|number|nummer|code)$", RegexOptions.IgnoreCase)]
    private static partial Regex Ending();
}
