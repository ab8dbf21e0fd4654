using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Tests;

/// <summary>SQLite stands for all drivers that FedActors does not know. Its values, not its columns, have
/// types.</summary>
public sealed class OtherDriverTests
{
    [Test]
    public void Decimals_are_kept_after_an_empty_cell_and_a_whole_number()
    {
        var column = Read("SELECT NULL AS x UNION ALL SELECT 7 UNION ALL SELECT 7.4; -- drop nothing").Columns[0];
        Assert.That(Enumerable.Range(0, 3).Select(column.Number), Is.EqualTo(new[] { double.NaN, 7, 7.4 }));
    }

    [Test]
    public void With_a_ledger_a_word_among_numbers_is_refused_and_not_shown([Values("Meier", "250.00")] string word) =>
        Assert.That(() => Read($"SELECT 7.4 AS x UNION ALL SELECT '{word}'", hasLedger: true),
            Throws.TypeOf<FaultException>().With.Message.Contains("'x' in row 2").And.Not.Message.Contains(word));

    [TestCase("250, '250.0', NULL, '250.00'", ExpectedResult = "words 250,250.0,,250.00")]
    [TestCase("7, '007'", ExpectedResult = "words 7,007")]
    [TestCase("7.4, '7.50'", ExpectedResult = "numbers 7.4,7.5")]
    [TestCase("7.4, 'NA'", ExpectedResult = "numbers 7.4,NA")]
    [TestCase("'NA', 7.4", ExpectedResult = "numbers NA,7.4")]
    [TestCase("'1', '2'", ExpectedResult = "words 1,2")]
    public string A_column_with_numbers_and_texts_merges_no_codes(string values)
    {
        var table = Read(string.Join(" UNION ALL ", values.Split(", ").Select(value => $"SELECT {value} AS x")));
        var column = table.Columns[0];
        return (column.IsCategorical ? "words " : "numbers ")
            + string.Join(',', Enumerable.Range(0, table.Rows).Select(column.Text));
    }

    [Test]
    public void An_empty_text_in_the_first_row_makes_no_words_of_numbers() =>
        Assert.That(Read("SELECT '' AS x UNION ALL SELECT 7").Columns[0].IsText, Is.False);

    [Test]
    public void A_blob_among_words_is_refused() => Assert.That(
        () => Read("SELECT 'a' AS x UNION ALL SELECT x'01'"),
        Throws.TypeOf<FaultException>().With.Message.Contains("'x' in row 2"));

    [TestCase("DROP TABLE p")]
    [TestCase("DELETE FROM p RETURNING x")]
    [TestCase("WITH one AS (SELECT 1) DELETE FROM p RETURNING x")]
    [TestCase("SELECT ';' AS x; VACUUM")]
    [TestCase("/* SELECT */ PRAGMA user_version = 1")]
    public void A_query_that_could_write_is_refused(string query) =>
        Assert.That(
            () => Read(query), Throws.TypeOf<FaultException>().With.Message.Contains("could change the database"));

    private static Table Read(string query, bool hasLedger = false) =>
        PatientSqlQuery.Read(new PatientSource(query, "node.conf")
        {
            Database = "Microsoft.Data.Sqlite.SqliteFactory, Microsoft.Data.Sqlite",
            Connection = "Data Source=:memory:",
            KeepsPatientsApart = hasLedger,
        }, PatientRoles.IsName);
}
