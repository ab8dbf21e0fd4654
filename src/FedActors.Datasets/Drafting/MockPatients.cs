using FedActors.Core.Dictionaries;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>Generates synthetic patients that conform to a dictionary. The columns are drawn independently.</summary>
public static class MockPatients
{
    private const int ColumnsPerPattern = 3;
    private const double DefaultRangeWidth = 100;
    private const double MissingProbability = 0.05;

    /// <summary>Returns the header, and then one row for each patient. The seed is fixed, so each call returns the same
    /// rows.</summary>
    /// <param name="profiles">If there are any, the hospitals' sizes and the columns' distributions follow them.
    /// </param>
    public static IEnumerable<string[]> GenerateRows(
        DataDictionary dictionary, int patients, string[] hospitals, params IReadOnlyList<DatasetProfile> profiles)
    {
        var names = dictionary.Entries.SelectMany(entry => Enumerable.Range(1, ColumnsPerPattern)
            .Select(number => entry.Name.Replace("*", $"{number}", StringComparison.Ordinal)));
        var columns = dictionary.Expand(names.Distinct(StringComparer.OrdinalIgnoreCase)).Entries;
        var random = new SplitMix64(1);
        var profiled = columns.Select(column => ProfiledColumn.Pool(column, profiles)).ToList();
        var sizes = profiles.Select(profile => Math.Max(1.0, profile.Patients)).ToArray();
        var hasSizes = hospitals.SequenceEqual(profiles.Select(profile => profile.Hospital));
        yield return [PatientRoles.Hospital, PatientRoles.Patient, .. columns.Select(column => column.Name)];
        for (var row = 0; row < patients; row++)
        {
            var id = $"p{row + 1}";
            var index = hasSizes ? ProfiledColumn.Choose(sizes, (row + 0.5) / patients) : row % hospitals.Length;
            var cells = columns.Zip(profiled, (column, pooled) => pooled?.Draw(random) ?? Draw(column, id, random));
            yield return [hospitals[index], id, .. cells];
        }
    }

    private static string Draw(DeclaredColumn column, string patient, SplitMix64 random)
    {
        if (!column.Missing.IsEmpty && random.NextUniform() < MissingProbability)
            return column.Missing[0];
        return column.Type switch
        {
            ColumnType.Boolean => random.NextUniform() < 0.3 ? "1" : "0",
            ColumnType.Category => column.Values[(int)(random.NextUniform() * column.Values.Length)],
            ColumnType.File => $"{column.Name}/{patient}",
            _ => Invariant($"{DrawNumber(column, random):R}"),
        };
    }

    private static double DrawNumber(DeclaredColumn column, SplitMix64 random)
    {
        var low = column.Minimum ?? column.Maximum - DefaultRangeWidth ?? 0;
        var high = column.Maximum ?? low + DefaultRangeWidth;
        // The mean of two uniform draws has a triangular distribution.
        var number = low + (high - low) * (random.NextUniform() + random.NextUniform()) / 2;
        var digits = column.Step % 1 == 0 ? 0 : Math.Clamp(3 - (int)Math.Log10(high - low), 0, 15);
        return Math.Clamp(Math.Round(number, digits), low, high);
    }
}
