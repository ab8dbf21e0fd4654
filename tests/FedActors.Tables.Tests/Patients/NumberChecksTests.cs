using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Patients;

public class NumberChecksTests
{
    private const int Rows = 200;

    [TestCase(16, 0.01, ExpectedResult = true)]
    [TestCase(16, 88.4, ExpectedResult = true)]
    [TestCase(3, 0.9, ExpectedResult = false)]
    [TestCase(16, 0, ExpectedResult = true)]
    [TestCase(16, -1, ExpectedResult = true)]
    public bool A_group_of_values_in_another_unit_is_named(int count, double factor) =>
        ConcernOf("height", i => (150 + i % 50) * (i < count ? factor : 1)) is not null;

    [Test]
    public void Skewed_costs_and_a_few_doses_have_one_unit()
    {
        Assert.That(ConcernOf("cost", i => Math.Exp(i / 15.0)), Is.Null);
        Assert.That(ConcernOf("dose", i => Math.Pow(10, i % 3)), Is.Null);
    }

    [TestCase(4, ExpectedResult = false)]
    [TestCase(0, ExpectedResult = true)]
    public bool Values_beyond_a_gap_are_a_thin_tail_if_they_spread_more_widely_than_the_gap(double distance) =>
        ConcernOf("cells", i => i < 8 ? 36 + distance * i : i % 40 / 2.0) is not null;

    [TestCase("born", 19540301, ExpectedResult = true)]
    [TestCase("cells", 19543301, ExpectedResult = false)]
    [TestCase("ward", 101, ExpectedResult = true)]
    [TestCase("days_on_ward", 101, ExpectedResult = false)]
    public bool Dates_and_codes_that_count_as_numbers_are_named(string name, int first) =>
        ConcernOf(name, i => first + i % 28) is not null;

    [TestCase(300, 10, ExpectedResult = true)]
    [TestCase(999, 1, ExpectedResult = true)]
    [TestCase(-1, 3, ExpectedResult = true)]
    [TestCase(104, 3, ExpectedResult = false)]
    public bool Ages_far_from_the_rest_are_named(int age, int count) =>
        ConcernOf("age", i => i < count ? age : 18 + i % 72) is not null;

    private static string? ConcernOf(string name, Func<int, double> valueAt) =>
        NumberChecks.FindWarning(new Column(name, [.. Enumerable.Range(0, Rows).Select(valueAt)]), Rows);
}
