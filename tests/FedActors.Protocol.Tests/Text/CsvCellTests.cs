using CsCheck;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Tests.Text;

public sealed class CsvCellTests
{
    [Test]
    public void A_number_stays_as_it_is([Values("-1.5", "+3", "-1e-7", "-.5", "-")] string cell) =>
        Assert.That(CsvCell.Escape(cell), Is.EqualTo(cell));

    [Test]
    public void An_apostrophe_that_escapes_nothing_stays([Values("'t Hooft", "'-1.5", "5'-end", "'")] string cell) =>
        Assert.That(CsvCell.Unescape(cell), Is.EqualTo(cell));

    [Test]
    public void Every_text_comes_back_unchanged() => Gen.String[Gen.Char["=+-@'\" ;\t\n,1.a"], 0, 8].Sample(
        text => CsvCell.Unescape(CsvCell.Escape(text)) == text, seed: "0000000000001", iter: 5000, threads: 1);
}
