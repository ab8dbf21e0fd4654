using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Patients;

public class MissingCodesTests
{
    [TestCase("9", "9", true)]
    [TestCase("9", "9.0", true)]
    [TestCase("9", "09", false)]
    [TestCase("09", "09", true)]
    [TestCase("09", "9", false)]
    public void In_a_text_column_a_leading_zero_makes_another_code(string declared, string value, bool isMissing)
    {
        var column = new Column("x", [0], [value]);

        Assert.That(MissingCodes.FindMissingValues(column, [declared])(0), Is.EqualTo(isMissing));
    }
}
