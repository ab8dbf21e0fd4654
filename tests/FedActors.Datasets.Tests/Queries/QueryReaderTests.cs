using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Tests.Queries;

/// <summary>Codes, names and ids are never merged or rounded.</summary>
public sealed class QueryReaderTests
{
    private PatientFiles _files = null!;

    [SetUp]
    public void MakeFiles() => _files = new PatientFiles();

    [TearDown]
    public void RemoveFiles() => _files.Dispose();

    [TestCase("12345678901234567", "12345678901234568")]
    [TestCase("9223372036854775806", "9223372036854775807")]
    [TestCase("01", "1")]
    [TestCase("a", "A")]
    [TestCase("x y", "xy")]
    public void Patients_with_similar_names_stay_different(string one, string other)
    {
        _files.Write("p.csv", $"patient,age\n{one},1\n{other},2\n{one},3\n");
        var patients = _files.Read("SELECT * FROM 'p.csv'").Find("patient")!;
        Assert.That((patients.Text(0), patients.Text(1), patients.Text(2)), Is.EqualTo((one, other, one)));
    }

    [TestCase(" ", "*", ExpectedResult = false)]
    [TestCase("\u00A0", "k, x", ExpectedResult = false)]
    [TestCase("NA", "*", ExpectedResult = false)]
    [TestCase("-", "*", ExpectedResult = true)]                // can mean no
    [TestCase("NA\n5,8140", "*", ExpectedResult = false)]
    [TestCase("X", "*", ExpectedResult = true)]
    [TestCase("007", "*", ExpectedResult = true)]
    [TestCase(" ", "x::text AS x", ExpectedResult = true)]
    [TestCase("NA", "x::text AS x", ExpectedResult = true)]
    public bool A_space_or_a_mark_for_a_missing_value_does_not_make_words_of_numbers(string cell, string columns)
    {
        _files.Write("p.csv", $"k,x\n1,3\n2,{cell}\n3,15\n4,7\n");
        return _files.Read($"SELECT {columns} FROM 'p.csv'").Find("x")!.IsCategorical;
    }

    [Test]
    public void A_file_is_not_split_at_the_commas_of_lists()
    {
        _files.Write("p.csv", "icd;y\n" + string.Concat(Enumerable.Repeat("I10,E11,J41;1\n", 30)));
        Assert.That(_files.Read("FROM 'p.csv'").Find("icd")!.Text(0), Is.EqualTo("I10,E11,J41"));
    }

    [TestCase("'p.csv'", ExpectedResult = 1)]
    [TestCase("read_csv('p.csv', nullstr = 'NA')", ExpectedResult = 0)]
    public int A_comparison_that_turns_NA_into_false_gets_a_note(string from)
    {
        _files.Write("p.csv", "k,status\n1,dead\n2,NA\n3,alive\n");
        return _files.Read($"SELECT status = 'dead' AS died FROM {from}").Notes.Length;
    }

    [TestCase(".", "status = 'dead'")]
    [TestCase("#N/A", "lower(status) = 'dead'")]
    [TestCase("N/A", "status LIKE 'dea%'")]
    public void The_note_about_a_comparison_names_the_mark_also_far_down_in_a_file(string mark, string died)
    {
        _files.Write("p.csv", $"k,status\n{string.Concat(Enumerable.Repeat("1,dead\n", 20_000))}2,{mark}\n3,alive\n");
        Assert.That(
            _files.Read($"SELECT {died} AS died FROM 'p.csv'").Notes, Has.One.Contains($"nullstr = ['', '{mark}']"));
    }

    [Test]
    public void The_note_about_a_comparison_also_sees_a_last_line_without_a_line_end()
    {
        _files.Write("p.csv", "k,status\n1,dead\n2,alive\n3,NA");
        Assert.That(_files.Read("SELECT status = 'dead' AS died FROM 'p.csv'").Notes, Has.One.Contains("'NA'"));
    }

    [Test]
    public void Hexadecimal_ids_keep_their_spelling()
    {
        _files.Write("p.csv", "patient,age\n0x1F,50\n31,60\n0x001F,70\n");
        Assert.That(
            _files.Read("FROM 'p.csv'").Find("patient")!.DistinctValues, Is.EqualTo(new[] { "0x1F", "31", "0x001F" }));
    }

