using FedActors.Core.Dictionaries;
using FedActors.Datasets.Faults;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Tests.Queries;

/// <summary>Dates, numbers and words mean what the query and the dictionary declare. Nothing is guessed.</summary>
[Category("Slow")]
public sealed class DeclaredValuesTests
{
    private const string Month = "SELECT month(seen) AS m FROM ";

    private static readonly DeclaredColumn Band =
        new("x", ColumnType.Category) { Values = ["18\u201349", "\u2265 70", "pT1a", "not known", "\u7537"] };

    private PatientFiles _files = null!;

    [SetUp]
    public void MakeFiles()
    {
        _files = new PatientFiles();
        _files.Write("iso.csv", "id,seen\n1,2018-02-01\n2,2018-03-01\n");
        _files.Write("us.csv", "id,seen\n1,02/01/2018\n2,03/01/2018\n");
        _files.Write("short.csv", "id,seen\n1,18-02-01\n2,18-03-01\n");
        _files.Write("times.csv", "id,seen\n1,02/01/2018 10:30:00\n2,03/01/2018 11:00:00\n");
        _files.Write("us.json", """[{"id": 1, "seen": "02-01-2018", "visit": {"day": "02-01-2018"}}]""");
        _files.Write("iso.json", """[{"id": 1, "seen": "2018-02-01", "visit": {"day": "2018-02-01"}}]""");
    }

    [TearDown]
    public void RemoveFiles() => _files.Dispose();

