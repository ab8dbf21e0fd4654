using System.Collections.Immutable;
using System.Globalization;
using CsvHelper;
using FedActors.Client.Files;
using FedActors.Core.Dictionaries;
using FedActors.Datasets.Drafting;
using FedActors.Datasets.Queries;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Client.Results;

/// <summary>Each row's risk of the event by a given time. NaN if the model cannot predict the row.</summary>
public sealed record RisksUntil(double Time, double[] Risks);

/// <summary>Applies a trained model to a user's local table.</summary>
public sealed class TablePredictor
{
    /// <summary>The column that names each row's predicted mask.</summary>
    public const string MaskColumn = "predicted_mask";

    private const string PredictionColumn = "prediction";

    private readonly TrainedModel _model;
    private readonly string[] _files;
    private readonly HashSet<string> _requiredColumns;
    private readonly CancellationToken _cancellationToken;

    /// <param name="source">As <see cref="TableFiles.ChooseSource"/> gives it for these files.</param>
    /// <param name="files">Empty for a query or a data frame.</param>
    /// <param name="readsTarget">Whether the caller compares the predictions with the true outcomes.</param>
    /// <exception cref="FaultException">The table cannot be read, or does not fit the model.</exception>
    public TablePredictor(
        TrainedModel model, PatientSource source, string[] files, bool readsTarget, CancellationToken cancellationToken)
    {
        _model = model;
        _files = files;
        _cancellationToken = cancellationToken;
        var inputs = model.Design.Columns;
        _requiredColumns = new(inputs.Select(input => input.Name), StringComparer.OrdinalIgnoreCase);
        _requiredColumns.UnionWith(model.Design.Files);
        if (readsTarget)
            _requiredColumns.UnionWith(model.Design.Target.Columns);

        // An expression needs its columns as they were declared. A plain input is read more leniently.
        var computed = model.Design.FillsMissing
            ? new StoredVariables(model.Design.Variables, inputs).ListSources(model.Design.Inputs).Entries
            : inputs;
        var variableSources = model.Variables.ListSources(_requiredColumns).Entries;
        var sources = new DataDictionary(computed.UnionBy(variableSources, column => column.Name));
        _requiredColumns.UnionWith(sources.Entries.Select(column => column.Name));

        var table = Read(source);
        table = RereadCategoriesAsText(table, inputs.Concat(variableSources));
        if (TableRules.FindMissing(sources.Entries.Select(column => column.Name), table) is { } missing)
            throw new FaultException(missing with { Where = "the new patients" });
        if (!sources.Entries.IsEmpty)
            table = WithVariables(table, CheckWithoutRanges(table, sources, source));
        Table = model.NormalizeValues(table);
        if (model.Metadata.Network is not null)
            Network = new NetworkPredictor(model, source.Folders) { KeepsFeatures = readsTarget };
        RequireNumbers(inputs, source);
        RawOutputs = Network?.Predict(Table, cancellationToken) ?? model.Predict(Table);
        Risks = model.Baseline is { } baseline ? SplitRisks(baseline, RawOutputs) : [];
        RowNotes = [.. table.Notes, .. ListConcerns(), .. Network?.Notes ?? []];
        Notes = [.. model.Notes, .. ListAdvice(), .. RowNotes];
    }

    /// <summary>The input table, with values converted to the model's spelling.</summary>
    public Table Table { get; }

    /// <summary>As <see cref="TrainedModel.Predict"/> gives them.</summary>
    public double[] RawOutputs { get; }

    /// <summary>Has the predicted masks; null unless the model is a network.</summary>
    public NetworkPredictor? Network { get; }

    /// <summary>Empty unless a Cox model predicts risks.</summary>
    public List<RisksUntil> Risks { get; }

    /// <summary>What the person should know, one sentence each.</summary>
    public ImmutableArray<string> Notes { get; }

    /// <summary>Those of the <see cref="Notes"/> that concern single rows.</summary>
    public ImmutableArray<string> RowNotes { get; }

    /// <summary>Returns each row's prediction: a number, a class name, or null if the model cannot predict the row. For
    /// a survival model, it is the risk at the last time.</summary>
    public object?[] ListPredictions() =>
        ToPredictionCells(_model.Metadata, Risks is [.., var last] ? last.Risks : RawOutputs);

