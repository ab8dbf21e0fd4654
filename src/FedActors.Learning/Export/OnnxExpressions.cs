using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Learning.Models;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Export;

/// <summary>Adds expressions to an ONNX graph. Each gives the values that <see cref="Binder"/> gives: a category is
/// the number of its level, and NaN is missing. The binder has checked them.</summary>
internal sealed class OnnxExpressions(OnnxGraph graph, Binder binder, ImmutableArray<NamedExpression> variables)
{
    private static readonly Dictionary<string, string> Arithmetic = new()
    {
        ["+"] = "Add",
        ["-"] = "Sub",
        ["*"] = "Mul",
        ["/"] = "Div",
        ["log"] = "Log",
        ["sqrt"] = "Sqrt",
        ["exp"] = "Exp",
        ["abs"] = "Abs",
        ["plogis"] = "Sigmoid",
    };

    private readonly Dictionary<string, string> _tensorNames = [];

    private string Missing => graph.Constant(double.NaN);

    /// <summary>The graph's name for the values of a whole term, which are finite or missing. A spline gives those of
    /// its input.</summary>
    public string AddTerm(Syntax syntax)
    {
        var value = Add(syntax);
        return PropagateMissing(value, value);
    }

    private string Add(Syntax syntax)
    {
        syntax = syntax with { Label = "" };
        if (syntax.IsName && binder.Dictionary.Find(syntax.Token.Text) is { } declared)
            syntax = Syntax.Name(declared.Name);
        if (!_tensorNames.TryGetValue($"{syntax}", out var name))
            _tensorNames[$"{syntax}"] = name = syntax.IsCall ? AddCall(syntax) : AddLeaf(syntax);
        return name;
    }

    /// <summary>1 where a value equals a number, and otherwise 0.</summary>
    public string AddIsEqual(string value, double number) => graph.ToDouble(Apply("Equal", value, number));

    /// <summary>The index of a value among some numbers; NaN if it equals none of them.</summary>
    public string AddIndexOf(string value, IEnumerable<double> numbers)
    {
        var result = PropagateMissing(Missing, value);
        foreach (var (index, number) in numbers.Index())
            result = graph.Add("Where", Apply("Equal", value, number), graph.Constant(index), result);
        return result;
    }

    /// <summary>Returns the result, or NaN wherever the value is not finite: it adds value - value.</summary>
    public string PropagateMissing(string result, string value) =>
        graph.Add("Add", result, graph.Add("Sub", value, value));

    /// <summary>One column of a spline: a cubic between two knots, and a straight line beyond the ends.</summary>
    public string AddSpline(string value, NaturalSpline spline, int column)
    {
        var knots = spline.AllKnots;
        var width = knots[^1] - knots[0];
        var result = Interpolate(knots[0] - width, knots[0], degree: 1);
        foreach (var (from, to) in knots.Zip(knots.Skip(1)))
            result = graph.Add("Where", Apply("Greater", value, from), Interpolate(from, to, degree: 3), result);
        var last = Interpolate(knots[^1], knots[^1] + width, degree: 1);
        return graph.Add("Where", Apply("Greater", value, knots[^1]), last, result);

        // Newton's form, by divided differences.
        string Interpolate(double from, double to, int degree)
        {
            double[] points = [.. Enumerable.Range(0, degree + 1).Select(k => from + (to - from) * k / degree)];
            var differences = Array.ConvertAll(points, point => spline.Evaluate(point)[column]);
            for (var order = 1; order <= degree; order++)
            {
                for (var k = degree; k >= order; k--)
                    differences[k] = (differences[k] - differences[k - 1]) / (points[k] - points[k - order]);
            }
            var sum = graph.Constant(differences[degree]);
            for (var k = degree - 1; k >= 0; k--)
                sum = Apply("Add", graph.Add("Mul", sum, Apply("Sub", value, points[k])), differences[k]);
            return sum;
        }
    }

    private string Apply(string operation, string value, double number) =>
        graph.Add(operation, value, graph.Constant(number));

    private string AddLeaf(Syntax leaf)
    {
        if (!leaf.IsName || binder.Dictionary.Find(leaf.Token.Text) is not { } column)
            return graph.Constant(binder.Bind(leaf).Range.Low);
        if (variables.FirstOrDefault(variable => variable.HasName(column.Name)) is { } definition)
            return Add(ExpressionText.Parse(definition.Is));
        return column.Type == ColumnType.Category ? AddCategoryInput(column) : AddNumberInput(column);
    }

    // Replaces the column's missing-value codes, such as 999, with NaN.
    private string AddNumberInput(DeclaredColumn column)
    {
        var value = graph.AddInput(column.Name, OnnxGraph.Doubles);
        foreach (var code in column.Missing.Select(Column.ParseNumber).Where(double.IsFinite))
            value = graph.Add("Where", Apply("Equal", value, code), Missing, value);
        return value;
    }

