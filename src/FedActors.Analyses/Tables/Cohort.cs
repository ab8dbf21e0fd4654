//  Who trains, who tests, and in which order
//      Each decision depends on one patient alone. All rows of a patient are on one side, also if the patient appears
//      at several hospitals: if one row only tests, all do.
//  Order:    patients by the hash of their id, and rows by the hash of their values. So the order of the rows in a
//            file, or of a database's answer, never changes a model, and a simulation trains the same model as a
//            federation.

using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using FedActors.Analyses.Faults;
using FedActors.Core.Privacy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Tables;

/// <summary>One hospital's records.</summary>
public sealed record HospitalRecords(HospitalId Hospital, Records Train, Records Test)
{
    /// <summary>The patients that the job's <c>where</c> excludes.</summary>
    public int Excluded { get; init; }

    /// <summary>The records that a filter keeps, with the columns of <paramref name="table"/>.</summary>
    public HospitalRecords Select(Func<Records, Records> filter, Table table)
    {
        var train = filter(Train) with { Table = table };
        var test = filter(Test) with { Table = table };
        return this with { Train = train, Test = test, Excluded = Train.Count + Test.Count - train.Count - test.Count };
    }
}

/// <summary>The patients of a query, by hospital.</summary>
/// <param name="Hospitals">Sorted by id. In a simulation, each has training patients.</param>
/// <param name="OfNoHospital">Patients without a hospital. They only test models.</param>
/// <param name="Table">All rows, without the columns that have a special meaning.</param>
public sealed record Cohort(ImmutableArray<HospitalRecords> Hospitals, Records OfNoHospital, Table Table)
{
    // No measurement of a patient is larger. Sums of squares stay exact below it.
    private const double Largest = 1e15;

    private const int MostSpellings = 200_000;
    private const int MostNamed = 10;

    // The order of patients is no secret. For more rows than this, SHA-256 would take a noticeable time.
    private const int MostWithSha256 = 100_000;

    // Fewer equal rows can be chance.
    private const int Enough = 20;

    /// <summary>Patients in the whole table. A patient of several hospitals counts once.</summary>
    public int Patients { get; private init; }

    /// <summary>Whether the query says which rows are of one patient.</summary>
    public bool HasPatientIds => PatientIds is not null;

    /// <summary>The query's column patient; null if it has none.</summary>
    public Column? PatientIds { get; private init; }

    /// <summary>For each row, its patient's <see cref="KeyedHoldout.Place(IReadOnlyList{string})">place</see>. Null if
    /// the column held_out decides.</summary>
    public Lazy<double[]>? Places { get; private init; }

    /// <summary>What the user should know, one sentence each.</summary>
    public ImmutableArray<string> Notes { get; private init; } = [];

    /// <summary>The records that a filter keeps, with only the columns of a dictionary.</summary>
    public Cohort Select(Func<Records, Records> filter, Table table)
    {
        return this with
        {
            Hospitals = [.. Hospitals.Select(one => one.Select(filter, table))],
            OfNoHospital = filter(OfNoHospital) with { Table = table },
            Table = table,
        };
    }

    /// <summary>The training records and the test records of each hospital.</summary>
    public IEnumerable<Records> OfHospitals => Hospitals.SelectMany(one => (Records[])[one.Train, one.Test]);

    private int[] PatientOf { get; init; } = [];

    /// <summary>The records as if one hospital had them all. A patient of several hospitals is one patient.</summary>
    public Records Together(IEnumerable<Records> records)
    {
        int[] rows = [.. records.SelectMany(one => one.Rows)];
        var order = CountingSort.OrderOf(Array.ConvertAll(rows, row => PatientOf[row]), Patients);
        return Records.Of(Table, Array.ConvertAll(order, i => rows[i]), PatientOf);
    }

    /// <summary>How many patients these records belong to. A patient of several hospitals counts once.</summary>
    public int PatientsOf(IEnumerable<Records> records)
    {
        var isAmongThem = new bool[Patients];
        foreach (var row in records.SelectMany(one => one.InTableOrder.Rows))
            isAmongThem[PatientOf[row]] = true;
        return isAmongThem.Count(isOne => isOne);
    }

