namespace FedActors.Statistics.Describe;

/// <summary>A sum of reals with about 30 correct digits.</summary>
public struct DoubleDoubleSum
{
    public double High { get; private set; }

    public double Low { get; private set; }

    public void Add(double value)
    {
        // Keep the rounding error of the sum. Source: Knuth, The Art of Computer Programming, volume 2, 4.2.2,
        // theorem B.
        var sum = High + value;
        var part = sum - High;
        Low += High - (sum - part) + (value - part);
        High = sum;
    }

    public void AddSquare(double value)
    {
        var square = value * value;
        Add(square);
        Low += Math.FusedMultiplyAdd(value, value, -square);
    }
}
