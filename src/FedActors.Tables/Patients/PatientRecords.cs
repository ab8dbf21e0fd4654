namespace FedActors.Tables.Patients;

/// <summary>Some rows of a table, patient after patient. Their order depends on their content only.</summary>
/// <param name="Rows">Numbers of rows in the table.</param>
/// <param name="Patients">The patient of each of these rows, numbered 0, 1, 2, ... in the order of the rows.</param>
public sealed record PatientRecords(Table Table, int[] Rows, int[] Patients)
{
    private Ordered? _inTableOrder;

    /// <summary>The same rows in the order of the table. A column is read from front to back in this order, which is
    /// several times as fast.</summary>
    public Ordered InTableOrder =>
        _inTableOrder?.Of == Rows ? _inTableOrder : _inTableOrder = new Ordered(Rows, Table.Rows);

    /// <summary>The number of patients. Privacy protects patients, not rows.</summary>
    public int Count => Patients.Length == 0 ? 0 : Patients[^1] + 1;

    /// <summary>Whether a patient has several rows.</summary>
    public bool HasSeveralRows => Count < Rows.Length;

    /// <summary>The rows in the fastest order in which <see cref="Patients"/> tells their patients apart. If each row
    /// is a patient, any order does so.</summary>
    public int[] RowsToCount => HasSeveralRows ? Rows : InTableOrder.Rows;

    /// <summary>One row of each patient.</summary>
    public int[] FirstRows =>
        HasSeveralRows ? [.. Rows.Where((_, i) => i == 0 || Patients[i] != Patients[i - 1])] : Rows;

    /// <param name="rows">Patient after patient.</param>
    /// <param name="patientOf">The patient of each row of the table.</param>
    public static PatientRecords Of(Table table, int[] rows, int[] patientOf)
    {
        var patients = new int[rows.Length];
        for (var i = 1; i < rows.Length; i++)
            patients[i] = patients[i - 1] + (patientOf[rows[i]] == patientOf[rows[i - 1]] ? 0 : 1);
        return new PatientRecords(table, rows, patients);
    }

    /// <summary>Several records of the same table, one after another.</summary>
    public static PatientRecords All(IEnumerable<PatientRecords> parts)
    {
        var all = parts.ToList();
        int[] rows = [.. all.SelectMany(records => records.Rows)];
        var patients = new int[rows.Length];
        var next = 0;
        var before = 0;
        foreach (var records in all)
        {
            foreach (var patient in records.Patients)
                patients[next++] = before + patient;
            before += records.Count;
        }
        return new PatientRecords(all[0].Table, rows, patients);
    }

    /// <summary>A value for each record, from its row of the table. The rows are read <see cref="InTableOrder"/>.
    /// </summary>
    public T[] Map<T>(Func<int, T> read)
    {
        var ordered = InTableOrder;
        var values = new T[Rows.Length];
        for (var i = 0; i < values.Length; i++)
            values[ordered.Indices[i]] = read(ordered.Rows[i]);
        return values;
    }

    /// <summary>The records whose row of the table is kept.</summary>
    public PatientRecords Where(Func<int, bool> isKept) => Keep(Map(isKept));

    /// <summary>The records that are marked.</summary>
    /// <param name="isKept">One for each record.</param>
    public PatientRecords Keep(ReadOnlySpan<bool> isKept)
    {
        var count = isKept.Count(true);
        if (count == Rows.Length)
            return this;
        var rows = new int[count];
        var patients = new int[count];
        var number = -1;
        var lastPatient = -1;
        for (int i = 0, next = 0; next < count; i++)
        {
            if (!isKept[i])
                continue;
            if (Patients[i] != lastPatient)
                number++;
            lastPatient = Patients[i];
            rows[next] = Rows[i];
            patients[next++] = number;
        }
        return new PatientRecords(Table, rows, patients);
    }

    /// <summary>Sorted rows.</summary>
    public sealed class Ordered
    {
        /// <param name="rows">All different.</param>
        /// <param name="all">The number of rows in the table.</param>
        public Ordered(int[] rows, int all)
        {
            (Of, Rows, Indices) = (rows, [.. rows], [.. Enumerable.Range(0, rows.Length)]);
            if (rows.Length < all / 16)
            {
                Array.Sort(Rows, Indices);
                return;
            }
            // For a large selection, one scan is faster than sorting. 0 marks rows that are not selected.
            var placeOf = new int[all];
            for (var i = 0; i < rows.Length; i++)
                placeOf[rows[i]] = i + 1;
            for (int row = 0, next = 0; row < all; row++)
            {
                if (placeOf[row] > 0)
                    (Rows[next], Indices[next++]) = (row, placeOf[row] - 1);
            }
        }

        public int[] Of { get; }

        public int[] Rows { get; }

        /// <summary>The place of each of these rows in <see cref="Of"/>.</summary>
        public int[] Indices { get; }
    }
}
