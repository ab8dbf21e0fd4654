using FedActors.Analyses.Tables;

namespace FedActors.Core.Tests.Tables;

public class NumberChecksTests
{
    private const int Rows = 200;

    [TestCase(16, 0.01, ExpectedResult = true)]
    [TestCase(16, 88.4, ExpectedResult = true)]
    [TestCase(3, 0.01, ExpectedResult = false)]
    [TestCase(16, 0, ExpectedResult = false)]
    [TestCase(16, -1, ExpectedResult = false)]
    public bool A_group_of_values_in_another_unit_is_named(int count, double factor) =>
        DoubtOf("height", i => (150 + i % 50) * (i < count ? factor : 1)) is not null;

    [Test]
    public void Skewed_costs_and_a_few_doses_have_one_unit()
    {
        Assert.That(DoubtOf("cost", i => Math.Exp(i / 15.0)), Is.Null);
        Assert.That(DoubtOf("dose", i => Math.Pow(10, i % 3)), Is.Null);
    }

    [TestCase("born", 19540301, ExpectedResult = true)]
    [TestCase("cells", 19543301, ExpectedResult = false)]
    [TestCase("ward", 101, ExpectedResult = true)]
    [TestCase("days_on_ward", 101, ExpectedResult = false)]
    public bool Dates_and_codes_that_count_as_numbers_are_named(string name, int first) =>
        DoubtOf(name, i => first + i % 28) is not null;

    [TestCase("crea_unit", "mg/dl", "umol/l", ExpectedResult = true)]
    [TestCase("crea_unit", "mg/dl", "mg/dL", ExpectedResult = false)]
    [TestCase("unit", "C", "F", ExpectedResult = false)]
    [TestCase("care_unit", "ICU", "MICU/SICU", ExpectedResult = false)]
    public bool A_column_with_several_units_is_named(string name, string one, string other) =>
        NumberChecks.Doubt(MadeUpColumns.Words(name, [one, other]), 2) is not null;

    [TestCase("M", "male", ExpectedResult = true)]
    [TestCase("nein", "No", ExpectedResult = true)]
    [TestCase("A", "AB", ExpectedResult = false)]
    [TestCase("F", "W", ExpectedResult = false)]
    public bool Two_words_with_one_meaning_are_named(string one, string other) =>
        ColumnChecks.SpellingAdvice("x", [one, other]) is not null;

    private static string? DoubtOf(string name, Func<int, double> valueAt) =>
        NumberChecks.Doubt(new Column(name, [.. Enumerable.Range(0, Rows).Select(valueAt)]), Rows);
}
