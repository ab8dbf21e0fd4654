//  The split into training and held-out patients, and the order of the rows
//      Each decision depends on one patient alone. All rows of a patient are on one side, also if the patient appears
//      at several hospitals: if one row is held out, all are.
//  Order:    patients by the hash of their id, and rows by the hash of their values. So the order of the rows in a
//            file, or of a database's answer, never changes a model, and a simulation trains the same model as a
//            federation.

using System.Collections.Immutable;
using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Tables.Faults;

namespace FedActors.Tables.Patients;

/// <summary>Makes one <see cref="Cohort"/>. The parameters are those of <see cref="Cohort.Of"/>.</summary>
internal sealed class CohortBuilder(
    Table table, HospitalId? localHospital, KeyedHoldout holdout, string where, bool isFold)
{
    private const double MaxMagnitude = Cohort.MaxValue;

    private readonly PatientRoles _roles = new(table, where);
    private readonly CohortNotes _notes = new(table);
    private int[] _patientOf = [];
    private int _patientCount;

    // A hash of each row; null if the ids already tell the order.
    private UInt128[]? _rowKeys;

    public Cohort Build()
    {
        var hospitals = localHospital is { } hospitalId ? [hospitalId] : ReadHospitals();
        CheckNumbers();
        AssignRowsToPatients();
        var orderKeys = _rowKeys?.ToArray();
        var copies = _roles.PatientColumn is null ? RowHashes.TellApart(_rowKeys!, GetHospitalIndex) : 0;
        _notes.CheckDuplicateRows(copies);
        if (_patientCount < table.Rows)
            _notes.CheckRecords(_rowKeys!, _patientOf);
        var isHeldOutPatient = ChooseHeldOutPatients();
        if (localHospital is null)
            _notes.CheckSharedPatients(_patientOf, _patientCount, GetHospitalIndex, hospitals);
        _notes.CheckIdSpellings(_roles.PatientColumn);
        // The order of the training rows must not depend on which of several equal rows is held out.
        if (copies > 0 && isHeldOutPatient.Contains(true))
            RowHashes.TellApart(orderKeys!, row => 2 * GetHospitalIndex(row) + (isHeldOutPatient[row] ? 1 : 0));
        else
            orderKeys = _rowKeys;
        return SplitByHospital(hospitals, isHeldOutPatient, orderKeys);
    }

    // -1 for a row without a hospital.
    private int GetHospitalIndex(int row) => localHospital is not null ? 0 : _roles.HospitalColumn!.Code(row);

    private HospitalId[] ReadHospitals()
    {
        if (_roles.HospitalColumn is not { } column)
            throw new FaultException(new Fault(AnalysisFaults.MissingColumn,
                "The query has no column 'hospital', which says which hospital each row belongs to.", where,
                "Specify the hospital for each row: SELECT *, ward AS hospital. To try a table without hospitals, "
                + "split the rows among three: SELECT *, 'h' || (row_number() OVER () % 3 + 1) AS hospital."));
        if (!column.DistinctValues.All(HospitalId.IsValid))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"A name in the column hospital has a line break, a tab, "
                    + $"or more than {HospitalId.MaxLength} characters.",
                where,
                "Check that the column holds hospital names. Correct the name in the file or the query."));
        _notes.CheckHospitals(column);
        return [.. column.DistinctValues.Select(word => new HospitalId(word))];
    }

    private void CheckNumbers()
    {
        var fault = table.Columns.AsParallel().AsOrdered().Select(FindFault).FirstOrDefault(item => item is not null);
        if (fault is not null)
            throw new FaultException(fault);

        Fault? FindFault(Column column)
        {
            if (PatientRoles.IsRole(column.Name) || column.IsCategorical
                || column.GetRange(table.Rows) is ( >= -MaxMagnitude, <= MaxMagnitude))
                return null;
            for (var row = 0; row < table.Rows; row++)
            {
                if (Math.Abs(column.Number(row)) > MaxMagnitude)
                    return new Fault(AnalysisFaults.NotANumber,
                        $"'{column.Name}' has a value that is infinite or larger than any measurement"
                            + (_roles.HospitalColumn?.Text(row) is { } hospital ? $", at hospital {hospital}." : "."),
                        where, "Correct the value, or treat it as missing: "
                            + Sql.Replacing(column.Name,
                                $"if(abs({Sql.Name(column.Name)}) > 1e15, NULL, {Sql.Name(column.Name)})") + ".");
            }
            return null;
        }
    }

    private void AssignRowsToPatients()
    {
        _patientOf = new int[table.Rows];
        for (var row = 0; row < _patientOf.Length; row++)
            _patientOf[row] = _roles.PatientColumn?.Code(row) ?? row;
        _patientCount = _roles.PatientColumn?.DistinctValues.Length ?? table.Rows;
        if (_roles.PatientColumn is null || _patientCount < table.Rows)
            _rowKeys = RowHashes.OfRows(table);
    }

    // For each patient, whether they are held out.
    private bool[] ChooseHeldOutPatients()
    {
        var hasHeldOutRow = new bool[_patientCount];
        var hasTrainingRow = new bool[_patientCount];
        var isHeldOut = CreateHoldoutPredicate();
        for (var row = 0; row < table.Rows; row++)
        {
            var isHeldOutRow = GetHospitalIndex(row) < 0 && !isFold || isHeldOut(row);
            (isHeldOutRow ? hasHeldOutRow : hasTrainingRow)[_patientOf[row]] = true;
        }
        _notes.CheckSplitOverlap(hasHeldOutRow, hasTrainingRow);
        return hasHeldOutRow;
    }

    // Says for a row whether it is held out.
    private Func<int, bool> CreateHoldoutPredicate()
    {
        // This saves a keyed hash of each patient.
        if (holdout.Share == 0)
            return _ => false;
        if (_roles.HeldOutColumn is { } column)
            return row => column.Number(row) == 1;
        var isHeldOut = _roles.PatientColumn is { } ids
            ? holdout.HoldsOut(ids.DistinctValues)
            : holdout.HoldsOut(_rowKeys!);
        return row => isHeldOut[_patientOf[row]];
    }

    private Cohort SplitByHospital(HospitalId[] hospitals, bool[] isHeldOutPatient, UInt128[]? orderKeys)
    {
        // Remove the columns that identify patients and hospitals, so that no job can read them.
        var content = table with
        {
            Columns = [.. table.Columns.Where(column => !PatientRoles.IsRole(column.Name))],
            PatientHashes = new Lazy<ulong[]>(HashPatients),
            ValidationHashes = new Lazy<byte[]>(() => HashForValidation(orderKeys)),
        };
        // Indexed by [hospital + 1, 0 for training or 1 for held out]. The first index is 0 for rows without a
        // hospital.
        var rowSets = new List<int>[hospitals.Length + 1, 2];
        for (var row = 0; row < table.Rows; row++)
            (rowSets[GetHospitalIndex(row) + 1, isHeldOutPatient[_patientOf[row]] ? 1 : 0] ??= []).Add(row);
        var sorted = new PatientRecords[hospitals.Length, 2];
        Parallel.For(0, sorted.Length, k => sorted[k / 2, k % 2] = Sort(content, rowSets[k / 2 + 1, k % 2], orderKeys));
        var records = hospitals.Select((id, h) => new HospitalRecords(id, sorted[h, 0], sorted[h, 1])).ToList();
        _notes.CheckTraining(records);
        var training = records.Where(IsRetained).OrderBy(hospitalRecords => hospitalRecords.Hospital)
            .ToImmutableArray();
        if (training.IsEmpty)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital, "No patients are left to train on.", where,
                "Check the columns hospital and held_out: a patient is used for training if the hospital is not NULL "
                    + "and held_out is false."));
        var externalTestRows = rowSets[0, 1] ?? [];
        externalTestRows.AddRange(
            records.Where(hospitalRecords => !IsRetained(hospitalRecords)).SelectMany(empty => empty.Test.Rows));
        return new Cohort(training, Sort(content, isFold ? [] : externalTestRows, orderKeys), content)
        {
            Patients = _patientCount,
            PatientOf = _patientOf,
            PatientIds = _roles.PatientColumn,
            HoldoutRanks = _roles.HeldOutColumn is null ? new Lazy<double[]>(PlaceRows) : null,
            Notes = _notes.ToList(),
        };
    }

    // Whether a hospital stays in the cohort. A node stays even if the job's random split leaves it no training rows,
    // because a refusal would reveal something about its patients.
    private bool IsRetained(HospitalRecords records) =>
        records.Train.Rows.Length > 0
            || localHospital is not null && _roles.HeldOutColumn is null && holdout.Share is not null;

    private PatientRecords Sort(Table content, List<int>? rows, UInt128[]? orderKeys)
    {
        int[] order = [.. rows ?? []];
        var keys = _roles.PatientColumn is { } ids
            ? KeyByPatient(ids, order)
            : Array.ConvertAll(order, row => orderKeys![row]);
        return PatientRecords.Of(content, Array.ConvertAll(CountingSort.OrderOf(keys), i => order[i]), _patientOf);
    }

    private UInt128[] KeyByPatient(Column ids, int[] rows)
    {
        var patientKeys = RowHashes.OfPatients(ids, rows);
        var keys = new UInt128[rows.Length];
        // Without row keys, each patient has one row.
        for (var i = 0; i < keys.Length; i++)
            keys[i] = new UInt128(patientKeys[i], _rowKeys is null ? 0 : (ulong)(_rowKeys[rows[i]] >> 64));
        return keys;
    }

    private ulong[] HashPatients()
    {
        var patientHashes = _roles.PatientColumn is { } ids
            ? holdout.HashPatients(ids.DistinctValues)
            : holdout.HashPatients(_rowKeys!);
        return Array.ConvertAll(_patientOf, patient => patientHashes[patient]);
    }

    // The validation split uses an unkeyed hash, so that a node and a simulation choose the same patients. This is safe
    // because jobs with patient-level differential privacy have no validation patients. The lowest byte of the hash is
    // independent of the order of the patients.
    private byte[] HashForValidation(UInt128[]? orderKeys)
    {
        if (_roles.PatientColumn is not { } ids)
            return Array.ConvertAll(orderKeys!, key => unchecked((byte)key));
        var keys = RowHashes.OfWords(ids.DistinctValues);
        return Array.ConvertAll(_patientOf, patient => unchecked((byte)keys[patient]));
    }

    private double[] PlaceRows()
    {
        var places = _roles.PatientColumn is { } ids
            ? holdout.ToUnitInterval(ids.DistinctValues)
            : holdout.ToUnitInterval(_rowKeys!);
        return Array.ConvertAll(_patientOf, patient => places[patient]);
    }
}
