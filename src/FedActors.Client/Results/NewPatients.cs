using System.Collections.Immutable;
using System.Globalization;
using CsvHelper;
using FedActors.Client.Files;
using FedActors.Core.Dictionaries;
using FedActors.Data.Drafting;
using FedActors.Data.Queries;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Client.Results;

/// <summary>A trained model, applied to a person's own table.</summary>
public sealed class NewPatients
{
    private const string AnswerColumn = "prediction";

    private readonly TrainedModel _model;
    private readonly string[] _files;
    private readonly HashSet<string> _needed;
    private readonly CancellationToken _cancel;

    /// <param name="source">As <see cref="TableFiles.ChooseSource"/> gives it for these files.</param>
    /// <param name="files">Empty for a query or a data frame.</param>
    /// <param name="readsTarget">Whether the caller compares the predictions with the true outcomes.</param>
    /// <exception cref="FaultException">The table cannot be read, or does not fit the model.</exception>
    public NewPatients(
        TrainedModel model, PatientSource source, string[] files, bool readsTarget, CancellationToken cancel)
    {
        _model = model;
        _files = files;
        _cancel = cancel;
        var inputs = model.Form.Inputs;
        _needed = new(inputs.Select(input => input.Column), StringComparer.OrdinalIgnoreCase);
        if (readsTarget)
            _needed.UnionWith(model.Form.Target.Columns);

        var sources = model.Variables.ListSources(_needed);
        _needed.UnionWith(sources.Entries.Select(column => column.Name));

        var table = Read(source);
        if (new EncoderCheck(table).FindFaults(model.Facts.Encoders, source).ToList() is [_, ..] foreign)
            throw new FaultException(foreign);
        // A column with F alone looks like false, and one with 1 alone like a number.
        var categories = inputs.Where(input => input.Kind == ColumnKind.Category)
            .Select(input => input.Column)
            .Concat(sources.Entries.Where(column => column.Type == ColumnType.Category).Select(column => column.Name));
        var misread = categories.Select(table.Find).OfType<Column>().Where(column => !column.IsText)
            .Select(column => column.Name).ToList();
        if (misread.Count > 0 && AreRead("read_csv"))
            table = ReadWith($"types = {TableFiles.WriteAsText(misread)}");
        if (inputs.Any(RegressionModel.IsScore))
            table = AddVariables(table, CheckWithoutRanges(table, sources, source));
        else if (!sources.Entries.IsEmpty)
            table = AddVariables(table, new DictionaryCheck(table, source).Apply(sources));
        Table = model.Known(table);
        Numbers = model.Predict(Table);
        Notes = [.. model.Notes, .. table.Notes, .. ListAdvice(table), .. ListDoubts()];
    }

    /// <summary>With values as the model knows them.</summary>
    public Table Table { get; }

    /// <summary>As <see cref="TrainedModel.Predict"/> gives them.</summary>
    public double[] Numbers { get; }

    /// <summary>What the person should know, one sentence each.</summary>
    public ImmutableArray<string> Notes { get; }

    /// <summary>For each row: the number, or the name of the class. Null if the model has no answer.</summary>
    public object?[] ListAnswers() => ListAnswers(_model.Facts, Numbers);

    /// <summary>As <see cref="ListAnswers()"/>, for any <see cref="Numbers"/> of this model.</summary>
    internal static object?[] ListAnswers(ModelFacts model, double[] numbers)
    {
        if (model.Outcome != OutcomeKind.Class)
            return [.. numbers.Select(answer => double.IsNaN(answer) ? null : (object)answer)];
        var classes = model.Classes;
        return [.. numbers.Chunk(classes.Length).Select(own => classes[Predictions.FindMostProbable(own)])];
    }

    /// <summary>Repeats the person's table with one more column.</summary>
    public void WriteCsv(TextWriter writer) => WriteCsv(writer, ReadAsWritten());

    /// <summary>As <see cref="WriteCsv(TextWriter)"/>. The file may be the table's own.</summary>
    /// <exception cref="FaultException">FA-3001: the file cannot be written.</exception>
    public void WriteCsv(string path)
    {
        var table = ReadAsWritten();
        using var file = OutputFile.Create(path);
        WriteCsv(file, table);
    }

