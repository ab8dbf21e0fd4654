using FedActors.Datasets.Queries;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>Finds the columns whose values name files or folders, for the draft of a dictionary.</summary>
public static class FileColumns
{
    private const int Sample = 200;

    /// <summary>An entry of the type file for each such column, in the order of the table.</summary>
    /// <param name="source">Its folders contain the files.</param>
    public static IEnumerable<DeclaredColumn> Propose(Table table, PatientSource source) => table.Columns
        .Where(column => column.IsText && !PatientRoles.IsRole(column.Name) && NamesPaths(column, table.Rows, source))
        .Select(column => new DeclaredColumn(column.Name, ColumnType.File)
        {
            Missing = [.. column.DistinctValues.Where(ColumnChecks.IsMissingMark).Order(StringComparer.Ordinal)],
        });

    // Most names are enough. The job then stops with a message about the missing files.
    private static bool NamesPaths(Column column, int rows, PatientSource source)
    {
        // Images often lie in folders that are named after their labels. Such labels are no paths.
        var known = Enumerable.Range(0, rows).Count(row => !column.IsMissing(row));
        var isDistinct = 2 * column.DistinctValues.Length > known;
        var names = column.DistinctValues.Where(word => !ColumnChecks.IsMissingMark(word)).Take(Sample).ToList();
        return 2 * names.Count(Exists) > names.Count;

        bool Exists(string name)
        {
            var paths = source.Folders.Select(folder => Path.Combine(folder, name));
            var mayBeFolder = isDistinct || name.Contains('/', StringComparison.Ordinal);
            return paths.Any(mayBeFolder ? Path.Exists : File.Exists);
        }
    }
}