    [TestCase("age;crea;y\n", "\n")]
    [TestCase("sep=;\nage;crea;y\n", "")]
    [TestCase("Export of ward 3\nage;crea;y\n", "")]
    [TestCase("age;crea, mg/dl;y\n", "")]
    [TestCase("age;crea;y\n;;1,5\n", "")]
    public void A_file_is_not_split_at_its_decimal_commas_whatever_its_first_and_last_lines(string first, string last)
    {
        _files.Write("p.csv", first + string.Concat(Enumerable.Range(10, 30).Select(i => $"{i},5;1,{i};1,5\n")) + last);
        var table = _files.Read("FROM 'p.csv'");
        Assert.That((table.Columns.Length, table.Find("y")!.Number(0)), Is.EqualTo((3, 1.5)));
    }

    [TestCase("SELECT 1.5 AS patient")]
    [TestCase("SELECT 1e5 AS hospital")]
    [TestCase("SELECT * FROM 'long.csv'")]
    public void A_name_that_was_rounded_is_refused_with_the_way_to_read_it(string query)
    {
        _files.Write("long.csv", "patient,age\n9223372036854775808,1\n9223372036854775809,2\n");
        var fault = FaultOf(query);
        Assert.That(
            (fault.Number, fault.Fix.Contains("'VARCHAR'")), Is.EqualTo((AnalysisFaults.ValueNotAllowed, true)));
    }

    [TestCase("SELECT DATE '1950-02-03' AS born")]
    [TestCase("SELECT TIMESTAMP '1950-02-03 10:00:00' AS born")]
    public void Dates_are_refused_only_if_a_job_needs_them_or_the_node_has_a_ledger(string query)
    {
        Assert.That(
            TableRules.FindMissing(["born"], _files.Read(query))?.Fix, Does.Contain("date_diff('day', \"born\""));
        Assert.That(() => PatientFiles.Read(_files.Query(query) with { KeepsPatientsApart = true }),
            Throws.TypeOf<FaultException>().With.Message.Contains("is a date rather than"));
    }

    [TestCase("SELECT [1, 2] AS list", "EXCLUDE (\"list\")")]
    [TestCase("SELECT {'a': 1} AS record", "EXCLUDE (\"record\")")]
    [TestCase("SELECT 'a'::BLOB AS photo", "EXCLUDE (\"photo\")")]
    public void A_value_that_is_no_number_and_no_word_is_refused_with_advice(string query, string advice)
    {
        var fault = FaultOf(query);
        Assert.That(fault.Number, Is.EqualTo(AnalysisFaults.ValueNotAllowed));
        Assert.That(fault.Fix, Does.Contain(advice));
    }

    [TestCase("SELECT 1 AS age, 2 AS age")]
    [TestCase("SELECT 1 AS age, 2 AS \"AGE\"")]
    public void Two_columns_of_one_name_are_refused(string query) =>
        Assert.That(FaultOf(query).Number, Is.EqualTo(InputFaults.DuplicateName));

    [Test]
    public void A_JSON_file_with_the_names_of_patients_as_keys_puts_no_name_into_the_log()
    {
        using var files = new PatientFiles();
        files.Write("p.json", """{"Anna Berg": {"age": 70}, "Carl Dorn": {"age": 50}}""");
        var source = files.Query("SELECT * FROM 'p.json'");
        string Refusal(bool mayQuote) =>
            $"{Assert.Throws<FaultException>(() => PatientFiles.Read(source with { MayQuote = mayQuote }))!.Faults[0]}";
        Assert.That(Refusal(mayQuote: true), Does.Contain("Anna Berg"));
        Assert.That(Refusal(mayQuote: false), Does.Contain("lists, records").And.Not.Contain("Berg"));
    }

