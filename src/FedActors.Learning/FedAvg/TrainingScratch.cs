using System.Collections.Concurrent;

namespace FedActors.Learning.FedAvg;

/// <summary>
/// The training buffers of one worker. They grow when needed and are reused for all hospitals. Two threads must not
/// share them at the same time.
/// </summary>
internal sealed class TrainingScratch
{
    /// <summary>Thousands of hospitals share a few processors, so they also share the buffers. There are only as many
    /// as hospitals that trained at the same time.</summary>
    public static ConcurrentBag<TrainingScratch> Pool { get; } = [];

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
