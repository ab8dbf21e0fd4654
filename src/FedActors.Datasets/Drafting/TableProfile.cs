using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>Profiles a user's local table, and drafts a query for it.</summary>
public sealed class TableProfile
{
    private readonly string[] _files;
    private readonly IReadOnlyDictionary<string, string> _otherTypes;
    private readonly PatientSource _source;

    /// <param name="names">Files and folders.</param>
    /// <param name="query">Instead of files.</param>
    /// <exception cref="FaultException">The table cannot be read.</exception>
    public TableProfile(
        IEnumerable<string> names, string? query, CancellationToken cancellationToken, string? timeZone = null)
    {
        _files = [.. names.SelectMany(TableFiles.List)];
        _source = TableFiles.ChooseSource(_files, query, timeZone);
        (Table, _otherTypes) = PatientSqlQuery.ReadAny(_source, cancellationToken: cancellationToken);
    }

    public Table Table { get; }

    private bool HasCells => _files.Length > 0 && _files.All(FileReaders.HasCells);

    private string[] FullPaths => [.. _files.Select(Path.GetFullPath)];

    private bool HasFileNames =>
        _files.Length > 1 && _files.Select(PatientSqlQuery.GetReaderFunction).Distinct().Count() == 1;

    /// <summary>What each column holds.</summary>
    public List<ColumnProfile> ListProfiles() => [.. Table.Columns.Select(Describe)];

    /// <summary>The source of a drafted query.</summary>
    /// <param name="folder">That of the job file. The query names its files from there.</param>
    public PatientSource GetSourceRelativeTo(string folder) =>
        _files.Length > 0 ? _source with { Folders = [folder] } : _source;

    /// <inheritdoc cref="GetSourceRelativeTo" path="/param"/>
    public QueryDraft DraftQuery(string folder)
    {
        var relative = _files.Select(file => Path.GetRelativePath(folder, file)).ToList();
        var decimalIdColumns = ListDecimalIdColumns();
        var draft = new QueryDraft(WriteFrom(relative, decimalIdColumns), Table)
        {
            DecimalIdColumns = HasCells ? [] : decimalIdColumns,
            UnsupportedColumns = [.. _otherTypes.Keys],
        };
        if (!HasFileNames)
            return draft;
        var hospitalExpression = BuildHospitalExpression(relative);
        var readerCall = TableFiles.BuildFromClause(FullPaths, "filename = true");
        var hospitalSource =
            _source with { Query = $"SELECT {hospitalExpression} AS {Sql.Name(hospitalExpression)} FROM {readerCall}" };
        return draft with { Files = PatientSqlQuery.ReadAny(hospitalSource).Table.Columns[0] };
    }

    // Returns the SQL that derives the hospital from a file's path: the folder name if file names repeat across
    // folders, else the file name.
    private static string BuildHospitalExpression(List<string> files)
    {
        var hasFolders = files.Select(Path.GetDirectoryName).Distinct().Count() > 1;
        var repeatsNames = files.Select(Path.GetFileName).Distinct().Count() < files.Count;
        return hasFolders && repeatsNames
            ? "parse_filename(parse_dirpath(filename))"
            : "parse_filename(filename, true)";
    }

    // As a drafted dictionary reads the column.
    private ColumnProfile Describe(Column column)
    {
        if (column.IsText && column.DistinctValues.Any(ColumnChecks.IsMissingMark))
            column = column.MapValues(word => ColumnChecks.IsMissingMark(word) ? null : word);
        var type = _otherTypes.GetValueOrDefault(column.Name);
        return ColumnProfile.Of(LetterCase.Unify(column, Table.Rows), Table.Rows, type);
    }

    private string WriteFrom(List<string> files, List<string> decimalIdColumns)
    {
        if (files.Count == 0)
            return $"({_source.Query})";
        List<string> options = [];
        if (HasCells && decimalIdColumns.Count > 0)
            options.Add($"types = {TableFiles.BuildTextTypes(decimalIdColumns)}");
        if (HasFileNames)
            options.Add("filename = true");
        return TableFiles.BuildFromClause(files, [.. options]);
    }

    // Patient ids with a decimal point: another program wrote 7 as 7.0. Read as text, different ids stay different.
    private List<string> ListDecimalIdColumns()
    {
        var query = "SELECT string_agg(column_name, chr(10)) FROM "
            + $"(DESCRIBE SELECT * FROM (\n{_source.Query}\n)) WHERE column_type IN ('DOUBLE', 'FLOAT')";
        var names = PatientSqlQuery.ReadAny(_source with { Query = query }).Table.Columns[0];
        return [.. names.DistinctValues.SelectMany(text => text.Split('\n')).Where(QueryDraft.IsIdentifierColumn)];
    }
}
