using FedActors.Client.Results;
using FedActors.Core.Results;

namespace FedActors.Client.Tests.Results;

/// <summary>Compares tables as other versions, or forgers, may have written them. A bar separates the rows.</summary>
public sealed class CsvComparisonTests
{
    private static readonly ResultTable Terms = new("terms", ["name", "estimate", "p"],
        [new ResultRow(["=age"], [-0.5, 0.01]), new ResultRow(["sex"], [2, double.NaN])]);

    private static readonly ResultTable Estimates = ResultTable.FromTexts("estimates",
        ["Term", "Odds ratio (95 % CI)", "p"],
        [["Age, per 10 years", "1.20 (1.10 to 1.31)", "<0.001"], ["Heparin", "0.90", "0.5"], ["Aspirin", "1", "0.7"]]);

    [TestCase("name,estimate,p|'=age,-0.5,0.01|sex,2,", "Same")]
    [TestCase("name,estimate,p|=age,'-0.5,0.01|\"sex\",\"2\",\"\"", "Same")]
    [TestCase("name,estimate|'=age,-0.5|sex,2", "NumbersOnly")]
    [TestCase("name,estimate,p|'=age,0.5,0.01|sex,2,", "Changed")]
    [TestCase("name,estimate,p|'=age,-0.5,0.01|sex,2,0.01", "Changed")]
    [TestCase("name,estimate,p|sex,2,|'=age,-0.5,0.01", "Changed")]
    [TestCase("name,estimate,p|'=age,-0.5,0.01", "Changed")]
    [TestCase("name,estimate,p|'=age,-0.5,0.01|sex,2,|sex,2,", "Changed")]
    [TestCase("name,estimate,p|'=age,-0.5,0.01|weight,2,", "Changed")]
    [TestCase("name,p,estimate|'=age,-0.5,0.01|sex,2,", "Changed")]
    [TestCase("name,estimate,p,n|'=age,-0.5,0.01,9|sex,2,,9", "Changed")]
    public void A_table_may_differ_only_in_escapes_and_missing_columns(string rows, string expected) =>
        Assert.That($"{CsvComparison.Compare(rows.Replace('|', '\n'), Terms)}", Is.EqualTo(expected));

    [TestCase("Variable,OR,P|Age (10 years),1.20 [1.10; 1.31],<0.001|Heparin,0.90,0.5|ASA,1,0.7", "NumbersOnly")]
    [TestCase("Variable,OR|Age (10 years),1.20 [1.10; 1.31]|Heparin,0.90|Aspirin,1", "NumbersOnly")]
    [TestCase("Variable,OR,P|Age (5 years),1.20 [1.10; 1.31],<0.001|Heparin,0.90,0.5|Aspirin,1,0.7", "Changed")]
    [TestCase("Variable,OR,P|Age (10 years),1.20 [1.10; 1.32],<0.001|Heparin,0.90,0.5|Aspirin,1,0.7", "Changed")]
    [TestCase("Variable,OR,P|Age (10 years),1.20 [1.10; 1.31],>0.001|Heparin,0.90,0.5|Aspirin,1,0.7", "Changed")]
    [TestCase("Variable,OR,P|Age (10 years),1.20 [1.10; 1.31],<0.001|Aspirin,0.90,0.5|Heparin,1,0.7", "Changed")]
    [TestCase("Variable,OR,P|Age (10 years),1.20 [1.10; 1.31],<0.001|Heparin,0.90,0.5", "Changed")]
    public void A_table_for_manuscripts_may_also_be_reworded(string rows, string expected) =>
        Assert.That($"{CsvComparison.Compare(rows.Replace('|', '\n'), Estimates)}", Is.EqualTo(expected));

    [Test]
    public void A_text_that_is_no_table_is_refused([Values("", "name,p\nsex", "name\n\"sex")] string text) =>
        Assert.That(() => CsvComparison.Compare(text, Terms), Throws.InstanceOf<FormatException>());
}
