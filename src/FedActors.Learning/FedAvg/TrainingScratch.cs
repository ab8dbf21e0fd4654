namespace FedActors.Learning.FedAvg;

/// <summary>
/// The training buffers of one worker. They grow when needed and are reused for all hospitals. Two threads must not
/// share them at the same time.
/// </summary>
internal sealed class TrainingScratch
{
    private double[] _parameters = [];
    private int[] _rows = [];

    internal Span<double> Parameters(int length) => Grown(ref _parameters, length);

    internal Span<int> Rows(int length) => Grown(ref _rows, length);

    private static Span<T> Grown<T>(ref T[] buffer, int length)
    {
        if (buffer.Length < length)
            buffer = new T[length];
        return buffer.AsSpan(0, length);
    }
}
