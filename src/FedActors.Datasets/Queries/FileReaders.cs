namespace FedActors.Datasets.Queries;

/// <summary>DuckDB's table functions that read files, and the file extensions that belong to each.</summary>
internal static class FileReaders
{
    public const string Csv = "read_csv", Json = "read_json", Parquet = "read_parquet", Excel = "read_xlsx";

    public static string Choose(string file) => GetFormatExtension(file) switch
    {
        ".parquet" or ".pq" => Parquet,
        ".json" or ".ndjson" or ".jsonl" => Json,
        ".xlsx" or ".xlsm" or ".xls" => Excel,
        _ => Csv,
    };

    /// <summary>Whether the file's cells are text without a type, as in CSV. A workbook is read in the same way.
    /// </summary>
    public static bool HasCells(string file) => Choose(file) is Csv or Excel;

    /// <summary>Maps the synonyms of the readers to their main names. Other functions keep their names.</summary>
    public static string Normalize(string function) => function.ToLowerInvariant() switch
    {
        "read_csv_auto" => Csv,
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
