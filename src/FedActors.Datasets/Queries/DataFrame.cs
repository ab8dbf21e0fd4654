using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.InteropServices;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>A data frame of Python or R. It takes the place of a query, so nothing about its types is guessed.
/// </summary>
/// <param name="Columns">All have the same number of rows.</param>
public sealed record DataFrame(ImmutableArray<FrameColumn> Columns)
{
    /// <summary>A frame with at most this many cells is read whole, so its rows are also checked for exact copies. The
    /// packages for Python and R have the same number.</summary>
    public const int MaxCellsReadWhole = 200_000;

    private const string Where = "the data frame";

    /// <inheritdoc cref="Table.UnreadColumns"/>
    public ImmutableArray<string> Unread { get; init; } = [];

    /// <summary>The folder in which a column of files names its paths; null for the current one.</summary>
    public string? Folder { get; init; }

    /// <inheritdoc cref="PatientSource.HasOneRowPerPatient"/>
    public bool HasOneRowPerPatient { get; init; }

    /// <summary>The frame with these cells, of which each column takes an equal part, in order.</summary>
    /// <exception cref="FaultException">The parts are not whole cells.</exception>
    public DataFrame WithCells(ReadOnlyMemory<byte> cells)
    {
        if (Columns.IsDefaultOrEmpty || cells.Length % (Columns.Length * sizeof(double)) != 0)
            throw CreateLengthFault();
        var length = cells.Length / Columns.Length;
        var filled = Columns.Select((column, k) => column with { Cells = cells.Slice(k * length, length).ToArray() });
        return this with { Columns = [.. filled] };
    }

    /// <summary>The frame with only the chosen columns, unless it is small.</summary>
    /// <param name="choose">Receives the names of all columns.</param>
    public DataFrame Narrow(Func<ImmutableArray<string>, ImmutableArray<string>> choose)
    {
        if (Columns.Sum(column => (long)column.Cells.Length) / sizeof(double) <= MaxCellsReadWhole)
            return this;
        ImmutableArray<string> names = [.. Columns.Select(column => column.Name)];
        var chosen = choose(names).ToHashSet();
        return this with
        {
            Columns = Columns.RemoveAll(column => !chosen.Contains(column.Name)),
            Unread = names.RemoveAll(chosen.Contains),
        };
    }

    /// <summary>A source that presents these rows.</summary>
    public PatientSource ToSource() => new(Query: "", Where)
    {
        Frame = this,
        HasOneRowPerPatient = HasOneRowPerPatient,
        Folders = [Folder ?? Environment.CurrentDirectory],
        MayQuote = true,
    };

    /// <exception cref="FaultException">The frame is empty, or repeats a name.</exception>
    public Table ToTable()
    {
        if (Columns is not [{ Cells.Length: > 0 } first, ..])
            throw CreateFault(
                AnalysisFaults.EmptyHospital, "The data frame has no patients.", "Check how you selected them.");
        if (Columns.CountBy(column => column.Name, StringComparer.OrdinalIgnoreCase).Where(name => name.Value > 1)
            .ToList() is [var duplicate, ..])
            throw CreateFault(InputFaults.DuplicateName, $"Two columns are named '{duplicate.Key}'.",
                "Rename one of them. Column names are not case-sensitive.");
        if (Columns.Any(column => column.Cells.Length != first.Cells.Length))
            throw CreateLengthFault();
        return new Table([.. Columns.Select(ToColumn)], first.Cells.Length / sizeof(double)) { UnreadColumns = Unread };
    }

    /// <summary>A drafted dictionary, with the order of the frame's categories, and with its labels and units.
    /// </summary>
    public DataDictionary WithFrameMetadata(DataDictionary draft)
    {
        var columns = Columns.ToDictionary(column => column.Name);
        return new DataDictionary(draft.Entries.Select(entry => Complete(entry, columns[entry.Name])));
    }

    /// <summary>Explains how a column with value labels was typed, or returns null if it has no such labels.</summary>
    /// <param name="entry">As <see cref="WithFrameMetadata(DataDictionary)"/> has drafted it.</param>
    public string? ExplainLabels(DeclaredColumn entry)
    {
        if (Columns.FirstOrDefault(
            column => column.Name == entry.Name) is not { Values: null, ValueLabels: [_, ..] labels })
            return null;
        var examples = TruncatedList.Of(
            [.. labels.Select(valueLabel =>
                Invariant($"{Column.ParseNumber(valueLabel.Value)} = {valueLabel.Label}"))]);
        return entry.Type switch
        {
            ColumnType.Category =>
                $"'{entry.Name}' is a category, because each code has a label: {examples}. To compute "
                + "with the codes, declare it with type = number.",
            ColumnType.Number =>
                $"'{entry.Name}' is a number, because only some values have a label: {examples}. If one "
                + "means unknown, declare it: missing = [CODE].",
            _ => null,
        };
    }

    /// <summary>Covers every cell, name and label.</summary>
    public Digest Hash()
    {
        using var writer = new CanonicalWriter("FA/frame/v1");
        foreach (var column in Columns)
        {
            writer.Text(column.Name).Text(column.Label).Text(column.Unit).Int32(column.Values?.Length ?? -1);
            foreach (var value in column.Values ?? [])
                writer.Text(value);
            writer.Int32(column.IsSorted ? 1 : 0).Int32(column.ValueLabels?.Length ?? 0);
            foreach (var (value, label) in column.ValueLabels ?? [])
                writer.Text(value).Text(label);
            // R and NumPy have several bit patterns for a missing value.
            var cells = Array.ConvertAll(column.ListCells(), cell => double.IsNaN(cell) ? double.NaN : cell);
            writer.Digest(Digest.Of(MemoryMarshal.AsBytes(cells.AsSpan())));
        }
        return writer.Hash();
    }

