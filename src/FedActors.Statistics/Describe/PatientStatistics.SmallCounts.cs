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
        var rule = new CountRule(minimum);
        if (rule.IsSmall(Patients))
            return new PatientStatistics(0, -1, -1, [], []);
        var smallGroups = rule.FindSmall(Groups.Select(group => group.Patients), Patients);
        return this with
        {
            Groups = [.. Groups.Select((group, g) => smallGroups.Contains(g) ? group with { Patients = -1 } : group)],
            LeftOut = rule.IsSmall(LeftOut) ? -1 : LeftOut,
            Columns = [.. Columns.Select(column => Hide(column, rule, smallGroups))],
            GroupsOverlap = Records > Patients && Groups.Sum(group => group.Patients) > Patients,
        };
    }

    private ColumnDescription Hide(ColumnDescription column, CountRule rule, HashSet<int> smallGroups)
    {
        var groups = FindHiddenGroups(column, rule);
        groups.UnionWith(smallGroups);
        // The missing values are a cell of the table too. The counts of the words would reveal it.
        var hidesMissing = rule.IsSmall(column.Missing);
        var hidesMissingOfGroups = hidesMissing
            || Groups.Zip(column.KnownByTarget).Any(one => rule.IsSmall(one.First.Patients - one.Second));
        var hidesKnown = rule.IsSmall(column.Known) || hidesMissing;
        var knownOfGroups =
            column.KnownByTarget.Select((known, g) => groups.Contains(g) || hidesMissingOfGroups ? -1 : known);
        return HideSummaries(column, rule, groups) with
        {
            Known = hidesKnown ? -1 : column.Known,
            // Only the shares of words need these counts.
            KnownByTarget = column.Words.IsEmpty ? [] : [.. knownOfGroups],
            Missing = hidesKnown ? -1 : column.Missing,
            Words = HideWords(column, rule, groups, hidesMissingOfGroups).Words,
        };
    }

    private static HashSet<int> FindHiddenGroups(ColumnDescription column, CountRule rule)
    {
        var groups = rule.FindSmall(column.KnownByTarget, column.Known);
        if (!column.IsBinary)
            return groups;
        long[] ones = [.. column.MediansByTarget.Zip(column.KnownByTarget, (share, known) =>
            known == 0 ? 0 : (long)Math.Round(share * known))];
        var all = (long)Math.Round(column.Mean * column.Known);
        groups.UnionWith(rule.FindSmall(ones, all));
        groups.UnionWith(
            rule.FindSmall(column.KnownByTarget.Zip(ones, (known, one) => known - one), column.Known - all));
        return groups;
    }

    private static ColumnDescription HideSummaries(ColumnDescription column, CountRule rule, HashSet<int> groups)
    {
        var isHidden = rule.IsSmall(column.Known)
            || column.IsBinary && rule.IsPartSmall(column.Mean * column.Known, column.Known);
        var hidesMoments = isHidden || rule.IsSmall(column.Unusual);
        var hidesTails = rule.Minimum > 1 && column.Known < EnoughForTails;
        return column with
        {
            Mean = hidesMoments ? double.NaN : column.Mean,
            Deviation = hidesMoments ? double.NaN : column.Deviation,
            Quantiles = [.. column.Quantiles.Select((quantile, k) =>
                isHidden || k is 0 or 4 && hidesTails ? double.NaN : quantile)],
            MediansByTarget = [.. column.MediansByTarget.Select((median, g) =>
                isHidden || groups.Contains(g) ? double.NaN : median)],
        };
    }

    private static ColumnDescription HideWords(
        ColumnDescription column, CountRule rule, HashSet<int> groups, bool hidesMissingOfGroups)
    {
        // The list has only words that occur, so it would reveal the values of a few patients.
        if (rule.IsSmall(column.Known))
            return column with { Words = [] };
        // The total tells the sum of the hidden groups. So this sum must not be small either.
        var hidden = rule.FindSmall(column.Words.Select(word => word.Patients), column.Known);
        var inGroups = Enumerable.Range(0, column.KnownByTarget.Length).Except(groups)
            .SelectMany(g => rule.FindSmall(column.Words.Select(word => word.ByTarget[g]), column.KnownByTarget[g]))
            .Concat(column.Words.Index().Where(word => rule.IsSmall(word.Item.Patients
                - word.Item.ByTarget.Where((_, g) => !groups.Contains(g)).Sum())).Select(word => word.Index))
            .Concat(hidden).ToHashSet();
        var rarest = column.Words.Index().Where(word => word.Item.Patients > 0).OrderBy(word => word.Item.Patients)
            .Select(word => word.Index).Take(1);
        if (rule.IsSmall(column.Missing) && hidden.Count == 0)
            hidden.UnionWith(rarest);
        if (hidesMissingOfGroups && inGroups.Count == 0)
            inGroups.UnionWith(rarest);
        inGroups.UnionWith(hidden);
        var words = column.Words.Select((word, place) => word with
        {
            Patients = hidden.Contains(place) ? -1 : word.Patients,
            ByTarget = [.. word.ByTarget.Select((count, g) =>
                inGroups.Contains(place) || groups.Contains(g) ? -1 : count)],
        });
        return column with { Words = [.. words] };
    }

    private sealed record CountRule(int Minimum)
    {
        public bool IsSmall(double count) => Math.Round(count) is var whole && whole >= 1 && whole < Minimum;

        public bool IsPartSmall(double part, long all) => IsSmall(part) || IsSmall(all - part);

        // The places of small counts. The total would tell a count that is hidden alone, so the next larger one is
        // hidden, too. If a patient is in several counts, the total is smaller than their sum.
        public HashSet<int> FindSmall(IEnumerable<long> counts, long total)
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
