using System.Collections.Immutable;
using DuckDB.NET.Data;
using FedActors.Data.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Images;

/// <summary>The names that a join of images and labels would leave out, in alphabetical order.</summary>
internal sealed record LabelCheck(ImmutableArray<string> ImagesWithoutLabel, ImmutableArray<string> LabelsWithoutImage)
{
    /// <summary>A label can name one frame, or its whole file.</summary>
    public static LabelCheck Of(ImmutableSortedSet<string> images, ImmutableSortedSet<string> labelled) =>
        new([.. images.Except(labelled).Where(image => !labelled.Contains(FileOf(image)))],
            [.. labelled.Except(images).Except(images.Select(FileOf))]);

    // Without the number of a frame, as in heart.dcm#2.
    private static string FileOf(string image) =>
        image.LastIndexOf('#') is > 0 and var mark && int.TryParse(image[(mark + 1)..], out _) ? image[..mark] : image;

    /// <summary>The column <c>file</c> of a table in CSV, Parquet or JSON.</summary>
    /// <param name="table">The table's file.</param>
    /// <param name="needsLabel">Whether to skip rows that only say whose the image is.</param>
    /// <exception cref="FaultException">The table cannot be read, or has no such column.</exception>
    public static ImmutableSortedSet<string> FilesIn(string table, bool needsLabel = false)
    {
        try
        {
            using var database = new DuckDBConnection("DataSource=:memory:");
            database.Open();
            using var query = database.CreateCommand();
            query.CommandText = $"SELECT coalesce(file::VARCHAR, ''){(needsLabel ? ", COLUMNS(*)::VARCHAR" : "")} "
                + $"FROM {Sql.Text(Path.GetFullPath(table))}";
            using var rows = query.ExecuteReader();
            var files = ImmutableSortedSet.CreateBuilder<string>(StringComparer.Ordinal);
            var labels = Enumerable.Range(1, rows.FieldCount - 1).Where(k =>
                rows.GetName(k).ToLowerInvariant() is not ("file" or "hospital" or "patient" or "held_out")).ToList();
            while (rows.Read())
            {
                if (labels.Count == 0 || !labels.TrueForAll(rows.IsDBNull))
                    files.Add(rows.GetString(0));
            }
            return files.ToImmutable();
        }
        catch (DuckDBException e)
        {
            // The other lines of the message can quote patients.
            throw new FaultException(new Fault(DataFaults.QueryFailed,
                $"The names of the images cannot be read: {e.Message.Split('\n')[0]}", table,
                "Give a table in UTF-8 with a column 'file', or leave out --labels."));
        }
    }
}