    /// <param name="only">The hospital of all rows; null if the column hospital names it.</param>
    /// <param name="where">The query, for faults.</param>
    /// <param name="isFold">Whether this is one part of a cross-validation. Each patient then tests in one part only.
    /// Rows without a hospital would test in every part, so they are left out.</param>
    /// <exception cref="FaultException">FA-20nn: a column with a special meaning is missing or wrong.</exception>
    public static Cohort Of(
        Table table, HospitalId? only, KeyedHoldout holdout, string where, bool isFold = false)
    {
        var roles = new PatientRoles(table, where);
        if (only is null && roles.HospitalColumn is null)
            throw new FaultException(new Fault(AnalysisFaults.MissingColumn,
                "The query has no column 'hospital', which says whose patient each row is.", where,
                "Name the hospital of each row: SELECT *, ward AS hospital. To try a table without hospitals, "
                + "deal the rows to three: SELECT *, 'h' || (row_number() OVER () % 3 + 1) AS hospital."));
        var notes = table.Columns.AsParallel().AsOrdered()
            .Select(column => (column.Name, Advice: ColumnChecks.PointsAdvice(column, table)))
            .Where(one => one.Advice is not null)
            .Select(one => $"The numbers of '{one.Name}' may be too small. {one.Advice}").ToList();
        notes.AddRange(table.Notes);
        var hospitals = only is { } own ? [own] : HospitalsOf(roles.HospitalColumn!, notes, where);
        CheckNumbers(table, roles, where);
        var (patientOf, patients, rowKeys) = Identify(table, roles);
        var orderKeys = rowKeys?.ToArray();
        var copies = roles.PatientColumn is null ? TellApart(rowKeys!, HospitalAt) : 0;
        if (copies > table.Rows / 50 && copies > Enough + 10 * CopiesByChance(table))
            notes.Add($"{copies:#,0} rows are exact copies of another row at the same hospital. "
                + "If these patients were exported twice, write: SELECT DISTINCT.");
        if (patients < table.Rows && table.Rows - rowKeys!.Zip(patientOf).Distinct().Count() is var repeated
            && repeated > Enough && repeated > table.Rows / 20)
            notes.Add($"{repeated:#,0} rows are exact copies of another row of the same patient. Such a patient counts "
                + "several times in the model. If a join or the export has repeated the rows, write: SELECT DISTINCT.");
        if (patients < table.Rows && patientOf.CountBy(patient => patient).Select(one => one.Value).OrderDescending()
            .Take(2).ToList() is [>= Enough and var most, var next] && most > 10 * next)
            notes.Add($"One id in the column patient has {most:#,0} records, and no other has more than {next:#,0}. "
                + "If this id stands for unknown patients, give them ids of their own, or leave them out.");
        var tests = new bool[patients];
        var trains = new bool[patients];
        var isHeldOut = roles switch
        {
            { HeldOutColumn: not null } => [],
            { PatientColumn: { } ids } => holdout.HoldsOut(ids.Words),
            _ => holdout.HoldsOut(rowKeys!),
        };
        for (var row = 0; row < table.Rows; row++)
        {
            var isTest = HospitalAt(row) < 0 && !isFold || (roles.HeldOutColumn is { } column
                ? column.Number(row) == 1 && holdout.Share != 0
                : isHeldOut[patientOf[row]]);
            (isTest ? tests : trains)[patientOf[row]] = true;
        }
        if (Enumerable.Range(0, patients).Count(patient => tests[patient] && trains[patient]) is > 0 and var both)
            notes.Add($"{both:#,0} patients have records for training and records for testing. "
                + "All of their records only test, so that no patient is on both sides.");
        var isShared = only is null ? AtSeveralHospitals(patientOf, patients, HospitalAt) : [];
        var shared = isShared.AsSpan().Count(true);
        if (shared > patients / 2)
            notes.Add("Most patients have records at several hospitals. If each hospital counts its own patients, "
                + "different people share an id. Then write in the query: hospital || '-' || patient AS patient.");
        else if (shared > 0)
            notes.Add($"Patients with records at several hospitals: {shared:#,0}. Each counts once, and either trains "
                + $"or tests everywhere. {string.Join(' ', SharedByHospital().Take(MostNamed))}");
        // Skip this check if there are very many ids, because it would take too long.
        if (roles.PatientColumn is { Words.Length: <= MostSpellings } spelled
            && spelled.Words.Length - spelled.Words.Select(id => id.TrimStart('0'))
                .Distinct(StringComparer.OrdinalIgnoreCase).Count() is > 0 and var twins)
            notes.Add($"{twins:#,0} ids in the column patient differ from another one only in upper and lower case, "
                + "or in zeros at the front. "
                + "If they mean the same person, write for example: ltrim(lower(id), '0') AS patient.");
        // Names of patients and places leave the table here. No job can ask for them.
        var content = table with
        {
            Columns = [.. table.Columns.Where(column => !PatientRoles.IsRole(column.Name))],
            Lots = new Lazy<ulong[]>(() =>
            {
                var lots = roles.PatientColumn is { } named ? holdout.LotsOf(named.Words) : holdout.LotsOf(rowKeys!);
                return Array.ConvertAll(patientOf, patient => lots[patient]);
            }),
        };
        // The order of the training rows must not depend on which of several equal rows only tests.
        if (copies > 0)
            TellApart(orderKeys!, row => 2 * HospitalAt(row) + (tests[row] ? 1 : 0));
        var sets = new List<int>[hospitals.Length + 1, 2];
        for (var row = 0; row < table.Rows; row++)
            (sets[HospitalAt(row) + 1, tests[patientOf[row]] ? 1 : 0] ??= []).Add(row);
        var sorted = new Records[hospitals.Length, 2];
        Parallel.For(0, sorted.Length, k => sorted[k / 2, k % 2] = Sorted(sets[k / 2 + 1, k % 2]));
        var records = hospitals.Select((one, h) => new HospitalRecords(one, sorted[h, 0], sorted[h, 1])).ToList();
        foreach (var empty in records.Where(one => one.Train.Rows.Length == 0))
            notes.Add($"All patients of {empty.Hospital} are held out, so {empty.Hospital} does not train.");
        // The job chooses the held-out share. A node's refusal would reveal something about the patients.
        var mayBeEmpty = only is not null && roles.HeldOutColumn is null && holdout.Share is not null;
        var training = records.Where(Stays).OrderBy(one => one.Hospital).ToImmutableArray();
        if (training.IsEmpty)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital, "No patient is left to train on.", where,
                "Check the columns hospital and held_out: a patient trains if the hospital is not NULL and held_out is "
                    + "false."));
        var others = sets[0, 1] ?? [];
        foreach (var empty in records.Where(one => !Stays(one)))
            others.AddRange(empty.Test.Rows);
        return new Cohort(training, Sorted(isFold ? [] : others), content)
        {
            Patients = patients,
            PatientOf = patientOf,
            PatientIds = roles.PatientColumn,
            Places = roles.HeldOutColumn is null ? new Lazy<double[]>(PlaceRows) : null,
            Notes = [.. notes],
        };

        double[] PlaceRows()
        {
            var places = roles.PatientColumn is { } named ? holdout.Place(named.Words) : holdout.Place(rowKeys!);
            return Array.ConvertAll(patientOf, patient => places[patient]);
        }

        bool Stays(HospitalRecords one) => mayBeEmpty || one.Train.Rows.Length > 0;

        int HospitalAt(int row) => only is not null ? 0 : roles.HospitalColumn!.Code(row);

        // Names rows instead of patients, because the report repeats the notes.
        IEnumerable<string> SharedByHospital() => Enumerable.Range(0, table.Rows)
            .Where(row => isShared[patientOf[row]] && HospitalAt(row) >= 0).GroupBy(HospitalAt)
            .Select(rows => $"At {hospitals[rows.Key]}: {rows.DistinctBy(row => patientOf[row]).Count():#,0}, "
                + $"the first in row {rows.First() + 1:#,0} of the query.");

        Records Sorted(List<int>? rows)
        {
            int[] order = [.. rows ?? []];
            var patientKeys = roles.PatientColumn switch
            {
                null => null,
                var names when order.Length > MostWithSha256 =>
                    Array.ConvertAll(order, row => QuickKeyOf(names.Text(row)!)),
                var names => Array.ConvertAll(KeysOf([.. order.Select(row => names.Text(row)!)]), key => (ulong)key),
            };
            // Without row keys, each patient has one row.
            var keys = new UInt128[order.Length];
            for (var i = 0; i < keys.Length; i++)
                keys[i] = patientKeys is null ? orderKeys![order[i]]
                    : new UInt128(patientKeys[i], rowKeys is null ? 0 : (ulong)(rowKeys[order[i]] >> 64));
            return Records.Of(content, Array.ConvertAll(CountingSort.OrderOf(keys), i => order[i]), patientOf);
        }
    }

    private static bool[] AtSeveralHospitals(int[] patientOf, int patients, Func<int, int> hospitalAt)
    {
        var firstOf = new int[patients];
        var isAtSeveral = new bool[patients];
        for (var row = 0; row < patientOf.Length; row++)
        {
            ref var first = ref firstOf[patientOf[row]];
            var hospital = hospitalAt(row) + 2;                                 // 1: no hospital; 0: not seen yet
            isAtSeveral[patientOf[row]] |= first != 0 && first != hospital;
            first = hospital;
        }
        return isAtSeveral;
    }

    // The patient of each row, the number of patients, and a hash of each row if an id does not already tell the order.
    private static (int[] PatientOf, int Patients, UInt128[]? RowKeys) Identify(Table table, PatientRoles roles)
    {
        var patientOf = new int[table.Rows];
        for (var row = 0; row < patientOf.Length; row++)
            patientOf[row] = roles.PatientColumn?.Code(row) ?? row;
        var patients = roles.PatientColumn?.Words.Length ?? table.Rows;
        return (patientOf, patients, roles.PatientColumn is null || patients < table.Rows ? KeysOf(table) : null);
    }

    // Gives equal rows different hashes, because they are different patients. The hash decides whether a row trains or
    // tests, and the hash includes the target. With equal hashes, an outcome could be missing from the training set or
    // from the test set. Adding a patient moves no other patient between the sets. Returns the number of rows that
    // equal an earlier row of the same group.
    private static int TellApart(UInt128[] keys, Func<int, int> groupAt)
    {
        using var hash = NewHash();
        var seen = new Dictionary<(int Group, UInt128 Key), UInt128>();
        var copies = 0;
        for (var row = 0; row < keys.Length; row++)
        {
            ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(
                seen, (groupAt(row), keys[row]), out var isKnown);
            if (isKnown)
            {
                keys[row] = KeyOf(MemoryMarshal.AsBytes(new Span<UInt128>(ref last)), hash);
                copies++;
            }
            last = keys[row];
        }
        return copies;
    }

    // How many rows would be equal to another one if columns had nothing to do with each other. The first rows decide.
    private static double CopiesByChance(Table table)
    {
        var rows = Math.Min(table.Rows, 1000);
        return table.Columns.Where(column => !PatientRoles.IsRole(column.Name))
            .Aggregate(0.5 * table.Rows * table.Rows, (pairs, column) =>
                pairs * Enumerable.Range(0, rows).CountBy(row => column.IsText ? column.Code(row) : column.Number(row))
                    .Sum(one => (double)one.Value * one.Value) / rows / rows);
    }

    private static UInt128[] KeysOf(Table table)
    {
        var columns = table.Columns.Where(column => !PatientRoles.IsRole(column.Name))
            .OrderBy(column => column.Name, StringComparer.Ordinal)
            .Select(column => (Column: column, Words: KeysOf(column.Words))).ToArray();
        var keys = new UInt128[table.Rows];
        Parallel.For(0, keys.Length, () => (Hash: NewHash(), Values: new long[columns.Length]), (row, _, own) =>
        {
            for (var k = 0; k < columns.Length; k++)
            {
                var (column, words) = columns[k];
                if (column.IsText)
                    own.Values[k] = column.Code(row) < 0 ? 0 : words[column.Code(row)];
                else
                    own.Values[k] = BitConverter.DoubleToInt64Bits(column.Number(row) + 0.0);       // -0 is 0
            }
            keys[row] = KeyOf(MemoryMarshal.AsBytes(own.Values.AsSpan()), own.Hash);
            return own;
        }, own => own.Hash.Dispose());
        return keys;
    }

    // Threads that share the static hash functions wait for one another.
    private static IncrementalHash NewHash() => IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    private static UInt128 KeyOf(ReadOnlySpan<byte> bytes, IncrementalHash hash)
    {
        Span<byte> key = stackalloc byte[SHA256.HashSizeInBytes];
        hash.AppendData(bytes);
        hash.GetHashAndReset(key);
        return BinaryPrimitives.ReadUInt128LittleEndian(key);
    }

    // FNV-1a (Fowler, Noll, Vo), and one step of SplitMix64, so that similar ids lie far apart.
    private static ulong QuickKeyOf(string id)
    {
        var key = 0xcbf29ce484222325;
        foreach (var letter in id)
            key = unchecked((key ^ letter) * 0x100000001b3);
        return new SplitMix64(key).NextUInt64();
    }

    private static long[] KeysOf(ImmutableArray<string> words)
    {
        var keys = new long[words.Length];
        Parallel.For(0, keys.Length, NewHash, (k, _, hash) =>
        {
            keys[k] = unchecked((long)KeyOf(Encoding.UTF8.GetBytes(words[k]), hash));
            return hash;
        }, hash => hash.Dispose());
        return keys;
    }

    private static void CheckNumbers(Table table, PatientRoles roles, string where)
    {
        var fault = table.Columns.AsParallel().AsOrdered().Select(FaultOf).FirstOrDefault(one => one is not null);
        if (fault is not null)
            throw new FaultException(fault);

        Fault? FaultOf(Column column)
        {
            if (PatientRoles.IsRole(column.Name) || column.HoldsWords
                || column.Range(table.Rows) is ( >= -Largest, <= Largest))
                return null;
            for (var row = 0; row < table.Rows; row++)
            {
                if (Math.Abs(column.Number(row)) > Largest)
                    return new Fault(AnalysisFaults.NotANumber,
                        $"'{column.Name}' has a value that is infinite or larger than any measurement"
                            + (roles.HospitalColumn?.Text(row) is { } hospital ? $", at hospital {hospital}." : "."),
                        where, "Correct the value, or treat it as missing: "
                            + Sql.Replacing(column.Name,
                                $"if(abs({Sql.Name(column.Name)}) > 1e15, NULL, {Sql.Name(column.Name)})") + ".");
            }
            return null;
        }
    }

    private static HospitalId[] HospitalsOf(Column column, List<string> notes, string where)
    {
        if (!column.Words.All(HospitalId.IsValid))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"A name in the column hospital has a line break, a tab, or more than {HospitalId.Longest} characters.",
                where,
                "Check that the column holds the names of hospitals. Correct the name in the file or the query."));
        if (ColumnChecks.CaseAdvice(column.Name, column.Words) is { } advice)
            notes.Add($"Hospitals: {advice}");
        else if (column.Words.GroupBy(word => string.Concat(word.Where(letter => !char.IsWhiteSpace(letter))))
            .FirstOrDefault(same => same.Count() > 1)?.ToList() is [var one, var other, ..])
            notes.Add($"Hospitals: '{one}' and '{other}' differ only in spaces, but count as two hospitals.");
        if (column.Words.FirstOrDefault(word => word.Length > 1 && ColumnChecks.IsMissingMark(word)) is { } mark)
            notes.Add($"Hospitals: '{mark}' counts as a hospital. If it means unknown, leave these rows out.");
        return [.. column.Words.Select(word => new HospitalId(word))];
    }
}
