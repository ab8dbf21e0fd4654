//  Codes that look like numbers
//      DuckDB reads the codes 250.0 and 250.00 of a CSV file as the same number. The query's syntax tree shows which
//      columns hold codes: the query casts them to text, compares them with text, or joins tables by them.
//  Rule:     a column that the query only uses as text is read as text. If the query needs the column as a number too,
//            and a code would change, the query is refused.

using System.Data.Common;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Core.Faults;

namespace FedActors.Tabular.Tables;

/// <summary>Keeps the codes in a query's CSV files as the files spell them.</summary>
internal sealed class CodeColumns
{
    private readonly HashSet<string> _castToText = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _usedAsCode = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _usedOtherwise = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<(string Column, string Alias)> _aliases = [];

    /// <param name="tree">The answer of DuckDB's json_serialize_sql.</param>
    public CodeColumns(JsonNode tree)
    {
        Visit(tree, parent: null);
        _usedAsCode.UnionWith(_castToText);
        // An alias can have another alias.
        for (var known = 0; known < _usedAsCode.Count;)
        {
            known = _usedAsCode.Count;
            _usedAsCode.UnionWith(_aliases.Where(one => _usedAsCode.Contains(one.Alias)).Select(one => one.Column));
        }
    }

    /// <summary>The option of read_csv that reads the codes as text. Empty if no option is needed.</summary>
    /// <param name="arguments">The files and all other options of the call.</param>
    /// <param name="given">The names of the options that the query gives.</param>
    /// <exception cref="FaultException">FA-2005: a code would change.</exception>
    public string OptionFor(DbConnection connection, string arguments, IReadOnlySet<string> given, string where)
    {
        if (_usedAsCode.Count == 0 || given.Overlaps(["columns", "all_varchar"]))
            return "";
        var hasOwnTypes = given.Overlaps(["types", "dtypes", "column_types"]);
        var asText = new List<string>();
        foreach (var (column, type) in ColumnsOf(connection, arguments))
        {
            if (type != "VARCHAR" && _castToText.Contains(column) && !_usedOtherwise.Contains(column) && !hasOwnTypes)
                asText.Add($"{Sql.Text(column)}: 'VARCHAR'");
            else if (type == "DOUBLE" && _usedAsCode.Contains(column) && WouldChange(connection, arguments, column))
                throw new FaultException(new Fault(FaultNumber.ValueNotAllowed,
                    $"The query uses '{column}' as a code, but reads it as a number. Codes such as 250.0 and 250.00 "
                        + "would become one.", where,
                    $"Give the type: read_csv('FILE', types = {{{Sql.Text(column)}: 'VARCHAR'}}). To compute with the "
                        + $"column, write {Sql.Name(column)}::DOUBLE. If it holds no codes, give the type 'DOUBLE'."));
        }
        return asText.Count == 0 ? "" : $", types = {{{string.Join(", ", asText)}}}";
    }

    private static List<(string Name, string Type)> ColumnsOf(DbConnection connection, string arguments)
    {
        using var command = connection.CreateCommand();
        command.CommandText = $"DESCRIBE FROM read_csv({arguments})";
        try
        {
            using var rows = command.ExecuteReader();
            return [.. rows.Cast<DbDataRecord>().Select(row => (row.GetString(0), row.GetString(1)))];
        }
        catch (DbException)
        {
            return [];                                  // The query fails too, and its error names the query's line.
        }
    }

    // Two codes must not become one number. A cast to text must also keep the spelling, except for 7 and 7.0.
    private bool WouldChange(DbConnection connection, string arguments, string column) => Sql.Run(connection, $"""
        SELECT count(*) > count(DISTINCT number)
            OR {_castToText.Contains(column)} AND bool_or(number::VARCHAR NOT IN (code, code || '.0'))
        FROM (SELECT code, try_cast(replace(code, ',', '.') AS DOUBLE) AS number
              FROM (SELECT DISTINCT trim({Sql.Name(column)}::VARCHAR) AS code
                    FROM read_csv({arguments}, all_varchar = true)))
        WHERE number IS NOT NULL
        """) is true;

    private void Visit(JsonNode? node, JsonObject? parent)
    {
        if (node is JsonArray items)
            foreach (var item in items)
                Visit(item, parent);
        if (node is not JsonObject part)
            return;
        if (part["using_columns"] is JsonArray joined)
        {
            _usedAsCode.UnionWith(joined.GetValues<string>());
            _usedOtherwise.UnionWith(joined.GetValues<string>());
        }
        if (part["column_names"] is JsonArray and [.., var name])
        {
            _aliases.Add(($"{name}", $"{part["alias"]}"));
            UseIn(parent!)?.Add($"{name}");
        }
        foreach (var (_, child) in part)
            Visit(child, part);
    }

    // Null if the expression means the same for text and for numbers.
    private HashSet<string>? UseIn(JsonObject expression) => $"{expression["type"]}" switch
    {
        "OPERATOR_CAST" when $"{expression["cast_type"]!["id"]}" == "VARCHAR" => _castToText,
        "OPERATOR_IS_NULL" or "OPERATOR_IS_NOT_NULL" => null,
        "FUNCTION" when $"{expression["function_name"]}" is "||" or "concat" or "concat_ws" => _usedAsCode,
        "COMPARE_EQUAL" or "COMPARE_NOTEQUAL" when IsCode(expression["left"]) || IsCode(expression["right"]) =>
            _usedAsCode,
        "COMPARE_IN" or "COMPARE_NOT_IN" when expression["children"]!.AsArray().Any(IsCode) => _usedAsCode,
        _ => _usedOtherwise,
    };

    // A number in quotes.
    private static bool IsCode(JsonNode? expression) => expression?["value"]?["value"] is { } constant
        && constant.GetValueKind() == JsonValueKind.String && !double.IsNaN(Column.NumberOf($"{constant}"));
}
