using System.Collections.Immutable;
using System.IO.Compression;
using System.Text;
using DuckDB.NET.Data;
using FedActors.Datasets.Faults;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Tests.Queries;

/// <summary>A query reads the files that it names, in any form, and nothing else.</summary>
[Category("Slow")]
public sealed class QueryFilesTests
{
    private const string Latin = "encoding = 'latin-1'", Quotes = "quote = '\"'", Backslash = @"escape = '\'";
    private const string RowNames = "skip = 1, header = false, names = ['row', 'age', 'sex', 'ward', 'died']";

    private PatientFiles _files = null!;

    [SetUp]
    public void MakeFiles()
    {
        _files = new PatientFiles();
        _files.Write("p.csv", "name,age\nAnn,51\nBob,62\n");
    }

    [TearDown]
    public void RemoveFiles() => _files.Dispose();

    [TestCase(",")]
    [TestCase(";")]
    [TestCase("\t")]
    public void A_file_larger_than_the_buffers_keeps_all_rows_in_order(string mark)
    {
        const int Rows = 100_000;
        _files.Write("long.csv", $"line{mark}note\n"
            + string.Concat(Enumerable.Range(0, Rows).Select(row => $"{row}{mark}{new string('x', 90)}\n")));
        var lines = _files.Read("SELECT long.line FROM 'long.csv'").Columns[0];
        Assert.That(Enumerable.Range(0, Rows).Count(row => lines.Number(row) == row), Is.EqualTo(Rows));
    }

    [TestCase("\"a\"", "a")]
    [TestCase("\"b, c\"", "b, c")]
    [TestCase("\"b \"\"c\"\"\"", "b \"c\"")]
    [TestCase("\"b\nc\"", "b\nc")]
    [TestCase("\"Big\" Joe", "\"Big\" Joe", "quote = ''")]
    public void A_first_quote_late_in_a_file_changes_no_word_and_loses_no_row(
        string cell, string word, string? option = null)
    {
        const int Rows = 30_010, Late = 30_000;
        _files.Write("late.csv", "line,ward\n"
            + string.Concat(Enumerable.Range(0, Rows).Select(row => $"{row},{(row == Late ? cell : "a")}\n")));
        var asText = $"FROM read_csv('late.csv', all_varchar = true, {option ?? "header = true"})";
        foreach (var query in (string[])[$"FROM {Declare("late.csv", option)}", asText])
        {
            var table = _files.Read(query);
            Assert.That((table.Rows, table.Columns[1].Text(Late)), Is.EqualTo((Rows, word)), query);
        }
    }

    [TestCase("crp;ph", ";")]
    [TestCase("\"crp\";\"ph\"", ";")]
    [TestCase("crp\tph", "\t")]
    public void Decimal_commas_in_every_cell_do_not_become_the_marks_between_cells(string header, string mark)
    {
        _files.Write(
            "labs.csv", $"{header}\n" + string.Concat(Enumerable.Range(1, 40).Select(row => $"{row},5{mark}7,4\n")));
        Assert.That(_files.Read("FROM 'labs.csv'").Columns.Select(column => (column.Name, column.Number(0))),
            Is.EqualTo(new[] { ("crp", 1.5), ("ph", 7.4) }));
    }

    [Test]
    public void The_advice_for_an_ambiguous_column_works_for_a_file_that_needs_options()
    {
        _files.Write("latin.csv", Encoding.Latin1.GetBytes("name,age\nMüller,51\n"));
        SaveAsUtf8("latin.csv");
        Assert.That(() => _files.Read("SELECT age FROM 'p.csv', 'latin.csv'"),
            Throws.TypeOf<FaultException>().With.Message.Contain("\"latin.age\""));
        Assert.That(
            _files.Read("SELECT latin.age FROM 'p.csv', 'latin.csv' FETCH FIRST 5 ROWS ONLY").Rows, Is.EqualTo(2));
    }

    [Test]
    public void An_apostrophe_at_the_start_of_a_name_swallows_no_patient()
    {
        WriteNotes((30, "'s-Hertogenbosch"), (70, "Forli'"));
        Assert.That(_files.Read("FROM 'notes.csv'").Rows, Is.EqualTo(100));
    }

    [TestCase(30, "\"", 70, "\"")]
    [TestCase(0, "\"fell", 70, "scar 2\"")]
    [TestCase(30, "\"fell", 31, "scar 2\"")]
    [TestCase(30, "\"fell\n", 70, "scar 2\"")]
    [TestCase(30, "\"fell", 70, "none")]
    public void A_stray_quote_is_refused_and_the_advice_reads_all_patients(int row, string note, int later, string end)
    {
        WriteNotes((row, note), (later, end));
        Assert.That(FaultOf("FROM 'notes.csv'").What, Does.Match($"^In (line {row + 2}|row {row + 1}) of notes.csv"));
        Assert.That(_files.Read("FROM read_csv('notes.csv', quote = '')").Rows, Is.EqualTo(100));
    }

    [TestCase("\"fell, hurt\nher arm, leg, head\"", "fell, hurt\nher arm, leg, head")]
    [TestCase("\"fell\nand cried, sat, slept\"", "fell\nand cried, sat, slept", Quotes)]
    [TestCase("\"a \"\"scar\"\", old\"", "a \"scar\", old")]
    [TestCase("5'10\"", "5'10\"")]
    [TestCase("'fell, hurt'", "fell, hurt", "quote = ''''")]
    [TestCase("'fell'", "'fell'")]
    public void A_note_in_proper_quotes_is_one_cell(string written, string read, string? option = null)
    {
        WriteNotes((30, written));
        var table = _files.Read($"FROM {Declare("notes.csv", option)}");
        Assert.That((table.Rows, table.Find("note")!.Text(30)), Is.EqualTo((100, read)));
    }

    [TestCase("\"fell", "In line 32 of notes.csv, a cell begins with")]
    [TestCase("fell, hurt", "Line 32 of notes.csv has 4 cells, but the table has 3.")]
    [TestCase("fell\n7,50", "Line 33 of notes.csv has 2 cells")]
    public void A_faulty_line_among_quoted_cells_is_refused_with_its_number(string note, string refusal)
    {
        WriteNotes((10, "\"old, frail\""), (30, note), (70, "\"well\""));
        Assert.That(Assert.Throws<FaultException>(() => _files.Read("FROM 'notes.csv'"))!.Faults[0].What,
            Does.StartWith(refusal));
    }

    [Test]
    public void A_backslash_before_a_quote_hides_no_faulty_line(
        [Values("\"a \\\"scar\\\", old\"", "\"C:\\\"")] string valid, [Values("\"fell", "fell, hurt")] string faulty)
    {
        WriteNotes((10, valid), (70, "\"well\""));
        var query = $"FROM {Declare("notes.csv", valid.Contains("scar") ? Backslash : null)}";
        Assert.That(_files.Read(query).Rows, Is.EqualTo(100));
        WriteNotes((10, valid), (30, faulty), (70, "\"well\""));
        Assert.That(FaultOf(query).What, Does.Contain("ine 32 of notes.csv"));
    }

    [Test]
    public void A_backslash_before_a_quote_lets_no_apostrophe_swallow_patients()
    {
        WriteNotes((10, "\"a \\\"scar\\\", old\""), (30, "'s-Hertogenbosch"), (70, "Forli'"));
        var table = _files.Read($"FROM {Declare("notes.csv", Backslash)}");
        Assert.That((table.Rows, table.Find("note")!.Text(10)), Is.EqualTo((100, "a \"scar\", old")));
    }

