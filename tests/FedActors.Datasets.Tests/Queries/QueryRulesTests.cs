using FedActors.Datasets.Faults;
using FedActors.Datasets.Queries;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Datasets.Tests.Queries;

/// <summary>With a privacy ledger, each row depends on one patient.</summary>
public sealed class QueryRulesTests
{
    [TestCase("SELECT * FROM 'p.csv'")]
    [TestCase(
        "SELECT * EXCLUDE (name), age > 60 AS old, sex = 'F' AS female FROM 'p.csv' WHERE age >= 18 ORDER BY age")]
    [TestCase("SELECT DISTINCT * FROM 'p.csv'")]
    [TestCase("SELECT * FROM 'a.csv' UNION ALL SELECT * FROM 'b.csv'")]
    [TestCase("SELECT patient, max(crp) AS crp FROM 'labs.csv' GROUP BY patient")]
    [TestCase("SELECT id AS patient, max(crp) AS crp FROM 'labs.csv' GROUP BY id")]
    [TestCase("SELECT id AS patient, max(crp) AS crp FROM 'labs.csv' GROUP BY 1")]
    [TestCase("SELECT id AS patient, max(crp) AS crp FROM 'labs.csv' GROUP BY ALL")]
    [TestCase(
        "SELECT id AS patient, ward, avg(crp) FILTER (crp < 500) AS crp FROM 'labs.csv' GROUP BY id, ward HAVING "
            + "count(*) > 1")]
    [TestCase("SELECT patient, geomean(crp) AS crp FROM 'labs.csv' GROUP BY patient, ROLLUP (ward)")]
    [TestCase("PIVOT 'labs.csv' ON test IN ('crp', 'crea') USING max(value) GROUP BY patient")]
    [TestCase(
        "SELECT patient, list_avg(values), list_aggregate(values, 'max'), array_to_string(codes, ' ') FROM 'p.json'")]
    [TestCase("SELECT site || id AS patient, max(crp) FROM 'labs.csv' GROUP BY patient")]
    [TestCase("SELECT * RENAME (id AS patient) FROM (SELECT id, max(crp) FROM 'labs.csv' GROUP BY id)")]
    [TestCase(
        "SELECT p.id::text AS patient, m FROM p JOIN (SELECT who, max(crp) m FROM labs GROUP BY who) l ON l.who = "
            + "p.id")]
    [TestCase("SELECT a.id AS patient, max(b.day - a.day) FROM visits a JOIN visits b USING (id) GROUP BY a.id")]
    [TestCase("SELECT id AS patient FROM person JOIN concept a ON a.code = sex JOIN concept b ON b.code = race")]
    [TestCase("SELECT id AS patient FROM 'p.csv' EXCEPT SELECT id FROM 'objections.csv'")]
    [TestCase(
        "SELECT split_part(subject.reference, '/', 2) AS patient, max(x) FROM o GROUP BY split_part(subject.reference, "
            + "'/', 2)")]
    [TestCase("SELECT md5(id::text) AS patient, max(crp) FROM labs GROUP BY id")]
    [TestCase(
        "SELECT p.id AS patient, x FROM p JOIN (SELECT ref, max(x) x FROM o GROUP BY ref) o ON o.ref = 'Patient/' || "
            + "p.id")]
    [TestCase(
        "FROM (SELECT patient, max(a) FROM labs GROUP BY 1) NATURAL JOIN (SELECT patient, min(b) FROM labs GROUP BY "
            + "1)")]
    [TestCase("SELECT a.id AS patient, b.x FROM labs a, labs b WHERE a.id = b.id")]
    [TestCase("SELECT * FROM 'p.json', unnest(codes) WITH ORDINALITY")]
    [TestCase("""
        WITH crp AS (SELECT person_id, max(value_as_number) AS crp FROM measurement WHERE measurement_concept_id = 3020460
                     GROUP BY person_id)
        SELECT p.person_id AS patient, 2020 - p.year_of_birth AS age, crp.crp
        FROM person p LEFT JOIN crp ON crp.person_id = p.person_id
        """)]
    [TestCase("SELECT max(crp) AS crp FROM 'labs.csv' GROUP BY patient")]
    [TestCase("SELECT age, m FROM p JOIN (SELECT patient, max(crp) m FROM labs GROUP BY 1) USING (patient)")]
    [TestCase("SELECT * FROM p LEFT JOIN (SELECT patient, max(crp) FROM labs GROUP BY ALL) USING (patient)")]
    [TestCase("SELECT site || id AS patient, max(crp) FROM labs GROUP BY site, id")]
    [TestCase("SELECT p.id AS patient, m FROM p JOIN (SELECT who, max(crp) FROM labs GROUP BY 1) l(k, m) ON k = p.id")]
    [TestCase(
        "WITH l(k, m) AS (SELECT who, max(crp) FROM labs GROUP BY 1) SELECT id AS patient, m FROM p, l WHERE k = id")]
    [TestCase("SELECT id AS patient, max(x) FROM a GROUP BY 1 UNION ALL SELECT who, max(x) FROM b GROUP BY 1")]
    [TestCase("SELECT labs.id AS patient, max(x) FROM 'data/labs.csv' GROUP BY labs.id")]
    [TestCase("SELECT cdm.labs.id AS patient, max(x) FROM cdm.labs GROUP BY id")]
    [TestCase("SELECT p.id AS patient, x FROM p JOIN (PIVOT labs ON t IN ('x') USING max(v) GROUP BY id) USING (id)")]
    [TestCase(
        "SELECT p.id AS patient, max(o.x) FROM 'a.json' p JOIN 'a.json' o ON o.subject.reference = 'Patient/' || p.id "
            + "GROUP BY 1")]
    [TestCase(
        "SELECT p.id AS patient FROM p JOIN concept a ON a.code = p.sex JOIN (SELECT code FROM concept) b ON b.code = "
            + "p.race")]
    [TestCase(
        "WITH RECURSIVE c AS (SELECT 1 AS code UNION SELECT child FROM tree JOIN c ON parent = code) SELECT d.id AS "
            + "patient FROM d JOIN c USING (code)")]
    [TestCase("WITH p AS (SELECT id, max(x) FROM p GROUP BY id) SELECT id AS patient FROM p")]
    [TestCase(
        "SELECT o.person_id AS patient FROM o JOIN (SELECT d.id FROM concept c JOIN tree t ON t.up = c.id JOIN concept "
            + "d ON d.id = t.down) s ON s.id = o.code")]
    [TestCase(
        "WITH m AS (SELECT who, max(x) x FROM labs JOIN concept ON code = test GROUP BY who) SELECT p.id AS patient, "
            + "g.name, x FROM p JOIN concept g ON g.code = p.sex JOIN m ON m.who = p.id")]
    [TestCase("SELECT * FROM labs WHERE test = ANY (ARRAY[1, 2])")]
    [TestCase(
        "SELECT coalesce(a.id, b.id) AS patient FROM (SELECT id, max(v) FROM labs GROUP BY id) a FULL JOIN (SELECT id, "
            + "max(v) FROM vitals GROUP BY id) b ON a.id = b.id")]
    [TestCase(
        "SELECT p.site || '-' || p.id AS patient, m FROM p JOIN (SELECT site, id, max(v) m FROM labs GROUP BY site, "
            + "id) l USING (site, id)")]
    [TestCase(
        "SELECT p.id AS patient FROM read_csv(delim = ';', 'a.csv') p JOIN read_csv(delim = ';', 'b.csv') USING (k)")]
    [TestCase(
        "SELECT p.id AS patient, m FROM p JOIN (SELECT id, max(v) m FROM labs GROUP BY id) l ON l.id IS NOT DISTINCT "
            + "FROM p.id")]
    [TestCase("SELECT p.id AS patient FROM hosp.patients p JOIN icu.patients h ON h.subject = p.id")]
    [TestCase(
        "SELECT p.id AS patient, m FROM sites JOIN p ON p.site = code JOIN (SELECT who, max(v) m FROM labs GROUP BY 1) "
            + "ON who = id")]
    [TestCase("SELECT * FROM p, jsonb_array_elements(codes) WITH ORDINALITY")]
    [Category("Slow")]
    public void A_query_whose_rows_each_depend_on_one_patient_is_allowed(string query) =>
        Assert.That(() => QueryRules.Check(SourceOf(query)), Throws.Nothing);

