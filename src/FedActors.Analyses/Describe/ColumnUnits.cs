using FedActors.Core.Results;
using FedActors.Protocol.Studies;

namespace FedActors.Analyses.Describe;

/// <summary>The key <c>units</c> in the result of a description with noise.</summary>
public static class ColumnUnits
{
    private const string Key = "units";

    extension(JobResult result)
    {
        /// <summary>The unit of a column; empty if it has none.</summary>
        public string FindUnit(string column) =>
            result.Find<Dictionary<string, string>>(Key)?.GetValueOrDefault(column) ?? "";

        internal JobResult WithUnits(IEnumerable<DeclaredColumn> columns) => result.With(Key, columns
            .Where(column => column.Unit.Length > 0).DistinctBy(column => column.Name)
            .ToDictionary(column => column.Name, column => column.Unit));
    }
}
