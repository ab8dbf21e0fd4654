namespace FedActors.Reports.Tests;

public sealed class CsvTablesTests
{
    [TestCase("-1.5", "-1.5")]
    [TestCase("=1+1", "'=1+1")]
    [TestCase("sex = F; arm = b", "sex = F; arm = b")]
    [TestCase("a;=1+1", "a;'=1+1")]
    [TestCase("a\t@SUM(1)\n\"+A1", "\"a\t'@SUM(1)\n'\"\"+A1\"")]
    public void No_part_of_a_cell_is_a_formula_wherever_a_spreadsheet_splits_it(string text, string cell) =>
        Assert.That(CsvTables.Write([[text]]), Is.EqualTo($"{cell}\n"));
}
