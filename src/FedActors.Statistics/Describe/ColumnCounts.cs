using FedActors.Core.Results;

namespace FedActors.Statistics.Describe;

/// <summary>The counts of one column of a Table 1, and what may be published of them. A line of the table is a group of
/// patients, or all of them.</summary>
/// <param name="statistics">With their true counts.</param>
internal sealed class ColumnCounts(PatientStatistics statistics, ColumnDescription column, SmallCounts small)
{
    /// <summary>The line of all patients. The other lines are the places of the groups.</summary>
    public const int All = -1;

    /// <summary>The patients of a line with a level. Yes and no have the levels 1 and 0.</summary>
    public double Count(int line, int level)
    {
        if (!column.IsBinary)
            return line == All ? column.Words[level].Patients : column.Words[level].ByTarget[line];
        var known = CountKnown(line);
        var share = line == All ? column.Mean : column.MediansByTarget[line];
        var yes = known == 0 ? 0 : Math.Round(known * share);
        return level == TableColumn.Yes ? yes : known - yes;
    }

    /// <summary>The patients of a line who have a value.</summary>
    public double CountKnown(int line) => line == All ? column.Known : column.KnownByTarget[line];

    public PublishedCount PublishCount(int line, int level) => small.Round(Count(line, level));

    public PublishedCount PublishMissing(int line)
    {
        var patients = line == All ? statistics.Patients : statistics.Groups[line].Patients;
        return small.Round(patients - CountKnown(line));
    }

    /// <summary>From the rounded counts; NaN if one of them is hidden.</summary>
    public double PublishShare(int line, int level) => PublishCount(line, level) / small.Round(CountKnown(line));

    /// <summary>NaN if the patients of this line who have a value are a small group.</summary>
    public double PublishEstimate(int line, double estimate) => small.Screen(estimate, CountKnown(line));
}
