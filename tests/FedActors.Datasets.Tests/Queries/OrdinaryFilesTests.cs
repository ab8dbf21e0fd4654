using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Datasets.Tests.Queries;

/// <summary>A file is refused only if it has two readings, and one row never changes the reading of another.</summary>
[Category("Slow")]
public sealed class OrdinaryFilesTests
{
    private PatientFiles _files = null!;

    [SetUp]
    public void MakeFiles() => _files = new PatientFiles();

    [TearDown]
    public void RemoveFiles() => _files.Dispose();

    [TestCase("31.01.2024", "02.03.2024")]
    [TestCase("1/31/2024", "3/2/2024")]
    [TestCase("2024/01/31", "2024/3/2")]
    [TestCase("31 Jan 2024", "2 March 2024")]
    [TestCase("31JAN2024:10:30:00", "02MAR2024:00:00:00")]
    [TestCase("January 31, 2024", "Mar 2, 2024")]
    [TestCase("1/31/2024 9:05 PM", "3/2/2024 11:00 AM")]
    [TestCase("31-01-2024", "2024-03-02")]
    public void Dates_with_one_reading_need_no_format(string first, string second)
    {
        foreach (var file in (string[])["t.csv", "t.ndjson", "t.parquet"])
        {
            _files.Export(file, $"SELECT 1 AS id, unnest(['{first}', '{second}', 'NA']) AS seen");
            Assert.That(List($"SELECT month(seen) * 100 + day(seen) FROM '{file}'"),
                Is.EqualTo(new[] { "131", "302", null }), file);
        }
    }

    [TestCase("02/01/2024")]
    [TestCase("01/13/2024")]
    public void One_file_does_not_prove_the_order_of_another(string other)
    {
        _files.Write("a.csv", "id,seen\n1,31/01/2024\n");
        _files.Write("b.csv", $"id,seen\n2,{other}\n");
        Assert.That(RefusalOf("SELECT month(seen) FROM '*.csv'"), Does.Contain("order of day and month"));
    }

    [TestCase("NA|7|12", "|14|24")]
    [TestCase("n/a|7,5|1,250", "|15|2.5")]
    [TestCase(".|-|7.5", "||15")]
    [TestCase("1,234.5|1,000|NULL", "2469|2000|")]
    [TestCase("1.234,5|−7|1\u00A0000,5", "2469|-14|2001")]
    [TestCase(" 7 |1e2|NaN", "14|200|")]
    public void The_query_gets_numbers_however_they_are_written(string cells, string doubled)
    {
        _files.Write("t.csv", "id;x\n" + string.Concat(cells.Split('|').Select((cell, id) => $"{id};{cell}\n")));
        Assert.That(string.Join('|', List("SELECT x * 2 FROM 't.csv'")), Is.EqualTo(doubled));
    }

    [TestCase("1.250", "7,5")]
    [TestCase("1.250", "1.234,5")]
    [TestCase("01/02/2024", "13/02/2024\n3;02/13/2024")]
    public void One_row_causes_a_refusal_rather_than_another_reading(string usual, string odd)
    {
        _files.Write("t.csv", $"id;x\n1;{usual}\n2;{odd}\n");
        Assert.That(RefusalOf("SELECT x FROM 't.csv'"), Does.Contain("'x' has"));
    }

    [Test]
    public void A_word_among_numbers_leaves_the_markers_of_other_rows_missing()
    {
        _files.Write("t.csv", "id,x\n1,clotted\n2,NA\n3,7\n");
        Assert.That(List("SELECT x IS NULL FROM 't.csv'"), Is.EqualTo(new[] { "0", "1", "0" }));
    }

    [Test]
    public void Codes_that_look_like_dates_keep_their_spelling_as_text()
    {
        _files.Write("t.csv", "id,x\n1,10-11-12\n");
        Assert.That(RefusalOf("SELECT x FROM 't.csv'"), Does.Contain("::text"));
        Assert.That(List("SELECT x::text FROM 't.csv'"), Is.EqualTo(new[] { "10-11-12" }));
    }

    [TestCase("nullif(x, 'NA')::DOUBLE")]
    [TestCase("TRY_CAST(replace(x, ',', '.') AS DOUBLE)")]
    [TestCase("CASE WHEN x = 'NA' THEN NULL ELSE x::DOUBLE END")]
    public void A_query_that_handles_markers_itself_gets_them(string value)
    {
        _files.Write("t.csv", "id,x\n1,NA\n2,7.5\n");
        Assert.That(List($"SELECT {value} FROM 't.csv'"), Is.EqualTo(new[] { null, "7.5" }));
    }

    [Test]
    public void A_condition_finds_a_word_in_any_letter_case_but_tells_genotypes_apart(
        [Values("t.csv", "t.ndjson", "t.parquet")] string file)
    {
        _files.Export(file, "SELECT unnest(['Withdrawn', 'withdrawn', 'given', 'given']) AS consent, "
            + "unnest(['Aa', 'Aa', 'AA', 'Aa']) AS gene");
        Assert.That(
            List($"SELECT gene = 'Aa' FROM '{file}' WHERE consent <> 'withdrawn'"), Is.EqualTo(new[] { "0", "1" }));
    }

    [TestCase("male|MALE|NA", "female|male", "male|male|")]
    [TestCase("c|C|c", "C|c", "c|C|c")]
    [TestCase("1|NA|2", "1|2|NA", "1|NA|2")]
    public void A_category_takes_any_letter_case_and_marker_unless_it_declares_them(
        string cells, string values, string expected)
    {
        _files.Write("t.csv", "id,x\n" + string.Concat(cells.Split('|').Select((cell, id) => $"{id},{cell}\n")));
        var category = new DeclaredColumn("x", ColumnType.Category) { Values = [.. values.Split('|')] };

        var column = DatasetRows.Read(_files.Query("FROM 't.csv'"), new DataDictionary([category])).Table.Find("x")!;

        Assert.That(string.Join('|', Enumerable.Range(0, 3).Select(column.Text)), Is.EqualTo(expected));
    }

