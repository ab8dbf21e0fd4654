using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>A comparison, or a call that makes a category, as a table of its results. Each has one input, and changes
/// only at a few of its values. An export reads this table, so it needs no rules of its own for these calls.</summary>
public sealed class StepFunction
{
    private readonly Func<int, double> _read;
    private readonly int _levels;
    private double _value;

    /// <param name="call">The binder has accepted it.</param>
    public StepFunction(Syntax call, Binder binder)
    {
        var isMirrored = call.IsOperator && call.Arguments is [{ IsName: false }, { IsName: true }];
        var argument = call.Arguments.FirstOrDefault(syntax => syntax.Label == "x")
            ?? call.Arguments.Where(syntax => syntax.Label.Length == 0).ElementAt(isMirrored ? 1 : 0);
        Input = argument.WithoutLabel;

        // The call reads a variable whose value this object sets.
        var input = binder.Bind(Input);
        _levels = input.IsLogical ? 2 : input.Levels.Length;
        var probe = input with { CreateReader = _ => ValueReader.ReadEach(_ => _value) };
        var column = DerivedColumn.Declare(new NamedExpression("x", ""), new Variable(probe));
        // A condition stays a category with the levels FALSE and TRUE.
        if (input.Kind == ValueKind.Condition && !Input.IsName)
            column = column with { Type = ColumnType.Category, Values = input.Levels };
        var own = new Binder(binder.Source, new DataDictionary([column]));
        var renamed = Syntax.Name("x") with { Label = argument.Label };
        var result = own.Bind(Syntax.Call(call.Token, call.Arguments.Replace(argument, renamed)));
        _read = result.Bind(new Table([], 1));

        var levels = Enumerable.Range(0, _levels).Select(double (level) => level);
        var constants = call.Arguments.Remove(argument).SelectMany(binder.ListItems).Select(Binder.ReadText);
        var numbers = constants.Concat(result.Levels).Select(Column.ParseNumber).Where(double.IsFinite);
        Breaks = _levels > 0 ? [.. levels] : [.. numbers.Distinct().DefaultIfEmpty().Order()];
    }

    /// <summary>The argument that is no constant.</summary>
    public Syntax Input { get; }

    /// <summary>Ascending. The result is the same for all values between two of them.</summary>
    public double[] Breaks { get; }

    /// <summary>The result for one value of the input. The value of a category is the number of its level.</summary>
    public double Evaluate(double value)
    {
        _value = _levels > 0 ? Math.Clamp(Math.Floor(value), Expression.NoLevel, _levels - 1) : value;
        return _read(0);
    }
}
