using DuckDB.NET.Data;
using FedActors.Core.Dictionaries;
using FedActors.Data.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Images;

/// <summary>The numbers of one file.</summary>
/// <param name="Content">SHA-256 of the file.</param>
/// <param name="Frames">The numbers of each picture in the file.</param>
internal sealed record EncodedFile(Digest Content, IReadOnlyList<float[]> Frames);

/// <summary>
/// The table of images and their numbers. Until the table is complete, a database stores the finished numbers under
/// each image's hash. An interrupted command continues from there.
/// </summary>
internal sealed class FeatureTable : IDisposable
{
    private const int PartialVersion = 4;

    private readonly string _path;
    private readonly string _partial;
    private readonly string _encoder;
    private readonly HashSet<string> _done;
    private readonly DuckDBConnection _database;

    /// <param name="path">The Parquet file.</param>
    /// <param name="numbers">For each image.</param>
    /// <param name="encoder">As <see cref="Encoder.Describe"/> gives it. Results of another are discarded.</param>
    /// <exception cref="FaultException">FA-3001, FA-3002: the file cannot be written, or another command writes
    /// it.</exception>
    public FeatureTable(string path, int numbers, string encoder)
    {
        var settings = $"{PartialVersion} {encoder}";
        _path = path;
        _partial = path + ".partial";
        _encoder = encoder;
        _database = new DuckDBConnection($"DataSource={_partial}");
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
            _database.Open();
            // Further threads would compete with the encoder, and their order would change the file's bytes.
            Run("SET threads = 1");
            Run("CREATE TABLE IF NOT EXISTS settings (text VARCHAR)");
            if (!Texts("SELECT text FROM settings").SequenceEqual([settings]))
                Run($"""
                    DROP TABLE IF EXISTS images; DELETE FROM settings;
                    INSERT INTO settings VALUES ({Sql.Text(settings)})
                    """);
            var columns = string.Join(", ", Enumerable.Range(1, numbers).Select(i => $"f{i} FLOAT"));
            Run($"CREATE TABLE IF NOT EXISTS images (content VARCHAR, frame INTEGER, {columns})");
            _done = [.. Texts("SELECT DISTINCT content FROM images")];
            Kept = _done.Count;
        }
        catch (Exception e) when (e is DuckDBException or IOException or UnauthorizedAccessException)
        {
            _database.Dispose();
            throw e.Message.Contains("lock", StringComparison.OrdinalIgnoreCase)
                ? new FaultException(new Fault(DataFaults.OutputInUse,
                    "Another command writes this table at the moment.", path,
                    "Wait until it ends, or give another file with --out."))
                : Unwritable(e);
        }
    }

    /// <summary>The files that an interrupted command had encoded before.</summary>
    public int Kept { get; }

    public bool Has(Digest content) => _done.Contains(content.ToString());

    /// <summary>Keeps the numbers, also if the program ends without notice afterwards.</summary>
    public void Add(IEnumerable<EncodedFile> files)
    {
        using var transaction = _database.BeginTransaction();
        using (var table = _database.CreateAppender("images"))
            foreach (var file in files.Where(file => _done.Add(file.Content.ToString())))
                foreach (var (i, numbers) in file.Frames.Index())
                {
                    // Frame 0 is the only picture of its file.
                    var row = table.CreateRow().AppendValue(file.Content.ToString())
                        .AppendValue(file.Frames.Count == 1 ? 0 : i + 1);
                    foreach (var number in numbers)
                        row.AppendValue(number);
                    row.EndRow();
                }
        transaction.Commit();
    }

    /// <summary>Writes the Parquet file and deletes the database beside it.</summary>
    /// <returns>The rows of the table.</returns>
    public int Complete(IEnumerable<(string Name, Digest Content)> files)
    {
        try
        {
            Run("CREATE OR REPLACE TABLE files (file VARCHAR, content VARCHAR)");
            using (var table = _database.CreateAppender("files"))
                foreach (var (name, content) in files)
                    table.CreateRow().AppendValue(name).AppendValue(content.ToString()).EndRow();
            var complete = _partial + ".parquet";
            Run($"""
                COPY (
                  SELECT file || if(frame = 0, '', '#' || frame) AS file, images.* EXCLUDE (content, frame),
                    {Sql.Text(_encoder)} AS {EncodedColumns.MarkerColumnName}
                  FROM files JOIN images USING (content) ORDER BY files.file, frame
                ) TO {Sql.Text(complete)} (FORMAT parquet)
                """);
            var rows = Texts("SELECT count(*)::VARCHAR FROM files JOIN images USING (content)")[0];
            File.Move(complete, _path, overwrite: true);
            _database.Dispose();
            File.Delete(_partial);
            return int.Parse(rows);
        }
        catch (Exception e) when (e is DuckDBException or IOException or UnauthorizedAccessException)
        {
            throw Unwritable(e);
        }
    }

    public void Dispose() => _database.Dispose();

    private void Run(string sql)
    {
        using var command = _database.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }

    private List<string> Texts(string sql)
    {
        using var command = _database.CreateCommand();
        command.CommandText = sql;
        using var reader = command.ExecuteReader();
        var texts = new List<string>();
        while (reader.Read())
            texts.Add(reader.GetString(0));
        return texts;
    }

    private FaultException Unwritable(Exception e) => new(new Fault(FileFaults.OutputUnwritable,
        $"The table cannot be written: {e.Message.TrimEnd('.')}.", _path,
        $"Check the folder and the free space. If {Path.GetFileName(_partial)} is damaged, delete it."));
}