    [Test]
    public void Compression_skips_no_check([Values("t.csv", "t.csv.gz", "t.csv.zst")] string file)
    {
        void Write(string note, string last) => _files.Export(file, $"""
            SELECT CASE range WHEN 0 THEN 'id,age,note' WHEN 301 THEN '{last}'
                ELSE 'P' || range || ',50,'
                    || CASE range WHEN 100 THEN {note} WHEN 200 THEN 'short"' ELSE 'none' END END
            FROM range(302)
            """, "(HEADER false, QUOTE '', DELIMITER '~')");

        Write("'tall'", "P301,50,none");
        Assert.That(_files.Read($"FROM '{file}'").Rows, Is.EqualTo(301));
        Write("'\"tall'", "P301,50,none");
        Assert.That(RefusalOf($"FROM '{file}'"), Does.Contain("In row 100").And.Contain("stray quotes"));
        Write("'tall'", "Total,15000,");
        Assert.That(RefusalOf($"FROM '{file}'"), Does.Contain("looks like a total"));
    }

    [Test]
    public void Line_ends_that_change_late_in_a_large_file_lose_no_row()
    {
        const int Rows = 120_000;
        var note = new string('x', 70);
        var lines = Enumerable.Range(0, Rows)
            .Select(row => $"{row},{note}{(row > 100_000 && row % 2 == 0 ? "\n" : "\r\n")}");
        _files.Write("t.csv", $"id,note\r\n{string.Concat(lines)}");
        Assert.That(List("SELECT count(DISTINCT id) FROM 't.csv'"), Is.EqualTo(new[] { $"{Rows}" }));
    }

    [TestCase("id,note\r\n1,a\n2,b\r3,c\r\n")]
    [TestCase("id,note\n1,\"a\"\r\n\r\n2,\"b\"\n3,\"c\"\r\n")]
    [TestCase("id,note\r\n1,\"a\"\n2,\"b\"\r\n3,c")]
    [TestCase("Ward 3\r\n\r\nid,note\n1,a\n2,b\n3,c\n")]
    [TestCase("Ward 3\n\nid,note\r\n1,a\r\n2,b\r\n3,c\r\n")]
    public void Mixed_line_ends_give_all_rows(string text)
    {
        _files.Write("t.csv", text);
        Assert.That(List("SELECT id || note FROM 't.csv'"), Is.EqualTo(new[] { "1a", "2b", "3c" }));
        _files.Write("t.csv", text.Replace("2,", "2,surplus,"));
        Assert.That(RefusalOf("FROM 't.csv'"), Does.Contain("has 3 cells"));
    }

    [TestCase("1,fell, hurt,", "", "Row 2 of t.csv has 4 cells")]
    [TestCase("1,\"fell,7", ", null_padding = true", "In line 3 of t.csv")]
    [TestCase("1,\"fell,7", ", ignore_errors = true", "In line 3 of t.csv")]
    public void No_option_and_no_empty_cell_hides_a_broken_row(string row, string options, string refusal)
    {
        _files.Write("t.csv", $"id,note,x\n0,well,5\n{row}\n2,well,6\n");
        Assert.That(RefusalOf($"FROM read_csv('t.csv'{options})"), Does.Contain(refusal));
    }

    [Test]
    public void A_file_with_only_a_header_is_named_in_any_query([Values("*", "month(seen)")] string value)
    {
        _files.Write("t.csv", "id,seen\n");
        Assert.That(RefusalOf($"SELECT {value} FROM 't.csv'"), Does.Contain("a header but no patients"));
    }

    [Test]
    public void A_workbook_with_several_sheets_needs_the_name_of_one()
    {
        _files.WriteWorkbook("t.xlsx", ("Notes", "Exported today"), ("Empty", ""), ("Ward", "id,seen\n7,2024-01-31"));

        Assert.That(RefusalOf("FROM 't.xlsx'"), Does.Contain("Notes, Ward").And.Contain("sheet = 'NAME'"));
        Assert.That(RefusalOf("FROM read_xlsx('t.xlsx', sheet = 'Wart')"), Does.Contain("no sheet 'Wart'"));
        Assert.That(List("SELECT id + day(seen) FROM read_xlsx('t.xlsx', sheet = 'Ward')"), Is.EqualTo(new[] { "38" }));
    }

    [Test]
    public void A_folder_stands_for_its_tables([Values("cohort.parquet", "cohort", "cohort/")] string folder)
    {
        _files.Export($"{folder}/site=a/part-0.snappy.parquet", "SELECT 51 AS age");
        _files.Export($"{folder}/site=b/part-1.snappy.parquet", "SELECT 62 AS age");
        _files.Write($"{folder}/_SUCCESS", "");
        _files.Write($"{folder}/site=a/.part-0.snappy.parquet.crc", "sum");

        Assert.That(List($"SELECT cohort.site || age FROM '{folder}'"), Is.EqualTo(new[] { "a51", "b62" }));
        Assert.That(_files.Read($"FROM read_parquet('{folder}')").Rows, Is.EqualTo(2));
    }

    private string?[] List(string query)
    {
        var table = _files.Read(query);
        return [.. Enumerable.Range(0, table.Rows).Select(table.Columns[0].Text)];
    }

    private string RefusalOf(string query) => $"{Assert.Throws<FaultException>(() => _files.Read(query))!.Faults[0]}";
}