    [TestCase("SELECT *, row_number() OVER () AS patient FROM 'p.csv'", "a window function")]
    [TestCase("SELECT *, age - avg(age) OVER (PARTITION BY sex) AS older FROM 'p.csv'", "a window function")]
    [TestCase("SELECT * FROM 'p.csv' QUALIFY rank() OVER (ORDER BY age) < 100", "a window function")]
    [TestCase("SELECT * FROM 'p.csv' LIMIT 100", "LIMIT")]
    [TestCase("SELECT * FROM 'p.csv' LIMIT 10%", "LIMIT")]
    [TestCase("SELECT * FROM (SELECT * FROM 'p.csv' LIMIT 100)", "LIMIT")]
    [TestCase("SELECT * FROM 'p.csv' USING SAMPLE 10%", "a sample")]
    [TestCase("SELECT * FROM 'p.csv' TABLESAMPLE 10%", "a sample")]
    [TestCase("SELECT DISTINCT ON (sex) * FROM 'p.csv'", "DISTINCT ON")]
    [TestCase("SELECT sex, avg(age) AS age FROM 'p.csv' GROUP BY sex", "avg")]
    [TestCase("SELECT count(*) AS n FROM 'p.csv'", "count_star")]
    [TestCase("SELECT * FROM 'p.csv' WHERE age > (SELECT avg(age) FROM 'p.csv')", "a subquery")]
    [TestCase("SELECT *, id IN (SELECT id FROM 'q.csv') AS dead FROM 'p.csv'", "a subquery")]
    [TestCase(
        "WITH a AS (SELECT ward, max(crp) AS most FROM 'p.csv' GROUP BY ward) SELECT * FROM 'p.csv' JOIN a USING "
            + "(ward)", "max")]
    [TestCase("SELECT patient, avg(crp) FROM 'p.csv' GROUP BY ROLLUP (patient)", "avg")]
    [TestCase("SELECT patient, avg(crp) FROM 'p.csv' GROUP BY CUBE (patient, ward)", "avg")]
    [TestCase("SELECT patient, avg(crp) FROM 'p.csv' GROUP BY GROUPING SETS ((patient), (ward))", "avg")]
    [TestCase("SELECT * FROM 'p.csv', (SELECT geomean(crp) FROM 'p.csv')", "geomean")]
    [TestCase("SELECT * FROM 'p.csv', (SELECT wavg(crp, age) FROM 'p.csv')", "wavg")]
    [TestCase("SELECT * FROM person, (SELECT jsonb_agg(age) FROM person)", "jsonb_agg")]
    [TestCase("SELECT * FROM 'p.csv', histogram_values('p.csv', age)", "histogram_values")]
    [TestCase(
        "SELECT patient, max(a) FROM 'p.csv' PIVOT (sum(x) FOR w IN (1 AS a) GROUP BY ward) GROUP BY patient", "sum")]
    [TestCase("SELECT * FROM 'p.csv', (SUMMARIZE 'p.csv')", "SUMMARIZE")]
    [TestCase("SELECT * FROM 'p.csv' POSITIONAL JOIN 'q.csv'", "a positional join")]
    [TestCase("SELECT * FROM read_csv('p.csv') WITH ORDINALITY", "row numbers")]
    [TestCase("SELECT * FROM read_parquet('p.parquet', file_row_number = true)", "row numbers")]
    [TestCase("FROM query('FROM person LIMIT 100')", "a query inside a string")]
    [TestCase("SELECT * FROM 'p.parquet', parquet_metadata('p.parquet')", "a whole file")]
    [TestCase("SELECT * FROM 'p.csv' WHERE random() < 0.5", "a sample")]
    [TestCase("SELECT id AS patient, max(crp) FROM labs GROUP BY substr(id, 1, 2)", "max")]
    [TestCase("SELECT p.id AS patient, q.died FROM p JOIN v ON v.id = p.id JOIN p q ON q.ward = p.ward", "with itself")]
    [TestCase("SELECT p.id AS patient, o.x FROM p JOIN labs m USING (id) JOIN labs o ON o.day = m.day", "with itself")]
    [TestCase(
        "WITH c AS (FROM 'p.csv') SELECT p.id AS patient, c.died FROM 'p.csv' p JOIN c USING (ward)", "with itself")]
    [TestCase("SELECT age FROM 'p.csv' EXCEPT SELECT age + 1 FROM 'p.csv'", "EXCEPT")]
    [TestCase(
        "SELECT a.id AS patient, count(*) FROM 'p.csv' a, 'p.csv' b WHERE b.age <= a.age GROUP BY a.id", "with itself")]
    [TestCase(
        "SELECT a.id AS patient, b.age FROM 'p.csv' a ASOF JOIN read_csv('p.csv') b ON a.days > b.days", "with itself")]
    [TestCase(
        "SELECT id AS patient, m FROM p JOIN (SELECT sex AS patient, avg(age) m FROM q GROUP BY patient) g ON "
            + "g.patient = sex", "avg")]
    [TestCase(
        "SELECT p.patient, p.age - m.a FROM p JOIN (SELECT sex AS patient, avg(age) a FROM p GROUP BY ALL) m ON "
            + "m.patient = p.sex", "avg")]
    [TestCase(
        "SELECT p.age - m.a FROM (SELECT sex AS patient, avg(age) a FROM p GROUP BY ALL) m JOIN p ON m.patient = p.sex",
        "avg")]
    [TestCase("SELECT * FROM p JOIN (SELECT sex AS patient, avg(age) FROM q GROUP BY 1) m ON m.patient = p.sex", "avg")]
    [TestCase(
        "SELECT * EXCLUDE (m.patient) FROM (SELECT sex AS patient, avg(age) FROM q GROUP BY 1) m JOIN p ON m.patient = "
            + "p.sex", "avg")]
    [TestCase(
        "SELECT p.id AS patient, a FROM p JOIN (SELECT id, avg(beds) a FROM wards GROUP BY id) w ON w.id = p.ward",
        "avg")]
    [TestCase(
        "SELECT p.id AS patient, a FROM p JOIN (SELECT k, avg(x) a FROM q GROUP BY k) m ON m.k = substr(p.id, 1, 2)",
        "avg")]
    [TestCase("SELECT p.id AS patient, a FROM p JOIN (SELECT id, avg(x) a FROM q GROUP BY id) m ON m.id = p.id OR true",
        "avg")]
    [TestCase(
        "SELECT p.id AS patient, a FROM p, (SELECT id, avg(x) a FROM q GROUP BY id) m WHERE NOT m.id = p.id", "avg")]
    [TestCase("SELECT any_value(id) AS patient, avg(x) FROM p GROUP BY ALL", "any_value")]
    [TestCase(
        "SELECT id AS patient, x FROM a UNION ALL SELECT ward, avg(x) AS patient FROM b GROUP BY ward, 3 UNION ALL "
            + "SELECT 1, avg(id) FROM b", "avg")]
    [TestCase(
        "WITH m AS (SELECT id, max(x) x FROM q GROUP BY id) SELECT p.id AS patient, o.x FROM p JOIN m USING (id) JOIN "
            + "m o ON o.id = p.mother", "max")]
    [TestCase("SELECT p.id AS patient, child.died FROM p JOIN p child ON child.mother = p.id", "with itself")]
    [TestCase(
        "SELECT id AS patient, y FROM 'p.csv' JOIN (SELECT ward, died AS y FROM 'p.csv') USING (ward)", "with itself")]
    [TestCase("SELECT id AS patient, o.x FROM p JOIN labs m USING (id) JOIN labs o ON o.day = m.day", "with itself")]
    [TestCase("SELECT r.id AS patient, max(x) FROM 'p.json' GROUP BY r.gender", "max")]
    [TestCase("SELECT * FROM 'a.csv' UNION ALL SELECT * FROM 'b.csv' LIMIT 5", "LIMIT")]
    [TestCase("SELECT * FROM p JOIN q ON p.x = (SELECT max(x) FROM p)", "a subquery")]
    [TestCase(
        "SELECT pid AS patient, avg(b.v) FROM people JOIN labs a ON a.id = pid JOIN labs b ON b.day = a.day GROUP BY "
            + "pid", "labs with itself")]
    [TestCase(
        "SELECT id AS patient, o.died FROM p JOIN (SELECT COLUMNS('ward|died') FROM p) o USING (ward)", "with itself")]
    [TestCase("SELECT p.site || p.id AS patient, b.v FROM p JOIN labs a USING (site, id) JOIN labs b ON b.day = a.day",
        "with itself")]
    [TestCase(
        "SELECT coalesce(p.id, a.id) AS patient, b.v FROM p FULL JOIN labs a ON a.id = p.id JOIN labs b ON b.day = "
            + "a.day", "with itself")]
    [TestCase(
        "SELECT p.site || p.id AS patient, m FROM p JOIN (SELECT site, avg(v) m FROM labs GROUP BY site) USING (site)",
        "avg")]
    [TestCase(
        "SELECT a.age, b.died FROM wards w JOIN p a ON a.ward = w.ward JOIN p b ON b.ward = w.ward", "with itself")]
    [TestCase("SELECT a.\"Pat.Nr\" AS patient, b.age FROM g a JOIN g b ON b.mother = a.\"Pat.Nr\"", "with itself")]
    [TestCase("SELECT p.id AS patient, m.died FROM 'f.json' p JOIN 'f.json' m ON m.link.reference = 'Patient/' || p.id",
        "with itself")]
    [TestCase("SELECT a.id AS patient, b.died FROM p a JOIN p b ON a.id = b.id - 1", "with itself")]
    [TestCase("SELECT a.r->>'id' AS patient, b.r FROM p a JOIN p b ON (b.r->>'mother') = (a.r->>'id')", "with itself")]
    [TestCase("WITH c AS (SELECT id, avg(age) OVER () FROM p) SELECT id AS patient FROM (WITH c AS (FROM c) FROM c)",
        "a window function")]
    [TestCase(
        "SELECT p.id AS patient, b.v FROM p JOIN labs a ON a.id = p.id JOIN labs b ON b.day = a.day NATURAL JOIN sexes",
        "with itself")]
    [TestCase("SELECT a.id AS patient, b.v FROM labs a ASOF JOIN labs b USING (day, id)", "with itself")]
    [TestCase(
        "WITH RECURSIVE f AS (SELECT id, mother FROM p UNION ALL SELECT f.id, p.mother FROM f JOIN p ON p.id = "
            + "f.mother) SELECT id AS patient FROM f", "with itself")]
    [TestCase(
        "SELECT p.id AS patient, a FROM p JOIN (SELECT k, avg(x) a FROM q GROUP BY k) m ON m.k = rtrim(p.id, "
            + "'0123456789')", "avg")]
    [TestCase(
        "SELECT * FROM crosstab('SELECT id, t, v FROM labs LIMIT 5') AS t(patient, crp)", "a query inside a string")]
    [TestCase("SELECT jsonb_agg_strict(age) FROM p", "jsonb_agg_strict")]
    [TestCase("SELECT *, (SELECT (SELECT avg(age) FROM p)) FROM p", "a subquery")]
    [TestCase("PIVOT labs ON test USING max(v) GROUP BY patient", "cannot check")]
    [TestCase("SELECT * EXCLUDE (age), avg(age) FROM p GROUP BY ALL", "avg")]
    [TestCase("SELECT p.site || p.id AS patient, b.v FROM p JOIN labs a ON a.id = p.id JOIN labs b ON b.day = a.day",
        "with itself")]
    [Category("Slow")]
    public void A_query_in_which_one_patient_can_change_anothers_row_is_refused(string query, string why)
    {
        var fault = Assert.Throws<FaultException>(() => QueryRules.Check(SourceOf(query)))!.Faults.Single();
        Assert.That(fault.Number, Is.EqualTo(DataFaults.PatientsDependOnOthers));
        Assert.That(fault.What, Does.StartWith("The query has ").And.Contain(why));
    }

