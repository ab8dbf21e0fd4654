using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Formulas;

/// <summary>The table of other spellings. WrittenFormulaTests runs its formulas as jobs.</summary>
public sealed class AlternativeSyntaxTests
{
    private const double Missing = double.NaN;

    private static readonly DataDictionary Dictionary = new(
        new("age", ColumnType.Number) { Step = 1, Minimum = 20, Maximum = 100 },
        new("crp", ColumnType.Number),
        new("days", ColumnType.Number) { Step = 1 },
        new("died", ColumnType.Boolean),
        new("dose", ColumnType.Number),
        new("sex", ColumnType.Category) { Values = ["F", "M"] },
        new("stage", ColumnType.Category) { Values = ["I", "II", "III", "IV"] },
        new("year", ColumnType.Number) { Step = 1, Minimum = 2014, Maximum = 2018 });

    private static readonly PatientRecords Patients = new(new Table(
    [
        new Column("age", [20, 80, 95]),
        new Column("crp", [3, 120, Missing]),
        new Column("days", [1, 400, 30]),
        new Column("died", [0, 1, 1]),
        new Column("dose", [-1, Missing, 2]),
        new Column("sex", [0, 1, 0], ["F", "M"]),
        new Column("stage", [1, 2, -1], ["I", "II", "III", "IV"]),
        new Column("year", [2014, 2015, 2018]),
    ], 3), [0, 1, 2], [0, 1, 2]);

    [Test]
    public void An_accepted_spelling_gives_the_design_of_its_meaning()
    {
        foreach (var row in AlternativeSyntax.All.Where(row => row.IsAccepted))
        {
            Assert.That(Evaluate(row.Written), Is.EqualTo(Evaluate(row.Here)), row.Written);
            Assert.That($"{Parse(row.Written).Response}", Is.EqualTo($"{Parse(row.Here).Response}"));
        }
    }

    [Test]
    public void A_refused_spelling_prints_the_formula_of_its_row()
    {
        foreach (var row in AlternativeSyntax.All.Where(row => !row.IsAccepted))
            Assert.That(ReadPrinted(row.Written), Is.EqualTo(Parse(row.Here).Text));
    }

    [Test]
    public void The_guide_has_the_table()
    {
        var rows = AlternativeSyntax.All.Select(
            row => $"| {Quote(row.Written)} | {(row.IsAccepted ? "accepted" : "refused")} | {Quote(row.Here)} |\n");

        Assert.That(File.ReadAllText(Path.Combine(Checkout.Root, "docs", "reference", "formulas.md")),
            Does.Contain($"|---|\n{string.Concat(rows)}\n"), string.Concat(rows));

        static string Quote(string text) => $"`{text.Replace("|", "\\|")}`";
    }

    [TestCase("Surv(event = died, time = days) ~ 1", "Surv(days, died) ~ 1")]
    [TestCase("Surv(event = stage == 'IV', days, type = 'right') ~ 1", "Surv(days, stage == \"IV\") ~ 1")]
    [TestCase("Surv(time2 = days, time = age, event = died) ~ 1", "Surv(age, days, died) ~ 1")]
    [TestCase("np.log(days) ~ np.power(np.log1p(crp) - 1, 2)", "log(days) ~ I((log(crp + 1) - 1)^2)")]
    [TestCase("C(year, Treatment(2016))", "died ~ relevel(factor(year), ref = \"2016\")")]
    [TestCase("factor(sex, c('M', 'F'), ordered = TRUE)", "died ~ factor(sex, c(\"M\", \"F\"))")]
    public void A_translation_keeps_the_meaning_of_its_arguments(string written, string text) =>
        Assert.That(Parse(written).Text, Is.EqualTo(text));

    [TestCase("sex * poly(log(crp), degree = 2, raw = TRUE)", "died ~ sex * (log(crp) + I(log(crp)^2))")]
    [TestCase("Surv(time = days, event = died) ~ (1 | id) + poly(age, 2) + (stage < 'II')",
        "Surv(days, died) ~ age + I(age^2) + I(stage == \"I\")")]
    [TestCase("I(!died & 'II' < stage)", "died ~ I(!died & (stage == \"III\" | stage == \"IV\"))")]
    [TestCase("Surv(days, died) ~ . - year - crp - dose",
        "Surv(days, died) ~ (age + crp + dose + sex + stage + year) - year - crp - dose")]
    [TestCase("(1 | patient)", "died ~ 1")]
    [TestCase("C(factor(year), Sum)", "died ~ factor(year)")]
    [TestCase("rcs(age, 3)", "died ~ ns(age, knots = c(60), Boundary.knots = c(20, 100))")]
    [TestCase("bs(age, knots = [50, 70])", "died ~ ns(age, knots = c(50, 70), Boundary.knots = c(20, 100))")]
    [TestCase("s(log(crp))", "died ~ log(crp) + I(log(crp)^2) + I(log(crp)^3)")]
    public void A_refusal_prints_the_whole_formula_without_any_such_spelling(string written, string printed)
    {
        Assert.That(ReadPrinted(written), Is.EqualTo(printed));
        Assert.That(Evaluate(printed), Is.Not.Empty);
    }

    // The values are those of R.
    [TestCase("pmin(crp, dose, na.rm = TRUE)", new[] { -1.0, 120, 2 })]
    [TestCase("pmax(crp, dose, age, na.rm = TRUE)", new[] { 20.0, 120, 95 })]
    [TestCase("pmax(2 * dose, 0, na.rm = TRUE)", new[] { 0.0, 0, 4 })]
    [TestCase("pmin(crp, dose, na.rm = FALSE)", new[] { -1, Missing, Missing })]
    [TestCase("as.numeric(stage)", new[] { 2, 3, Missing })]
    [TestCase("as.numeric(as.character(crp))", new[] { 3, 120, Missing })]
    [TestCase("I(stage >= 'III')", new[] { 0, 1, Missing })]
    public void A_printed_term_treats_missing_values_as_R_does(string written, double[] values) =>
        Assert.That(Parse(ReadPrinted(written)).Variables.Single().Value.Evaluate(Patients), Is.EqualTo(values));

    [Test]
    public void A_fault_within_a_translated_call_keeps_its_place() =>
        Assert.That(Refuse("died ~ np.log1p(crpp)").Where, Is.EqualTo("job.formula, character 17"));

    [Test]
    public void A_number_is_no_reference_because_R_would_count_the_levels() =>
        Assert.That(Refuse("relevel(factor(year), ref = 2)").Fix, Does.Contain("in quotes"));

    [Test]
    [Category("Slow")]
    public void Nested_spellings_cannot_explode()
    {
        var nested = Enumerable.Range(0, 40).Aggregate("crp", (inner, _) => $"pmin({inner}, dose, na.rm = TRUE)");

        Assert.That(Refuse(nested).Number, Is.EqualTo(StudyFaults.TooCostly));
    }

    private static Formula Parse(string text) =>
        Formula.Parse(text.Contains('~') ? text : $"died ~ {text}", "formula", Dictionary);

    private static Fault Refuse(string text) => Assert.Throws<FaultException>(() => Parse(text))!.Faults.Single();

    private static string ReadPrinted(string text) => Refuse(text).Fix.Split("Write: ")[1];

    private static double[] Evaluate(string text)
    {
        var design = new Design(Parse(text), hasOtherIntercept: false,
            variable => [.. variable.Value.Levels.Select((_, level) => level)]);
        return [.. design.Evaluate(Patients)];
    }
}
