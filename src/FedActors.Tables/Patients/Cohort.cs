using System.Collections.Immutable;
using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Tables.Patients;

/// <summary>One hospital's records.</summary>
public sealed record HospitalRecords(HospitalId Hospital, PatientRecords Train, PatientRecords Test)
{
    /// <summary>The patients that the job's <c>where</c> excludes.</summary>
    public int Excluded { get; init; }

    /// <summary>Those among <see cref="Excluded"/> who lack a value that would have decided about them.</summary>
    public int Unjudged { get; init; }

    /// <summary>The validation patients. They guide a training, but neither train nor test its model.</summary>
    public PatientRecords Validation { get; init; } = new(Train.Table, [], []);

    /// <summary>Makes some training patients validation patients. The decision depends on each patient alone, and a
    /// larger share takes the patients of a smaller one too. No test patient changes their set. Call this
    /// last.</summary>
    /// <param name="share">Of the patients who are not held out, from 0 to 1.</param>
    public HospitalRecords SetAside(double share)
    {
        if (share == 0)
            return this;
        var patientHashes = Train.Table.ValidationHashes!.Value;
        var limit = share * (byte.MaxValue + 1);
        var validation = Train.Where(row => patientHashes[row] < limit);
        return this with { Train = Train.Where(row => patientHashes[row] >= limit), Validation = validation };
    }

    /// <summary>The same patients in a table with the same rows.</summary>
    public HospitalRecords MoveTo(Table table) => this with
    {
        Train = Train with { Table = table },
        Test = Test with { Table = table },
        Validation = Validation with { Table = table },
    };

    /// <summary>The records that a filter keeps, with the columns of <paramref name="table"/>.</summary>
    /// <remarks>Without <paramref name="countUnjudged"/>, nobody is <see cref="Unjudged"/>.</remarks>
    public HospitalRecords Select(
        Func<PatientRecords, PatientRecords> filter, Table table, Func<PatientRecords, int>? countUnjudged = null)
    {
        var train = filter(Train) with { Table = table };
        var test = filter(Test) with { Table = table };
        return new HospitalRecords(Hospital, train, test)
        {
            Excluded = Train.Count + Test.Count - train.Count - test.Count,
            Unjudged = countUnjudged is null ? 0 : countUnjudged(Train) + countUnjudged(Test),
        };
    }
}

/// <summary>The patients of a query, by hospital.</summary>
/// <param name="Hospitals">Sorted by id. In a simulation, each has training patients.</param>
/// <param name="UnassignedRecords">Patients without a hospital. They only test models.</param>
/// <param name="Table">All rows, without the columns that have a special meaning.</param>
public sealed record Cohort(ImmutableArray<HospitalRecords> Hospitals, PatientRecords UnassignedRecords, Table Table)
{
    /// <summary>No measurement of a patient is larger. Sums of squares stay exact below it.</summary>
    public const double MaxValue = 1e15;

    /// <summary>Patients in the whole table. A patient of several hospitals counts once.</summary>
    public int Patients { get; internal init; }

    /// <summary>Whether the query says which rows are of one patient.</summary>
    public bool HasPatientIds => PatientIds is not null;

    /// <summary>The query's column patient; null if it has none.</summary>
    public Column? PatientIds { get; internal init; }

    /// <summary>For each row, its patient's <see cref="KeyedHoldout.ToUnitInterval(IReadOnlyList{string})">place</see>.
    /// Null if the column held_out decides.</summary>
    public Lazy<double[]>? HoldoutRanks { get; internal init; }

    /// <summary>What the user should know, one sentence each.</summary>
    public ImmutableArray<string> Notes { get; internal init; } = [];

    /// <summary>The records that a filter keeps, with only the columns of a dictionary.</summary>
    public Cohort Select(
        Func<PatientRecords, PatientRecords> filter, Table table, Func<PatientRecords, int>? countUnjudged = null)
    {
        return this with
        {
            Hospitals = [.. Hospitals.Select(records => records.Select(filter, table, countUnjudged))],
            UnassignedRecords = filter(UnassignedRecords) with { Table = table },
            Table = table,
        };
    }

    /// <inheritdoc cref="HospitalRecords.SetAside"/>
    public Cohort SetAside(double share) =>
        this with { Hospitals = [.. Hospitals.Select(records => records.SetAside(share))] };

    /// <summary>The training, validation and test records of each hospital.</summary>
    public IEnumerable<PatientRecords> AssignedRecords =>
        Hospitals.SelectMany(records => (PatientRecords[])[records.Train, records.Validation, records.Test]);

    internal int[] PatientOf { get; init; } = [];

    /// <summary>The records as if one hospital had them all. A patient of several hospitals is one patient.</summary>
    public PatientRecords Pool(IEnumerable<PatientRecords> records)
    {
        int[] rows = [.. records.SelectMany(patientRecords => patientRecords.Rows)];
        var order = CountingSort.OrderOf(Array.ConvertAll(rows, row => PatientOf[row]), Patients);
        return PatientRecords.Of(Table, Array.ConvertAll(order, i => rows[i]), PatientOf);
    }

    /// <summary>How many patients these records belong to. A patient of several hospitals counts once.</summary>
    public int CountPatients(IEnumerable<PatientRecords> records)
    {
        var isAmongThem = new bool[Patients];
        foreach (var row in records.SelectMany(patientRecords => patientRecords.InTableOrder.Rows))
            isAmongThem[PatientOf[row]] = true;
        return isAmongThem.Count(isOne => isOne);
    }

    /// <param name="only">The hospital of all rows; null if the column hospital names it.</param>
    /// <param name="where">The query, for faults.</param>
    /// <param name="isFold">Whether this is one part of a cross-validation. Each patient then tests in one part only.
    /// Rows without a hospital would test in every part, so they are left out.</param>
    /// <exception cref="FaultException">FA-20nn: a column with a special meaning is missing or wrong.</exception>
    public static Cohort Of(Table table, HospitalId? only, KeyedHoldout holdout, string where, bool isFold = false) =>
        new CohortBuilder(table, only, holdout, where, isFold).Build();
}
