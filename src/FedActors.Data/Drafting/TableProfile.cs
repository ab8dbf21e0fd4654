using FedActors.Data.Queries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Data.Drafting;

/// <summary>Profiles a user's local table, and drafts a query for it.</summary>
public sealed class TableProfile
{
    private readonly string[] _files;
    private readonly List<string> _marks = [];
    private readonly IReadOnlyDictionary<string, string> _otherTypes;
    private readonly PatientSource _source;

    /// <param name="names">Files and folders.</param>
    /// <param name="query">Instead of files.</param>
    /// <exception cref="FaultException">The table cannot be read.</exception>
    public TableProfile(IEnumerable<string> names, string? query, CancellationToken cancellationToken)
    {
        _files = [.. names.SelectMany(TableFiles.List)];
        _source = TableFiles.ChooseSource(_files, query);
        var result = PatientSqlQuery.ReadAny(_source, cancellationToken: cancellationToken);
        if (AreCsv)
            _marks.AddRange(
                result.Table.Columns.SelectMany(column => column.Words).Where(ColumnChecks.IsMissingMark).Distinct());
        if (_marks.Count > 0)
        {
            _source = _source with { Query = $"SELECT * FROM {TableFiles.WriteReading(FullPaths, _marks)}" };
            result = PatientSqlQuery.ReadAny(_source, cancellationToken: cancellationToken);
        }
        (Table, _otherTypes) = result;
    }

    public Table Table { get; }

    /// <summary>Says which texts of a CSV file count as missing; null if there are none.</summary>
    public string? MarksNotice => _marks.Count == 0 ? null
        : $"Counts as missing: {string.Join(", ", _marks)}. In a query, write: "
            + $"read_csv('FILE', nullstr = {TableFiles.WriteMarks(_marks)}).";

    private bool AreCsv => _files.Length > 0 && _files.All(PatientSqlQuery.IsCsv);

    private string[] FullPaths => [.. _files.Select(Path.GetFullPath)];

    private bool HasFileNames => _files.Length > 1 && _files.Select(PatientSqlQuery.ReaderOf).Distinct().Count() == 1;

    /// <summary>What each column holds.</summary>
    public List<ColumnProfile> ListProfiles() => [.. Table.Columns.Select(Describe)];

    /// <summary>The source of a drafted query.</summary>
    /// <param name="folder">That of the job file. The query names its files from there.</param>
    public PatientSource LocateFrom(string folder) => _files.Length > 0 ? _source with { Folders = [folder] } : _source;

    /// <inheritdoc cref="LocateFrom" path="/param"/>
    public QueryDraft DraftQuery(string folder)
    {
        var relative = _files.Select(file => Path.GetRelativePath(folder, file)).ToList();
        var decimalIdColumns = ListIdsWithPoints();
        var draft = new QueryDraft(WriteFrom(relative, decimalIdColumns), Table)
        {
            Points = AreCsv ? [] : decimalIdColumns,
            Others = [.. _otherTypes.Keys],
        };
        if (!HasFileNames)
            return draft;
        var hospitalExpression = WritePlaceOfFile(relative);
        var readerCall = TableFiles.WriteReading(FullPaths, _marks, "filename = true");
        var hospitalSource =
            _source with { Query = $"SELECT {hospitalExpression} AS {Sql.Name(hospitalExpression)} FROM {readerCall}" };
        return draft with { Files = PatientSqlQuery.ReadAny(hospitalSource).Table.Columns[0] };
    }

    // Returns the SQL that derives the hospital from a file's path: the folder name if file names repeat across
    // folders, else the file name.
    private static string WritePlaceOfFile(List<string> files)
    {
        var hasFolders = files.Select(Path.GetDirectoryName).Distinct().Count() > 1;
        var repeatsNames = files.Select(Path.GetFileName).Distinct().Count() < files.Count;
        return hasFolders && repeatsNames
            ? "parse_filename(parse_dirpath(filename))"
            : "parse_filename(filename, true)";
    }

    private ColumnProfile Describe(Column column)
    {
        var profile = ColumnProfile.Of(column, Table.Rows, _otherTypes.GetValueOrDefault(column.Name));
        return ColumnChecks.PointsAdvice(column, Table) is { } advice ? profile with { Remark = advice } : profile;
    }

    private string WriteFrom(List<string> files, List<string> decimalIdColumns)
    {
        if (files.Count == 0)
            return $"({_source.Query})";
        List<string> options = [];
        if (AreCsv && decimalIdColumns.Count > 0)
            options.Add($"types = {TableFiles.WriteAsText(decimalIdColumns)}");
        if (HasFileNames)
            options.Add("filename = true");
        if (options.Count == 0 && _marks.Count == 0)
            return TableFiles.WriteFrom(files);
        return TableFiles.WriteReading(files, _marks, [.. options]);
    }

    // Patient ids with a decimal point: another program wrote 7 as 7.0. Read as text, different ids stay different.
    private List<string> ListIdsWithPoints()
    {
        var query = "SELECT string_agg(column_name, chr(10)) FROM "
            + $"(DESCRIBE SELECT * FROM (\n{_source.Query}\n)) WHERE column_type IN ('DOUBLE', 'FLOAT')";
        var names = PatientSqlQuery.ReadAny(_source with { Query = query }).Table.Columns[0];
        return [.. names.Words.SelectMany(text => text.Split('\n')).Where(QueryDraft.IsName)];
    }
}