    [TestCase(Month + "'us.csv'", "dateformat = '%d/%m/%Y'), or read_csv('FILE', dateformat = '%m/%d/%Y')")]
    [TestCase(Month + "'iso.csv' UNION ALL " + Month + "'us.csv'", "us.csv")]
    [TestCase(Month + "read_csv(['iso.csv', 'us.csv'], union_by_name = true)", "dateformat")]
    [TestCase(Month + "read_csv('us.csv', types = {'seen': 'DATE'})", "dateformat")]
    [TestCase(Month + "'short.csv'", "dateformat = '%y-%m-%d'")]
    [TestCase(Month + "'times.csv'", "timestampformat = '%m/%d/%Y %H:%M:%S'")]
    [TestCase(Month + "'us.json'", "read_json('FILE', dateformat = '%m-%d-%Y')")]
    [TestCase("SELECT month(visit.day) AS m FROM 'us.json'", "'day'")]
    [TestCase("SELECT * FROM 'us.csv' WHERE seen > DATE '2018-01-15'", "dateformat")]
    [TestCase("SELECT month(b) AS m FROM 'us.csv' t(a, b)", "dateformat")]
    [TestCase("FROM 'us.csv' JOIN 'iso.csv' USING (seen)", "dateformat")]
    [TestCase("SELECT month(try_cast(trim(seen) AS DATE)) AS m FROM read_csv('short.csv', all_varchar = true)",
        "dateformat = '%d-%m-%y'")]
    public void A_date_whose_format_was_guessed_is_refused(string query, string advice)
    {
        var fault = Assert.Throws<FaultException>(() => _files.Read(query))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(DataFaults.QueryFailed));
        Assert.That($"{fault}", Does.Contain(advice).And.Not.Contain("/2018").And.Not.Contain("-2018"));
    }

    [TestCase(Month + "'iso.csv'")]
    [TestCase(Month + "read_csv('iso.csv', columns = {'id': 'INT', 'seen': 'DATE'})")]
    [TestCase(Month + "read_csv('us.csv', dateformat = '%m/%d/%Y')")]
    [TestCase(Month + "read_csv('times.csv', timestampformat = '%m/%d/%Y %H:%M:%S')")]
    [TestCase(Month + "read_json('us.json', dateformat = '%m-%d-%Y')")]
    [TestCase("SELECT month(visit.day) AS m FROM 'iso.json'")]
    [TestCase("SELECT month(strptime(seen, '%m/%d/%Y')) AS m FROM read_csv('us.csv', types = {'seen': 'VARCHAR'})")]
    [TestCase("SELECT id + 1 AS m, * FROM 'us.csv'")]
    [TestCase("SELECT month(seen::DATE) AS m FROM read_csv('iso.csv', all_varchar = true)")]
    [TestCase("SELECT month(strptime(seen, '%m/%d/%Y')::DATE) AS m FROM read_csv('us.csv', all_varchar = true)")]
    public void A_date_that_is_ISO_or_declared_or_unused_passes(string query) =>
        Assert.That(_files.Read(query).Columns[0].Number(0), Is.EqualTo(2));

    [Test]
    public void A_copied_date_keeps_its_spelling()
    {
        var (table, _) = PatientSqlQuery.ReadAny(_files.Query("FROM 'us.csv'"), isCopied: _ => true);

        Assert.That(table.Find("seen")!.Text(0), Is.EqualTo("02/01/2018"));
    }

    [TestCase("5.69999980926514", 0.1, 5.7)]
    [TestCase("5.6999998", 0.1, 5.7)]
    [TestCase("-0.30000000000000004", 0.1, -0.3)]
    [TestCase("64.99999999999999", 5, 65)]
    [TestCase("0.0750000029802322", 0.025, 0.075)]
    [TestCase("-2.7e-17", 0.1, 0)]
    [TestCase("100000001.0", 100_000, 100_000_001)]
    [TestCase("5.69999", 0.1, 5.69999)]
    [TestCase("1e-8", 1, 1e-8)]
    [TestCase("99.9000015258789", 0.1, double.NaN)]
    public void A_value_within_rounding_error_of_a_multiple_of_its_step_is_that_multiple(
        string cell, double step, double expected)
    {
        var declared = new DeclaredColumn("x", ColumnType.Number) { Step = step, Missing = ["99.9"] };

        Assert.That(Check(cell, declared).Find("x")!.Number(0), Is.EqualTo(expected));
    }

    [Test]
    public void A_rounding_error_does_not_push_a_value_out_of_its_range()
    {
        var declared = new DeclaredColumn("x", ColumnType.Number) { Step = 0.1, Minimum = 5.7, Maximum = 9 };

        Assert.That(Check("5.6999998", declared).Find("x")!.Number(0), Is.EqualTo(5.7));
    }

    [TestCase("\u2265\u00A070", "U+00A0 (a no-break space) instead of U+0020", "replace(\"x\", chr(160), ' ')")]
    [TestCase("18-49", "U+002D (the character -) instead of U+2013", "replace(\"x\", '-', chr(8211))")]
    [TestCase("p\u04221a", "U+0422 (the Cyrillic letter", "replace(\"x\", chr(1058), 'T')")]
    [TestCase("pT1a\u200B", "an extra U+200B (an invisible character)", "replace(\"x\", chr(8203), '')")]
    [TestCase("not  known", "an extra U+0020", "CASE \"x\" WHEN 'not  known' THEN 'not known' ELSE \"x\" END")]
    public void A_refusal_shows_the_character_in_which_a_value_differs_and_its_repair_works(
        string cell, string difference, string repair)
    {
        var fault = Assert.Throws<FaultException>(() => Check(cell, Band))!.Faults[0];

        Assert.That($"{fault}", Does.Contain(difference).And.Contain(repair));
        Assert.That(Check(cell, Band, select: $"SELECT {repair} AS x").Find("x")!.Text(0), Is.AnyOf([.. Band.Values]));
    }

    [TestCase("\u2265\u00A070", true)]
    [TestCase("not  known", true)]
    [TestCase("\u2264 70", false)]
    [TestCase("\u5973", false)]
    public void At_a_node_a_refusal_names_only_characters_that_look_alike(string cell, bool namesCharacter)
    {
        var fault = Assert.Throws<FaultException>(() => Check(cell, Band, mayQuote: false))!.Faults[0];

        Assert.That($"{fault}", Does.Not.Contain(cell));
        Assert.That($"{fault}".Contains("U+", StringComparison.Ordinal), Is.EqualTo(namesCharacter));
    }

    [TestCase("Yes\u200B", ColumnType.Boolean)]
    [TestCase("\u200B5.5", ColumnType.Number)]
    public void An_invisible_character_in_an_answer_or_a_number_is_named(string cell, ColumnType type) =>
        Assert.That(() => Check(cell, new DeclaredColumn("x", type)),
            Throws.TypeOf<FaultException>().With.Message.Contain("chr(8203)"));

    private Table Check(string cell, DeclaredColumn declared, string select = "", bool mayQuote = true)
    {
        _files.Write("one.csv", $"id,x\n1,{cell}\n");
        var source = _files.Query($"{select} FROM 'one.csv'") with { MayQuote = mayQuote };
        return new DictionaryCheck(PatientFiles.Read(source), source).Apply(new DataDictionary([declared]));
    }
}
