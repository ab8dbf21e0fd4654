using System.IO.Compression;
using System.Text;
using System.Xml.Linq;
using DuckDB.NET.Data;
using FedActors.Datasets.Queries;
using FedActors.Tables.Patients;

namespace FedActors.TestKit;

/// <summary>A folder with the files of a test, and queries on them.</summary>
public sealed class PatientFiles : IDisposable
{
    public string Folder { get; } = Directory.CreateTempSubdirectory("fedactors-test-").FullName;

    public void Dispose() => Directory.Delete(Folder, recursive: true);

    public void Write(string name, string text) => Write(name, Encoding.UTF8.GetBytes(text));

    public void Write(string name, byte[] content)
    {
        var path = Path.Combine(Folder, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, content);
    }

    /// <summary>Lets DuckDB write a query's result in the format and compression that the name implies.</summary>
    public void Export(string name, string query, string options = "")
    {
        Write(name, "");
        using var database = new DuckDBConnection("DataSource=:memory:");
        database.Open();
        using var command = database.CreateCommand();
        command.CommandText = $"COPY ({query}) TO {Sql.Text(Path.Combine(Folder, name))} {options}";
        command.ExecuteNonQuery();
    }

    /// <summary>Writes an Excel workbook. Numbers and ISO dates get the cells that Excel would give them.</summary>
    /// <param name="sheets">Their names, and their rows with commas between the cells.</param>
    public void WriteWorkbook(string name, params (string Name, string Rows)[] sheets)
    {
        const string Main = "xmlns='http://schemas.openxmlformats.org/spreadsheetml/2006/main'";
        const string Relations = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
        using var zip = ZipFile.Open(Path.Combine(Folder, name), ZipArchiveMode.Create);
        var list = sheets.Select((sheet, k) => $"<sheet name='{sheet.Name}' sheetId='{k + 1}' r:id='s{k}'/>");
        Add("workbook.xml",
            $"<workbook {Main} xmlns:r='{Relations}'><sheets>{string.Concat(list)}</sheets></workbook>");
        var links =
            sheets.Select((_, k) => $"<Relationship Id='s{k}' Type='{Relations}/worksheet' Target='s{k}.xml'/>");
        Add("_rels/workbook.xml.rels",
            "<Relationships xmlns='http://schemas.openxmlformats.org/package/2006/relationships'>"
                + string.Concat(links)
                + $"<Relationship Id='f' Type='{Relations}/styles' Target='styles.xml'/></Relationships>");
        Add("styles.xml", $"<styleSheet {Main}><cellXfs><xf numFmtId='0'/><xf numFmtId='14'/></cellXfs></styleSheet>");
        foreach (var (k, sheet) in sheets.Index())
        {
            var rows = sheet.Rows.Split('\n')
                .Select(row => $"<row>{string.Concat(row.Split(',').Select(ToCell))}</row>");
            Add($"s{k}.xml", $"<worksheet {Main}><sheetData>{string.Concat(rows)}</sheetData></worksheet>");
        }

        void Add(string entry, string xml)
        {
            using var writer = new StreamWriter(zip.CreateEntry($"xl/{entry}").Open());
            writer.Write(xml);
        }

        static string ToCell(string text) => text switch
        {
            "" => "<c/>",
            _ when double.TryParse(text, out _) => $"<c><v>{text}</v></c>",
            _ when DateTime.TryParse(text, out var date) => $"<c s='1'><v>{date.ToOADate()}</v></c>",
            _ => $"<c t='inlineStr'><is>{new XElement("t", text)}</is></c>",
        };
    }

    public PatientSource Query(string sql) =>
        new(sql, "job.conf: job.data.query") { Folders = [Folder], MayQuote = true };

    public Table Read(string sql) => Read(Query(sql));

    public static Table Read(PatientSource source) => PatientSqlQuery.Read(source, PatientRoles.IsName);
}
