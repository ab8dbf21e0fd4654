using CsCheck;
using FedActors.Core.Dictionaries;
using FedActors.Core.Numerics;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Formulas;

public sealed class FormulaTests
{
    private static readonly DataDictionary Dictionary = new(
        new("y", ColumnType.Boolean),
        new("age", ColumnType.Number) { Step = 5, Minimum = 0, Maximum = 100 },
        new("serum crea", ColumnType.Number),
        new("sex", ColumnType.Category) { Values = ["F", "M"] });

    private static readonly PatientRecords Patients = new(new Table(
    [
        new Column("y", [0, 1, 1]),
        new Column("age", [20, 80, 95]),
        new Column("serum crea", [0, 0.7, -0.2]),
        new Column("sex", [0, 1, 0], ["F", "M"]),
    ], 3), [0, 1, 2], [0, 1, 2]);

    // The names are those of R's model.matrix.
    [TestCase("y ~ I(age/1000000) + I(age*100000) + I(age-0.0001) + I(age+1000.50)",
        "(Intercept)|I(age/1e+06)|I(age * 1e+05)|I(age - 1e-04)|I(age + 1000.5)")]
    [TestCase(
        "y ~ log(`serum crea`+1) + I(sex=='M') - 1", "log(`serum crea` + 1)|I(sex == \"M\")FALSE|I(sex == \"M\")TRUE")]
    [TestCase("y ~ sex:age + age + 0 + 1", "(Intercept)|age|sexM:age")]
    [TestCase("y ~ 1", "(Intercept)")]
    [TestCase("y ~ I(ns(age,knots=50,Boundary.knots=c(5,95))[,2]) - 1",
        "I(ns(age, knots = 50, Boundary.knots = c(5, 95))[, 2])")]
    public void Columns_have_the_names_of_R(string formula, string names) =>
        Assert.That(string.Join('|', CreateDesign(formula).Columns.Select(column => column.Name)), Is.EqualTo(names));

    [TestCase("-2^2 + age", 16)]
    [TestCase("2^3^2 + age", 532)]
    [TestCase("2^-1 * age", 10)]
    [TestCase("age - 5 - 5", 10)]
    [TestCase("age / 2 * 5", 50)]
    [TestCase("ifelse(!y & age < 25, age, NA)", 20)]
    [TestCase("log(`serum crea`)", double.NaN)]
    [TestCase("age / y", double.NaN)]
    public void Arithmetic_follows_R_and_an_error_is_a_missing_value(string text, double value)
    {
        var formula = Formula.Parse($"y ~ I({text})", "formula", Dictionary);

        Assert.That(formula.Variables.Single().Value.Evaluate(Patients)[0], Is.EqualTo(value));
    }

    [TestCase("y ~ age + sexx", 11, "Did you mean 'sex'?")]
    [TestCase("y ~ age^2", 8, "I(age^2)")]
    [TestCase("y ~ age / 10", 9, "I()")]
    [TestCase("y ~ age + (age | sex)", 16, "only random effect")]
    [TestCase("y ~ age + patient", 11, "special meaning")]
    [TestCase("y ~ I(age > 82)", 13, "not a multiple of 5")]
    [TestCase("y ~ I(age + 3 > 85)", 7, "Expected a column")]
    [TestCase("y ~ ns(age, knots = c(60, 72), Boundary.knots = c(40, 90))", 27, "not a multiple of 5")]
    [TestCase("y ~ ns(age, df = 3)", 5, "df is not supported")]
    [TestCase("y ~ ns(age, knots = 95, Boundary.knots = c(40, 90))", 5, "between")]
    [TestCase("y ~ log(sex)", 9, "is a category")]
    [TestCase("y ~ sqrt(age, base = 2)", 5, "takes 1 value")]
    [TestCase("y ~ sex:offset(age)", 9, "terms of their own")]
    [TestCase("y ~ system('ls')", 5, "cannot be used")]
    [TestCase("y ~ age + y", 11, "is the outcome")]
    [TestCase("y ~ .", 5, "cannot have a dot")]
    [TestCase("y ~ age +", 10, "but the text ends")]
    [TestCase("y + age", 1, "no ~")]
    public void A_refusal_points_at_its_place(string formula, int character, string cause)
    {
        var fault = Assert.Throws<FaultException>(() => CreateDesign(formula))!.Faults.Single();

        Assert.That($"{fault}", Does.Contain(cause));
        Assert.That(fault.Where, Is.EqualTo($"job.formula, character {character}"));
    }

