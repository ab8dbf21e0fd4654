using System.Globalization;
using System.Text;
using System.Xml;
using ExcelDataReader;
using ExcelDataReader.Exceptions;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Reads one sheet of an Excel workbook as the text cells that a CSV file would have.</summary>
internal sealed class Workbook(QueryContext context, string path, ReaderOptions options)
{
    private readonly string _name = Path.GetFileName(path);

    // The library needs the code pages of old workbooks.
    static Workbook() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    /// <exception cref="FaultException">FA-2050: the file is damaged, or the query must choose a sheet.</exception>
    public CellFile Open()
    {
        if (options.Names.Except(["sheet", .. CellTable.Options]).FirstOrDefault() is { } unknown)
            throw context.Refuse($"read_xlsx has no option '{unknown}'.", "Remove it. To leave out rows, write skip.");
        var skip = int.Parse(options.List("skip").FirstOrDefault("0"), provider: null);
        var rows = ReadSheet().Skip(skip).Where(row => Array.Exists(row, cell => cell.Length > 0)).ToList();
        var head = TableHead.Find(context, _name, [.. rows.Take(TableHead.MaxRows)], options);
        var table = $"sheet_{Guid.NewGuid():N}";
        var columns = string.Join(", ", head.Names.Select(name => $"{Sql.Name(name)} VARCHAR"));
        SqlStatements.Run(context.Connection, $"CREATE TABLE {table} ({columns})");
        var markers = options.List("nullstr").Append("").ToHashSet();
        using (var appender = context.Connection.CreateAppender(table))
        {
            foreach (var cells in rows.Skip(head.HasHeader ? head.Row + 1 : head.Row))
                cells.Aggregate(appender.CreateRow(), (row, cell) => row.AppendValue(Keep(cell))).EndRow();
        }
        var scan = new CellScan(head.Names.Count);
        scan.Run(context, table);
        if (CellTable.FindFileColumn(context, options, head) is { } fileColumn)
            table = $"(SELECT *, {Sql.Text(path)} AS {Sql.Name(fileColumn)} FROM {table})";
        return new CellFile(_name, head, scan, _ => table);

        string? Keep(string cell) => markers.Contains(cell) ? null : cell;
    }

    private List<string[]> ReadSheet()
    {
        try
        {
            // Excel may have the file open.
            using var file = File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            using var reader = ExcelReaderFactory.CreateReader(file);
            var sheet = ChooseSheet(reader);
            reader.Reset();
            while (reader.Name != sheet)
                reader.NextResult();
            var rows = ReadRows(reader).ToList();
            // A merged cell has its value only in its first row.
            foreach (var merged in reader.MergeCells ?? [])
            {
                foreach (var row in rows.Take((merged.FromRow + 1)..(merged.ToRow + 1)))
                    row[merged.FromColumn] = rows[merged.FromRow][merged.FromColumn];
            }
            return rows;
        }
        catch (Exception e) when (e is ExcelReaderException or InvalidDataException or XmlException or IOException
            or UnauthorizedAccessException or FormatException or IndexOutOfRangeException)
        {
            throw context.Refuse($"{_name} cannot be read as an Excel workbook.",
                "Check that this user may read it. Then open it in Excel, and save it as .xlsx without a password.");
        }
    }

    private string ChooseSheet(IExcelDataReader reader)
    {
        var wanted = options.List("sheet").FirstOrDefault();
        var sheets = new List<string>();
        do
        {
            if (string.Equals(reader.Name, wanted, StringComparison.OrdinalIgnoreCase))
                return reader.Name;
            if (reader.VisibleState == "visible" && ReadRows(reader).Any(row => string.Concat(row).Length > 0))
                sheets.Add(reader.Name);
        }
        while (reader.NextResult());
        if (wanted is null && sheets is [var only])
            return only;
        var problem = wanted is null ? $"has {sheets.Count} sheets with data" : $"has no sheet '{wanted}'";
        // A sheet can be named after a patient.
        var names = context.Source.MayQuote ? $" Its sheets are: {TruncatedList.Of(sheets)}." : "";
        throw context.Refuse($"{_name} {problem}.{names}",
            "Name the sheet in the query, or with --query: FROM read_xlsx('FILE', sheet = 'NAME').");
    }

    private static IEnumerable<string[]> ReadRows(IExcelDataReader reader)
    {
        while (reader.Read())
            yield return [.. Enumerable.Range(0, reader.FieldCount).Select(column => Format(reader.GetValue(column)))];
    }

    // Excel stores a time of day as a time on the day before 1900.
    private static string Format(object? cell) => cell switch
    {
        DateTime { Year: < 1900 } time => Invariant($"{time:HH:mm:ss}"),
        DateTime { TimeOfDay.Ticks: 0 } date => Invariant($"{date:yyyy-MM-dd}"),
        DateTime time => Invariant($"{time:yyyy-MM-dd HH:mm:ss.FFF}"),
        _ => Convert.ToString(cell, CultureInfo.InvariantCulture) ?? "",
    };
}