    [Test]
    public void A_faulty_line_near_the_header_is_refused_with_its_number([Values(0, 1, 15)] int row)
    {
        WriteNotes((row, "fell, hurt"));
        Assert.That(FaultOf("FROM 'notes.csv'").What, Does.StartWith($"Line {row + 2} of notes.csv has 4 cells"));
    }

    [TestCase(';', "{0},090", double.NaN)]
    [TestCase('\t', "{0},090", double.NaN)]
    [TestCase(';', "{0}'090", 3090)]
    [TestCase(';', "{0}\u202F090,125", 3090.125)]
    public void The_mark_between_cells_does_not_tell_what_a_comma_before_three_digits_means(
        char mark, string form, double third)
    {
        _files.Write("crp.csv", $"id{mark}crp\n"
            + string.Concat(Enumerable.Range(1, 40).Select(i => $"{i}{mark}{form.Replace("{0}", $"{i}")}\n")));
        var column = _files.Read("SELECT *, id / 4 AS quarter FROM 'crp.csv'").Find("crp")!;
        Assert.That((column.IsCategorical, column.Number(2)), Is.EqualTo((false, third)));
    }

    [TestCase("p (1).csv")]
    [TestCase("p - Kopie.csv")]
    public void A_copy_of_a_file_is_refused_but_another_file_with_such_a_name_is_read(string name)
    {
        _files.Write(name, "name,age\nAnn,51\nBob,62\n");
        Assert.That(FaultOf("FROM '*.csv'").What, Does.Contain("is a copy of p.csv"));
        _files.Write(name, "name,age\nEve,51\nBob,62\n");
        Assert.That(_files.Read("FROM '*.csv'").Rows, Is.EqualTo(4));
    }

    [Test]
    public void A_file_without_patients_is_named()
    {
        _files.Write("q.csv", "name,age\n");
        Assert.That(_files.Read("FROM '*.csv'").Notes, Has.One.Contain("no patients: q.csv"));
    }

    [Test]
    public void A_file_in_another_encoding_is_named([Values("Èâàí", "Ma³gorzata", "íåò", "Größer")] string name)
    {
        _files.Write("q.csv", Encoding.Latin1.GetBytes($"name,age\n{name},51\n"));
        Assert.That($"{FaultOf("FROM '*.csv'")}", Does.Contain("q.csv is not in UTF-8"));
        Assert.That(_files.Read($"FROM {Declare("*.csv", Latin)}").Columns[0].Text(2), Is.EqualTo(name));
    }

    [Test]
    public void Comments_among_the_patients_must_be_declared()
    {
        _files.Write("t.csv", "# Registry\nid,age\n1,50\n# moved\n2,60\n");
        Assert.That(SumOf($"FROM {Declare("t.csv", "comment = '#'")}"), Is.EqualTo(110));
    }

    [TestCase("Registry\nid;age\n1;50\n2;60\n")]
    [TestCase("\nid,age\n1,50\n2,60\n")]
    [TestCase("id;nr,age\n1,50\n2,60\n")]
    [TestCase("id,age,\n1,50,\n2,60,\n")]
    [TestCase("id,age,\n1,50\n2,60\n")]
    [TestCase("id,age\n1,50,\n2,60,\n")]
    [TestCase("Sepsis registry,,,\nprinted today,,,\n\nage,sex,ward,died\n50,F,a,1\n60,F,a,1\n")]
    [TestCase("Patient,,Stay,Outcome\nage,sex,ward,died\n50,F,a,1\n60,F,a,1\n")]
    [TestCase("Exported,2024-01-31\nPatients,2\nid,age,sex\n1,50,F\n2,60,M\n")]
    [TestCase("id,age\n#1,50\n2,60\n\n")]
    [TestCase("id|age\r1|50\r2|60")]
    [TestCase("\uFEFF\"\",\"age\"\r\n\"1\",50\r\n\r\n\"2\",60\r\n")]
    public void An_ordinary_file_needs_no_option(string text)
    {
        _files.Write("t.csv", text);
        Assert.That(SumOf("FROM 't.csv'"), Is.EqualTo(110));
    }

    [Test]
    public void A_name_that_two_columns_have_is_mentioned()
    {
        _files.Write("q.csv", "crp,age,CRP\n1,51,2\n");
        var table = _files.Read("FROM 'q.csv'");
        Assert.That(table.Notes, Has.One.Contain("the second one 'CRP_1'"));
        Assert.That(table.Find("CRP_1")!.Number(0), Is.EqualTo(2));
    }

    [TestCase("FROM 'a.csv' JOIN 'b.csv' USING (name)")]
    [TestCase("FROM 'a*.csv' NATURAL JOIN 'b*.csv'")]
    [TestCase("FROM 'a.csv' JOIN 'x/a.csv' USING (name)")]
    [TestCase("SELECT unnest(a), 1 AS crp FROM 'a.csv'")]
    [TestCase("WITH a AS (SELECT 'Jörg' AS name, 2 AS crp) FROM 'a.csv' JOIN a USING (name)")]
    [TestCase("SELECT b.name, b.age, a.crp FROM '*/a.csv' JOIN 'a.csv' b ON a.name = b.name")]
    [TestCase("SELECT a.name, age, 1 AS crp FROM 'a.csv' OFFSET 0")]
    public void Files_that_need_options_keep_their_names_in_the_query(string query)
    {
        _files.Write("a.csv", Encoding.Latin1.GetBytes("name,age\nJörg,51\n"));
        _files.Write("b.csv", Encoding.Latin1.GetBytes("name,crp\nJörg,2\n"));
        _files.Write("x/a.csv", Encoding.Latin1.GetBytes("name,crp\nJörg,2\n"));
        Array.ForEach(["a.csv", "b.csv", "x/a.csv"], SaveAsUtf8);
        Assert.That(
            _files.Read(query).Columns.Select(column => column.Name), Is.EqualTo(new[] { "name", "age", "crp" }));
    }

    [Test]
    public void A_file_in_UTF_16_without_a_byte_order_mark_is_named()
    {
        _files.Write("p.csv", Encoding.Unicode.GetBytes("name,age\nAnn,51\n"));
        Assert.That(FaultOf("FROM 'p.csv'").What, Does.Contain("not in UTF-8"));
    }

    [TestCase("9,1", "187,9", "decimal_separator = ','")]
    [TestCase("NA", "187.9", "nullstr = 'NA'")]
    public void The_largest_of_numbers_with_commas_or_markers_is_right(string low, string high, string option)
    {
        _files.Write("l.csv", $"id;crp\n1;{low}\n1;{high}\n1;12\n1;13\n");
        Assert.That(_files.Read("SELECT max(crp) AS peak FROM 'l.csv'").Columns[0].Number(0), Is.EqualTo(187.9));
        Assert.That(_files.Read($"SELECT max(crp) AS peak FROM read_csv('l.csv', {option})").Columns[0].Number(0),
            Is.EqualTo(187.9));
        Assert.That(_files.Read("""
            SELECT max(crp) AS peak FROM (SELECT * REPLACE (TRY_CAST(replace(crp, ',', '.') AS DOUBLE) AS crp) FROM 'l.csv')
            """).Columns[0].Number(0), Is.EqualTo(187.9));
        Assert.That(_files.Read("SELECT row_number() OVER (ORDER BY crp) AS n FROM 'l.csv'").Rows, Is.EqualTo(4));
        Assert.That(_files.Read("SELECT max(name) AS last FROM 'p.csv'").Columns[0].Text(0), Is.EqualTo("Bob"));
    }