    [Test]
    public void A_query_for_a_server_that_cannot_be_checked_is_refused()
    {
        var source = SourceOf("SELECT * FROM person FOR UPDATE SKIP LOCKED WITH TIES") with { Database = "postgresql" };
        Assert.That(() =>
            QueryRules.Check(source), Throws.TypeOf<FaultException>().With.Message.Contain("cannot check"));
    }

    [TestCase("yes", "perhaps", "try_cast(\"x\" AS BOOLEAN)")]
    [TestCase("7.5", "high", "try_cast(\"x\" AS DOUBLE)")]
    [TestCase("7", "007", "try_cast(\"x\" AS DOUBLE)")]
    [TestCase("7.411", "37,9", "decimal_separator")]
    public void One_value_cannot_change_how_the_other_rows_are_read(string defaultValue, string odd, string advice)
    {
        using var files = new PatientFiles();
        var source = files.Query("FROM 'p.csv'") with { KeepsPatientsApart = true };
        var others = "age;x\n" + string.Concat(Enumerable.Range(20, 40).Select(age => $"{age};{defaultValue}\n"));
        files.Write("p.csv", others);
        Assert.That(PatientFiles.Read(source).Rows, Is.EqualTo(40));

        files.Write("p.csv", $"{others}70;{odd}\n71;{defaultValue}\n");
        var fault = Assert.Throws<FaultException>(() => PatientFiles.Read(source))!.Faults.Single();
        Assert.That(fault.Fix, Does.Contain(advice));
        Assert.That($"{fault}", Does.Not.Contain(odd));
    }