    /// <summary>The fault for a column that a job reads. Any other column may have such a value.</summary>
    internal static Fault CreateInfiniteValueFault(string column) => new(AnalysisFaults.ValueNotAllowed,
        $"'{column}' has an infinite value.", Where, "Correct the value, make it missing, or leave the column out.");

    private static DeclaredColumn Complete(DeclaredColumn entry, FrameColumn column)
    {
        if (column.ListLevels() is [_, ..] levels && entry.Type != ColumnType.File)
            entry = DeclareCategory(column, levels) with { IsOrderGuessed = column.IsSorted };
        else if (column.ListLabelledCodes() is [_, _, ..] codes && !column.IsLabelledBoolean)
            entry = DeclareCategory(column, codes) with { IsOrderGuessed = true };
        return entry with { Label = column.Label, Unit = entry.Type == ColumnType.Number ? column.Unit : "" };
    }

    private static DeclaredColumn DeclareCategory(FrameColumn column, ImmutableArray<string> values)
    {
        var entry = new DeclaredColumn(column.Name, ColumnType.Category) { Values = values };
        if (column.ValueLabels is not [_, ..])
            return entry;
        ImmutableArray<string> labels = [.. values.Select(value => column.FindLabel(value) ?? value)];
        // A dictionary needs different labels.
        if (labels.Distinct().Count() < labels.Length)
            labels = [.. labels.Zip(values, (label, value) => $"{label} ({value})")];
        return entry with { Labels = labels };
    }

    private static Column ToColumn(FrameColumn column)
    {
        var cells = column.ListCells();
        if (PatientRoles.IsRole(column.Name) && Array.Exists(cells, double.IsInfinity))
            throw new FaultException(CreateInfiniteValueFault(column.Name));
        if (column.Values is { } values)
            return CreateTextColumn(
                column.Name, cells.Select(index => double.IsNaN(index) ? null : values[(int)index]));
        var numberColumn = new Column(column.Name, cells);
        return PatientRoles.IsName(column.Name)
            ? CreateTextColumn(column.Name, Enumerable.Range(0, cells.Length).Select(numberColumn.Text))
            : numberColumn;
    }

    // As in a file, an empty text is a missing value.
    private static Column CreateTextColumn(string name, IEnumerable<string?> texts)
    {
        var levels = new OrderedDictionary<string, int>();
        int[] codes = [.. texts.Select(Encode)];
        return new Column(name, codes, [.. levels.Keys]);

        int Encode(string? text)
        {
            if (string.IsNullOrEmpty(text))
                return -1; // the code of a missing value
            levels.TryAdd(text, levels.Count);
            return levels[text];
        }
    }

    private static FaultException CreateLengthFault() =>
        CreateFault(InputFaults.WrongType, "The columns differ in length.", "Provide one cell for each row.");

    private static FaultException CreateFault(FaultNumber number, string what, string fix) =>
        new(new Fault(number, what, Where, fix));
}

/// <summary>One column of a <see cref="DataFrame"/>.</summary>
/// <param name="Cells">One little-endian double for each row. NaN is a missing value. With <paramref name="Values"/>, a
/// cell is the zero-based index of its level.</param>
/// <param name="Values">The values of a category, in their order; null for numbers. True and false are 1 and 0.</param>
public sealed record FrameColumn(
    string Name, byte[] Cells, ImmutableArray<string>? Values = null, string Label = "", string Unit = "")
{
    /// <summary>Whether the package has sorted the <see cref="Values"/>, because the column gave them no order.
    /// </summary>
    public bool IsSorted { get; init; }

    /// <summary>The value labels, as in SPSS and Stata; null if there are none.</summary>
    public ImmutableArray<ValueLabel>? ValueLabels { get; init; }

    /// <summary>Whether the only labels say that 0 is no and 1 is yes.</summary>
    internal bool IsLabelledBoolean => ValueLabels is { Length: 2 } labels
        && labels.All(label => Table.ParseBoolean(label.Label) == Column.ParseNumber(label.Value));

    internal double[] ListCells() => MemoryMarshal.Cast<byte, double>(Cells).ToArray();

    internal ImmutableArray<string> ListLevels() => [.. (Values ?? []).Where(value => value.Length > 0).Distinct()];

    /// <summary>The labelled codes of a column of numbers, ascending. Empty if a cell has any other number.</summary>
    internal ImmutableArray<string> ListLabelledCodes()
    {
        var codes = (ValueLabels ?? []).Select(label => Column.ParseNumber(label.Value)).Where(double.IsFinite)
            .ToHashSet();
        if (codes.Count == 0 || !Array.TrueForAll(ListCells(), cell => double.IsNaN(cell) || codes.Contains(cell)))
            return [];
        return [.. codes.Order().Select(code => code.ToString("R", CultureInfo.InvariantCulture))];
    }

    internal string? FindLabel(string value) => ValueLabels?.FirstOrDefault(
        label => label.Value == value
            || Values is null && Column.ParseNumber(label.Value) == Column.ParseNumber(value))?.Label;
}

/// <summary>What one value of a <see cref="FrameColumn"/> means.</summary>
public sealed record ValueLabel(string Value, string Label);
