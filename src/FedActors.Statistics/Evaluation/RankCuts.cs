namespace FedActors.Statistics.Evaluation;

/// <summary>
/// The places at which a result cuts the ranking of the rows by their risk. Each cut tells the outcomes above it, so
/// two cuts tell those between them. All tables and curves of a result therefore share one set of cuts.
/// </summary>
/// <param name="rows">All rows.</param>
/// <param name="fewestRows">Between two different cuts.</param>
internal sealed class RankCuts(double rows, double fewestRows)
{
    private readonly List<double> _cuts = [0, rows];

    /// <summary>Adds these cuts if each one equals or is far from each earlier cut.</summary>
    /// <param name="above">The rows above each cut.</param>
    public bool TryAdd(params double[] above)
    {
        var cuts = Array.ConvertAll(above, cut => Math.Round(cut));
        var gaps = cuts.SelectMany(cut => _cuts.Select(earlier => Math.Abs(cut - earlier)));
        if (gaps.Any(gap => gap > 0 && gap < fewestRows))
            return false;
        _cuts.AddRange(cuts);
        return true;
    }
}