    [Test]
    public void Every_kind_of_number_is_read()
    {
        var table = _files.Read("""
            SELECT 1::TINYINT AS a, 2::UBIGINT AS b, 3::HUGEINT AS c, 4.25::DECIMAL(9, 2) AS d, 0.1::FLOAT AS e, 0.1 AS f,
              true AS g, NULL AS h, 'nan'::DOUBLE AS i
            """);
        Assert.That(table.Columns.Select(column => column.Number(0)),
            Is.EqualTo(new[] { 1, 2, 3, 4.25, 0.1, 0.1, 1, double.NaN, double.NaN }));
        Assert.That(table.Columns.Select(column => column.IsText), Is.All.False);
    }

    [Test]
    public void Each_row_of_a_large_table_keeps_its_own_numbers()
    {
        var table = _files.Read("""
            SELECT range::VARCHAR AS id, if(range % 5 = 0, NULL, range) AS whole, if(range % 7 = 0, NULL, range / 4) AS part,
              range % 2 = 0 AS even
            FROM range(200000) WHERE range % 3 > 0
            """);
        var (id, whole, part, even) = (table.Columns[0], table.Columns[1], table.Columns[2], table.Columns[3]);
        var wrong = Enumerable.Range(0, table.Rows).Where(row => id.Number(row) is var k
            && !(whole.Number(row).Equals(k % 5 == 0 ? double.NaN : k)
                && part.Number(row).Equals(k % 7 == 0 ? double.NaN : k / 4)
                && even.Number(row) == (k % 2 == 0 ? 1 : 0)));
        Assert.That((table.Rows, wrong.Count()), Is.EqualTo((133_333, 0)));
    }

    [Test]
    public void Words_are_trimmed_and_their_Unicode_is_normalised()
    {
        var table = _files.Read("SELECT unnest([' Müller', 'Mu\u0308ller ', '  ', NULL]) AS name");
        var name = table.Columns.Single();
        Assert.That(Enumerable.Range(0, 4).Select(name.Text), Is.EqualTo(new[] { "Müller", "Müller", null, null }));
        Assert.That(name.DistinctValues, Has.Length.EqualTo(1));
    }

    [TestCase("1.5", 1.5)]
    [TestCase("1,5", 1.5)]
    [TestCase("-0,25", -0.25)]
    [TestCase("1,234", double.NaN)]
    [TestCase("0,125", 0.125)]
    [TestCase("1.234,5", 1234.5)]
    [TestCase("<5", double.NaN)]
    [TestCase("Infinity", double.NaN)]
    public void A_word_spells_a_number_only_if_it_has_one_meaning(string word, double number) =>
        Assert.That(Column.ParseNumber(word), Is.EqualTo(number));

    [TestCase("2,125", 2.125, new[] { "2,5", "0,75" })]
    [TestCase("9,420", double.NaN, new string[0])]
    public void Commas_mean_the_same_in_all_words_of_a_column(string word, double number, string[] others)
    {
        var thousands = Enumerable.Range(0, others.Length == 0 ? 30 : 0).Select(i => $"{i + 1},{100 + i}");
        var column = MadeUpColumns.Words("x", [word, .. others, .. thousands]);
        Assert.That((column.Number(0), column.IsCategorical), Is.EqualTo((number, false)));
    }

    [TestCase("950,\"1,194\",870", double.NaN, "")]
    [TestCase("7.1,\"7,411\",7.2", double.NaN, "")]
    [TestCase("\"7,2\",\"7,411\",\"7,3\"", 7.411, "")]
    [TestCase("\"7,211\",\"7,411\",\"7,311\"", double.NaN, "\"37,9\"")]
    public void Only_a_decimal_comma_in_its_column_tells_what_a_comma_before_three_digits_means(
        string numbers, double second, string other)
    {
        _files.Write("commas.csv", "x,other\n" + string.Concat(Regex.Matches(numbers, "\"[^\"]*\"|[^,]+")
            .Select(number => $"{number.Value},{(other.Length > 0 ? other : "a")}\n")));
        Assert.That(_files.Read("SELECT * FROM read_csv('commas.csv', all_varchar = true)").Columns[0].Number(1),
            Is.EqualTo(second));
    }

    private Fault FaultOf(string query) => Assert.Throws<FaultException>(() => _files.Read(query))!.Faults.Single();
}
