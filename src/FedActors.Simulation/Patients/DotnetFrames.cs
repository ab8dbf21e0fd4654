using System.Collections.Immutable;
using System.Data;
using System.Globalization;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using FedActors.Data.Queries;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Patients;

/// <summary>Turns the rows of a .NET program into the data frame that Python and R send too. Null and NaN are missing
/// values.</summary>
internal static class DotnetFrames
{
    /// <exception cref="ArgumentException">A property has a type that no column can have.</exception>
    public static DataFrame FromRows<TRow>(IEnumerable<TRow> rows)
    {
        var all = rows.ToList();
        var properties = typeof(TRow).GetProperties(BindingFlags.Instance | BindingFlags.Public);
        if (properties.Length == 0 || properties.Any(property => property.GetIndexParameters().Length > 0))
            throw new ArgumentException(
                $"{typeof(TRow).Name} needs one property for each column. Use a record, or a DataTable.", nameof(rows));
        return new DataFrame([.. properties.Select(ReadProperty)]);

        FrameColumn ReadProperty(PropertyInfo property) => CreateColumn(
            JsonNamingPolicy.SnakeCaseLower.ConvertName(property.Name), property.PropertyType,
            [.. all.Select(row => property.GetValue(row))]);
    }

    /// <exception cref="ArgumentException">A column has another type than numbers, bools or strings.</exception>
    public static DataFrame FromTable(DataTable table)
    {
        return new DataFrame([.. table.Columns.Cast<DataColumn>().Select(ReadColumn)]);

        FrameColumn ReadColumn(DataColumn column) => CreateColumn(
            column.ColumnName, column.DataType, [.. table.AsEnumerable().Select(row => row.Field<object>(column))]);
    }

    private static FrameColumn CreateColumn(string name, Type declared, object?[] values)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        // A double cannot hold each long number of a patient.
        if (type == typeof(string) || PatientRoles.IsName(name))
            return CreateCategory(name, Array.ConvertAll(values, WriteText), order: null);
        if (type.IsEnum)
            return CreateCategory(name, Array.ConvertAll(values, WriteText), Enum.GetNames(type));
        if (Type.GetTypeCode(type) is TypeCode.Boolean or >= TypeCode.SByte and <= TypeCode.Decimal)
            return new FrameColumn(name, ToCells(values.Select(ReadNumber)));
        throw new ArgumentException(
            $"The column '{name}' has the type {type.Name}. Give a number, a bool, an enum or a string.", name);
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
}
