using CsCheck;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Formulas;

public sealed class RowFilterTests
{
    private static readonly DeclaredColumn[] Dictionary =
    [
        new("age", ColumnType.Number) { Step = 5 },
        new("serum crea", ColumnType.Number) { Step = 0.1 },
        new("weight", ColumnType.Number),
        new("sex", ColumnType.Category) { Values = ["F", "M"] },
        new("died", ColumnType.Boolean),
    ];

    private static readonly Table Patients = new(
    [
        new Column("age", [79, 80, 91, double.NaN]),
        new Column("serum crea", [0.3, 0.7, -0.2, 1.1]),
        new Column("sex", [0, 1, -1, 0], ["F", "M"]),
        new Column("died", [0, 1, 1, double.NaN]),
    ], 4);

    [TestCase("", "0123")]
    [TestCase("age >= 80", "12")]
    [TestCase("80 <= age", "12")]
    [TestCase("!age >= 80", "0")]
    [TestCase("age >= 80 & sex == 'M'", "1")]
    [TestCase("age > 80 | sex == \"F\"", "023")]
    [TestCase("sex == 'F' | died & age > 80", "023")]
    [TestCase("(sex == 'F' | died) & age > 80", "2")]
    [TestCase("sex != 'F'", "1")]
    [TestCase("!(sex %in% c('F'))", "12")]
    [TestCase("age %in% c(75, 80)", "1")]
    [TestCase("!died", "0")]
    [TestCase("died == TRUE | is.na(age)", "123")]
    [TestCase("`serum crea` <= 0.3 & `serum crea` > -0.2", "0")]
    public void A_filter_keeps_the_rows_for_which_it_is_true_and_not_those_for_which_it_is_unknown(
        string filter, string rows) => Assert.That(Apply(filter), Is.EqualTo(rows));

    [TestCase("age >= 96.5", 8, "not a multiple of 5")]
    [TestCase("age > 1e999", 7, "not a multiple of 5")]
    [TestCase("weight > 80", 10, "no step")]
    [TestCase("sex == 'X'", 8, "not a declared value")]
    [TestCase("sex == F", 8, "a value in quotes")]
    [TestCase("sex < 'M'", 5, "must name its values")]
    [TestCase("sex < 'F'", 7, "no order")]
    [TestCase("name == 'Anna'", 1, "declares no")]
    [TestCase("age + 1 > 80", 1, "Expected a column")]
    [TestCase("age > 80 -1", 7, "found '80 - 1'")]
    [TestCase("age > weight", 7, "a number")]
    [TestCase("age = 80", 5, "needs ==")]
    [TestCase("died AND age > 80", 6, "Expected an operator")]
    [TestCase("age", 1, "not true or false")]
    [TestCase("is.na(sqrt(age - 80.5))", 7, "Expected a column")]
    [TestCase("(died", 6, "but the text ends")]
    public void A_refusal_points_at_its_place(string filter, int character, string cause)
    {
        var fault = Assert.Throws<FaultException>(() => Apply(filter))!.Faults.Single();

        Assert.That(fault.What, Does.Contain(cause));
        Assert.That(fault.Where, Is.EqualTo($"job.where, character {character}"));
    }

    [TestCase(601)]
    [TestCase(100_000)]
    public void A_deep_filter_is_refused(int levels) =>
        Assert.Throws<FaultException>(() => Apply(new string('!', levels) + "died"));

    [Test]
    public void Any_text_is_a_filter_or_gets_a_numbered_refusal() => Gen.Int[0, 20]
        .Select(k => "age sex died is.na c ( ) ! & | == < %in% , 'F' ' ` 80 7e28 1e-40 -".Split(' ')[k])
        .Array[1, 9].Sample(words =>
        {
            try
            {
                return Apply(string.Join(' ', words)).Length <= Patients.Rows;
            }
            catch (FaultException e)
            {
                return e.Faults is [var fault] && fault.Number == FormulaFaults.ExpressionRefused;
            }
        }, iter: 5000);

    private static string Apply(string filter) => string.Concat(RowFilter
        .Parse(filter, new DataDictionary(Dictionary))
        .Apply(new PatientRecords(Patients, [0, 1, 2, 3], [0, 1, 2, 3])).Rows);
}
