using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Core.Results;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Describe;

/// <summary>Puts statistics into a result without their small counts, and reads them from there.</summary>
public static class PublishedStatistics
{
    private static readonly JsonSerializerOptions Json = new(ResultJson.Compact) { Converters = { new CountOrNull() } };

    public static JobResult Add(PatientStatistics statistics, JobResult result) =>
        Add(statistics, statistics.WithoutSmallCounts(result.MinimumCount), [], result);

    /// <param name="shown">The statistics without their small counts.</param>
    internal static JobResult Add(
        PatientStatistics statistics, PatientStatistics shown, IReadOnlyList<RefinedColumn> refined, JobResult result)
    {
        shown = TableOne.Refine(shown, refined);
        LeftOutPatients[] leftOut =
        [
            new("where", statistics.Excluded),
            new($"no value in '{string.Join("' or '", statistics.Needed)}'", statistics.LeftOut),
        ];
        var events = statistics.Positives;
        var patients = new SmallCounts(result.MinimumCount).Publish(statistics.Patients, 0, events, leftOut);
        patients = patients with { Hospitals = result.Patients?.Hospitals };
        result = result with { Patients = patients, Description = JsonSerializer.SerializeToNode(shown, Json) };
        result = result.NameCells("description", Cells.None); // TEMPORARY
        result = new TableOne(statistics, shown, refined, result.MinimumCount).AddTo(result);
        return Caveats.AddTo(result, shown);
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
