using System.Runtime.Versioning;
using FedActors.Actors.Tests.TestKit;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Tabular.Tables;

namespace FedActors.Actors.Tests.Data;

/// <summary>Patients on a database server, in the tables of OMOP.</summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
public sealed class PostgresQueryTests
{
    private const string Query = """
        SELECT p.person_id AS patient, 2020 - p.year_of_birth AS age, p.gender_source_value AS sex, m.crp, m.crp > 5 AS ill
        FROM person p JOIN (
          SELECT person_id, max(value_as_number)::float8 AS crp FROM measurement WHERE measurement_concept_id = 3020460
          GROUP BY person_id) m ON m.person_id = p.person_id
        """;

    private Postgres _server = null!;

    [OneTimeSetUp]
    public void StartServer()
    {
        _server = Postgres.Start();
        _server.CreateDatabase("omop");
        _server.Execute("omop", """
            CREATE TABLE person (person_id bigint, year_of_birth int, gender_source_value text);
            CREATE TABLE measurement (person_id bigint, measurement_concept_id int, value_as_number numeric);
            INSERT INTO person VALUES (9223372036854775807, 1950, 'F'), (9223372036854775806, 1961, NULL);
            INSERT INTO measurement VALUES (9223372036854775807, 3020460, 4.5), (9223372036854775807, 3020460, 7.25),
              (9223372036854775806, 3020460, 0.1), (9223372036854775806, 1, 99);
            """);
    }

    [OneTimeTearDown]
    public void StopServer() => _server.Dispose();

    [Test]
    public void The_patients_of_a_server_are_read_as_those_of_a_file([Values] bool hasLedger)
    {
        var table = Read(Query + " ORDER BY age", hasLedger: hasLedger);
        Assert.That(table.Columns.Select(column => (column.Text(0), column.Text(1))),
            Is.EqualTo(new (string?, string?)[]
        {
            ("9223372036854775806", "9223372036854775807"), ("59", "70"), (null, "F"), ("0.1", "7.25"), ("0", "1"),
        }));
    }

    [Test]
    public void Numbers_with_more_digits_than_a_decimal_are_read()
    {
        var table = Read("SELECT round(1 / 3.0, 60) AS third, 'NaN'::numeric AS \"No value\", 'a' AS word; ");
        Assert.That((table.Find("third")!.Number(0), table.Find("No value")!.IsMissing(0)), Is.EqualTo((1 / 3.0, true)));
    }

    [TestCase("SELEKT 1", "syntax error")]
    [TestCase("WITH gone AS (DELETE FROM person RETURNING *) SELECT * FROM gone", "read-only transaction")]
    [TestCase("SELECT 'Ann 471'::int AS x", "invalid input syntax")]
    public void A_query_that_the_server_refuses_is_told_with_its_message_and_without_values(string query, string says)
    {
        var fault = Assert.Throws<FaultException>(() =>
            Read(query.Replace("'Ann 471'", "('Ann ' || 400 + 71)")))!.Faults.Single();
        Assert.That(fault.Number, Is.EqualTo(FaultNumber.QueryFailed));
        Assert.That($"{fault}", Does.Contain(says).And.Not.Contain("471"));
    }

    [Test]
    public void A_query_that_takes_too_long_is_stopped() => Assert.That(
        () => Read("SELECT pg_sleep(600)::text AS x", limit: TimeSpan.FromMilliseconds(300)),
        Throws.TypeOf<FaultException>().With.Message.Contain("took longer"));

    [Test]
    public void A_server_that_cannot_be_reached_is_told_without_the_password()
    {
        var source = SourceOf(Query) with { Connection = _server.ConnectionString("nowhere") };
        var refused = Assert.Throws<FaultException>(() => PatientQuery.Read(source, PatientRoles.IsName))!;
        Assert.That((refused.ExitCode, refused.Faults.Single().Number),
            Is.EqualTo((ExitCode.CannotConnect, FaultNumber.DatabaseUnreachable)));
        Assert.That(refused.Message, Does.Contain("\"nowhere\" does not exist").And.Not.Contain(Postgres.Password));
        // The first one lacks a semicolon, so the server repeats the password as a part of the database's name.
        foreach (var mistake in (string[])[
            $"{source.Connection};Database=omop Password={Postgres.Password}", $"Hots=a;Password={Postgres.Password}",
            $"Host=reader:{Postgres.Password}@localhost"])
            Assert.That(() => PatientQuery.Read(source with { Connection = mistake }, _ => false),
                Throws.TypeOf<FaultException>().With.Message.Not.Contain(Postgres.Password));
    }

    [Test]
    public void A_database_without_a_driver_is_refused_with_the_way_to_name_one() => Assert.That(
        () => PatientQuery.Read(SourceOf(Query) with { Database = "oracle" }, _ => false),
        Throws.TypeOf<FaultException>().With.Message.Contain("no database driver 'oracle'"));

    private Table Read(string query, bool hasLedger = false, TimeSpan? limit = null) => PatientQuery.Read(
        SourceOf(query) with { KeepsPatientsApart = hasLedger, TimeLimit = limit ?? TimeSpan.FromMinutes(1) },
        PatientRoles.IsName);

    private PatientSource SourceOf(string query) =>
        new(query, "node.conf") { Database = "postgresql", Connection = _server.ConnectionString("omop") };
}
