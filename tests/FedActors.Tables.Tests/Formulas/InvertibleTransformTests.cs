using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Formulas;

public sealed class InvertibleTransformTests
{
    private const double Value = 0.7;

    private static readonly DataDictionary Columns = JobVariables.Declare(
        [new NamedExpression("lna", "log(a + 1)")],
        new DataDictionary([new DeclaredColumn("a", ColumnType.Number), new DeclaredColumn("b", ColumnType.Number)]));

    [TestCase("log(a)", "log(a)")]
    [TestCase("log10(2 * a + 1)", "log10(2 * a + 1)")]
    [TestCase("log(101 - a / 3)", "log(101 - a/3)")]
    [TestCase("log2(pmax(a, 0.1))", "log2(pmax(a, 0.1))")]
    [TestCase("I(sqrt(a - 0.5) / 10)", "sqrt(a - 0.5)")]
    [TestCase("I(a^(1/3))", "a^(1/3)")]
    [TestCase("I(100 / a)", "100/a")]
    [TestCase("qlogis(a)", "qlogis(a)")]
    [TestCase("I(lna^2)", "log(a + 1)")]
    [TestCase("log(a / b^2)", "log(a)", "log(b)")]
    [TestCase("I(a / 10)")]
    [TestCase("I(a^2)")]
    [TestCase("log(a + b)")]
    [TestCase("ifelse(is.na(b), 0, log(a))")]
    public void Each_curve_of_a_single_column_is_found_and_can_be_undone(string term, params string[] expected)
    {
        var formula = Formula.Parse($"b ~ {term}", "formula", Columns);
        var table = new Table([new Column("a", [Value]), new Column("b", [Value])], Rows: 1);

        var scales = InvertibleTransform.ListNonlinearTransforms(formula.Variables.Single().Value, formula.Binder)
            .ToList();

        Assert.That(scales.Select(scale => scale.Value.Name), Is.EqualTo(expected));
        foreach (var scale in scales)
            Assert.That(scale.Invert(scale.Value.Bind(table)(0)), Is.EqualTo(Value).Within(1e-12));
    }
}
