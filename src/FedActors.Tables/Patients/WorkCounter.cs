namespace FedActors.Tables.Patients;

/// <summary>Counts work, so that the fuzz test of differential privacy can compare two tables. A node has no counter.
/// </summary>
internal sealed class WorkCounter
{
    private static readonly AsyncLocal<WorkCounter?> Ambient = new();

    private long _values;
    private long _calls;
    private long _rows;

    public static WorkCounter? Current
    {
        get => Ambient.Value;
        set => Ambient.Value = value;
    }

    /// <summary>Counts values of an expression, or of a part of one.</summary>
    public void AddValues(int count) => Interlocked.Add(ref _values, count);

    /// <summary>Counts a completed call of a private query.</summary>
    public void AddCall(int rows)
    {
        _calls++;
        _rows += rows;
    }

    public override string ToString() => $"{_values} values, and {_calls} calls with {_rows} rows";
}
