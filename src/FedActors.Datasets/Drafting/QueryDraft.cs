using System.Text.RegularExpressions;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>Drafts the query of a first job. It finds the columns of patients and hospitals by their names.</summary>
/// <param name="From">The text after FROM.</param>
/// <param name="Table">What <c>SELECT *</c> returns.</param>
public sealed partial record QueryDraft(string From, Table Table)
{
    // A column with more rows per distinct value does not identify patients, whatever its name.
    private const int MaxRowsPerPatient = 100;

    // If several columns have such a name, the first name wins.
    private static readonly string[] HospitalColumnNames =
    [
        "hospital", "krankenhaus", "spital", "hopital", "hôpital", "ziekenhuis", "site", "studysite", "center",
        "centre", "zentrum", "clinic", "klinik", "institution", "institute", "inst", "hosp", "redcapdataaccessgroup",
        "dataaccessgroup", "region", "ward", "station",
    ];

    private static readonly string[] PatientColumnNames =
        ["patient", "patient_id", "patientid", "pid", "person_id", "subject_id", "subject", "mrn"];

    /// <summary>The name of each row's file; null if there is one file. The column's own name is the SQL that computes
    /// it from <c>filename</c>. Each file is a hospital, unless a column names the hospitals.</summary>
    public Column? Files { get; init; }

    /// <summary>Columns with numbers of patients or hospitals that the query returns as 7.0.</summary>
    public IReadOnlyList<string> DecimalIdColumns { get; init; } = [];

    /// <summary>Columns that are neither numbers nor words. The query leaves them out.</summary>
    public IReadOnlyList<string> UnsupportedColumns { get; init; } = [];

    /// <summary>Whether no column or file names the hospitals, so that the query assigns the patients to three
    /// synthetic ones.</summary>
    public bool UsesSyntheticHospitals => FindHospital() is null && Files is null;

    /// <summary>Whether a column with this name identifies a patient or a hospital.</summary>
    public static bool IsIdentifierColumn(string column) =>
        HospitalChecks.IsPatientIdName(column) || RankHospital(column) >= 0;

    /// <param name="replacement">An expression with the name of a column, such as <c>x = 2 AS x</c>; or null.</param>
    public string BuildSql(string? replacement)
    {
        var hospital = FindHospital();
        var patient = FindPatient(hospital);
        var excluded =
            Table.Columns.Where(column => column == hospital || column == patient || PatientRoles.IsName(column.Name))
            .Where(column => !column.NamesFiles).Select(column => Sql.Name(column.Name))
            .Concat(UnsupportedColumns.Select(Sql.Name)).ToList();
        if (Files is not null)
            excluded.Add("filename");
        List<string> items = ["*"];
        if (excluded.Count > 0)
            items[0] += $" EXCLUDE ({string.Join(", ", excluded.Distinct())})";
        if (replacement is not null)
            items[0] += $" REPLACE ({replacement})";
        var hospitalExpression = hospital is null ? Files?.Name : ToIdExpression(hospital);
        if (patient is not null)
        {
            var prefix = AreIdsReusedAcrossHospitals(patient, hospital ?? Files)
                ? $"{hospitalExpression} || '-' || "
                : "";
            items.Add($"{prefix}{ToIdExpression(patient)} AS patient");
        }
        var number = patient is null
            ? "row_number() OVER ()"
            : $"dense_rank() OVER (ORDER BY {ToIdExpression(patient)})";
        hospitalExpression ??= $"'made-up-' || ({number} % 3 + 1)";
        items.Add($"{hospitalExpression} AS hospital");
        return $"SELECT {string.Join(",\n      ", items)}\n    FROM {From}";
    }

    private Column? FindHospital() => Table.Columns
        .Where(column => RankHospital(column.Name) >= 0 && CountDistinctValues(column) > 1)
        .MinBy(column => RankHospital(column.Name));

    private Column? FindPatient(Column? hospital)
    {
        int[] rows = [.. Enumerable.Range(0, Table.Rows)];
        var candidates = Table.Columns.Where(column => column != hospital && !UnsupportedColumns.Contains(column.Name))
            .ToList();
        var namedLikeIds = candidates.Where(item => HospitalChecks.IsPatientIdName(item.Name)
            && CountDistinctValues(item) > Table.Rows / MaxRowsPerPatient);
        // An id with more values than another one probably numbers the visits or the rows.
        return PatientColumnNames.Select(Table.Find).FirstOrDefault(column => column is not null)
            ?? namedLikeIds.MinBy(CountDistinctValues)
            ?? candidates.Find(candidate =>
                !candidate.HadDecimalPoints && HospitalChecks.FindHiddenPatientId(candidate, Table, rows) is not null);
    }

    // Whether most ids occur at several hospitals, which suggests that each hospital numbers its patients
    // independently.
    private bool AreIdsReusedAcrossHospitals(Column ids, Column? hospitals)
    {
        if (hospitals is null)
            return false;
        var hospitalsPerId = Enumerable.Range(0, Table.Rows).Where(row => !ids.IsMissing(row))
            .DistinctBy(row => (ids.Text(row), hospitals.Text(row))).CountBy(row => ids.Text(row)!).ToList();
        return hospitalsPerId.Count(pair => pair.Value > 1) > hospitalsPerId.Count / 2;
    }

    private string ToIdExpression(Column column) =>
        Sql.Name(column.Name) + (DecimalIdColumns.Contains(column.Name) ? "::BIGINT" : "");

    private int CountDistinctValues(Column column) =>
        Enumerable.Range(0, Table.Rows).Select(column.Text).OfType<string>().Distinct().Count();

    private static int RankHospital(string column) =>
        Array.IndexOf(HospitalColumnNames, SeparatorOrSuffixPattern().Replace(column, "").ToLowerInvariant());

    // Separators and id suffixes. Removing them turns Study_Site_ID into StudySite.
    [GeneratedRegex(@"[_ .-]|[_ .-]?(id|name|no|nr|num|number|nummer|code)$", RegexOptions.IgnoreCase)]
    private static partial Regex SeparatorOrSuffixPattern();
}
