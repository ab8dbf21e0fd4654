using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Core.Results;
using FedActors.Protocol.Studies;

namespace FedActors.Statistics.Describe;

/// <summary>Puts statistics into a result with rounded counts, and reads them from there.</summary>
public static class PublishedStatistics
{
    private static readonly JsonSerializerOptions Json = new(ResultJson.Compact) { Converters = { new CountOrNull() } };

    /// <param name="statistics">With their true counts.</param>
    public static JobResult Add(PatientStatistics statistics, IReadOnlyList<RefinedColumn> refined, JobResult result)
    {
        var small = result.SmallCounts;
        var rounded = statistics with
        {
            Groups = [.. statistics.Groups.Select(group => group with { Patients = Round(group.Patients, small) })],
            Columns = [.. statistics.Columns.Select(column => Publish(statistics, column, small))],
            LeftOut = Round(statistics.LeftOut, small),
        };
        PublishedCount? events = statistics.Positives is { } positives ? small.Round(positives) : null;
        result = result with
        {
            Patients = result.Patients is { } patients ? patients with { Events = events } : null,
            Description = JsonSerializer.SerializeToNode(rounded, Json),
        };
        return Caveats.AddTo(new TableOne(statistics, refined, small).AddTo(result), statistics);
    }

    /// <summary>The statistics of a result. A hidden count is -1.</summary>
    public static PatientStatistics Read(JobResult result) => result.Description.Deserialize<PatientStatistics>(Json)!;

    /// <summary>The most numbers in the table of these columns, whatever the patients are.</summary>
    internal static long CountMaxCells(DescribedColumns table)
    {
        var target = table.Target;
        var rows = 1 + table.Inputs.Sum(CountMaxRows);
        if (target.Column.Length == 0)
            return rows;
        // A target that does not divide the patients is described like an input.
        var undivided = rows + CountMaxRows(target.AsInput());
        if (target.Classes.Length > PatientStatistics.FindMaxClasses(target.Column))
            return undivided;
        var groups = Math.Max(2, target.Classes.Length);
        return Math.Max(undivided, rows * (1 + groups));
    }

    private static long Round(long count, SmallCounts small) =>
        small.Round(count).Value is >= 0 and var rounded ? (long)rounded : -1;

    // The description shows no more than the table.
    private static ColumnDescription Publish(PatientStatistics statistics, ColumnDescription column, SmallCounts small)
    {
        const int All = ColumnCounts.All;
        var counts = new ColumnCounts(statistics, column, small);
        var known = Round(column.Known, small);
        var mean = PublishCentre(column.Mean, All);
        var words = column.Words.Select(word => new WordCount(
            word.Word, Round(word.Patients, small), [.. word.ByTarget.Select(count => Round(count, small))]));
        return column with
        {
            Known = known,
            Missing = Round(column.Missing, small),
            Mean = mean,
            Deviation = counts.PublishEstimate(All, column.Deviation),
            Quantiles = [.. column.Quantiles.Select(quantile => counts.PublishEstimate(All, quantile))],
            MediansByTarget = [.. column.MediansByTarget.Select(PublishCentre)],
            Words = [.. words],
            // Only the shares of words need the patients with a value in each group.
            KnownByTarget = column.Words.IsEmpty ? [] : [.. column.KnownByTarget.Select(count => Round(count, small))],
        };

        double PublishCentre(double centre, int line) =>
            column.IsBinary ? counts.PublishShare(line, TableColumn.Yes) : counts.PublishEstimate(line, centre);
    }

    // A number has five statistics. Each column also has a row for its missing values.
    private static long CountMaxRows(DeclaredColumn input) =>
        1 + (input.Type == ColumnType.Category ? input.Values.Length : 5);

    private sealed class CountOrNull : JsonConverter<long>
    {
        public override bool HandleNull => true;

        public override long Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.Null ? -1 : reader.GetInt64();

        public override void Write(Utf8JsonWriter writer, long value, JsonSerializerOptions options)
        {
            if (value < 0)
                writer.WriteNullValue();
            else
                writer.WriteNumberValue(value);
        }
    }
}
