namespace FedActors.Statistics.NoisySums;

/// <summary>Reads the shape of a distribution from noisy counts in equal bins.</summary>
internal static class NoisyHistogram
{
    /// <summary>A power of two.</summary>
    public const int Bins = 32;

    private const int MinBins = 4;

    // A bin counts if it is this many times as large as its noise.
    private const double MinSignalToNoise = 3;

    // Neighbouring bins are joined until the clear ones hold this share of the patients.
    private const double MinCoverage = 0.6;

    /// <summary>Zeroes the bins that do not stand out from the noise. Merges neighbouring bins until the remaining bins
    /// cover enough patients, so that a chance peak cannot decide alone. The result has a positive total.</summary>
    public static double[] Denoise(double[] counts, double noise, double patients)
    {
        var significantCounts = Array.ConvertAll(counts, count => count > MinSignalToNoise * noise ? count : 0);
        if (significantCounts.Sum() > Math.Max(0, MinCoverage * patients))
            return significantCounts;
        if (counts.Length == MinBins)
            return Array.ConvertAll(counts, count => Math.Max(0, count) + noise);
        return Denoise([.. counts.Chunk(2).Select(pair => pair.Sum())], noise * Math.Sqrt(2), patients);
    }
}
