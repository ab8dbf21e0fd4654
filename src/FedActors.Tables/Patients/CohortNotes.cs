using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Tables.Patients;

/// <summary>Collects the <see cref="Cohort.Notes"/>: signs that a query's patients or hospitals are not as meant.
/// </summary>
internal sealed class CohortNotes(Table table)
{
    private const int MaxSpellings = 200_000;
    private const int MaxNamed = 10;

    // Fewer equal rows can be chance.
    private const int MinRepeats = 20;

    private readonly List<string> _notes = [];

    // Rows that look equal may differ in a column that was not read.
    private bool HasWholeRows => table.UnreadColumns.IsEmpty;

    /// <summary>The notes about the table's files, and then those of the checks.</summary>
    public ImmutableArray<string> ToList() => [.. table.Notes, .. _notes];

    public void CheckHospitals(Column column)
    {
        if (ColumnChecks.GetCaseAdvice(column.Name, column.DistinctValues) is { } advice)
            _notes.Add($"Hospitals: {advice}");
        else if (column.DistinctValues.GroupBy(word => string.Concat(word.Where(letter => !char.IsWhiteSpace(letter))))
            .FirstOrDefault(same => same.Count() > 1)?.ToList() is [var one, var other, ..])
            _notes.Add($"Hospitals: '{one}' and '{other}' differ only in spaces, but count as two hospitals.");
        if (column.DistinctValues.FirstOrDefault(
            word => word.Length > 1 && ColumnChecks.IsMissingMark(word)) is { } mark)
            _notes.Add($"Hospitals: '{mark}' counts as a hospital. If it means unknown, leave these rows out.");
    }

    /// <param name="copies">The rows that equal another row of their hospital, in a table without ids.</param>
    public void CheckDuplicateRows(int copies)
    {
        if (HasWholeRows && copies > table.Rows / 50 && copies > MinRepeats + 10 * EstimateChanceDuplicates())
            _notes.Add(Invariant($"{copies:#,0} rows are exact copies of another row at the same hospital. ")
                + "If these patients were exported twice, write: SELECT DISTINCT.");
    }

    /// <summary>For a table in which a patient can have several records.</summary>
    public void CheckRecords(UInt128[] rowKeys, int[] patientOf)
    {
        var repeated = table.Rows - rowKeys.Zip(patientOf).Distinct().Count();
        if (HasWholeRows && repeated > MinRepeats && repeated > table.Rows / 20)
            _notes.Add(
                Invariant(
                    $"{repeated:#,0} rows are exact copies of another row of the same patient. Such a patient counts ")
                + "several times in the model. If a join or the export has repeated the rows, write: SELECT DISTINCT.");
        var largest = patientOf.CountBy(patient => patient).Select(pair => pair.Value).OrderDescending().Take(2)
            .ToList();
        if (largest is [>= MinRepeats and var max, var next] && max > 10 * next)
            _notes.Add(Invariant(
                $"One id in the column patient has {max:#,0} records, and no other has more than {next:#,0}. ")
                + "If this id stands for unknown patients, give them ids of their own, or leave them out.");
    }

    /// <summary>Both arrays have one entry for each patient.</summary>
    public void CheckSplitOverlap(bool[] hasHeldOutRow, bool[] hasTrainingRow)
    {
        var both = Enumerable.Range(0, hasHeldOutRow.Length)
            .Count(patient => hasHeldOutRow[patient] && hasTrainingRow[patient]);
        if (both > 0)
            _notes.Add(Invariant($"{both:#,0} patients have both training and test records. ")
                + "All of their records go to the test set, so that no patient is on both sides.");
    }

    /// <param name="getHospitalIndex">A row's index in <paramref name="hospitals"/>; -1 if it has no hospital.</param>
    public void CheckSharedPatients(
        int[] patientOf, int patients, Func<int, int> getHospitalIndex, HospitalId[] hospitals)
    {
        var isShared = FindPatientsAtSeveralHospitals(patientOf, patients, getHospitalIndex);
        var shared = isShared.AsSpan().Count(true);
        if (shared > patients / 2)
            _notes.Add("Most patients have records at several hospitals. If each hospital numbers its own patients, "
                + "different people share an id. In that case, write in the query: hospital || '-' || patient AS "
                + "patient.");
        else if (shared > 0)
            _notes.Add(Invariant(
                $"Patients with records at several hospitals: {shared:#,0}. Each counts once, and is in the same set ")
                + $"(training or test) everywhere. {string.Join(' ', DescribeSharedPatients().Take(MaxNamed))}");

        // Names rows instead of patients, because logs and pages repeat the notes.
        IEnumerable<string> DescribeSharedPatients() => Enumerable.Range(0, table.Rows)
            .Where(row => isShared[patientOf[row]] && getHospitalIndex(row) >= 0).GroupBy(getHospitalIndex)
            .Select(rows =>
                Invariant($"At {hospitals[rows.Key]}: {rows.DistinctBy(row => patientOf[row]).Count():#,0}, ")
                + Invariant($"the first in row {rows.First() + 1:#,0} of the query."));
    }

    /// <param name="ids">The column patient, if there is one.</param>
    public void CheckIdSpellings(Column? ids)
    {
        // With very many ids, this check would take too long.
        if (ids is not { DistinctValues: { Length: <= MaxSpellings } words })
            return;
        var people = words.Select(id => id.TrimStart('0')).Distinct(StringComparer.OrdinalIgnoreCase).Count();
        var nearDuplicates = words.Length - people;
        if (nearDuplicates > 0)
            _notes.Add(
                Invariant($"{nearDuplicates:#,0} ids in the column patient differ from another one only in ")
                + "capitalisation or leading zeros. "
                + "If they mean the same person, write, for example, ltrim(lower(id), '0') AS patient.");
    }

    public void CheckTraining(IEnumerable<HospitalRecords> records)
    {
        var idle = records.Where(hospitalRecords => hospitalRecords.Train.Rows.Length == 0)
            .Select(hospitalRecords => hospitalRecords.Hospital).ToList();
        if (idle.Count > 0)
            _notes.Add(HospitalChecks.ExplainNonTrainingHospitals(idle, "held out"));
    }

    private static bool[] FindPatientsAtSeveralHospitals(int[] patientOf, int patients, Func<int, int> getHospitalIndex)
    {
        var firstHospital = new int[patients];
        var isAtSeveral = new bool[patients];
        for (var row = 0; row < patientOf.Length; row++)
        {
            ref var first = ref firstHospital[patientOf[row]];
            var hospital = getHospitalIndex(row) + 2;                                 // 1: no hospital; 0: not seen yet
            isAtSeveral[patientOf[row]] |= first != 0 && first != hospital;
            first = hospital;
        }
        return isAtSeveral;
    }

    // The expected number of equal pairs of rows if the columns were independent, estimated from the first 1,000 rows.
    private double EstimateChanceDuplicates()
    {
        var rows = Math.Min(table.Rows, 1000);
        var pairs = 0.5 * table.Rows * table.Rows;
        foreach (var column in table.Columns.Where(column => !PatientRoles.IsRole(column.Name)))
        {
            var matchingPairs = Enumerable.Range(0, rows)
                .CountBy(row => column.IsText ? column.Code(row) : column.Number(row))
                .Sum(count => (double)count.Value * count.Value);
            pairs = pairs * matchingPairs / rows / rows;
        }
        return pairs;
    }
}