    [TestCase("1.0", "unknown", 1, true)]
    [TestCase("1.0", "unknown", 15, true)]
    [TestCase("yes", "perhaps", 15, true)]
    [TestCase("1.0", "+1", 1, true)]
    [TestCase("1.0", "1.0 ", 1, false)]
    [TestCase("t", "u", 1, true)]
    [TestCase("t", " t", 1, false)]
    [TestCase(" 1.0", "unknown", 1, true)]
    [TestCase("F", "M", 1, true)]
    [TestCase("1", "unknown", 1, false)]
    [Category("Slow")]
    public void One_patient_with_an_id_cannot_change_the_category_of_the_others(
        string defaultValue, string odd, int records, bool isRefused)
    {
        using var files = new PatientFiles();
        var source = files.Query("FROM 'p.csv'") with { KeepsPatientsApart = true };
        files.Write("p.csv", "patient;x\n" + string.Concat(Enumerable.Range(0, 40 + records)
            .Select(row => row < 40 ? $"p{row};{defaultValue}\n" : $"odd;{odd}\n")));
        Assert.That(() => PatientFiles.Read(source),
            isRefused ? Throws.TypeOf<FaultException>().With.Message.Contain("FA-2040") : Throws.Nothing);
        Assert.That(() => PatientFiles.Read(source with
        {
            Query = "SELECT patient, x, x AS renamed FROM read_csv('p.csv', types = {'x': 'VARCHAR'})",
        }), Throws.Nothing);
    }