    [TestCase("(", ")", 601)]
    [TestCase("I(", ")", 601)]
    [TestCase("-", "", 601)]
    [TestCase("age^", "", 601)]
    [TestCase("age + ", "", 1000)]
    [TestCase("age + ", "", 100_000)]
    public void A_deep_or_long_formula_is_refused(string before, string after, int times)
    {
        var text =
            $"y ~ {string.Concat(Enumerable.Repeat(before, times))}age{string.Concat(Enumerable.Repeat(after, times))}";

        Assert.That(() => CreateDesign(text), Throws.InstanceOf<FaultException>().With.Message.Contains("FA-8134"));
    }

    [Test]
    public void A_formula_cannot_explode_into_millions_of_terms()
    {
        var terms = string.Join(" + ", Enumerable.Range(1, 100).Select(k => $"I(age + {k})"));

        Assert.That(() => CreateDesign($"y ~ ({terms})^5"),
            Throws.InstanceOf<FaultException>().With.Message.Contains("FA-8134"));
    }

    [Test]
    [Category("Slow")]
    public void Any_words_are_a_formula_or_get_a_numbered_refusal()
    {
        var words = "age sex y hospital I( log( ns( c( offset( strata( factor( ifelse( ( ) ) + - * : ^ / ~ , "
            + "= == %in% ! | [, ] 0 1 2 80 1e999 'F' ` NA knots"
            .Split(' ');

        Choose(words).Array[1, 12].Sample(some => IsReadOrRefused($"y ~ {string.Join(' ', some)}"), iter: 20_000);
    }

    // Random words are seldom valid. These texts follow the grammar, so they reach the binder and the design.
    [Test]
    [Category("Slow")]
    public void Any_tree_is_a_formula_or_gets_a_numbered_refusal()
    {
        var leaves = Choose("age", "sex", "y", "`serum crea`", "0", "1", "2", "80", "'F'", "NA", "c()", "c(40, 90)",
            "ns(age, knots = 60, Boundary.knots = c(40, 90))");
        var calls = Choose("I({0})", "({0})", "-{0}", "!{0}", "log({0})", "factor({0})", "is.na({0})", "offset({0})",
            "strata({0}, {1})", "ifelse({0}, {1}, 1)", "{0}[, 1]", "{0} + {1}", "{0} - {1}", "{0} * {1}", "{0}:{1}",
            "{0}^{1}",
            "{0} == {1}", "relevel({0}, ref = {1})", "np.log1p({0})", "np.power({0}, {1})", "C({0}, Treatment({1}))",
            "poly({0}, {1})", "rcs({0}, {1})", "pmin({0}, {1}, na.rm = {1})", "({0} | {1})", "[{0}, {1}]",
            "{0} < {1}", "{0} & {1}", "{0} %in% {1}", "ns({0}, knots = {1}, Boundary.knots = {1})", "`+`({0})");
        var trees = Gen.Recursive<string>((depth, tree) => depth > 2
            ? leaves
            : Gen.OneOf(
                leaves, Gen.Select(calls, tree, tree, (call, a, b) => call.Replace("{0}", a).Replace("{1}", b))));

        trees.Sample(tree => IsReadOrRefused($"y ~ {tree}"), iter: 20_000);
    }

    [Test]
    public void The_portable_logarithm_equals_that_of_the_platform() => Gen.Double[1e-300, 1e300].Sample(
        x => Math.Abs(PortableMath.Log(x) - Math.Log(x)) <= 4e-16 * (1 + Math.Abs(Math.Log(x))));

    [Test]
    public void The_portable_cosine_equals_that_of_the_platform() =>
        Gen.Double[-1, 1].Sample(x => Math.Abs(PortableMath.CosPi(x) - double.CosPi(x)) <= 4e-15);

    private static Gen<string> Choose(params string[] texts) => Gen.Int[0, texts.Length - 1].Select(k => texts[k]);

    private static bool IsReadOrRefused(string formula)
    {
        try
        {
            var design = CreateDesign(formula);
            // The text that R would write must mean the same.
            var again = CreateDesign(Formula.Parse(formula, "formula", Dictionary).Text);
            return design.Evaluate(Patients).SequenceEqual(again.Evaluate(Patients));
        }
        catch (FaultException e)
        {
            return e.Faults is [var fault] && fault.Number == FormulaFaults.ExpressionRefused;
        }
    }

    private static Design CreateDesign(string formula) => new(Formula.Parse(formula, "formula", Dictionary),
        hasOtherIntercept: false, variable => [.. variable.Value.Levels.Select((_, level) => level)]);
}