    [TestCase("0Bob")]
    [TestCase("bob")]
    public void A_join_that_would_lose_a_patient_by_a_spelling_is_refused(string bob)
    {
        _files.Write("l.csv", $"name,crp\nAnn,1\n{bob},2\nEve,3\n");
        Assert.That(FaultOf("FROM 'p.csv' JOIN 'l.csv' USING (name)").What, Does.Contain("would lose their rows"));
        Assert.That(
            FaultOf("SELECT age::text, true FROM 'p.csv' JOIN 'l.csv' USING (name)").What, Does.Contain("would lose"));
        Assert.That(
            _files.Read("SELECT age, crp FROM 'p.csv' p JOIN 'l.csv' l ON lower(p.name) = lower(ltrim(l.name, '0'))")
                .Rows,
            Is.EqualTo(2));
        Assert.That(_files.Read("FROM 'p.csv' JOIN read_csv('l.csv', types = {'name': 'VARCHAR'}) USING (name)").Rows,
            Is.EqualTo(1));
    }

    private void WriteNotes(params (int Row, string Note)[] notes) => _files.Write("notes.csv", "id,age,note\n"
        + string.Concat(Enumerable.Range(0, 100).Select(row =>
            $"{row},{40 + row % 30},{notes.FirstOrDefault(one => one.Row == row).Note ?? "none"}\n")));

    [TestCase("sites/*/2024/a.csv", 2)]
    [TestCase("sites/b?rlin/*/*.csv", 2)]
    [TestCase("sites/?????/20??/?.csv", 1)]
    [TestCase("sites/**/*.csv", 3)]
    [TestCase("sites/**.csv", 3)]
    [TestCase("**/2023/*.csv", 1)]
    public void A_pattern_may_stand_in_the_names_of_folders_too(string pattern, int rows)
    {
        foreach (var folder in (string[])["berlin/2023", "berlin/2024", "paris/2024"])
            _files.Write($"sites/{folder}/a.csv", "name,age\nAnn,51\n");
        _files.Write("sites/berlin/2023/._a.csv", "\0Mac OS X");

        Assert.That(_files.Read($"FROM '{pattern}'").Rows, Is.EqualTo(rows));
    }

    private static IEnumerable<TestCaseData> Forms()
    {
        const string Rows = "name,age\nMüller,51.5\nÅke,62\n";
        yield return Form("comma.csv", Encoding.UTF8.GetBytes(Rows));
        yield return Form("windows.csv", Encoding.UTF8.GetBytes("\uFEFF" + Rows.ReplaceLineEndings("\r\n")));
        yield return Form("tabs.tsv", Encoding.UTF8.GetBytes(Rows.Replace(',', '\t')));
        yield return Form("tabs.csv", Encoding.UTF8.GetBytes(Rows.Replace(',', '\t')));
        yield return Form("semicolon.csv", Encoding.UTF8.GetBytes(Rows.Replace(',', ';').Replace('.', ',')));
        yield return Form("latin.csv", Encoding.Latin1.GetBytes(Rows), Latin);
        yield return Form("wide.csv", [.. Encoding.Unicode.GetPreamble(), .. Encoding.Unicode.GetBytes(Rows)],
            "encoding = 'utf-16'");
        yield return Form("no ending DuckDB knows.data", Encoding.Latin1.GetBytes(Rows), Latin);
        yield return Form("packed.csv.gz", Packed(Encoding.UTF8.GetBytes(Rows)));
        yield return Form("packed latin.csv.gz", Packed(Encoding.Latin1.GetBytes(Rows)), Latin);
        yield return Form("lines.ndjson",
            Encoding.UTF8.GetBytes("{\"name\":\"Müller\",\"age\":51.5}\n{\"name\":\"Åke\",\"age\":62}\n"));

        static TestCaseData Form(string name, byte[] content, string? option = null) =>
            new TestCaseData(name, content, option).SetArgDisplayNames(name);
    }

    [TestCaseSource(nameof(Forms))]
    public void A_table_is_read_in_any_declared_form(string name, byte[] content, string? option)
    {
        _files.Write(name, content);
        AssertIsTheTable(_files.Read($"SELECT * FROM {Declare(name, option)}"));
    }

    [Test]
    public void Files_can_have_their_columns_in_different_orders()
    {
        _files.Write("h1.csv", "age,crp\n51,1.5\n");
        _files.Write("h2.csv", "crp;\"AGE\"\n2.5;62\n");
        var table = _files.Read("SELECT * FROM 'h?.csv' ORDER BY age");
        var crp = table.Find("crp")!;
        Assert.That((crp.IsText, crp.Number(0), crp.Number(1)), Is.EqualTo((false, 1.5, 2.5)));
    }

    [Test]
    public void A_table_in_Parquet_is_read()
    {
        using (var database = new DuckDBConnection("DataSource=:memory:"))
        {
            database.Open();
            using var copy = database.CreateCommand();
            copy.CommandText = "COPY (SELECT 'Müller' AS name, 51.5 AS age UNION ALL SELECT 'Åke', 62 ORDER BY age) "
                + $"TO '{_files.Folder}/p.parquet'";
            copy.ExecuteNonQuery();
        }
        AssertIsTheTable(_files.Read("FROM 'p.parquet'"));
    }

    private static void AssertIsTheTable(Table table)
    {
        Column name = table.Find("name")!, age = table.Find("age")!;
        Assert.That((table.Rows, name.Text(0), name.Text(1), age.Number(0), age.Number(1)),
            Is.EqualTo((2, "Müller", "Åke", 51.5, 62.0)));
    }

    [Test]
    public void The_files_of_a_pattern_are_one_table()
    {
        _files.Write("wards/a.csv", "age\n1\n");
        _files.Write("wards/b.csv", "age\n2\n");
        _files.Write("wards/old/c.csv", "age\n4\n");
        Assert.That(SumOf("SELECT age FROM 'wards/*.csv'"), Is.EqualTo(3));
        Assert.That(SumOf("SELECT age FROM 'wards/**/*.csv'"), Is.EqualTo(7));
        Assert.That(SumOf("SELECT age FROM read_csv(['wards/a.csv', 'wards/old/c.csv'])"), Is.EqualTo(5));
        Assert.That(SumOf("SELECT a.age + b.age AS age FROM 'wards/a.csv' AS a, 'wards/b.csv' b"), Is.EqualTo(3));
    }