    [TestCase("FROM 'parquet.dat'", true)]
    [TestCase("FROM read_csv('parquet.dat', types = {'patient': 'VARCHAR'})", true)]
    [TestCase("FROM read_csv('parquet.dat', types = {x: 'VARCHAR'})", false)]
    [TestCase("FROM read_csv('parquet.dat', all_varchar = true)", false)]
    [TestCase("FROM 'from-csv.parquet'", false)]
    public void Only_a_guessed_type_is_checked_whatever_the_name_of_the_file(string query, bool isRefused)
    {
        using var files = new PatientFiles();
        files.Write("parquet.dat",
            "patient,x\nodd,M\n" + string.Concat(Enumerable.Range(0, 40).Select(row => $"p{row},F\n")));
        using var database = new DuckDB.NET.Data.DuckDBConnection("DataSource=:memory:");
        database.Open();
        SqlStatements.Run(database, $"COPY (FROM read_csv({Sql.Text(Path.Combine(files.Folder, "parquet.dat"))})) "
            + $"TO {Sql.Text(Path.Combine(files.Folder, "from-csv.parquet"))}");

        Assert.That(() => PatientFiles.Read(files.Query(query) with { KeepsPatientsApart = true }),
            isRefused ? Throws.TypeOf<FaultException>().With.Message.Contain("FA-2040") : Throws.Nothing);
    }

