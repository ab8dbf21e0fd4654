using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Core.Results;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Describe;

/// <summary>Puts statistics into a result with their cells, and reads them from there.</summary>
public static class PublishedStatistics
{
    private static readonly JsonSerializerOptions Json = new(ResultJson.Compact) { Converters = { new CountOrNull() } };

    /// <param name="statistics">With their true counts.</param>
    public static JobResult Add(PatientStatistics statistics, IReadOnlyList<RefinedColumn> refined, JobResult result)
    {
        // Only the shares of words need the patients with a value in each group.
        var columns = statistics.Columns.Select(one => one.Words.IsEmpty ? one with { KnownByTarget = [] } : one);
        result = result with
        {
            Patients = CountPatients(statistics) with { Hospitals = result.Patients?.Hospitals },
            Description = JsonSerializer.SerializeToNode(statistics with { Columns = [.. columns] }, Json),
        };
        var cells = statistics.Columns.Select(column => new ColumnCells(statistics, column)).ToList();
        result = result.NameCells("description", path => path switch
        {
            ["columns", var place, .. var rest] =>
                NameFigure(statistics.Columns[ReadPlace(place)], cells[ReadPlace(place)], rest),
            ["leftOut"] => Cells.Of(statistics.LeftOut),
            // Rule 1 has left no small group.
            _ => Cells.None,
        });
        return Caveats.AddTo(new TableOne(statistics, refined).AddTo(result), statistics);
    }

    /// <summary>The statistics of a result. A hidden count is -1.</summary>
    public static PatientStatistics Read(JobResult result) => result.Description.Deserialize<PatientStatistics>(Json)!;

    /// <summary>The most numbers in the table of these columns, whatever the patients are.</summary>
    internal static long CountMostCells(ShortForm form)
    {
        var target = form.Target;
        var rows = 1 + form.Inputs.Sum(CountMostRows);
        if (target.Column.Length == 0)
            return rows;
        // A target that does not divide the patients is described like an input.
        var undivided = rows + CountMostRows(target.AsInput());
        if (target.Classes.Length > PatientStatistics.FindMostClasses(target.Column))
            return undivided;
        var groups = Math.Max(2, target.Classes.Length);
        return Math.Max(undivided, rows * (1 + groups));
    }

    private static PatientCounts CountPatients(PatientStatistics statistics)
    {
        LeftOutPatients[] reasons =
        [
            new("where", statistics.Excluded),
            new($"no value in '{string.Join("' or '", statistics.Needed)}'", statistics.LeftOut),
        ];
        var total = statistics.Patients + statistics.Excluded + statistics.LeftOut;
        return new PatientCounts(
            total, statistics.Patients, HeldOut: 0, statistics.Positives, [.. reasons.Where(one => one.Patients > 0)]);
    }

    // Each number has the cells that it has in the table. So the description shows no more than the table.
    private static Cells NameFigure(ColumnDescription column, ColumnCells cells, string[] path) => path switch
    {
        ["known"] => cells.NameKnown(ColumnCells.All),
        ["knownByTarget", var group] => cells.NameKnown(ReadPlace(group)),
        ["missing"] => cells.NameMissing(ColumnCells.All),
        ["words", var word, "patients"] => cells.NameCount(ColumnCells.All, ReadPlace(word)),
        ["words", var word, "byTarget", var group] => cells.NameCount(ReadPlace(group), ReadPlace(word)),
        ["mean" or "deviation"] when column.IsBinary => cells.NameShare(ColumnCells.All, TableColumn.Yes),
        ["mean" or "deviation"] => cells.NameMoments(ColumnCells.All),
        ["mediansByTarget", var group] when column.IsBinary => cells.NameShare(ReadPlace(group), TableColumn.Yes),
        ["mediansByTarget", var group] => cells.NameQuartile(ReadPlace(group)),
        ["quantiles", "1" or "2" or "3"] => cells.NameQuartile(ColumnCells.All),
        ["quantiles", _] => cells.NameTail(),
        _ => throw new InvalidOperationException($"A description has no figure {string.Join('/', path)}."),
    };

    private static int ReadPlace(string place) => int.Parse(place, CultureInfo.InvariantCulture);

    // A number has five statistics. Each column also has a row for its missing values.
    private static long CountMostRows(InputPlan input) =>
        1 + (input.Kind == ColumnKind.Category ? input.Values.Length : 5);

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
