using System.Collections.Immutable;

namespace FedActors.Protocol.Studies;

/// <summary>One column of a dataset's profiles, with the hospitals side by side.</summary>
/// <param name="Profiles">Those that have the column with the same bins.</param>
public sealed record ProfileTable(ProfileHistogram Column, ImmutableArray<DatasetProfile> Profiles)
{
    /// <summary>A table for each column. A column whose bins differ between hospitals has several.</summary>
    public static List<ProfileTable> List(IReadOnlyList<DatasetProfile> profiles)
    {
        var tables = new List<ProfileTable>();
        foreach (var column in profiles.SelectMany(profile => profile.Columns))
        {
            if (tables.Exists(table => table.Column.HasSameBins(column)))
                continue;
            var alike = profiles.Where(profile => profile.Find(column.Name)?.HasSameBins(column) == true);
            tables.Add(new ProfileTable(column, [.. alike]));
        }
        return tables;
    }

    /// <summary>The column's name, and then the hospitals.</summary>
    public string[] ListHeadings() => [Column.Name, .. Profiles.Select(profile => profile.Hospital)];

    /// <summary>Each bin's label with the hospitals' shares, and then the missing values. It leaves out the ranges at
    /// both ends that hold nothing but noise.</summary>
    public List<string[]> ListRows()
    {
        var bins = Enumerable.Range(0, Column.Bins.Length);
        if (!Column.Edges.IsEmpty && bins.Any(ExceedsNoise))
            bins = bins.SkipWhile(bin => !ExceedsNoise(bin)).Reverse().SkipWhile(bin => !ExceedsNoise(bin)).Reverse();
        return
        [
            .. bins.Select(bin => CreateRow(Column.Bins[bin], histogram => histogram.Counts[bin])),
            CreateRow(ProfileHistogram.MissingLabel, histogram => histogram.Missing),
        ];
    }

    private bool ExceedsNoise(int bin) =>
        Profiles.Any(profile => profile.Find(Column.Name)!.Counts[bin] > 1.5 * profile.CountMargin);

    private string[] CreateRow(string label, Func<ProfileHistogram, long> count) =>
        [label, .. Profiles.Select(profile => profile.FormatShare(count(profile.Find(Column.Name)!)))];
}
