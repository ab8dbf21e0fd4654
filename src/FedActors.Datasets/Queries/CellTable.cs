//  The table of CSV files or sheets
//      A column gets a type only if every cell of every file has one reading in that type. Otherwise it stays text. So
//      one row can turn a reading into a refusal, but never into another reading.

using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;
using static FedActors.Datasets.Queries.Spelling;

namespace FedActors.Datasets.Queries;

/// <summary>A CSV file or a sheet whose cells have been checked.</summary>
/// <param name="Select">Gives the table as SQL. It may read each column in the given type instead of as text.</param>
internal sealed record CellFile(string Name, TableHead Head, CellScan Scan, Func<Func<string, string>, string> Select);

/// <summary>Joins the files of one reference into a table, and gives its columns their types.</summary>
internal sealed class CellTable(
    QueryContext context, FileReference reference, ReaderOptions options, List<CellFile> files, CodeColumns codes)
{
    /// <summary>The options of read_csv that apply to workbooks too.</summary>
    public static readonly string[] Options =
    [
        "header", "skip", "names", "columns", "types", "all_varchar", "auto_type_candidates", "normalize_names",
        "nullstr", "dateformat", "timestampformat", "decimal_separator", "thousands", "filename", "union_by_name",
    ];

    private const string Text = "VARCHAR";
    private const Spelling Dates = IsoDate | IsoTimestamp | OtherDate;

    // The characters that .NET and DuckDB both remove around a cell.
    private const string Spaces = "' \t\r\n\u00A0\u2009\u202F\u3000'";

    private readonly OrderedDictionary<string, CellSpellings> _columns = new(StringComparer.OrdinalIgnoreCase);

    // The database reads these columns faster than it casts them.
    private readonly Dictionary<string, string> _plainTypes = new(StringComparer.OrdinalIgnoreCase);

    private ColumnUses Uses => context.Uses;

    private Dictionary<string, string> DeclaredTypes => field ??= ListDeclaredTypes();

    private string? DecimalSeparator => options.List("thousands") is ["."] ? ","
        : options.List("decimal_separator").FirstOrDefault();

    /// <summary>The name of the column with each row's file; null if the query needs none.</summary>
    public static string? FindFileColumn(QueryContext context, ReaderOptions options, TableHead head)
    {
        if (options.Find("filename") is ['\'', .. var name, '\''])
            return name;
        var isImplied = context.Uses.Mentions("filename")
            && !head.Names.Contains("filename", StringComparer.OrdinalIgnoreCase);
        return options.IsOn("filename") || isImplied ? "filename" : null;
    }

    /// <exception cref="FaultException">A file or a column has two readings.</exception>
    public string BuildTable()
    {
        foreach (var file in files)
            Add(file);
        if (DeclaredTypes.Keys.FirstOrDefault(name => !_columns.ContainsKey(name)) is { } unknown)
            throw context.Refuse($"The query declares a type for '{unknown}', but {files[0].Name} has no such column.",
                "Check the name. 'fedactors data describe FILE' lists the columns of a file.");
        var withoutRows = files.Where(file => file.Scan.LastRows.Count == 0).Select(file => file.Name).ToList();
        if (withoutRows.Count > 0)
            context.Notes.Add($"These files have a header but no patients: {TruncatedList.Of(withoutRows)}. "
                + "If the export failed, repeat it.");
        if (withoutRows.Count == files.Count)
            context.Suspects.Add(() => new Fault(AnalysisFaults.EmptyHospital,
                $"{files[0].Name} has a header but no patients.", context.Source.Where, "Export the file again."));

        var texts = Unite(_ => Text, withFileNumber: true);
        var values = _columns.Select(column => $"{Read(column.Key, column.Value, texts)} AS {Sql.Name(column.Key)}");
        var replacements = string.Join(", ", values);
        return $"(SELECT * REPLACE ({replacements}) FROM {Unite(name => _plainTypes.GetValueOrDefault(name, Text))})";
    }

    private void Add(CellFile file)
    {
        TotalRows.Check(context, file);
        if (!file.Head.HasHeader && files.Exists(other => other.Head.HasHeader))
            throw context.Refuse($"{file.Name} has no header line, but other files have one.",
                "Copy the header line from another file.");
        var columns = ListColumns(file);
        var nameless = columns.Keys.Intersect(file.Head.Nameless).Count();
        if (file.Head.HasHeader && !options.Has("header") && nameless > 1 && 2 * nameless >= columns.Count)
            throw context.Refuse($"The header of {file.Name} names only a few of its columns.",
                "If it is a title, write read_csv('FILE', skip = LINES). If it is the header, write header = true.");
        var lacking = ListColumns(files[0]).Keys.Except(files[0].Head.Nameless)
            .Except(columns.Keys, StringComparer.OrdinalIgnoreCase).FirstOrDefault();
        if (lacking is not null && !options.IsOn("union_by_name"))
            throw context.Refuse($"{file.Name} has no column '{lacking}', but {files[0].Name} has one.",
                "If the column has a different name there, correct the name. If its values are missing, write: "
                    + "read_csv('FILES', union_by_name = true).");
        foreach (var (name, spellings) in columns)
        {
            _columns.TryAdd(name, new CellSpellings());
            _columns[name].Add(spellings);
            if (spellings.Has(PointAndThree) && !spellings.Has(DecimalPoint | Word) && IsRead(name))
                CheckPoints(name, file);
        }
    }

    private void CheckPoints(string name, CellFile file)
    {
        var hasCommas = file.Scan.Columns.Any(other => other.Has(DecimalComma | ThousandsPoints) && !other.Has(Word));
        var isDeclared = options.Has("thousands", "all_varchar") || DecimalSeparator == "." || KeepsSpelling(name)
            || DeclaredTypes.GetValueOrDefault(name) == Text || Uses.IsGivenToTextFunction(name);
        if ((hasCommas || DecimalSeparator == ",") && !isDeclared)
            throw new FaultException(
                context.Describe(new TextField(name, "", "", reference), ValueAdvice.PointsBesideDecimalCommas));
    }

    // A column without a name and without values is left out.
    private static OrderedDictionary<string, CellSpellings> ListColumns(CellFile file) => new(file.Head.Names
        .Zip(file.Scan.Columns, KeyValuePair.Create)
        .Where(column => column.Value.Seen != None || column.Value.Markers.Count > 0 || !file.Head.HasHeader
            || !file.Head.Nameless.Contains(column.Key)));

    private string Unite(Func<string, string> typeOf, bool withFileNumber = false)
    {
        var tables = files.Select((file, number) =>
        {
            var empty = file.Head.Names.Except(ListColumns(file).Keys).Select(Sql.Name).ToList();
            var columns = empty.Count == 0 ? "*" : $"* EXCLUDE ({string.Join(", ", empty)})";
            if (withFileNumber)
                columns += $", {number} AS {TextField.FileColumn}";
            var cells = string.Join(", ", file.Head.Names.Select(Sql.Name));
            var filter = file.Scan.HasEmptyRows ? $" WHERE trim(concat({cells}), {Spaces}) <> ''" : "";
            return $"SELECT {columns} FROM {file.Select(typeOf)}{filter}";
        });
        return $"({string.Join(" UNION ALL BY NAME ", tables)})";
    }

    private Dictionary<string, string> ListDeclaredTypes()
    {
        var option = options.Has("columns") ? "columns" : "types";
        var items = options.List(option);
        var isList = options.Find(option) is ['[', ..];
        var pairs = isList ? files[0].Head.Names.Zip(items) : items.Chunk(2).Select(pair => (pair[0], pair[^1]));
        var types = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, type) in pairs)
            types[name] = type.ToUpperInvariant() is "TEXT" or "STRING" ? Text : type.ToUpperInvariant();
        return types;
    }

    private bool IsRead(string name) => Uses.HasStar || Uses.IsUsed(name);

    private bool KeepsSpelling(string name) => context.IsCopied(name) && Uses.IsUntouched(name);

    // Returns the SQL of the column's values.
    private string Read(string name, CellSpellings cells, string texts)
    {
        var declared = DeclaredTypes.GetValueOrDefault(name) ?? (options.IsOn("all_varchar") ? Text : null);
        var type = declared ?? ChooseType(name, cells);
        var value = Sql.Name(name);
        if (cells.NeedsCleaning && declared != Text)
            value = $"nullif(trim({value}, {Spaces}), '')";
        var field = new TextField(name, value, texts, reference) { IsDeclared = declared == Text };
        codes.Add(field, type, isGuessedText: type == Text && declared is null);
        if (Regex.IsMatch(declared ?? "", "^(DATE|TIMESTAMP)", RegexOptions.CultureInvariant))
            return Uses.IsUsed(name) ? $"CAST({(field with { HoldsDates = true }).Read(context)} AS {type})" : value;
        if (type != Text)
            return Convert(field, cells, type);
        NoteComparedMarkers(name, cells);
        // One word among numbers must not turn another row's NA into a value.
        var markers = cells.Markers.Where(ColumnChecks.IsMissingMark).ToList();
        var hasNumbers = cells.Has(Integer | DecimalPoint | DecimalComma | PointAndThree);
        if (declared is null && hasNumbers && !HandlesText(name))
            field = field with { Value = WithoutMarkers(value, markers, value) };
        var isReached = Uses.IsUsed(name) || Uses.HasStar && !context.IsCopied(name);
        return (field with { HoldsDates = isReached && cells.HasOnly(Dates) }).Read(context);
    }

    private string Convert(TextField field, CellSpellings cells, string type)
    {
        var value = field.Value;
        var hasCommas = DecimalSeparator == "," || cells.Has(DecimalComma | ThousandsPoints);
        var isPlain = !hasCommas && !cells.NeedsCleaning && !cells.Has(CommaAndThree | ThousandsCommas);
        if (FindType(cells) is "BIGINT" or "DOUBLE")
        {
            var dates = new DateColumns(context, field);
            dates.CheckParsedYears();
            dates.Suspect(value);
            // translate removes the characters that have no counterpart.
            var signs = (hasCommas ? "\u2212,." : "\u2212.,") + Column.OtherThousandsMarks;
            if (!isPlain)
                value = $"translate({value}, {Sql.Text(signs)}, '-.')";
            else if (cells.Markers.Count == 0 && FindType(cells) == type)
                _plainTypes[field.Name] = type;
        }
        else if (!cells.HasOnly(Spelling.Boolean | Time | Dates))
        {
            context.Suspects.Add(() => field.FindNumberFault(context));
        }
        return $"CAST({WithoutMarkers(field.Value, [.. cells.Markers], value)} AS {type})";
    }

    private static string WithoutMarkers(string cell, List<string> markers, string value) =>
        markers.Count == 0 ? value : $"if({cell} IN ({string.Join(", ", markers.Select(Sql.Text))}), NULL, {value})";

    private bool HandlesText(string name) =>
        Uses.IsGivenToTextFunction(name) || Uses.IsComparedWithWord(name) || KeepsSpelling(name);

    private string ChooseType(string name, CellSpellings cells)
    {
        var type = FindType(cells);
        if (NeedsText(name, cells, type))
            return Text;
        var candidates = options.List("auto_type_candidates").ConvertAll(candidate => candidate.ToUpperInvariant());
        if (candidates.Count == 0 || candidates.Contains(type))
            return type;
        return type == "BIGINT" && candidates.Contains("DOUBLE") ? "DOUBLE" : Text;
    }

    // A query that deals with markers, commas or dates itself gets them as they are written. So do codes.
    private bool NeedsText(string name, CellSpellings cells, string type)
    {
        var handlesText = HandlesText(name);
        var hasSeparators = cells.Has(DecimalComma | ThousandsCommas | ThousandsPoints)
            && !options.Has("decimal_separator", "thousands");
        if (handlesText && (cells.Markers.Count > 0 || hasSeparators))
            return true;
        return type switch
        {
            "BIGINT" => Uses.IsUsedAsDate(name) && options.DateFormats.Contains("%Y%m%d"),
            "DOUBLE" or "BOOLEAN" => Uses.IsOnlyText(name, isNumber: type == "DOUBLE") || KeepsSpelling(name),
            "DATE" or "TIMESTAMP" => handlesText || options.DateFormats.Count > 0,
            _ => false,
        };
    }

    private string FindType(CellSpellings cells)
    {
        // Beside whole numbers or yes, a dash can mean no.
        var hasDashes = !cells.Markers.All(ColumnChecks.IsMissingMark);
        return cells switch
        {
            _ when cells.HasOnly(Integer) => hasDashes ? Text : "BIGINT",
            _ when cells.HasOnly(ListNumberSpellings(cells)) => "DOUBLE",
            _ when cells.HasOnly(Spelling.Boolean) && !hasDashes => "BOOLEAN",
            _ when cells.HasOnly(Time) => "TIME",
            _ when cells.HasOnly(IsoDate) => "DATE",
            _ when cells.HasOnly(IsoDate | IsoTimestamp) => "TIMESTAMP",
            _ => Text,
        };
    }

    // 1,234 and 1.234 are read as the query declares, or as the other numbers of their column show.
    private Spelling ListNumberSpellings(CellSpellings cells)
    {
        var thousands = options.List("thousands").FirstOrDefault();
        var decimals = DecimalSeparator;
        if (thousands == "." || decimals is null or "," && cells.Has(ThousandsPoints) && !cells.Has(PointAndThree))
            return Integer | DecimalComma | CommaAndThree | PointAndThree | ThousandsPoints;
        if (decimals == "," || decimals is null && cells.Has(DecimalComma))
            return Integer | DecimalComma | CommaAndThree;
        if (thousands == "," || cells.Has(ThousandsCommas))
            return Integer | DecimalPoint | PointAndThree | CommaAndThree | ThousandsCommas;
        return Integer | DecimalPoint | PointAndThree;
    }

    // status = 'dead' turns NA into false, and the result no longer shows that the value was missing.
    private void NoteComparedMarkers(string name, CellSpellings cells)
    {
        var markers = cells.Markers.Where(ColumnChecks.IsMissingMark).Select(Sql.Text)
            .Where(marker => !context.Source.Query.Contains(marker, StringComparison.Ordinal)).ToList();
        if (markers.Count > 0 && Uses.IsComparedWithWord(name) && !options.Has("nullstr"))
            context.Notes.Add($"The query compares '{name}' with a word, so {markers[0]} in this column counts as "
                + "another word. If it means a missing value, write: "
                + $"read_csv('FILE', nullstr = ['', {string.Join(", ", markers)}]).");
    }
}
