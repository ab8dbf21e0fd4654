namespace FedActors.Statistics.Describe;

public sealed partial record PatientStatistics
{
    // Among fewer patients, the 5th and the 95th percentile are nearly the smallest and the largest value.
    private const int EnoughForTails = 60;

    /// <summary>The same without numbers that describe only a few patients. A hidden count is -1. A hidden share, mean
    /// or quantile is NaN.</summary>
    /// <param name="minimum">The smallest count that people may see, except 0.</param>
    public PatientStatistics WithoutSmallCounts(int minimum)
    {
        if (IsSmall(Patients))
            return new PatientStatistics(0, -1, -1, [], []);
        var smallGroups = SmallOf(Groups.Select(group => group.Patients), Patients);
        return this with
        {
            Groups = [.. Groups.Select((group, g) => smallGroups.Contains(g) ? group with { Patients = -1 } : group)],
            LeftOut = IsSmall(LeftOut) ? -1 : LeftOut,
            Columns = [.. Columns.Select(Shown)],
            GroupsOverlap = Records > Patients && Groups.Sum(group => group.Patients) > Patients,
        };

        ColumnDescription Shown(ColumnDescription column)
        {
            var isHidden = IsSmall(column.Known)
                || column.IsBinary && IsPartSmall(column.Mean * column.Known, column.Known);
            var groups = SmallOf(column.KnownByTarget, column.Known).Union(smallGroups).ToHashSet();
            if (column.IsBinary)
            {
                long[] ones = [.. column.MediansByTarget.Zip(column.KnownByTarget, (share, known) =>
                    known == 0 ? 0 : (long)Math.Round(share * known))];
                var all = (long)Math.Round(column.Mean * column.Known);
                groups.UnionWith(SmallOf(ones, all));
                groups.UnionWith(
                    SmallOf(column.KnownByTarget.Zip(ones, (known, one) => known - one), column.Known - all));
            }
            // The total tells the sum of the hidden groups. So this sum must not be small either.
            var hidden = SmallOf(column.Words.Select(word => word.Patients), column.Known);
            var inGroups = Enumerable.Range(0, column.KnownByTarget.Length).Except(groups)
                .SelectMany(g => SmallOf(column.Words.Select(word => word.ByTarget[g]), column.KnownByTarget[g]))
                .Concat(column.Words.Index().Where(word => IsSmall(word.Item.Patients
                    - word.Item.ByTarget.Where((_, g) => !groups.Contains(g)).Sum())).Select(word => word.Index))
                .Concat(hidden).ToHashSet();
            // The missing values are a cell of the table too. The counts of the words would reveal it.
            var hidesMissing = IsSmall(column.Missing);
            var hidesMissingOfGroups = hidesMissing
                || Groups.Zip(column.KnownByTarget).Any(one => IsSmall(one.First.Patients - one.Second));
            var rarest = column.Words.Index().Where(word => word.Item.Patients > 0).OrderBy(word => word.Item.Patients)
                .Select(word => word.Index).Take(1);
            if (hidesMissing && hidden.Count == 0)
                hidden.UnionWith(rarest);
            if (hidesMissingOfGroups && inGroups.Count == 0)
                inGroups.UnionWith(rarest);
            inGroups.UnionWith(hidden);
            return column with
            {
                Known = IsSmall(column.Known) || hidesMissing ? -1 : column.Known,
                // Only the shares of words need these counts.
                KnownByTarget = column.Words.IsEmpty
                    ? []
                    : [.. column.KnownByTarget.Select((known, g) => groups.Contains(g)
                        || hidesMissingOfGroups ? -1 : known)],
                Missing = IsSmall(column.Missing) || IsSmall(column.Known) ? -1 : column.Missing,
                Mean = isHidden || IsSmall(column.Unusual) ? double.NaN : column.Mean,
                Deviation = isHidden || IsSmall(column.Unusual) ? double.NaN : column.Deviation,
                Quantiles = [.. column.Quantiles.Select((quantile, k) =>
                    isHidden || k is 0 or 4 && minimum > 1 && column.Known < EnoughForTails ? double.NaN : quantile)],
                MediansByTarget = [.. column.MediansByTarget.Select((median, g) =>
                    isHidden || groups.Contains(g) ? double.NaN : median)],
                // The list has only words that occur, so it would reveal the values of a few patients.
                Words = IsSmall(column.Known) ? [] : [.. column.Words.Select((word, place) => word with
                {
                    Patients = hidden.Contains(place) ? -1 : word.Patients,
                    ByTarget = [.. word.ByTarget.Select((count, g) =>
                        inGroups.Contains(place) || groups.Contains(g) ? -1 : count)],
                })],
            };
        }

        bool IsSmall(double count) => Math.Round(count) is var whole && whole >= 1 && whole < minimum;

        bool IsPartSmall(double part, long all) => IsSmall(part) || IsSmall(all - part);

        // The places of small counts. The total would tell a count that is hidden alone, so the next larger one is
        // hidden, too. If a patient is in several counts, the total is smaller than their sum.
        HashSet<int> SmallOf(IEnumerable<long> counts, long total)
        {
            var ascending = counts.Index().Where(one => one.Item > 0).OrderBy(one => one.Item).ToList();
            var hidden = new HashSet<int>();
            var rest = total - ascending.Sum(one => one.Item);
            foreach (var (place, count) in ascending)
            {
                if (!IsPartSmall(count, total) && !IsSmall(rest))
                    continue;
                hidden.Add(place);
                rest += count;
            }
            return hidden;
        }
    }
}
