using System.Collections.Immutable;
using System.Reflection;
using System.Text.Json;

namespace FedActors.Core.Results;

/// <summary>A number in a column whose name comes from the job, such as the column for one patient group.</summary>
public sealed record NamedValue(string Column, double Value);

/// <summary>Overrides a column's name, which by default comes from the row record's parameter.</summary>
[AttributeUsage(AttributeTargets.Parameter)]
public sealed class ColumnNameAttribute(string name) : Attribute
{
    /// <summary>The column has the name of its table or curve.</summary>
    public const string OfTable = "";

    public string Name => name;
}

/// <summary>
/// Maps a row record to and from the cells in <c>result.json</c>, with one column per record parameter. See
/// <see cref="TableSchema{TRow}"/> for the rules.
/// </summary>
internal sealed class RowLayout<TRow>
{
    private readonly string _table;
    private readonly ConstructorInfo _constructor = typeof(TRow).GetConstructors().Single();
    private readonly Field[] _fields;

    public RowLayout(string table)
    {
        _table = table;
        _fields = Array.ConvertAll(_constructor.GetParameters(), CreateField);
    }

    private IEnumerable<Field> LabelFields => _fields.Where(item => item.Type == typeof(string));

    private IEnumerable<Field> NumberFields =>
        _fields.Where(item => item.Type == typeof(double) || item.Type == typeof(PublishedCount));

    /// <summary>The names of the labels, then those of the numbers.</summary>
    /// <exception cref="ArgumentException">The rows differ in the columns that the job names.</exception>
    public ImmutableArray<string> ListColumns(IReadOnlyList<TRow> rows)
    {
        var labels = LabelFields.Select(field => field.Column);
        if (rows.Count == 0)
            return [.. labels, .. NumberFields.Select(field => field.Column)];
        var numbers = ListNumberColumns(rows[0]).ToList();
        if (!rows.All(row => ListNumberColumns(row).SequenceEqual(numbers)))
            throw new ArgumentException($"The rows of the table {_table} differ in their columns.", nameof(rows));
        return [.. labels, .. numbers];
    }

    public ResultRow Write(TRow row) => new(
        [.. LabelFields.Select(field => (string)field.Property.GetValue(row)!)],
        [.. ListNumbers(row).Select(number => number.Value)]);

    /// <exception cref="JsonException">The row lacks a column of the record.</exception>
    public TRow Read(ImmutableArray<string> columns, ResultRow row)
    {
        var labels = columns.Zip(row.Labels).ToLookup(cell => cell.First, cell => cell.Second);
        var remainingValues = columns.Skip(row.Labels.Length)
            .Zip(row.Values, (column, value) => new NamedValue(column, value)).ToList();

        // The columns with fixed names come first. The others are those that remain.
        var fixedValues =
            NumberFields.ToDictionary(
                field => field, field => Take(field, namedValue => namedValue.Column == field.Column));
        return (TRow)_constructor.Invoke(Array.ConvertAll(_fields, ReadField));

        object ReadField(Field field)
        {
            if (field.Type == typeof(string))
                return labels[field.Column].FirstOrDefault() ?? throw CreateMissingColumnException(field);
            if (field.Type == typeof(double))
                return fixedValues[field].Value;
            if (field.Type == typeof(PublishedCount))
                return PublishedCount.Unrounded(fixedValues[field].Value);
            if (field.Type == typeof(NamedValue))
                return Take(field, _ => true);
            return remainingValues.ToImmutableArray();
        }

        NamedValue Take(Field field, Predicate<NamedValue> fits)
        {
            var found = remainingValues.Find(fits) ?? throw CreateMissingColumnException(field);
            remainingValues.Remove(found);
            return found;
        }
    }

    private JsonException CreateMissingColumnException(Field field) =>
        new($"The table {_table} lacks the column {field.Column}.");

    private IEnumerable<string> ListNumberColumns(TRow row) => ListNumbers(row).Select(number => number.Column);

    private IEnumerable<NamedValue> ListNumbers(TRow row) =>
        _fields.SelectMany(IEnumerable<NamedValue> (field) => field.Property.GetValue(row) switch
        {
            string => [],
            double number => [new NamedValue(field.Column, number)],
            PublishedCount count => [new NamedValue(field.Column, count)],
            NamedValue number => [number],
            ImmutableArray<NamedValue> numbers => numbers,
            _ => throw new NotSupportedException($"{typeof(TRow).Name}.{field.Property.Name} cannot be a column."),
        });

    private Field CreateField(ParameterInfo parameter)
    {
        var column = parameter.GetCustomAttribute<ColumnNameAttribute>()?.Name switch
        {
            null => char.ToLowerInvariant(parameter.Name![0]) + parameter.Name[1..],
            ColumnNameAttribute.OfTable => _table,
            var name => name,
        };
        return new Field(typeof(TRow).GetProperty(parameter.Name!)!, column);
    }

    private sealed record Field(PropertyInfo Property, string Column)
    {
        public Type Type => Property.PropertyType;
    }
}