    /// <summary>Checks the columns of a regression. A formula holds beyond the range of its patients, although nothing
    /// has tested it there. So such values only give one of the table's notes.</summary>
    /// <exception cref="FaultException">A value breaks another part of its declaration.</exception>
    internal static Table CheckWithoutRanges(Table table, DataDictionary needed, PatientSource source)
    {
        var unbounded = new DataDictionary(needed.Entries.Select(one => one with { Minimum = null, Maximum = null }));
        table = new DictionaryCheck(table, source).Apply(unbounded);
        var check = new DictionaryCheck(table, source);
        var notes = needed.Entries.Where(column => !check.Passes(column)).Select(column =>
            $"'{column.Name}' leaves its range of {Write(column.Minimum)} to {Write(column.Maximum)}. "
            + "These predictions extrapolate. Check the unit.");
        return table with { Notes = [.. table.Notes, .. notes] };

        static string Write(double? end) => end is { } number ? NumberText.Of(number) : "any number";
    }

    // A column of the person may have a variable's name, and another meaning.
    private Table AddVariables(Table table, Table declared)
    {
        var variables = _model.Variables.Compute(_needed, declared);
        var shadowed = variables.Select(variable => table.Find(variable.Name)).OfType<Column>();
        return table with
        {
            Columns = [.. table.Columns.Except(shadowed), .. variables],
            Notes = [.. table.Notes.Union(declared.Notes)],
        };
    }

    private void WriteCsv(TextWriter writer, Table table)
    {
        using var csv = CsvWriter.Create(writer, new CsvWriterOptions { NewLine = "\n" }, leaveOpen: true);
        var answers = ListAnswers();
        // The table can be the result of an earlier prediction.
        var columns = table.Columns.RemoveAll(one => one.Name.Equals(AnswerColumn, StringComparison.OrdinalIgnoreCase));
        csv.WriteRecord(columns.Select(column => column.Name).Append(AnswerColumn).ToArray());
        for (var row = 0; row < table.Rows; row++)
        {
            var answer = Convert.ToString(answers[row], CultureInfo.InvariantCulture)!;
            csv.WriteRecord(columns.Select(column => column.Text(row) ?? "").Append(answer).ToArray());
        }
    }

    private IEnumerable<string> ListAdvice(Table table)
    {
        var form = _model.Form;
        if (_model.Baseline is { } baseline)
            yield return $"A prediction is the risk of the event until '{form.Target.Time}' is "
                + $"{NumberText.Of(baseline.Horizon)}.";
        foreach (var column in form.Inputs.Select(input => table.Find(input.Column)).OfType<Column>())
        {
            if (ColumnChecks.PointsAdvice(column, table) is { } advice)
                yield return $"'{column.Name}': {advice}";
        }
    }

    private IEnumerable<string> ListDoubts()
    {
        var form = _model.Form;
        int[] rows = [.. Enumerable.Range(0, Table.Rows)];
        var records = new Records(Table, rows, rows);
        return
        [
            .. ColumnChecks.WordsAmongNumbers(form, records),
            .. ColumnChecks.OutOfRange(form, Table),
            .. ColumnChecks.FarFromModel(form, records),
            .. ColumnChecks.RowsThatTrainingDrops(form, Table),
            .. ColumnChecks.UnusualCells(form, records),
            .. ColumnChecks.UnknownWords(form, records),
        ];
    }

    // Reads the table again as text, so that the output repeats each value unchanged.
    private Table ReadAsWritten()
    {
        var copy = Table;
        if (AreRead("read_csv"))
            copy = ReadWith("all_varchar = true, header = true");
        else if (AreRead("read_json"))
            copy = ReadWith($"columns = {TableFiles.WriteAsText(Table.Columns.Select(column => column.Name))}");
        return copy.Rows == Table.Rows ? copy : Table;
    }

    private bool AreRead(string reader) =>
        _files.Length > 0 && _files.All(file => PatientQuery.ReaderOf(file) == reader);

    private Table ReadWith(string options)
    {
        var from = TableFiles.WriteReading([.. _files.Select(Path.GetFullPath)], marks: [], options);
        return Read(TableFiles.ChooseSource([], $"SELECT * FROM {from}"));
    }

    private Table Read(PatientSource source) =>
        PatientQuery.ReadAny(source, name => !_needed.Contains(name), _cancel).Table;
}