    [Test]
    public void Files_with_special_letters_in_different_encodings_give_the_same_words()
    {
        _files.Write("wards/a.csv", Encoding.UTF8.GetBytes("name\nMüller\n"));
        _files.Write("wards/b.csv", Encoding.Latin1.GetBytes("name\nMüller\n"));
        var all = $"FROM {Declare("wards/*.csv", Latin)} WHERE name = 'Müller'";
        Assert.That($"{FaultOf(all)}", Does.Contain("a.csv has letters in UTF-8"));
        var table = _files.Read($"FROM 'wards/a.csv' UNION ALL BY NAME FROM read_csv('wards/b.csv', {Latin})");
        Assert.That((table.Rows, table.Columns[0].DistinctValues.Single()), Is.EqualTo((2, "Müller")));
        _files.Write("wards/a.csv", "name\nMiller\n");
        Assert.That(_files.Read(all).Rows, Is.EqualTo(1), "a.csv fits both");
    }

    [Test]
    public void An_export_of_Windows_must_be_saved_in_UTF_8([Values("w.csv", "w.csv.gz")] string name)
    {
        byte[] content = [.. "age,fee\n40"u8, 0x96, .. "49,5 "u8, 0x80, .. "\n"u8];
        _files.Write(name, name == "w.csv" ? content : Packed(content));
        Assert.That($"{FaultOf($"FROM '{name}'")}", Does.Contain("not in UTF-8").And.Contain("Save the file in UTF-8"));

        _files.Write("saved.csv", CodePagesEncodingProvider.Instance.GetEncoding(1252)!.GetString(content));
        var table = _files.Read("FROM 'saved.csv'");

        Assert.That((table.Columns[0].Text(0), table.Columns[1].Text(0)), Is.EqualTo(("40–49", "5 €")));
    }

    [TestCase("SELECT icd::text AS icd FROM 'icd.csv'")]
    [TestCase("SELECT * REPLACE (CAST(\"ICD\" AS VARCHAR) AS icd) FROM read_csv('icd.csv')")]
    [TestCase("SELECT icd::text AS icd FROM read_csv('icd.csv', header = true, nullstr = ['', ')'])")]
    [TestCase("SELECT code::text FROM read_csv('icd.csv', header = true, names = ['code', 'years'])")]
    [TestCase("SELECT t.icd::text AS types, age AS columns FROM 'icd.csv' t WHERE icd IS NOT NULL -- header")]
    [TestCase("SELECT icd::text FROM 'icd.csv' WHERE icd <> '250'")]
    [TestCase("SELECT icd::text FROM read_csv('icd.csv', types = {'age': 'INT'})")]
    [TestCase("WITH t AS (SELECT icd FROM 'icd.csv') SELECT icd::text FROM t")]
    [TestCase("SELECT icd.icd::text FROM 'icd.csv' WHERE icd.age < 1e999")]
    [TestCase("SELECT icd::text AS code, * EXCLUDE (icd) FROM 'icd.csv'")]
    public void Codes_that_are_equal_as_numbers_stay_different_as_text(string query)
    {
        _files.Write("icd.csv", "icd,age\n250.0,1\n250.00,2\n428.10,3\n");
        Assert.That(_files.Read(query).Columns[0].DistinctValues, Is.EqualTo(new[] { "250.0", "250.00", "428.10" }));
    }

    [TestCase("SELECT icd::text AS icd FROM 'icd.csv' WHERE 200 < icd")]
    [TestCase("SELECT code::text FROM (SELECT icd AS code FROM 'icd.csv')")]
    [TestCase("SELECT 'icd-' || icd FROM 'icd.csv'")]
    [TestCase("SELECT icd IN ('250.00') FROM 'icd.csv'")]
    [TestCase("SELECT a.age FROM 'icd.csv' a JOIN 'icd.csv' b USING (icd)")]
    [TestCase("SELECT a.age FROM 'icd.csv' a JOIN 'icd.csv' b ON a.icd = b.icd")]
    [TestCase("FROM 'icd.csv' a NATURAL JOIN 'icd.csv' b")]
    [TestCase("SELECT a.age FROM read_csv('icd.csv', all_varchar = true) a JOIN 'icd.csv' b USING (icd)")]
    [TestCase("FROM 'icd.csv' WHERE icd IN (SELECT icd FROM 'icd.csv')")]
    [TestCase("SELECT max(age) FROM 'icd.csv' GROUP BY icd")]
    [TestCase("SELECT icd, max(age) FROM 'icd.csv' GROUP BY ALL")]
    [TestCase("SELECT c::text FROM (SELECT * RENAME (icd AS c) FROM 'icd.csv')")]
    [TestCase("SELECT c::text FROM 'icd.csv' t(c, years)")]
    [TestCase("SELECT any_value(icd)::text FROM 'icd.csv' GROUP BY age")]
    [TestCase("SELECT coalesce(if(age > 0, icd, NULL), 0)::text FROM 'icd.csv'")]
    [TestCase("SELECT COLUMNS('ic.')::text FROM 'icd.csv'")]
    [TestCase("SELECT *, icd::text AS code FROM 'icd.csv'")]
    [TestCase("SELECT age, count(DISTINCT icd) FROM 'icd.csv' GROUP BY age")]
    [TestCase("SELECT nullif(icd, '250.00') FROM 'icd.csv'")]
    [TestCase("SELECT (lag(icd) OVER ())::text FROM 'icd.csv'")]
    [TestCase("SELECT #1::text FROM 'icd.csv'")]
    [TestCase("SELECT unnest([icd]::text[]) FROM 'icd.csv'")]
    [TestCase("FROM 'icd.csv' PIVOT (count(*) FOR icd IN ('250.0', '250.00') GROUP BY age)")]
    [TestCase("SELECT v::text FROM 'icd.csv' UNPIVOT (v FOR n IN (icd))")]
    [TestCase("SELECT y::text FROM (SELECT 1 AS y WHERE false UNION ALL SELECT icd FROM 'icd.csv')")]
    public void A_query_is_refused_only_if_it_would_merge_codes(string query)
    {
        _files.Write("icd.csv", "icd,age\n250.0,1\n250.1,2\n");
        Assert.That(_files.Read(query).Rows, Is.EqualTo(2));

        _files.Write("icd.csv", "icd,age\n250.0,1\n250.00,2\n");
        Assert.That(FaultOf(query).Fix, Does.Contain("types = {'icd': 'VARCHAR'}"));
    }

    [TestCase("SELECT crp FROM 'lab.csv' WHERE crp::text <> 'NA'")]
    [TestCase("SELECT replace(crp::text, '<', '')::DOUBLE FROM read_csv('lab.csv', types = {'id': 'INT'})")]
    [TestCase("SELECT max(crp) FROM 'lab.csv' GROUP BY id")]
    [TestCase("SELECT crp::DOUBLE FROM 'lab.csv' GROUP BY ALL; -- the advice of a refusal")]
    [TestCase("SELECT DISTINCT ON (id) crp FROM 'lab.csv'")]
    [TestCase("SELECT max(crp) FROM 'lab.csv' JOIN (VALUES (1, 'A')) v(id, g) USING (id) GROUP BY g")]
    public void Measurements_with_two_spellings_are_numbers(string query)
    {
        _files.Write("lab.csv", "id,crp\n1,1.30\n2,1.3\n");
        Assert.That(_files.Read(query).Columns[0].Text(0), Is.EqualTo("1.3"));
        Assert.That(
            PatientSqlQuery.ReadAny(_files.Query(query), _ => true).Table.Columns[0].Number(0), Is.EqualTo(1.3));
    }

    [TestCase("007", "7", true)]
    [TestCase("7.0", "7", true)]
    [TestCase("1.10", "1.1", false)]
    [TestCase("007\n7", "7", false)]
    public void Ids_of_two_files_match_only_if_they_can_mean_the_same(string left, string right, bool match)
    {
        const string query = "SELECT nr::text FROM 'a.csv' JOIN 'b.csv' ON id = nr";
        _files.Write("a.csv", $"id\n{left}\n");
        _files.Write("b.csv", $"nr\n{right}\n");
        Assert.That(() => _files.Read(query), match ? Throws.Nothing : Throws.Exception.Message.Contain("as a code"));
    }

    [Test]
    public void A_copied_column_keeps_its_spelling([Values("*", "id, x")] string columns)
    {
        _files.Write("new.csv", "id,x\n1.10,2.50\n");
        var (table, _) =
            PatientSqlQuery.ReadAny(_files.Query($"SELECT {columns} FROM 'new.csv' WHERE x > 1"), _ => true);
        Assert.That(table.Columns[0].Text(0), Is.EqualTo("1.10"));
    }

    [Test]
    public void A_cast_to_text_changes_no_other_part_of_the_query()
    {
        _files.Write("p.csv", "age,ok\n9,yes\n80,no\n");
        Assert.That(_files.Read("SELECT *, age::text AS years FROM 'p.csv'").Columns[0].IsText, Is.False);
        Assert.That(_files.Read("SELECT age FROM 'p.csv' WHERE ok::text <> 'no'").Rows, Is.EqualTo(1));
        Assert.That(FaultOf("SELECT * FROM 'p.csv' WHERE ok::text <> 'no'").Fix, Does.Contain("'ok': 'VARCHAR'"));
    }

    [Test]
    public void A_query_with_a_parameter_is_refused() =>
        Assert.That(FaultOf("SELECT $1").What, Does.Contain("parameter"));

    [Test]
    public void An_option_counts_only_for_its_own_file()
    {
        _files.Write("a.csv", "town,n\nKöln,1\n");
        _files.Write("encoding.csv", Encoding.Latin1.GetBytes("town,n\nZürich,2\n"));
        var table = _files.Read($"FROM 'a.csv' UNION ALL FROM {Declare("encoding.csv", Latin)}");
        Assert.That(table.Columns[0].DistinctValues, Is.EquivalentTo(new[] { "Köln", "Zürich" }));
    }

    [Test]
    public void A_late_line_is_neither_rounded_nor_merged(
        [Values("7.4", "007", "12_3")] string late, [Values(',', ';')] char mark,
        [Values("big.csv", "b*.csv")] string name)
    {
        var usual = $"\"a{mark}\nb\"{mark}1.5{mark}7\n";
        _files.Write("b.csv", $"note{mark}x{mark}y\n{usual}");
        _files.Write("big.csv",
            $"note{mark}x{mark}y\n{string.Concat(Enumerable.Repeat(usual, 30_000))}c{mark}1.5{mark}{late}\n{usual}");

        var table = _files.Read($"SELECT y FROM '{name}' WHERE note = 'c'");
        Assert.That(table.Columns[0].Text(0), Is.EqualTo(late));
    }

    [TestCase("0", "5e-1", "x", 0.5)]
    [TestCase("2020-01-02", "2020-01-02 13:10:10", "hour(x)", 13)]
    public void A_late_exponent_or_time_of_day_is_kept(string defaultValue, string late, string value, double expected)
    {
        _files.Write("late.csv", $"k,x\n{string.Concat(Enumerable.Repeat($"1,{defaultValue}\n", 30_000))}2,{late}\n");
        Assert.That(
            _files.Read($"SELECT {value} FROM 'late.csv' WHERE k = 2").Columns[0].Number(0), Is.EqualTo(expected));
    }

    [Test]
    public void Decimals_in_only_the_last_of_many_files_are_kept([Values(30, 3000)] int rows)
    {
        for (var i = 10; i < 25; i++)
            _files.Write(
                $"many/{i}.csv", "k,x\n" + string.Concat(Enumerable.Repeat(i < 24 ? "1,7\n" : "2,7.4\n", rows)));

        Assert.That(_files.Read("SELECT max(x) FROM 'many/*.csv'").Columns[0].Number(0), Is.EqualTo(7.4));
    }

    [Test]
    public void A_stray_quote_hides_no_late_decimals()
    {
        var usual = string.Concat(Enumerable.Repeat("a,7\n", 30_000));
        _files.Write("q.csv", $"note,x\n5'10\",7\n{usual}b,7.4\n6'1\",7\n");
        Assert.That(_files.Read("SELECT max(x) FROM 'q.csv'").Columns[0].Number(0), Is.EqualTo(7.4));
    }

    [Test]
    public void One_damaged_byte_does_not_change_the_words_of_other_patients()
    {
        _files.Write("d.csv", [.. "age\n≥65\n≥65\n"u8, 0x96, .. "\n"u8]);
        Assert.That(FaultOf("FROM 'd.csv'").What, Does.Contain("not in UTF-8"));
    }

    [Test]
    public void A_column_that_only_a_later_file_has_is_not_lost()
    {
        _files.Write("q.csv", "name,age,crp\nEve,70,5\n");
        Assert.That(_files.Read("FROM '*.csv'").Find("crp"), Is.Not.Null);
    }

    [Test]
    public void A_file_with_lines_in_two_encodings_is_named()
    {
        _files.Write("m.csv", [.. Encoding.UTF8.GetBytes("name\nMüller\n"), .. Encoding.Latin1.GetBytes("Müller\n")]);
        Assert.That(FaultOf("FROM 'm.csv'").What, Does.StartWith("m.csv is not in UTF-8"));
    }

    [Test]
    public void The_first_folder_that_has_a_file_wins()
    {
        _files.Write("first/a.csv", "age\n1\n");
        _files.Write("second/a.csv", "age\n2\n");
        _files.Write("second/b.csv", "age\n4\n");
        var source = _files.Query("SELECT * FROM 'a.csv' UNION ALL SELECT * FROM 'b.csv'") with
        {
            Folders = [Path.Combine(_files.Folder, "first"), Path.Combine(_files.Folder, "second")],
        };
        Assert.That(SumOf(source), Is.EqualTo(5));
    }

    [Test]
    public void A_file_that_is_not_there_is_named_with_the_folders_and_its_origin()
    {
        var fault = FaultOf("SELECT * FROM 'q.csv'");
        Assert.That((fault.Number, fault.What),
            Is.EqualTo((InputFaults.DataFileMissing, $"There is no file 'q.csv' in {_files.Folder}.")));
        var known = FaultOf(_files.Query("SELECT * FROM 'q.csv'") with
        {
            Story = DataDescription.None with { Source = "https://example.org" },
        });
        Assert.That((known.Number, known.Fix),
            Is.EqualTo((DataFaults.DataNotGiven,
                "Get the file from https://example.org, then pass its folder with --data DIR.")));
    }

    [Test]
    public void Another_file_than_the_declared_one_is_refused()
    {
        var source = _files.Query("SELECT * FROM 'p.csv'");
        PatientSource With(Digest sum) =>
            source with { Sha256 = ImmutableSortedDictionary<string, Digest>.Empty.Add("p.csv", sum) };
        Assert.That(FaultOf(With(Digest.Of([1]))).Number, Is.EqualTo(DataFaults.ChecksumDiffers));
        var right = Digest.Of(File.ReadAllBytes(Path.Combine(_files.Folder, "p.csv")));
        Assert.That(PatientFiles.Read(With(right)).Rows, Is.EqualTo(2));
    }

    [TestCase("SELECT age, 'FROM ''x.csv''' AS note FROM 'p.csv'")]
    [TestCase("SELECT age -- it's no file: FROM 'x.csv'\nFROM 'p.csv'")]
    [TestCase("SELECT age /* it's no file:\nFROM 'x.csv' */ FROM 'p.csv'")]
    [TestCase("SELECT age, 1 AS \"it's FROM 'x.csv'\" FROM 'p.csv'")]
    [TestCase("SELECT age FROM /* the patients */ 'p.csv'")]
    [TestCase("SELECT age FROM -- the patients\n  'p.csv'")]
    [TestCase("SELECT age FROM 'p.csv' WHERE name NOT IN ('E11.5', 'E11.9', 'I10.x')")]
    [TestCase("SELECT age, coalesce(name, 'n.a') AS name FROM 'p.csv'")]
    [TestCase("SELECT age FROM read_csv('p.csv', nullstr = ['n.a', 'N.A'])")]
    public void Other_texts_and_comments_name_no_file(string query) => Assert.That(SumOf(query), Is.EqualTo(113));

    [TestCase("SELECT * FROM read_csv('FOLDER/' || 'secret.csv')")]
    [TestCase("SELECT * FROM read_text('FOLDER/' || 'secret.csv')")]
    [TestCase("SELECT * FROM 'p.csv' UNION ALL SELECT * FROM read_csv('FOLDER/' || 'secret.csv')")]
    [TestCase("SELECT * FROM '/etc/passwd'")]
    [TestCase("SELECT * FROM read_csv('https://example.org/' || 'a.csv')")]
    [TestCase("COPY (SELECT 1) TO 'FOLDER/written'")]
    [TestCase("COPY (SELECT * FROM 'p.csv') TO 'FOLDER/written'")]
    [TestCase("ATTACH 'FOLDER/written'")]
    [TestCase("EXPORT DATABASE 'FOLDER/written'")]
    [TestCase("SET enable_external_access = true")]
    [TestCase("SELECT * FROM 'p.csv'; COPY (SELECT 1) TO 'FOLDER/written'")]
    [TestCase("INSTALL httpfs")]
    [TestCase("SELEKT * FROM 'p.csv'")]
    public void A_query_reads_no_other_file_and_writes_none(string query)
    {
        _files.Write("secret.csv", "name,age\nEve,73\n");
        var fault = FaultOf(query.Replace("FOLDER", _files.Folder, StringComparison.Ordinal));
        Assert.That(fault.Number, Is.EqualTo(DataFaults.QueryFailed), fault.ToString());
        Assert.That($"{fault}", Does.Not.Contain("Eve"));
        Assert.That(Directory.GetFileSystemEntries(_files.Folder).Select(Path.GetFileName),
            Is.EquivalentTo(new[] { "p.csv", "secret.csv" }));
    }

    [Test]
    public void A_query_that_takes_too_long_is_stopped()
    {
        var endless = _files.Query("SELECT sum(a.range * b.range) AS s FROM range(10000000) a, range(10000000) b") with
        {
            TimeLimit = TimeSpan.FromMilliseconds(200),
        };
        Assert.That(FaultOf(endless).What, Does.Contain("took longer"));
        Assert.That(FaultOf(endless with { TimeLimit = TimeSpan.Zero }).What, Does.Contain("took longer"),
            "The limit has passed before the query begins.");
        using var stop = new CancellationTokenSource(TimeSpan.FromMilliseconds(200));
        Assert.That(() =>
            PatientSqlQuery.Read(endless with { TimeLimit = TimeSpan.FromMinutes(10) }, _ => false, stop.Token),
            Throws.InstanceOf<OperationCanceledException>());
    }

    [TestCase("range AS x")]
    [TestCase("repeat('x', 1000) || range AS x")]
    [TestCase("(range % 9)::TINYINT AS x")]
    public void A_result_that_needs_too_much_memory_is_refused(string columns) => Assert.That(
        FaultOf(_files.Query($"SELECT {columns} FROM range(100000000)") with { MemoryMegabytes = 100 }).What,
        Does.Contain("which need more than 100 MB"));

    [Test]
    public void A_query_that_needs_too_much_memory_is_stopped() =>
        Assert.That(FaultOf(
            _files.Query("SELECT list(range) AS l, 1 AS a FROM range(100000000)") with { MemoryMegabytes = 64 }).Fix,
            Does.Contain("raise the memory setting"));

    [TestCase("FROM 'none.csv'", "The file none.csv is empty.")]
    [TestCase("FROM '*.csv'", "The file none.csv is empty.")]
    [TestCase("FROM 'https://example.org/a.csv'", "A query has no network")]
    [TestCase("SELEKT age\nFROM 'p.csv'", "LINE 1: SELEKT age")]
    public void A_refusal_names_the_true_cause(string query, string cause)
    {
        _files.Write("none.csv", "");
        Assert.That(FaultOf(query).What, Does.Contain(cause));
    }

    [TestCase("a.xlsx", "a.xlsx cannot be read as an Excel workbook")]
    [TestCase("a.csv", "Line 52 of a.csv has 5 cells")]
    public void A_file_that_is_no_plain_table_is_named(string file, string cause)
    {
        _files.Write(file, "age;sex;died\n"
            + string.Concat(Enumerable.Range(20, 50).Select(age => $"{age};F;{age % 2}\n")) + "1;2;3;4;5\n7;M;1\n");
        Assert.That(FaultOf($"FROM '{file}'").What, Does.Contain(cause));
    }

    [TestCase("age,sex,ward,died", "\"{0}\",{0},F,a,1", RowNames)]
    [TestCase("\"age\" \"sex\" \"ward\" \"died\"", "\"{0}\" {0} \"F\" \"a\" 1", "delim = ' ', " + RowNames)]
    public void A_header_of_R_must_be_declared(string header, string line, string options)
    {
        _files.Write("t.csv", $"{header}\n"
            + string.Concat(Enumerable.Range(20, 50).Select(age => string.Format(null, line, age) + "\n")));
        Assert.That(FaultOf("FROM 't.csv'").Fix, Does.Contain($"{options.Split(' ')[0]} = "));
        var table = _files.Read($"FROM read_csv('t.csv', {options})");
        Assert.That((table.Rows, table.Find("age")?.Number(7), table.Find("ward")?.Text(7)), Is.EqualTo((50, 27, "a")));
    }

    [Test]
    public void A_file_without_a_header_among_others_is_named()
    {
        _files.Write("h1.csv", "age,crp\n51,1.5\n");
        _files.Write("h2.csv", "62,2.5\n");
        Assert.That(FaultOf("FROM 'h?.csv'").What, Does.StartWith("h2.csv has no header line"));
        _files.Write("h2.csv", "AGE,Crp\n62,2.5\n");
        Assert.That(
            _files.Read("FROM 'h?.csv'").Find("age")!.Number(1), Is.EqualTo(62), "letters can be small or large");
    }

    [TestCase("patients (1).csv")]
    [TestCase("patients[1].csv")]
    [TestCase("50%.csv")]
    [TestCase("Mary's'.csv")]
    [TestCase("v1..csv")]
    public void A_file_can_have_any_name(string name)
    {
        _files.Write(name, "age\n51\n");
        Assert.That(SumOf($"FROM {Sql.Text(name)}"), Is.EqualTo(51));
        Assert.That(SumOf($"FROM read_csv({Sql.Text(name)}, header = true)"), Is.EqualTo(51));
    }

    [Test]
    public void Subtotals_among_the_patients_are_named()
    {
        _files.Write("t.csv", "ward,age,sex\n" + string.Concat("ab".Select(ward =>
            string.Concat(Enumerable.Range(20, 30).Select(age => $"{ward},{age},F\n")) + $"Subtotal {ward},900,\n")));
        var fault = FaultOf("FROM 't.csv'");
        Assert.That(fault.What, Does.Contain("subtotals"));
        Assert.That(_files.Read($"FROM 't.csv' {fault.Fix[fault.Fix.IndexOf("WHERE", StringComparison.Ordinal)..^1]}")
            .Rows, Is.EqualTo(60));
    }

    [TestCase("Total,61,F,150\n\nExported 2024-03-01,,,",
        "WHERE \"id\" IS DISTINCT FROM 'Total' AND \"id\" IS DISTINCT FROM 'Exported 2024-03-01'")]
    [TestCase("Total,,,150", "WHERE \"id\" IS DISTINCT FROM 'Total'")]
    [TestCase("Mean,50.1,,0.5", "WHERE \"id\" IS DISTINCT FROM 'Mean'")]
    [TestCase("exported by Ann,,,", "WHERE \"id\" IS DISTINCT FROM 'exported by Ann'")]
    [TestCase(",,,150", "WHERE \"id\" IS NOT NULL")]
    [TestCase("Exported on 2026-03-01", "read_csv('FILE', ignore_errors = true)")]
    [TestCase("\r\nBy: Ann\r\nExported: today", "read_csv('FILE', ignore_errors = true)")]
    public void A_last_line_that_is_no_patient_is_named_and_can_be_left_out(string line, string advice)
    {
        var text = Encoding.UTF8.GetBytes(
            "id,age,sex,died\r\n"
                + string.Concat(Enumerable.Range(20, 50).Select(age => $"{age - 19},{age},F,{age % 2}\r\n")) + line);
        foreach (var (file, content) in ((string, byte[])[])[("t.csv", text), ("t.csv.gz", Packed(text))])
        {
            _files.Write(file, content);
            var fault = FaultOf($"FROM '{file}'");
            Assert.That(fault.What, Does.Match($"^(The last rows?|Line 5[23]) of {file}"));
            Assert.That(fault.Fix, Does.Contain(advice));
            var query = advice.StartsWith("WHERE", StringComparison.Ordinal) ? $"FROM '{file}' {advice}"
                : $"FROM {advice.Replace("FILE", file, StringComparison.Ordinal)}";
            Assert.That(_files.Read(query).Rows, Is.EqualTo(50));
            Assert.That(
                $"{FaultOf(_files.Query($"FROM '{file}'") with { MayQuote = false })}", Does.Not.Contain("Ann"));
        }
    }

    [Test]
    public void A_late_row_of_words_below_empty_cells_is_not_taken_for_the_header()
    {
        _files.Write("t.csv", string.Concat(Enumerable.Range(1, 19).Select(i => $"{i},,a\n")) + "x,y,z\n" + "1,2,a\n");
        Assert.That(_files.Read($"FROM 't.csv'").Rows, Is.EqualTo(21));
    }

    [TestCase("70,89,,")]
    [TestCase("NA,89,M,1")]
    [TestCase("70,\"two\nlines\",M,1")]
    public void A_last_patient_can_have_gaps(string line)
    {
        _files.Write("t.csv", "id,age,sex,died\n"
            + string.Concat(Enumerable.Range(20, 50).Select(age => $"{age - 19},{age},F,{age % 2}\n")) + line);
        Assert.That(_files.Read("FROM 't.csv'").Rows, Is.EqualTo(51));
    }

    [TestCase("\r\n", "\n")]
    [TestCase("\n", "\r\n")]
    public void The_name_of_a_column_can_have_two_lines(string end, string inside)
    {
        _files.Write("t.csv", $"name,\"age{inside}(years)\"{end}Ann,51{end}Bob,62{end}");
        var table = _files.Read("FROM 't.csv'");
        Assert.That(table.Columns[1].Number(1), Is.EqualTo(62));
    }

    [TestCase("FROM 'late.ndjson'")]
    [TestCase("SELECT late.age, late.crp FROM 'late.ndjson'")]
    [TestCase("FROM read_ndjson_auto('late.ndjson', filename = true)")]
    public void Decimals_and_fields_that_appear_late_in_JSON_are_read(string query)
    {
        _files.Write(
            "late.ndjson", string.Concat(Enumerable.Repeat("{\"age\":1}\n", 30_000)) + """{"age":0.25,"crp":7}""");
        Assert.That(SumOf(query), Is.EqualTo(30_000.25));
        Assert.That(_files.Read(query).Find("crp"), Is.Not.Null);
    }

    [Test]
    public void Decimals_in_the_last_of_many_JSON_files_are_read()
    {
        for (var k = 10; k <= 60; k++)
            _files.Write($"many/{k}.json", k < 60 ? """{"age":1}""" : """{"age":0.25}""");
        Assert.That(SumOf("FROM 'many/*.json'"), Is.EqualTo(50.25));
    }

    [Test]
    public void A_JSON_field_with_numbers_and_texts_has_no_quotes()
    {
        _files.Write("mixed.json", """[{"id":7,"of":{"sex":"F","JSON":1}}, {"id":"7","of":{"sex":9}}]""");
        Assert.That(
            _files.Read("SELECT id AS patient, m.of.sex FROM 'mixed.json' m").Columns.Select(one => one.DistinctValues),
            Is.EqualTo(new[] { ["7"], new[] { "F", "9" } }));
    }

    [TestCase("SELECT sum((id LIKE 'I%')::INT) AS age FROM 'm.json'", "id LIKE", "(id ->> '$') LIKE", 1)]
    [TestCase(
        "SELECT count(*) AS age FROM (SELECT DISTINCT id FROM 'm.json')", "DISTINCT id", "DISTINCT id ->> '$'", 2)]
    [TestCase("SELECT count(*) AS age FROM 'm.json' WHERE crp < '2'", "crp <", "(crp ->> '$') <", 1)]
    [TestCase("SELECT count(*) AS age FROM 'm.json' WHERE crp BETWEEN '1' AND '2'", "crp B", "(crp ->> '$') B", 1)]
    [TestCase("SELECT max(crp) AS age FROM 'm.json'", "(crp)", "(TRY_CAST(crp AS DOUBLE))", 12)]
    public void A_query_that_would_see_the_quotes_in_a_JSON_field_is_refused_and_the_advice_works(
        string query, string wrong, string right, double result)
    {
        _files.Write("m.json", """[{"id":7,"crp":9}, {"id":"7","crp":"12"}, {"id":"I21","crp":"NA"}]""");
        Assert.That(FaultOf(query).What, Does.Contain("keep their quotes"));
        Assert.That(SumOf(query.Replace(wrong, right)), Is.EqualTo(result));
    }

    [TestCase("subject.code")]
    [TestCase("subject['code']")]
    [TestCase("struct_extract(subject, 'code')")]
    [TestCase("visits[1].cause.code")]
    [TestCase("unnest(visits).cause.code")]
    public void A_query_that_would_see_the_quotes_in_a_nested_JSON_field_is_refused_and_the_advice_works(string field)
    {
        _files.Write("m.json", """
            [{"ward":{"code":1},"subject":{"code":7},"visits":[{"cause":{"code":7}}]},
             {"ward":{"code":2},"subject":{"code":"I21"},"visits":[{"cause":{"code":"I21"}}]}]
            """);
        var query = $"SELECT sum((word LIKE 'I%')::INT) AS age FROM (SELECT {field} AS word FROM 'm.json')";
        Assert.That(FaultOf(query).What, Does.Contain(".code' has the type JSON"));
        Assert.That(SumOf(query.Replace(" AS word", " ->> '$' AS word")), Is.EqualTo(1));
        Assert.That(SumOf("SELECT sum(len(visits)) AS age FROM 'm.json'"), Is.EqualTo(2), "other fields stay usable");
        Assert.That(SumOf($"SELECT ward.code * 2 AS age, {field} IS NULL AS gap FROM 'm.json'"), Is.EqualTo(6),
            "so does a field with the same name");
    }

    [TestCase("SELECT e.c LIKE 'I%' AS ill FROM 'm.json', unnest(l) AS t(e)")]
    [TestCase("SELECT len(list_filter(l, e -> e.c LIKE 'I%')) AS ill FROM 'm.json'")]
    [TestCase("SELECT e.c LIKE 'I%' AS ill FROM (SELECT l[1] AS e FROM 'm.json')")]
    [TestCase("SELECT list_extract(l, 1).c LIKE 'I%' AS ill FROM 'm.json'")]
    [TestCase("SELECT code LIKE 'I%' AS ill FROM (SELECT dx.* FROM 'm.json')")]
    [TestCase("SELECT dx.code::text = 'I21' AS ill FROM 'm.json'")]
    [TestCase("SELECT id::text = 'I21' AS ill FROM 'm.json'")]
    public void A_mixed_JSON_field_is_found_behind_aliases_functions_and_casts(string query)
    {
        _files.Write("m.json", """
            [{"id":7,"dx":{"code":7},"l":[{"c":7}]}, {"id":"I21","dx":{"code":"I21"},"l":[{"c":"I21"}]}]
            """);
        Assert.That(FaultOf(query).What, Does.Contain("keep their quotes"));
    }

    [Test]
    public void A_code_after_IS_DISTINCT_FROM_is_not_a_file([Values("IS", "IS NOT")] string verb) => Assert.That(
        _files.Read($"SELECT name {verb} DISTINCT FROM 'E11.5' AS other FROM 'p.csv'").Rows, Is.EqualTo(2));

    [Test]
    public void A_word_that_is_compared_with_a_mixed_JSON_field_gets_advice_that_works()
    {
        _files.Write("m.json", """[{"sex":"F"}, {"sex":9}]""");
        Assert.That(FaultOf("FROM 'm.json' WHERE sex = 'F'").Fix, Does.Contain("(FIELD ->> '$')"));
        Assert.That(_files.Read("FROM 'm.json' WHERE (sex ->> '$') = 'F'").Rows, Is.EqualTo(1));
    }

    [Test]
    public void A_query_may_count_a_JSON_field_with_numbers_and_texts_and_pass_it_on()
    {
        _files.Write("m.json", """[{"id":"I21"}, {"id":7}]""");
        Assert.That(SumOf("SELECT count(id) AS age, any_value(id) AS one FROM 'm.json'"), Is.EqualTo(2));
    }

    [Test]
    public void The_largest_of_numbers_that_Parquet_holds_as_text_is_refused()
    {
        WriteParquet("t.parquet", "SELECT unnest(['9', '12', '13', 'NA']) AS crp");
        Assert.That(FaultOf("SELECT max(crp) FROM 't.parquet'").What, Does.Contain("as max does"));
        Assert.That(SumOf("SELECT max(TRY_CAST(crp AS DOUBLE)) AS age FROM 't.parquet'"), Is.EqualTo(13));
        Assert.That(_files.Read("SELECT max(crp::text) AS code FROM 't.parquet'").Columns[0].Text(0), Is.EqualTo("NA"));
    }

    [Test]
    public void Empty_fields_varying_shapes_and_declared_forms_of_dates_in_JSON_still_work()
    {
        _files.Write(
            "odd.json", """[{"crp":null,"born":"13-12-1970","v":[5]}, {"crp":null,"born":"14-12-1971","v":{"a":1}}]""");
        Assert.That(SumOf("SELECT coalesce(crp, 0)::INT + year(born) + coalesce(v[0]::INT, 0) AS age, crp "
            + "FROM read_json('odd.json', dateformat = '%d-%m-%Y')"),
            Is.EqualTo(1970 + 1971 + 5));
    }

    [Test]
    public void The_first_Parquet_file_decides_neither_the_types_nor_the_columns()
    {
        WriteParquet("a.parquet", "SELECT '7' AS patient, 1 AS age");
        WriteParquet("b.parquet", "SELECT 0.25::DOUBLE AS age, '007' AS patient");
        Assert.That((SumOf("FROM '*.parquet'"), _files.Read("FROM '*.parquet'").Find("patient")!.DistinctValues.Length),
            Is.EqualTo((1.25, 2)));

        WriteParquet("c.parquet", "SELECT '8' AS patient, 1 AS age, 3 AS crp");
        Assert.That(FaultOf("FROM '*.parquet'").What, Does.StartWith("a.parquet has no column 'crp'"));
        Assert.That(SumOf("FROM read_parquet('*.parquet', union_by_name = true)"), Is.EqualTo(2.25));

        WriteParquet("c.parquet", "SELECT 8 AS patient, 1 AS age");
        Assert.That(FaultOf("FROM '*.parquet'").What, Does.StartWith("'patient' is text in a.parquet"));
    }

    [Test]
    public void A_whole_decimal_is_an_id_and_an_infinite_date_is_refused()
    {
        Assert.That(_files.Read("SELECT 1234567890123456789::DECIMAL(20, 0) AS patient").Columns[0].Text(0),
            Is.EqualTo("1234567890123456789"));
        Assert.That(FaultOf("SELECT 'infinity'::DATE AS seen").What, Does.Contain("cannot read 'seen'"));
    }

    private void WriteParquet(string name, string query)
    {
        using var database = new DuckDBConnection("DataSource=:memory:");
        database.Open();
        SqlStatements.Run(database, $"COPY ({query}) TO {Sql.Text(Path.Combine(_files.Query("").Folders[0], name))}");
    }

    [Test]
    public void A_query_without_rows_is_named() =>
        Assert.That(FaultOf("SELECT * FROM 'p.csv' WHERE age > 100").Number, Is.EqualTo(AnalysisFaults.EmptyHospital));

    [TestCase("Jane 471")]
    [TestCase("Jane O'Neil 471")]
    [TestCase("471471471471")]
    public void A_message_at_a_node_shows_no_value_of_a_patient(string value)
    {
        _files.Write("q.csv", $"name\n{value}\nother\n");
        var source = _files.Query("SELECT name::INT AS number FROM 'q.csv'");
        Assert.That($"{FaultOf(source)}", Does.Contain(value), "on a person's screen");
        Assert.That($"{FaultOf(source with { MayQuote = false })}",
            Does.Contain("Conversion").And.Not.Contain("471").And.Not.Contain("Jane").And.Not.Contain("Neil"));
    }

    // The file must be refused with advice that names the option. Returns the table with this option.
    private string Declare(string file, string? option)
    {
        if (option is null)
            return $"'{file}'";
        Assert.That(FaultOf($"FROM '{file}'").Fix, Does.Contain(option));
        return $"read_csv('{file}', {option})";
    }

    private void SaveAsUtf8(string file)
    {
        Assert.That(FaultOf($"FROM '{file}'").Fix, Does.StartWith("Save the file in UTF-8."));
        _files.Write(file, File.ReadAllText(Path.Combine(_files.Folder, file), Encoding.Latin1));
    }

    private double SumOf(string query) => SumOf(_files.Query(query));

    private static double SumOf(PatientSource source)
    {
        var table = PatientFiles.Read(source);
        return Enumerable.Range(0, table.Rows).Sum(table.Find("age")!.Number);
    }

    private Fault FaultOf(string query) => FaultOf(_files.Query(query));

    private static Fault FaultOf(PatientSource source) =>
        Assert.Throws<FaultException>(() => PatientFiles.Read(source))!.Faults.Single();

    private static byte[] Packed(byte[] content)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest))
            gzip.Write(content);
        return packed.ToArray();
    }
}
