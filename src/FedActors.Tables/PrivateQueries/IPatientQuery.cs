namespace FedActors.Tables.PrivateQueries;

/// <summary>What one patient adds to a sum with differential privacy. A query is immutable, and holds only public
/// numbers. It never sees a table, so an auditor of epsilon need not read it.</summary>
public interface IPatientQuery
{
    /// <summary>The length of <see cref="PatientRows.Scratch"/>.</summary>
    int ScratchLength => 0;

    /// <summary>Writes their vector, which the node then clips. If a number is not finite, they are dropped. The work
    /// should not depend on their values.</summary>
    /// <param name="vector">All zeros, and as long as <see cref="PrivateQuestion.Length"/>, less any
    /// <see cref="INetworkOutputs.Gradient"/>.</param>
    void Write(PatientRows patient, Span<double> vector);

    /// <summary>If a network computes a gradient, the patient's vector begins with that gradient times this number.
    /// </summary>
    double ScaleGradient(PatientRows patient) => 0;
}

/// <summary>One row, with the <see cref="QueryColumns"/> of its query. A stand-in has only zeros.</summary>
public readonly ref struct PatientRow
{
    /// <summary>Multiply what the row adds by this. A patient's weights add up to 1, and are equal except for
    /// stand-ins among their rows, which have 0.</summary>
    public double Weight { get; init; }

    /// <summary>The row of <see cref="QueryColumns.Design"/>.</summary>
    public ReadOnlySpan<double> Terms { get; init; }

    /// <summary>The value of <see cref="QueryColumns.Outcome"/>.</summary>
    public double Outcome { get; init; }

    /// <summary>One for each of <see cref="QueryColumns.Values"/>; NaN if it is missing.</summary>
    public ReadOnlySpan<double> Values { get; init; }

    /// <summary>From <see cref="INetworkOutputs"/>; empty if the question needs no network.</summary>
    public ReadOnlySpan<double> Output { get; init; }
}

/// <summary>The rows of one patient, for <c>foreach</c>. This is a ref struct, so no query can store it.</summary>
public ref struct PatientRows
{
    private readonly QueryTable _table;
    private readonly double[][]? _outputs;
    private readonly int _first;
    private readonly int _end;
    private int _row;

    internal PatientRows(QueryTable table, int first, int end, double[][]? outputs)
    {
        _table = table;
        _outputs = outputs;
        _first = first;
        _row = first - 1;
        _end = end;
    }

    /// <summary>Working memory. It is all zeros for each patient.</summary>
    public Span<double> Scratch { get; internal init; }

    /// <summary>Whether <c>foreach</c> leaves out the stand-ins among a used patient's rows. Their work then depends on
    /// their number.</summary>
    public bool SkipsStandIns { get; init; }

    /// <summary>The row at hand.</summary>
    public PatientRow Current { get; private set; }

    /// <summary>Begins at their first row.</summary>
    public readonly PatientRows GetEnumerator() => this;

    /// <summary>False after their last row.</summary>
    public bool MoveNext()
    {
        while (_row + 1 < _end)
        {
            _row++;
            Current = _table.GetRow(_row) with { Output = _outputs?[_row - _first] };
            if (!SkipsStandIns || Current.Weight > 0)
                return true;
        }
        return false;
    }
}