    // As at a hospital, a value such as <5 among numbers is refused. The model itself refuses a column of words.
    private void RequireNumbers(IEnumerable<DeclaredColumn> inputs, PatientSource source)
    {
        var numbers = inputs.Where(input => input.Type is ColumnType.Number or ColumnType.Boolean)
            .Where(input => Table.Find(input.Name) is { IsText: true } column && !column.ParsedValues.All(double.IsNaN))
            .Select(input => new DeclaredColumn(input.Name, ColumnType.Number));
        new DictionaryCheck(Table, source).Apply(new DataDictionary(numbers));
    }

    // Type inference reads a column with only F as boolean, and a column with only 1 as a number.
    private Table RereadCategoriesAsText(Table table, IEnumerable<DeclaredColumn> columns)
    {
        var categories = columns.Where(declaredColumn => declaredColumn.Type == ColumnType.Category)
            .Select(declaredColumn => declaredColumn.Name);
        var misread = categories.Distinct().Select(table.Find).OfType<Column>().Where(column => !column.IsText)
            .Select(column => column.Name).ToList();
        if (misread.Count > 0 && AreAllReadBy("read_csv", "read_xlsx"))
            return ReadWith($"types = {TableFiles.BuildTextTypes(misread)}");
        return table;
    }

    private static List<RisksUntil> SplitRisks(BaselineHazard baseline, IEnumerable<double> risks)
    {
        var rows = risks.Chunk(baseline.Times.Length).ToList();
        return [.. baseline.Times.Select((time, k) => new RisksUntil(time, [.. rows.Select(row => row[k])]))];
    }

    /// <summary>As <see cref="ListPredictions()"/>, for any <see cref="RawOutputs"/> of this model.</summary>
    internal static object?[] ToPredictionCells(ModelMetadata model, double[] numbers)
    {
        if (model.Outcome != OutcomeKind.Class)
            return [.. numbers.Select(prediction => double.IsNaN(prediction) ? null : (object)prediction)];
        var classes = model.Classes;
        return [.. numbers.Chunk(classes.Length)
            .Select(values => values.Any(double.IsNaN) ? null : classes[Predictions.FindMostProbable(values)])];
    }

    /// <summary>Repeats the person's table with one more column. Several times add a column for each.</summary>
    public void WriteCsv(TextWriter writer) => WriteCsv(writer, ReadAsWritten(), maskFiles: null);

    /// <summary>An earlier output is known by its header, which has exactly the columns that this one gets.</summary>
    /// <inheritdoc cref="OutputFile.RequireOwn" path="/exception"/>
    public void RequireOwn(string path, bool force) => OutputFile.RequireOwn(path, force, () =>
    {
        var added = ListAddedColumns(HasMasks ? [] : null);
        var header = ListKeptColumns(ReadAsWritten(), added).Select(column => column.Name).Concat(added.Keys);
        using var csv = CsvReader.FromFile(path, new CsvReaderOptions { HasHeader = false, Separator = ',' });
        return csv.Read() && header.SequenceEqual(csv.Current.ToArray().Select(CsvCell.Unescape));
    });

    /// <summary>As <see cref="WriteCsv(TextWriter)"/>. Predicted masks are written beside the file, and a further
    /// column has their names.</summary>
    /// <exception cref="FaultException">FA-3001: a path holds another file, or cannot be written.</exception>
    public async Task WriteFilesAsync(string path, bool force)
    {
        RequireOwn(path, force);
        var table = ReadAsWritten();
        var maskFiles = HasMasks ? await Network!.WriteMasksAsync(path, force, _cancellationToken) : null;
        await using var file = OutputFile.Create(path, hasPatientData: true);
        WriteCsv(file, table, maskFiles);
    }

    private bool HasMasks => Network is { Masks: [_, ..] };