    [Test]
    public void Without_ids_the_only_value_of_a_column_cannot_change_who_is_held_out()
    {
        using var files = new PatientFiles();
        var source = files.Query("FROM 'p.csv'") with { KeepsPatientsApart = true };
        var others = "age,x\n" + string.Concat(Enumerable.Range(20, 40).Select(age => $"{age},\n"));
        files.Write("p.csv", others);
        Assert.That(PatientFiles.Read(source).Rows, Is.EqualTo(40));

        files.Write("p.csv", $"{others}70,5\n");
        Assert.That(() => PatientFiles.Read(source), Throws.TypeOf<FaultException>().With.Message.Contain("FA-2040"));
    }

    // The job lets something fail for a patient of stage 2.
    [TestCase("an unlisted value")]
    [TestCase("an event without a time")]
    public async Task With_noise_a_hospital_answers_alike_whether_or_not_it_has_a_patient(string trap)
    {
        var old = PlainInput.Number("age", 0, 1);
        var stage = PlainInput.Category("stage", "1", "9");
        var form = trap == "an unlisted value"
            ? PlainForm.Create([old, stage], new TargetPlan { Column = "y", Kind = OutcomeKind.Binary })
            : PlainForm.Create([old], new TargetPlan { Event = "stage", Kind = OutcomeKind.Binary });
        var plan = PrivatePlans.Of(2).Bind();
        plan = plan with { Model = plan.Model.With(form) };
        async Task<Fault?> AnswerWith(double age)
        {
            var records = new PatientRecords(
                new Table([new Column("age", [50, age]), new Column("stage", [1, 2]), new Column("y", [0, 1])], 2),
                [0, 1], [0, 1]);
            return (await new TabularTrainer(records, records).PrepareAsync(plan, default)).Fault;
        }

        Assert.That(await AnswerWith(97), Is.EqualTo(await AnswerWith(60)));
    }