    // Multiplies the one-hot encoding by 1, 2, 3, ..., so that an undeclared value gives 0, which becomes NaN.
    private string AddCategoryInput(DeclaredColumn column)
    {
        var oneHot = graph.OneHotEncode(graph.AddInput(column.Name, OnnxGraph.Strings), column.Values);
        double[] numbers = [.. column.Values.Select((_, level) => level + 1.0)];
        var number = graph.Add("MatMul", oneHot, graph.Constant(numbers, numbers.Length, 1));
        return graph.Add("Where", Apply("Equal", number, 0), Missing, Apply("Sub", number, 1));
    }

    private string AddCall(Syntax call) => (call.Token.Text, call.Arguments) switch
    {
        ("(" or "I" or "+", [var only]) => Add(only),
        ("ns", [var input, ..]) => AddTerm(input),
        ("[", [var spline, var column]) =>
            AddSpline(Add(spline), binder.BindTerm(spline).Spline!, (int)binder.Bind(column).Range.Low - 1),
        ("ifelse", _) => AddIfElse(call, binder.Bind(call).Levels),
        ("is.na", [var only]) => graph.ToDouble(graph.Add("IsNaN", Add(only))),
        ("!", [var only]) => graph.Add("Sub", graph.Constant(1), Add(only)),
        ("&", [var left, var right]) => AddLogic(Add(left), Add(right), decisive: 0),
        ("|", [var left, var right]) => AddLogic(Add(left), Add(right), decisive: 1),
        _ when binder.Bind(call).Kind == ValueKind.Number => AddArithmetic(call),
        _ => AddStepFunction(call),
    };

    private string AddArithmetic(Syntax call)
    {
        string[] parts = [.. call.Arguments.Select(Add)];
        return (call.Token.Text, parts) switch
        {
            ("-", [var x]) => graph.Add("Neg", x),
            ("^", [var x, var y]) => AddPower(x, y),
            ("log2", [var x]) => Apply("Div", graph.Add("Log", x), PortableMath.Log(2)),
            ("log10", [var x]) => Apply("Div", graph.Add("Log", x), PortableMath.Log(10)),
            ("qlogis", [var p]) => graph.Add("Log", graph.Add("Div", p, graph.Add("Sub", graph.Constant(1), p))),
            ("pmin", _) => AddExtreme("Min", parts),
            ("pmax", _) => AddExtreme("Max", parts),
            var (function, _) => graph.Add(Arithmetic[function], parts),
        };
    }

    // As in R, the minimum or maximum is NaN if any operand is.
    private string AddExtreme(string operation, string[] operands)
    {
        var result = graph.Add(operation, operands);
        foreach (var operand in operands)
            result = graph.Add("Where", graph.Add("IsNaN", operand), Missing, result);
        return result;
    }

    private string AddPower(string number, string exponent)
    {
        var ofPositive = graph.Add("Pow", graph.Add("Abs", number), exponent);
        var isInteger = Apply("Equal", graph.Add("Sub", exponent, graph.Add("Round", exponent)), 0);
        var ofNegative = graph.Add("Where", isInteger, graph.Add("Pow", number, exponent), Missing);
        return graph.Add("Where", Apply("Less", number, 0), ofNegative, ofPositive);
    }

    private string AddIfElse(Syntax syntax, ImmutableArray<string> levels)
    {
        if (syntax.Token.Kind == TokenKind.Text)
            return graph.Constant(levels.IndexOf(syntax.Token.Text));
        if (!syntax.Calls("ifelse"))
            return Add(syntax);
        var condition = Add(syntax.Arguments[0]);
        var branches = syntax.Arguments[1..].Select(branch => AddIfElse(branch, levels));
        return PropagateMissing(graph.Add("Where", [Apply("Equal", condition, 1), .. branches]), condition);
    }

    // Three-valued logic: an operand with the decisive value (0 for and, 1 for or) decides, even if the other is
    // missing.
    private string AddLogic(string left, string right, double decisive)
    {
        var isDecided = graph.Add("Or", Apply("Equal", left, decisive), Apply("Equal", right, decisive));
        return graph.Add("Where", isDecided, graph.Constant(decisive), PropagateMissing(left, right));
    }

    private string AddStepFunction(Syntax call)
    {
        var steps = new StepFunction(call, binder);
        var value = Add(steps.Input);
        var result = graph.Constant(steps.Evaluate(Math.BitDecrement(steps.Breaks[0])));
        foreach (var at in steps.Breaks)
        {
            result = graph.Add("Where", Apply("Equal", value, at), graph.Constant(steps.Evaluate(at)), result);
            var above = graph.Constant(steps.Evaluate(Math.BitIncrement(at)));
            result = graph.Add("Where", Apply("Greater", value, at), above, result);
        }
        return graph.Add("Where", graph.Add("IsNaN", value), graph.Constant(steps.Evaluate(double.NaN)), result);
    }
}
