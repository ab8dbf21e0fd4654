using System.Collections;
using System.Collections.Immutable;
using System.Data;
using System.Globalization;
using System.Reflection;
using System.Runtime.InteropServices;
using FedActors.Datasets.Queries;
using FedActors.Tables.Patients;

namespace FedActors;

/// <summary>Converts the rows of a .NET program to the data frame that Python and R also send. Null and NaN are missing
/// values.</summary>
internal static class DotnetFrames
{
    /// <summary>Lists each public property, with its column name in snake case.</summary>
    /// <exception cref="ArgumentException">The type has no properties, or a row is null.</exception>
    public static IEnumerable<Member> ListMembers<TRow>(IEnumerable<TRow> rows)
    {
        ArgumentNullException.ThrowIfNull(rows);
        var all = rows.ToList();
        var properties = typeof(TRow).GetProperties(BindingFlags.Instance | BindingFlags.Public);
        if (properties.Length == 0 || properties.Any(property => property.GetIndexParameters().Length > 0))
            throw new ArgumentException(
                $"{typeof(TRow).Name} needs one property for each column. Use a record or a DataTable.", nameof(rows));
        if (all.Exists(row => row is null))
            throw new ArgumentException("A row is null.", nameof(rows));
        return properties.Select(property => new Member(
            property.Name, ColumnNames.FromProperty(property.Name), property.PropertyType,
            all.Select(row => property.GetValue(row))));
    }

    /// <summary>Lists the columns of a table, which keep their names.</summary>
    public static IEnumerable<Member> ListMembers(DataTable table)
    {
        ArgumentNullException.ThrowIfNull(table);
        return table.Columns.Cast<DataColumn>().Select(column => new Member(
            column.ColumnName, column.ColumnName, column.DataType,
            table.AsEnumerable().Select(row => row.Field<object>(column))));
    }

    /// <exception cref="ArgumentException">A member has an unsupported type, or its arrays differ in length.
    /// </exception>
    public static DataFrame CreateFrame(IEnumerable<Member> members) => new([.. members.SelectMany(CreateColumns)]);

    /// <summary>Like <see cref="CreateFrame"/>, but skips the members that a model cannot need. A model may come from
    /// hospitals that spell a column like the property, so the frame has both spellings.</summary>
    /// <param name="inputs">The columns that the model reads.</param>
    public static DataFrame CreateFrameForPrediction(IEnumerable<Member> members, ColumnNames inputs)
    {
        var supported = members.Where(member => member.IsSupported).ToList();
        var names = supported.Select(member => member.Column).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var aliases = supported.Where(member => !names.Contains(member.Name))
            .Select(member => member with { Column = member.Name });
        return CreateFrame(supported.Concat(aliases)
            .Where(member => !member.IsVector || inputs.HasElementOf(member.Column))
            .Select(member => member with { ExpectedLength = inputs.ListElements(member.Column).Count }));
    }

    private static IEnumerable<FrameColumn> CreateColumns(Member member)
    {
        if (!member.IsSupported)
            throw new ArgumentException($"'{member.Name}' has the type {member.Type.Name}. Convert it to a number, a "
                + "bool, an enum, a string or an array of numbers, or leave it out.");
        return member.IsVector
            ? CreateElementColumns(member.Column, [.. member.Values.Cast<IList?>()], member.ExpectedLength)
            : [CreateColumn(member.Column, member.Type, [.. member.Values])];
    }

    private static IEnumerable<FrameColumn> CreateElementColumns(string name, IList?[] arrays, int expectedLength)
    {
        var lengths = arrays.OfType<IList>().Select(array => array.Count).Distinct().ToList();
        if (lengths.Count > 1)
            throw new ArgumentException(
                $"The arrays in '{name}' must all have the same length, but range from {lengths.Min()} to "
                + $"{lengths.Max()} elements. Use NaN for a missing element, or null for a missing array.");
        return Enumerable.Range(0, lengths.SingleOrDefault(expectedLength)).Select(index => new FrameColumn(
            ColumnNames.FromElement(name, index), ToCells(arrays.Select(array => ReadNumber(array?[index])))));
    }

    private static FrameColumn CreateColumn(string name, Type type, object?[] values)
    {
        // Identifiers are read as text, because a double cannot hold every 64-bit number.
        if (type == typeof(string) || PatientRoles.IsName(name))
            return CreateCategory(name, Array.ConvertAll(values, WriteText), order: null);
        return type.IsEnum
            ? CreateCategory(name, Array.ConvertAll(values, WriteText), Enum.GetNames(type))
            : new FrameColumn(name, ToCells(values.Select(ReadNumber)));
    }

    /// <param name="order">Null to sort the values.</param>
    private static FrameColumn CreateCategory(string name, string?[] texts, string[]? order)
    {
        var found = texts.OfType<string>().Distinct().Order(StringComparer.Ordinal);
        ImmutableArray<string> values = [.. (order ?? []).Union(found)];
        var codes = values.Index().ToDictionary(value => value.Item, value => (double)value.Index);
        var cells = ToCells(texts.Select(text => text is null ? double.NaN : codes[text]));
        return new FrameColumn(name, cells, values) { IsSorted = order is null };
    }

    private static string? WriteText(object? value) =>
        value is null or double.NaN or float.NaN ? null : Convert.ToString(value, CultureInfo.InvariantCulture);

    private static double ReadNumber(object? value) =>
        value is null ? double.NaN : Convert.ToDouble(value, CultureInfo.InvariantCulture);

    private static byte[] ToCells(IEnumerable<double> numbers) =>
        MemoryMarshal.AsBytes(numbers.ToArray().AsSpan()).ToArray();

    /// <summary>A property of the rows, or a column of a <see cref="DataTable"/>.</summary>
    public sealed record Member(string Name, string Column, Type Type, IEnumerable<object?> Values)
    {
        public Type Type { get; } = Nullable.GetUnderlyingType(Type) ?? Type;

        /// <summary>The length of a vector that is null in every row.</summary>
        public int ExpectedLength { get; init; }

        // A byte array is usually a file or a row version, and not a vector.
        public bool IsVector => Type.IsSZArray && Type != typeof(byte[]) && IsNumber(Type.GetElementType()!);

        public bool IsSupported =>
            IsVector || IsNumber(Type) || Type.IsEnum || Type == typeof(string) || PatientRoles.IsName(Column);

        private static bool IsNumber(Type type) =>
            !type.IsEnum && Type.GetTypeCode(type) is TypeCode.Boolean or >= TypeCode.SByte and <= TypeCode.Decimal;
    }
}
