//  Hidden patient ids, and columns that differ between hospitals
//      A table can name patients and hospitals in columns that the job does not know as such, and each hospital can
//      write the same fact in its own way.
//  Patients:   rows with the same value of a column agree in most other columns.
//  Words:      a hospital writes numbers where others write words, or has none of the words of the others.

using System.Text.RegularExpressions;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Tables.Patients;

/// <summary>Finds columns that identify patients, and columns that each hospital fills in its own way.</summary>
public static partial class HospitalChecks
{
    // Only this many rows are checked, so that a large table costs no more than a small one.
    private const int SampleSize = 5000;

    // With fewer rows, chance can decide.
    private const int MinRows = 20;

    // A column with more words holds names or free text.
    private const int MaxLevels = 20;

    // A column such as participant may also hold yes and no.
    private const int MinPeople = 3;

    private const int MaxNumericCodes = 4;

    // Matches column names such as subject, id, patient_id, Fallnummer, id_paciente, PatientName and src_subject_id.
    // ADNI calls its id RID, the UK Biobank eid, and PLINK IID.
    [GeneratedRegex("""
        ^(patient|subject|usubjid|participant|mrn|nhc|pid|ptid|ssn)$
        |^([eir]?id|nr)$
        |^(pat|patient|patienten|paciente|person|subject|subj|participant|proband|probanden|record|case|fall|study|trial|nhs|mrn|ehr)[ _.-]*
         (id|nr|no|num|number|nummer|identifier)$
        |(^|[ _.-])(pat|patient|patienten|person|subject|subj|participant)('?s)?[ _.-]*
         (id|uid|uuid|key|code|barcode|hash|pseudonym|name)$
        |^id[ _.-]*(patient|pat|paciente|subject|person)$
        """, RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex PatientIdNamePattern();

    [GeneratedRegex("pat|ptid|paciente|person|subj|participant|proband|mrn|pid|ssn|nhs|nhc", RegexOptions.IgnoreCase)]
    private static partial Regex PersonNamePattern();

    /// <summary>Whether a column with this name usually tells whose row it is.</summary>
    public static bool IsPatientIdName(string column) => PatientIdNamePattern().IsMatch(column);

    /// <summary>The columns that are named like a patient's id, and repeat a value although the cohort has no
    /// column patient.</summary>
    /// <param name="table">Has the cohort's rows, and also the columns that no job reads.</param>
    /// <param name="suspect">A column that counts whatever its name.</param>
    public static IEnumerable<string> ListSharedIds(Cohort cohort, Table table, string? suspect = null) =>
        from column in table.Columns
        where !cohort.HasPatientIds && (IsPatientIdName(column.Name) || column.Name == suspect)
        where IsShared(column, cohort)
        select column.Name;

    /// <summary>The columns that clearly identify a person, and in which different patients of one hospital share a
    /// value. Two people can have the same name, and two hospitals can use the same number.</summary>
    /// <param name="table">Has the cohort's rows, and also the columns that no job reads.</param>
    public static IEnumerable<string> ListSplitPeople(Cohort cohort, Table table) =>
        from column in table.Columns
        where IsPatientIdName(column.Name) && PersonNamePattern().IsMatch(column.Name)
        where !column.Name.EndsWith("name", StringComparison.OrdinalIgnoreCase)
        where cohort.Hospitals.Any(own =>
            HasSharedValue(column, PatientRecords.All([own.Train, own.Validation, own.Test]), MinPeople))
        select column.Name;

    /// <summary>Why a column seems to tell which rows are of one patient. Null if it does not.</summary>
    /// <param name="table">Without a column that the query calls patient.</param>
    /// <param name="rows">The rows to look at.</param>
    public static string? FindHiddenPatientId(Column column, Table table, int[] rows)
    {
        if (rows.Take(SampleSize).Select(row => GetValueKey(column, row)).Distinct().Take(MinRows).Count() < MinRows)
            return null;
        var parts = (uint)Math.Max(1, rows.Length / SampleSize);
        // A multiplicative hash samples values instead of rows, so that all rows with a sampled value stay together.
        var groups = rows
            .Where(row => !column.IsMissing(row) && GetValueKey(column, row) * 2654435761 % 1000003 % parts == 0)
            .GroupBy(row => GetValueKey(column, row)).Select(group => group.ToArray()).ToList();
        var repeatedGroups = groups.FindAll(group => group.Length > 1);
        if (groups.Count < MinRows || repeatedGroups.Sum(group => group.Length) < MinRows)
            return null;
        var others = table.Columns.Where(other => other != column && !PatientRoles.IsRole(other.Name)
            && groups.Exists(group => !IsSame(other, group[0], groups[0][0]))).ToList();
        var agreeingColumns = others.Count(other => repeatedGroups.Count(group =>
            Array.TrueForAll(group, row => IsSame(other, row, group[0]))) > 0.95 * repeatedGroups.Count);
        var mostColumnsAgree = agreeingColumns > 1 && agreeingColumns > 0.6 * others.Count;
        return mostColumnsAgree || agreeingColumns > 0 && IsPatientIdName(column.Name)
            ? "seems to identify which rows belong to one patient. Without this information, a patient can be in both "
                + $"the training set and the test set. Write in the query: {Sql.Name(column.Name)} AS patient"
            : null;
    }

    private static bool IsShared(Column column, Cohort cohort)
    {
        // A column such as study_id or case_id may also number a few trials, or the cases of each patient.
        var namesPerson = PersonNamePattern().IsMatch(column.Name);
        var records = PatientRecords.All(cohort.AssignedRecords.Append(cohort.UnassignedRecords));
        return HasSharedValue(column, records, namesPerson ? MinPeople : MinRows);
    }

    private static bool HasSharedValue(Column column, PatientRecords records, int minValues)
    {
        var known = records.Where(row => !column.IsMissing(row));
        var ids = known.Map(row => column.IsText ? column.Code(row) : column.Number(row));
        var owners = ids.Zip(known.Patients, (id, patient) => (Id: id, Patient: patient)).ToHashSet();
        var values = owners.DistinctBy(owner => owner.Id).Count();
        return values >= minValues && values < owners.Count;
    }

    private static uint GetValueKey(Column column, int row) =>
        column.IsText ? (uint)column.Code(row) : (uint)column.Number(row).GetHashCode();

    private static bool IsSame(Column column, int number, int other) => column.IsText
        ? column.Code(number) == column.Code(other)
        : column.Number(number).Equals(column.Number(other));

    /// <summary>
    /// Which hospitals fill a column in their own way, and what to do about it. Null if there are none.
    /// </summary>
    /// <param name="hospitals">The rows of each hospital.</param>
    public static string? FindInconsistentCoding(Column column, IReadOnlyList<(string Hospital, int[] Rows)> hospitals)
    {
        if (!column.IsText)
            return FindInconsistentNumericCoding(column, hospitals);
        if (column.DistinctValues.Length < 2)
            return null;
        var codes = hospitals.Where(item => item.Rows.Length >= MinRows)
            .Select(item => (item.Hospital, Codes: item.Rows.Select(column.Code).Where(code => code >= 0).ToHashSet()))
            .Where(item => item.Codes.Count > 0).ToList();
        var numericHospitals = codes.FindAll(item => item.Codes.All(code => !double.IsNaN(column.ParsedValues[code])));
        // A spreadsheet program turns 7.4 into 07. Apr, but leaves 45.2 alone.
        var textHospitals = codes.FindAll(item => IsMostlyText(item.Codes));
        if (numericHospitals.Count > 0 && textHospitals.Count > 0)
            return $"'{column.Name}' has numbers at {FormatNames(numericHospitals)}, "
                + $"and words at {FormatNames(textHospitals)}. {FormatRecodingAdvice(column)}";
        if (column.DistinctValues.Length > MaxLevels)
            return null;

        var disjointHospitals = codes.FindAll(item =>
            !codes.Exists(other => other.Hospital != item.Hospital && other.Codes.Overlaps(item.Codes)));
        if (disjointHospitals.Count > 0 && codes.Count > 1)
            return $"No other hospital has the values of '{column.Name}' at {FormatNames(disjointHospitals)}. "
                + FormatRecodingAdvice(column);
        // For example W where all others write F.
        var deviatingHospitals = codes.FindAll(item => HasUniqueValue(item.Codes) && LacksCommonValue(item.Codes));
        return codes.Count < 3 || deviatingHospitals.Count == 0 ? null
            : $"At {FormatNames(deviatingHospitals)}, '{column.Name}' has a value that no other hospital has, "
                + $"and lacks a value that all others have. {FormatRecodingAdvice(column)}";

        bool IsMostlyText(HashSet<int> localCodes)
        {
            var nonNumeric = localCodes.Count(code => double.IsNaN(column.ParsedValues[code]));
            return nonNumeric == localCodes.Count || nonNumeric > MaxLevels;
        }

        bool HasUniqueValue(HashSet<int> localCodes) => localCodes.Any(code => CountHospitalsWith(code) == 1);

        bool LacksCommonValue(HashSet<int> localCodes) => Enumerable.Range(0, column.DistinctValues.Length)
            .Any(code => !localCodes.Contains(code) && CountHospitalsWith(code) == codes.Count - 1);

        int CountHospitalsWith(int code) => codes.Count(item => item.Codes.Contains(code));

        static string FormatNames(List<(string Hospital, HashSet<int> Codes)> some) =>
            TruncatedList.Of([.. some.Select(item => item.Hospital)], 3);
    }

    /// <summary>One note for all hospitals without a training patient.</summary>
    /// <param name="fate">What has become of their patients, such as "held out".</param>
    public static string ExplainNonTrainingHospitals(IReadOnlyList<HospitalId> hospitals, string fate)
    {
        var names = TruncatedList.Of([.. hospitals.Select(hospital => $"{hospital}")]);
        var consequence = hospitals.Count == 1 ? $"{names} does not train" : "these hospitals do not train";
        return $"All patients at {names} are {fate}, so {consequence}.";
    }

    // Few different numbers are codes, such as 1 and 2 for sex. They are compared like words.
    private static string? FindInconsistentNumericCoding(
        Column column, IReadOnlyList<(string Hospital, int[] Rows)> hospitals)
    {
        var sample = hospitals.SelectMany(item => item.Rows.Take(SampleSize));
        var values = sample.Select(column.Number).Where(double.IsFinite).Distinct().Take(MaxNumericCodes + 1).ToList();
        if (values.Count > MaxNumericCodes)
            return null;
        var codes = new List<int>();
        var rowsByHospital = new List<(string, int[])>();
        foreach (var (hospital, rows) in hospitals)
        {
            rowsByHospital.Add((hospital, [.. Enumerable.Range(codes.Count, Math.Min(SampleSize, rows.Length))]));
            codes.AddRange(rows.Take(SampleSize).Select(row => values.IndexOf(column.Number(row))));
        }
        return FindInconsistentCoding(
            new Column(column.Name, [.. codes], [.. values.Select(value => NumberText.Of(value))]), rowsByHospital);
    }

    private static string FormatRecodingAdvice(Column column) =>
        "If they are equivalent, recode them to one form in the query: "
        + $"{Sql.Replacing(column.Name, $"CASE {Sql.Name(column.Name)} WHEN ... THEN ... END")}.";
}
