using System.Text.RegularExpressions;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Tests.Queries;

/// <summary>Whoever follows the advice of a refusal literally gets the result of the clean file.</summary>
[Category("Slow")]
public sealed class ValueAdviceTests
{
    private const string Peak = "SELECT id, max(x) AS y FROM TABLE GROUP BY id ORDER BY id";
    private const string Year = "SELECT year(x) * 100 + month(x) AS y FROM TABLE";
    private const string Cast = "SELECT year(x::DATE) * 100 + month(x::DATE) AS y FROM TABLE";

    private static readonly string[] Formats = ["csv", "ndjson", "parquet"];

    private PatientFiles _files = null!;

    [SetUp]
    public void MakeFiles() => _files = new PatientFiles();

    [TearDown]
    public void RemoveFiles() => _files.Dispose();

    [TestCase(Peak, "<5|9.1|187.9|>600", "5|9.1|187.9|600", "such as <5")]
    [TestCase(Peak, "< 0,5|9,1|NA|187,9", "0.5|9.1||187.9", "such as <5")]
    [TestCase(Peak, "9|12|13|clotted", "9|12|13|", "text where numbers")]
    [TestCase("SELECT TRY_CAST(replace(x, ',', '.') AS DOUBLE) AS y FROM TABLE", "≤5|9,1|12", "5|9.1|12", "such as <5")]
    [TestCase("SELECT x * 2 AS y FROM TABLE", "5 mg/l|9.1 mg/l|<3 mg/l", "5|9.1|3", "such as <5")]
    [TestCase("SELECT (x > 6)::INT AS y FROM TABLE", "5 kg|91 kg|12 kg", "5|91|12", "a unit")]
    [TestCase("SELECT x * 2 AS y FROM TABLE", "5|#DIV/0!|12", "5||12", "text where numbers")]
    [TestCase("SELECT x::DOUBLE AS y FROM TABLE", "5|>60|12", "5|60|12", "such as <5")]
    [TestCase(Year, "01/02/2024|03/04/2023", "2024-02-01|2023-04-03", "order of day and month")]
    [TestCase(Year, "16/09/51|04/11/72|01/02/03", "1951-09-16|1972-11-04|2003-02-01", "two digits")]
    [TestCase(Year, "16-Sep-51|04-Nov-72", "1951-09-16|1972-11-04", "two digits")]
    [TestCase(Year, "44991|44784.75", "2023-03-06|2022-08-11", "Excel's serial numbers")]
    [TestCase(Year, "20230306|20220811", "2023-03-06|2022-08-11", "20241231")]
    [TestCase(Year, "31.01.2024|unknown|02.03.2023", "2024-01-31||2023-03-02", "not dates")]
    [TestCase(Cast, "1961-04-17|1954|1948-09", "1961-04-17|1954-07-01|1948-09-15", "lack the day")]
    [TestCase("SELECT year(TRY_CAST(x AS DATE)) AS y FROM TABLE", "1961-04-17|1954", "1961-04-17|1954-07-01",
        "lack the day")]
    public void The_advice_gives_the_result_of_the_clean_file(string query, string values, string clean, string cause)
    {
        Write("clean.csv", clean);
        var expected = ListResults(query.Replace("replace(x, ',', '.')", "x").Replace("TABLE", "'clean.csv'"));
        foreach (var format in Formats)
        {
            Write($"t.{format}", values);
            var table = $"'t.{format}'";
            var faults = new List<Fault>();
            while (FindFault(query.Replace("TABLE", table)) is { } fault)
            {
                faults.Add(fault);
                Assert.That(faults, Has.Count.LessThan(3), $"{format}: {fault}");
                table = Follow(fault.Fix, table);
            }

            Assert.That(faults.FirstOrDefault()?.What, Does.Contain(cause), format);
            Assert.That(ListResults(query.Replace("TABLE", table)), Is.EqualTo(expected), format);
        }
    }

    [TestCase("<5|9,1|12", new[] { 5, 9.1, 12 })]
    [TestCase("1,200|950|3,400", new[] { 1.2, 950, 3.4 })]
    [TestCase("12 %|7.5 %|n/a", new[] { 12, 7.5, double.NaN })]
    public void The_advice_of_a_dictionary_gives_the_numbers(string values, double[] expected)
    {
        Write("t.csv", values);
        var dictionary = new DataDictionary([new DeclaredColumn("x", ColumnType.Number)]);

        var fault = Assert.Throws<FaultException>(() => DatasetRows.Read(_files.Query("FROM 't.csv'"), dictionary))!;
        var rows = DatasetRows.Read(_files.Query($"FROM {Follow(fault.Faults[0].Fix, "'t.csv'")}"), dictionary);

        Assert.That(Enumerable.Range(0, 3).Select(rows.Table.Find("x")!.Number), Is.EqualTo(expected));
    }

    [Test]
    public void Points_beside_decimal_commas_are_refused_until_the_query_says_what_they_mean()
    {
        _files.Write("t.csv", "x;crp\n1.250;0,5\n950;12,25\n");

        var table = Follow(FindFault("FROM 't.csv'")!.Fix, "'t.csv'");

        Assert.That(ListResults($"SELECT x + crp AS y FROM {table}"), Is.EqualTo(new[] { 1250.5, 962.25 }));
        Assert.That(ListResults("SELECT x AS y FROM read_csv('t.csv', decimal_separator = '.')")[0], Is.EqualTo(1.25));
    }

    [Test]
    public void A_year_with_two_digits_that_the_query_parses_does_not_become_a_future_birth()
    {
        Write("t.csv", "16/09/61|04/11/72");
        const string Parsed = "(SELECT strptime(x, '%d/%m/%y') AS x FROM 't.csv')";

        var fault = FindFault(Year.Replace("TABLE", Parsed))!;

        Assert.That(fault.What, Does.Contain("century"));
        Assert.That(
            ListResults(Year.Replace("TABLE", Follow(fault.Fix, Parsed))), Is.EqualTo(new[] { 196109, 197211 }));
    }

    [TestCase("5 mmol/l", "90 mg/dl")]
    [TestCase("5", "(12.5)")]
    [TestCase("5", "12.5-")]
    [TestCase("$5", "-$12")]
    [TestCase("5", "1 234")]
    public void No_advice_drops_a_unit_or_a_sign_that_matters(string one, string other) => Assert.That(
        ValueAdvice.Choose("x", [one, other]).Fix, Does.Contain("plain numbers").And.Not.Contain("regexp"));

    // Takes the first option or the first query that the advice offers.
    private static string Follow(string advice, string table)
    {
        var offer = Regex.Match(advice, @"SELECT \* REPLACE \(.*? AS ""x""\)|read_\w+\('FILE', \w+ = '[^']*'\)").Value;
        Assert.That(offer, Is.Not.Empty, advice);
        return offer.StartsWith('S') ? $"({offer} FROM {table})" : offer.Replace("'FILE'", table);
    }

    private void Write(string name, string values) => _files.Export(name,
        $"SELECT generate_subscripts(v, 1) AS id, nullif(unnest(v), '') AS x "
            + $"FROM (SELECT split('{values}', '|') AS v)");

    private double[] ListResults(string query)
    {
        var table = _files.Read(query);
        return [.. Enumerable.Range(0, table.Rows).Select(table.Find("y")!.Number)];
    }

    private Fault? FindFault(string query)
    {
        try
        {
            _files.Read(query);
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
    }
}
