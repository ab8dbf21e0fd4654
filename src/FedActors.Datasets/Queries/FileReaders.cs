namespace FedActors.Datasets.Queries;

/// <summary>DuckDB's table functions that read files, and the file extensions that belong to each.</summary>
internal static class FileReaders
{
    public const string Csv = "read_csv", Json = "read_json", Parquet = "read_parquet";

    public static string Choose(string file) => GetFormatExtension(file) switch
    {
        ".parquet" or ".pq" => Parquet,
        ".json" or ".ndjson" or ".jsonl" => Json,
        _ => Csv,
    };

    public static bool IsCsv(string file) => Choose(file) == Csv;

    /// <summary>Whether DuckDB can read the file from its bare name in FROM.</summary>
    public static bool HasKnownExtension(string file) =>
        GetFormatExtension(file) is ".csv" or ".tsv" or ".parquet" or ".json" or ".ndjson" or ".jsonl";

    /// <summary>Maps the synonyms of the three readers to their main names. Other functions keep their names.</summary>
    public static string Normalize(string function) => function.ToLowerInvariant() switch
    {
        "read_csv_auto" or "sniff_csv" => Csv,
        "read_json_auto" or "read_ndjson" or "read_ndjson_auto" => Json,
        "parquet_scan" => Parquet,
        var name => name,
    };

    // The extension of labs.CSV.gz is ".csv".
    private static string GetFormatExtension(string file)
    {
        var isCompressed = file.EndsWith(".gz", StringComparison.OrdinalIgnoreCase)
            || file.EndsWith(".zst", StringComparison.OrdinalIgnoreCase);
        if (isCompressed)
            file = Path.GetFileNameWithoutExtension(file);
        return Path.GetExtension(file).ToLowerInvariant();
    }
}
