using FedActors.Core.Results;

namespace FedActors.Statistics.Describe;

/// <summary>The key <c>units</c> in a result with a Table 1.</summary>
public static class ColumnUnits
{
    private const string Key = "units";

    extension(JobResult result)
    {
        /// <summary>The unit of a column; empty if it has none.</summary>
        public string FindUnit(string column) =>
            result.Find<Dictionary<string, string>>(Key)?.GetValueOrDefault(column) ?? "";

        internal JobResult WithUnits(IEnumerable<KeyValuePair<string, string>> units) =>
            result.With(Key, units.Where(unit => unit.Value.Length > 0).DistinctBy(unit => unit.Key).ToDictionary());
    }
}
