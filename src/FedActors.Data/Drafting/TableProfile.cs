using FedActors.Data.Queries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Data.Drafting;

/// <summary>A first look at a person's own table, and the draft of a query for it.</summary>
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
        var read = PatientSqlQuery.ReadAny(_source, cancellationToken: cancellationToken);
        if (AreCsv)
            _marks.AddRange(
                read.Table.Columns.SelectMany(column => column.Words).Where(ColumnChecks.IsMissingMark).Distinct());
        if (_marks.Count > 0)
        {
            _source = _source with { Query = $"SELECT * FROM {TableFiles.WriteReading(FullPaths, _marks)}" };
            read = PatientSqlQuery.ReadAny(_source, cancellationToken: cancellationToken);
        }
        (Table, _otherTypes) = read;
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
        var points = ListIdsWithPoints();
        var draft = new QueryDraft(WriteFrom(relative, points), Table)
        {
            Points = AreCsv ? [] : points,
            Others = [.. _otherTypes.Keys],
        };
        if (!HasFileNames)
            return draft;
        var place = WritePlaceOfFile(relative);
        var all = TableFiles.WriteReading(FullPaths, _marks, "filename = true");
        var places = _source with { Query = $"SELECT {place} AS {Sql.Name(place)} FROM {all}" };
        return draft with { Files = PatientSqlQuery.ReadAny(places).Table.Columns[0] };
    }

    // Each hospital has a folder, or a file.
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

    private string WriteFrom(List<string> files, List<string> points)
    {
        if (files.Count == 0)
            return $"({_source.Query})";
        List<string> options = [];
        if (AreCsv && points.Count > 0)
            options.Add($"types = {TableFiles.WriteAsText(points)}");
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
        return [.. names.Words.SelectMany(word => word.Split('\n')).Where(QueryDraft.IsName)];
    }
}
