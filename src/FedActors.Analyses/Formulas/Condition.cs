using System.Collections.Immutable;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Formulas;

/// <summary>A part of a filter. As in R, it is true, false, or unknown (null) for each row.</summary>
internal abstract record Condition
{
    /// <summary>The condition as a function of a row's number.</summary>
    public abstract Func<int, bool?> Bind(Table table);

    public sealed record Not(Condition Inner) : Condition
    {
        public override Func<int, bool?> Bind(Table table)
        {
            var inner = Inner.Bind(table);
            return row => !inner(row);
        }
    }

    public sealed record And(Condition Left, Condition Right) : Condition
    {
        public override Func<int, bool?> Bind(Table table)
        {
            var (left, right) = (Left.Bind(table), Right.Bind(table));
            return row => left(row) & right(row);
        }
    }

    public sealed record Or(Condition Left, Condition Right) : Condition
    {
        public override Func<int, bool?> Bind(Table table)
        {
            var (left, right) = (Left.Bind(table), Right.Bind(table));
            return row => left(row) | right(row);
        }
    }

    public sealed record IsMissing(string Column) : Condition
    {
        public override Func<int, bool?> Bind(Table table)
        {
            var column = table.Find(Column)!;
            return row => column.IsMissing(row);
        }
    }

    /// <summary>Compares a number or a boolean with a constant.</summary>
    public sealed record Compare(string Column, string Sign, double Value) : Condition
    {
        /// <summary>Each sign, and the sign that means the same if the two sides change places.</summary>
        public static ImmutableDictionary<string, string> Mirrored { get; } = new Dictionary<string, string>
        {
            ["=="] = "==",
            ["!="] = "!=",
            ["<"] = ">",
            ["<="] = ">=",
            [">"] = "<",
            [">="] = "<=",
        }.ToImmutableDictionary();

        public override Func<int, bool?> Bind(Table table)
        {
            var column = table.Find(Column)!;
            return row => column.IsMissing(row) ? null : Holds(column.Number(row));
        }

        private bool Holds(double number) => Sign switch
        {
            "==" => number == Value,
            "!=" => number != Value,
            "<" => number < Value,
            "<=" => number <= Value,
            ">" => number > Value,
            _ => number >= Value,
        };
    }

    /// <summary>A category has this value.</summary>
    public sealed record HasValue(string Column, string Value) : Condition
    {
        public override Func<int, bool?> Bind(Table table)
        {
            var column = table.Find(Column)!;
            return row => column.IsMissing(row) ? null : column.Text(row) == Value;
        }
    }
}