    [TestCase(0, 1e-308)]
    [TestCase(-1.7e308, 1e-300)]
    [TestCase(97, 0)]
    public void No_centre_and_no_scale_of_a_job_let_a_patient_cause_a_refusal(double centre, double scale)
    {
        var form = PlainForm.Create(
            [PlainInput.Number("x", centre, scale)],
            new TargetPlan { Column = "y", Kind = OutcomeKind.Real, Centre = centre, Scale = 1e-300 });
        var records =
            new PatientRecords(new Table([new Column("x", [0, 97]), new Column("y", [0, 1e15])], 2), [0, 1], [0, 1]);

        var table = form.Tabulate(records, "test");

        Assert.That((double[])[.. table.Values, .. table.Labels], Is.All.InRange(-1e30, 1e30));
    }

    [Test]
    public void With_noise_a_number_is_the_same_category_whether_or_not_another_patient_has_a_word()
    {
        var form = PlainForm.Create(
            [PlainInput.Category("x", "1.0", "2.0")],
            new TargetPlan { Column = "y", Kind = OutcomeKind.Binary });
        var declared = new DeclaredColumn("x", ColumnType.Category) { Values = ["1.0", "2.0"], Missing = ["unknown"] };
        Table Check(Column x) =>
            new DictionaryCheck(new([x, new Column("y", [0, 1, 0])], 3), new("", "")).Apply(new(declared));
        double[] InputsOf(Column x) =>
            form.Tabulate(new PatientRecords(Check(x), [0, 1], [0, 1]), "test").Values.ToArray();

        Assert.That(InputsOf(new Column("x", [0, 1, 2], ["1", "2", "unknown"])),
            Is.EqualTo(InputsOf(new Column("x", [1, 2, double.NaN]))).And.Some.Not.Zero);
    }

    [TestCase("FROM ['p.csv', 'q.csv'] LIMIT 1", "LIMIT")]
    [TestCase("SELECT id AS patient, older FROM 'p.csv' JOIN (SELECT age AS older FROM './p.csv') ON older > age",
        "p.csv with itself")]
    public void The_check_reads_the_query_that_the_database_gets(string query, string why)
    {
        using var files = new PatientFiles();
        files.Write("p.csv", "id,age\n1,40\n2,50\n");
        files.Write("q.csv", "id,age\n3,60\n");
        Assert.That(() => PatientFiles.Read(files.Query(query) with { KeepsPatientsApart = true }),
            Throws.TypeOf<FaultException>().With.Message.Contain("FA-2040").And.Message.Contain(why));
    }

    // Following each use of each step would never end.
    [Test]
    public void A_long_chain_whose_steps_each_read_the_last_one_twice_is_allowed()
    {
        var steps = Enumerable.Range(1, 40).Select(k =>
            $"s{k} AS (SELECT a.id, m.x FROM s{k - 1} a JOIN (SELECT id, min(x) x FROM s{k - 1} GROUP BY id) m USING "
                + $"(id))");
        Assert.That(() => QueryRules.Check(SourceOf($"WITH {string.Join(", ", steps)} SELECT id AS patient FROM s40")),
            Throws.Nothing);
    }

    [Test]
    public void A_score_of_many_columns_is_allowed() => Assert.That(() => QueryRules.Check(
        SourceOf($"SELECT {string.Join(" + ", Enumerable.Repeat("x", 100))} FROM 'p.csv'")), Throws.Nothing);

    private static PatientSource SourceOf(string query) => new(query, "node.conf") { KeepsPatientsApart = true };
}
