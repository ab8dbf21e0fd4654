using Apache.Arrow;

namespace FedActors.Datasets.Queries;

/// <summary>One pass over all text cells of a file. It keeps only a summary, so a file can have any size.</summary>
internal sealed class CellScan(int width)
{
    private const int MaxLastRows = 200;

    public CellSpellings[] Columns { get; } = [.. Enumerable.Range(0, width).Select(_ => new CellSpellings())];

    public bool HasEmptyRows { get; private set; }

    /// <summary>The last rows that are not empty.</summary>
    public List<string[]> LastRows { get; } = [];

    /// <param name="table">Its first columns are the file's.</param>
    /// <param name="check">Gets each batch, and the index of its first row.</param>
    public void Run(QueryContext context, string table, Action<RecordBatch, long>? check = null)
    {
        using var command = context.Connection.CreateCommand();
        command.CommandText = $"FROM {table}";
        command.UseStreamingMode = true;
        using var batches = command.ExecuteArrowStream();
        var recent = new Queue<RecordBatch>();
        var rows = 0L;
        while (batches.ReadNextRecordBatchAsync(context.CancellationToken).AsTask().GetAwaiter().GetResult()
            is { } batch)
        {
            for (var column = 0; column < width; column++)
                Columns[column].Add((StringArray)batch.Column(column));
            check?.Invoke(batch, rows);
            rows += batch.Length;
            var filled = ListFilledRows(batch).Count();
            HasEmptyRows |= filled < batch.Length;
            if (filled > 0)
                recent.Enqueue(batch);
            if (filled == 0 || recent.Count > 2)
                (filled == 0 ? batch : recent.Dequeue()).Dispose();
        }
        var last = recent.SelectMany(batch => ListFilledRows(batch).Select(row => (Batch: batch, Row: row)));
        LastRows.AddRange(last.TakeLast(MaxLastRows).Select(item => item.Batch.Arrays.Take(width)
            .Select(cells => ((StringArray)cells).GetString(item.Row)?.Trim() ?? "").ToArray()));
        foreach (var batch in recent)
            batch.Dispose();
    }

    public IEnumerable<int> ListFilledRows(RecordBatch batch)
    {
        StringArray[] columns = [.. batch.Arrays.Take(width).Cast<StringArray>()];
        return Enumerable.Range(0, batch.Length).Where(row => System.Array.Exists(columns, cells =>
            cells.GetBytes(row) is [> (byte)' ' and < 0x80, ..] || !string.IsNullOrWhiteSpace(cells.GetString(row))));
    }
}