    /// <summary>Validates the columns that expressions read. A value outside the declared range only adds a note,
    /// because the model can extrapolate.</summary>
    /// <exception cref="FaultException">A value breaks another part of its declaration.</exception>
    private static Table CheckWithoutRanges(Table table, DataDictionary needed, PatientSource source)
    {
        var unbounded =
            new DataDictionary(needed.Entries.Select(entry => entry with { Minimum = null, Maximum = null }));
        table = new DictionaryCheck(table, source).Apply(unbounded);
        var check = new DictionaryCheck(table, source);
        var notes = needed.Entries.Where(column => !check.Passes(column)).Select(column =>
            $"'{column.Name}' has values outside its range of {FormatBound(column.Minimum)} to "
            + $"{FormatBound(column.Maximum)}. These predictions extrapolate. Check the unit.");
        return table with { Notes = [.. table.Notes, .. notes] };

        static string FormatBound(double? end) => end is { } number ? NumberText.Of(number) : "any number";
    }

    // A derived variable replaces a user's column of the same name, which may mean something else.
    private Table WithVariables(Table table, Table declared)
    {
        var variables = _model.Variables.Compute(_requiredColumns, declared);
        var shadowed = variables.Select(variable => table.Find(variable.Name)).OfType<Column>();
        return table with
        {
            Columns = [.. table.Columns.Except(shadowed), .. variables],
            Notes = [.. table.Notes.Union(declared.Notes)],
        };
    }

    private OrderedDictionary<string, object?[]> ListAddedColumns(string?[]? maskFiles)
    {
        var added = new OrderedDictionary<string, object?[]>(StringComparer.OrdinalIgnoreCase);
        foreach (var (time, risks) in Risks.Count > 1 ? Risks : [])
            added[$"risk_{NumberText.Of(time)}"] = ToPredictionCells(_model.Metadata, risks);
        added[PredictionColumn] = ListPredictions();
        if (maskFiles is not null)
            added[MaskColumn] = [.. maskFiles];
        return added;
    }

    // The table can be the result of an earlier prediction.
    private static ImmutableArray<Column> ListKeptColumns(Table table, OrderedDictionary<string, object?[]> added) =>
        table.Columns.RemoveAll(column => added.ContainsKey(column.Name));

    private void WriteCsv(TextWriter writer, Table table, string?[]? maskFiles)
    {
        var addedColumns = ListAddedColumns(maskFiles);
        var columns = ListKeptColumns(table, addedColumns);
        var header = columns.Select(column => column.Name).Concat(addedColumns.Keys);
        CsvTables.Write(writer, Enumerable.Range(0, table.Rows).Select(ListCells).Prepend(header));

        IEnumerable<string> ListCells(int row)
        {
            var predictions =
                addedColumns.Values.Select(values => Convert.ToString(values[row], CultureInfo.InvariantCulture)!);
            return columns.Select(column => column.Text(row) ?? "").Concat(predictions);
        }
    }

    private IEnumerable<string> ListAdvice()
    {
        var design = _model.Design;
        if (_model.Baseline is { } baseline)
            yield return $"Each prediction is the risk of the event by '{design.Target.Time}' = "
                + $"{NumberText.Of(baseline.Times.Max())}.";
    }

    private IEnumerable<string> ListConcerns()
    {
        int[] rows = [.. Enumerable.Range(0, Table.Rows)];
        return new InputNotes(_model.Design, new PatientRecords(Table, rows, rows)).ListForNewPatients();
    }

    // Reads the table again as text, so that the output repeats each value unchanged.
    private Table ReadAsWritten()
    {
        var copy = Table;
        if (AreAllReadBy("read_csv", "read_xlsx"))
            copy = ReadWith("all_varchar = true");
        else if (AreAllReadBy("read_json"))
            copy = ReadWith($"columns = {TableFiles.BuildTextTypes(Table.Columns.Select(column => column.Name))}");
        return copy.Rows == Table.Rows ? copy : Table;
    }

    private bool AreAllReadBy(params string[] readers) =>
        _files.Length > 0 && _files.All(file => readers.Contains(PatientSqlQuery.GetReaderFunction(file)));

    private Table ReadWith(string options)
    {
        var from = TableFiles.BuildFromClause([.. _files.Select(Path.GetFullPath)], options);
        return Read(TableFiles.ChooseSource([], $"SELECT * FROM {from}"));
    }

    private Table Read(PatientSource source) =>
        PatientSqlQuery.ReadAny(source, name => !_requiredColumns.Contains(name), _cancellationToken).Table;
}
