using System.Runtime.Versioning;
using FedActors.Core.Privacy.Sampling;
using FedActors.Datasets.Faults;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Tables.Patients;

namespace FedActors.Node.Tests.Datasets;

/// <summary>Patients on a database server, in the tables of OMOP.</summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category(Needs.Programs)]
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
            CREATE TABLE visit (id int, admitted timestamptz);
            INSERT INTO visit VALUES (1, '2022-03-01 23:30:00-06');
            CREATE VIEW visit_hours AS SELECT id, extract(hour FROM admitted) AS h FROM visit;
            CREATE AGGREGATE total(numeric) (sfunc = numeric_add, stype = numeric);
            CREATE FUNCTION strict_parse(name text) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RAISE 'no %', name; END $$;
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

    [TestCase("SELECT extract(hour FROM admitted) AS h FROM visit")]
    [TestCase("SELECT h FROM visit_hours")]
    public void Times_with_offsets_need_a_zone_and_follow_it(string query)
    {
        Assert.That(() => Read(query), Throws.TypeOf<FaultException>().With.Message.Contain("FA-2051"));
        Assert.That(PatientFiles.Read(SourceOf(query) with { TimeZone = "America/Chicago" }).Columns[0].Number(0),
            Is.EqualTo(23));
        Assert.That(Read("SELECT id FROM visit").Rows, Is.EqualTo(1));
    }

    [Test]
    public void The_sample_query_for_OMOP_keeps_its_patients_apart()
    {
        _server.CreateDatabase("sample");
        _server.Execute("sample", """
            CREATE TABLE person (person_id bigint, gender_concept_id int, year_of_birth int);
            INSERT INTO person VALUES (1, 8532, 1950), (2, 8507, 1961);
            CREATE TABLE measurement (person_id bigint, measurement_concept_id int, value_as_number numeric);
            INSERT INTO measurement VALUES (1, 3020460, 4.5), (1, 3020460, 7.25), (2, 1, 99);
            CREATE TABLE death AS SELECT 1 AS person_id;
            """);
        var query = File.ReadAllText(Path.Combine(Checkout.Root, "samples", "queries", "omop.sql"));
        var source = SourceOf($"{query} ORDER BY age") with { Connection = _server.ConnectionString("sample") };

        var table = PatientSqlQuery.Read(source with { KeepsPatientsApart = true }, PatientRoles.IsName);

        Assert.That(table.Columns.Select(column => $"{column.Text(0)} {column.Text(1)}"),
            Is.EqualTo(["2 1", "male female", "64 75", " 7.25", "0 1"]));
    }

    [Test]
    public void Numbers_with_more_digits_than_a_decimal_are_read()
    {
        var table = Read("SELECT round(1 / 3.0, 60) AS third, 'NaN'::numeric AS \"No value\", 'a' AS word; ");
        Assert.That((table.Find("third")!.Number(0), table.Find("No value")!.IsMissing(0)),
            Is.EqualTo((1 / 3.0, true)));
    }

    [Test]
    public void Money_and_long_numeric_ids_are_read_also_before_a_last_comment()
    {
        var table = Read("SELECT 123456789012345678901.0 AS patient, 2.5::money AS cost, '; --' AS word; -- it's done");
        Assert.That(table.Columns.Select(column => column.Text(0)),
            Is.EqualTo(new[] { "123456789012345678901", "2.5", "; --" }));
    }

    [TestCase("sha256(person_id::text::bytea) AS patient", "a blob")]
    [TestCase("ARRAY[1, person_id] AS patient", "a list")]
    [TestCase("(1, person_id) AS patient", "a list")]
    [TestCase("person AS whole", "a list")]
    [TestCase("'20200-01-01'::timestamp AS seen", "cannot read 'seen' in row 1")]
    public void A_value_that_is_no_number_and_no_word_is_refused(string column, string says) => Assert.That(
        () => Read($"SELECT {column} FROM person"), Throws.TypeOf<FaultException>().With.Message.Contain(says));

    [TestCase("(SELECT total(value_as_number) AS x FROM measurement) t", "the aggregate total")]
    [TestCase("table_to_xml('measurement', true, true, '') AS t (x)", "a whole table")]
    public void With_a_ledger_the_servers_own_functions_may_not_mix_patients(string others, string says) => Assert.That(
        () => Read($"SELECT person_id AS patient, x::text FROM person, {others}", hasLedger: true),
        Throws.TypeOf<FaultException>().With.Message.Contain(says));

    // docs/research/data.md recommends both forms.
    [Test]
    public void With_a_ledger_the_latest_value_and_a_list_of_codes_are_allowed()
    {
        _server.Execute("omop", "CREATE TABLE concept_ancestor AS SELECT 5 AS ancestor, 3020460 AS descendant");
        Assert.That(Read("""
            SELECT person_id AS patient, (array_agg(value_as_number ORDER BY value_as_number DESC))[1] AS crp
            FROM measurement JOIN (SELECT DISTINCT descendant FROM concept_ancestor WHERE ancestor = 5) codes
              ON descendant = measurement_concept_id
            GROUP BY person_id ORDER BY crp
            """, hasLedger: true).Find("crp")!.Number(1), Is.EqualTo(7.25));
    }

    [Test]
    public void With_a_ledger_a_typing_error_is_named_with_its_line() => Assert.That(
        () => Read("SELECT person_id\nFROM person\nWHER person_id > 1", hasLedger: true),
        Throws.TypeOf<FaultException>().With.Message.Contain("in line 3: syntax error"));

    [Test]
    public void A_connection_that_ends_is_not_blamed_on_the_query() => Assert.That(
        Assert.Throws<FaultException>(() => Read("SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(60)::text"))!
            .Faults.Single().Number, Is.EqualTo(PeerFaults.DatabaseUnreachable));

    [TestCase("SELEKT 1", "syntax error")]
    [TestCase("SET TRANSACTION READ WRITE; DELETE FROM person; SELECT 1", "a single SELECT")]
    [TestCase("SELECT 1 AS x; SELECT 2 AS x", "a single SELECT")]
    [TestCase("SELECT * FROM person WHERE year_of_birth > $1", "operator does not exist")]
    [TestCase("COPY person TO STDOUT", "a single SELECT")]
    [TestCase("SELECT strict_parse('Ann' || 400 + 71)", "error P0001")]
    [TestCase("WITH gone AS (DELETE FROM person RETURNING *) SELECT * FROM gone", "read-only transaction")]
    [TestCase("SELECT 'Ann 471'::int AS x", "error 22P02")]
    public void A_query_that_the_server_refuses_is_reported_with_its_message_and_without_values(
        string query, string says)
    {
        var fault = Assert.Throws<FaultException>(() =>
            Read(query.Replace("'Ann 471'", "('Ann ' || 400 + 71)")))!.Faults.Single();
        Assert.That(fault.Number, Is.EqualTo(DataFaults.QueryFailed));
        Assert.That($"{fault}", Does.Contain(says).And.Not.Contain("471"));
    }

    [TestCase("EXPLAIN ANALYZE CREATE TABLE copied AS SELECT * FROM person", "pg_tables WHERE tablename = 'copied'")]
    [TestCase("SELECT lo_from_bytea(0, 'abc')::int8 AS x", "pg_largeobject_metadata")]
    public void A_query_leaves_nothing_in_the_database(string query, string place)
    {
        try
        {
            Read(query);
        }
        catch (FaultException)
        {
            // Newer servers refuse these queries.
        }
        Assert.That(Read($"SELECT count(*) AS n FROM {place}").Columns[0].Number(0), Is.Zero);
    }

    [Test]
    public void A_last_semicolon_is_found_after_any_kind_of_text([Values("$$it's$$", @"E'it\'s'")] string text) =>
        Assert.That(Read($"SELECT 1 / 2.0 AS half, {text} AS word; -- it's done").Columns[1].Text(0),
            Is.EqualTo("it's"));

    [Test]
    public void A_password_in_the_name_of_the_user_is_not_repeated()
    {
        var source = SourceOf(Query) with { Connection = _server.ConnectionString("omop") + ";Username=reader:secret" };
        Assert.That(() => PatientSqlQuery.Read(source, PatientRoles.IsName),
            Throws.TypeOf<FaultException>().With.Message.Contain("rejected the user")
                .And.Message.Not.Contain("secret"));
    }

    [Test]
    public void A_node_names_ids_and_codes_of_OMOP_that_the_query_returns_as_numbers()
    {
        var table = Read("SELECT n / 2 AS person_id, 8515 + n % 3 AS race_concept_id FROM generate_series(1, 200) n");
        var cohort = Cohort.Of(table, new HospitalId("own"), new KeyedHoldout([0]), where: "");
        Assert.That(HospitalChecks.ListSharedIds(cohort, table), Is.EqualTo(["person_id"]));
        Assert.That(NumberChecks.FindWarning(table.Find("race_concept_id")!, table.Rows),
            Does.Contain("declare it as a category"));
    }

    [Test]
    public void A_query_that_takes_too_long_is_stopped() => Assert.That(
        () => Read("SELECT pg_sleep(600)::text AS x", limit: TimeSpan.FromMilliseconds(300)),
        Throws.TypeOf<FaultException>().With.Message.Contain("took longer"));

    [Test]
    public void A_server_that_cannot_be_reached_is_reported_without_the_password()
    {
        var source = SourceOf(Query) with { Connection = _server.ConnectionString("nowhere") };
        var refused = Assert.Throws<FaultException>(() => PatientSqlQuery.Read(source, PatientRoles.IsName))!;
        Assert.That((refused.ExitCode, refused.Faults.Single().Number),
            Is.EqualTo((ExitCode.CannotConnect, PeerFaults.DatabaseUnreachable)));
        Assert.That(refused.Message, Does.Contain("no database with this name").And.Not.Contain(Postgres.Password));
        // The first one lacks a semicolon, so the server repeats the password as a part of the database's name.
        foreach (var mistake in (string[])[
            $"{source.Connection};Database=omop Password={Postgres.Password}", $"Hots=a;Password={Postgres.Password}",
            $"Host=reader:{Postgres.Password}@localhost"])
            Assert.That(() => PatientSqlQuery.Read(source with { Connection = mistake }, _ => false),
                Throws.TypeOf<FaultException>().With.Message.Not.Contain(Postgres.Password));
    }

    [Test]
    public void A_database_without_a_driver_is_refused_with_the_way_to_name_one() => Assert.That(
        () => PatientSqlQuery.Read(SourceOf(Query) with { Database = "oracle" }, _ => false),
        Throws.TypeOf<FaultException>().With.Message.Contain("no database driver 'oracle'"));

    private Table Read(string query, bool hasLedger = false, TimeSpan? limit = null) => PatientSqlQuery.Read(
        SourceOf(query) with { KeepsPatientsApart = hasLedger, TimeLimit = limit ?? TimeSpan.FromMinutes(1) },
        PatientRoles.IsName);

    private PatientSource SourceOf(string query) =>
        new(query, "node.conf") { Database = "postgresql", Connection = _server.ConnectionString("omop") };
}
