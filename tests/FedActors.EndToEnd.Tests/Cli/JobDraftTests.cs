using FedActors.Analyses.Tables;
using FedActors.Cli;
using FedActors.Core.Faults;
using FedActors.Data.Drafting;

namespace FedActors.EndToEnd.Tests.Cli;

/// <summary>The job that is drafted for a table must choose the right target.</summary>
public sealed class JobDraftTests
{
    [TestCase("died", "yes,no,no", "target = died", "\"died\" = 'yes'")]
    [TestCase("died", "yes,yes,no", "target = died", "\"died\" = 'yes'")]
    [TestCase("status", "1,2,2", "target = status", "\"status\" = '2'")]
    [TestCase("status", "lebend,verstorben,verstorben", "target = status", "\"status\" = 'verstorben'")]
    [TestCase("os_status", "0:LIVING,1:DECEASED,1:DECEASED", "= '1:DECEASED'")]
    [TestCase("dfs_status", "0:DiseaseFree,1:Recurred,1:Recurred", "= '1:Recurred'")]
    [TestCase("status", "0 = dead,0 = dead,1 = alive", "= '0 = dead'")]
    [TestCase("censored", "1,0,0", "target = censored", "\"censored\" = '0'")]
    [TestCase("cens", "1,0,0", "\"cens\" = '1'")]
    [TestCase("censor_status", "dead,censored,censored", "= 'dead'")]
    [TestCase("censor_status", "deceased,alive,alive", "= 'deceased'")]
    [TestCase("status", "Non-survivor,Survivor,Survivor", "= 'Non-survivor'")]
    [TestCase("OS_CNSR", "1,0,0", "= '0'")]
    [TestCase("status", "progressed,progressed,censored", "= 'progressed'")]
    [TestCase("died", "Checked,Checked,Unchecked", "= 'Checked'")]
    [TestCase("status", "Recurred,Recurred,Disease-free", "= 'Recurred'")]
    [TestCase("outcome", "cured,dead,moved", "kind = softmax", "target = outcome")]
    [TestCase("end", "a,b,b", "target = end", "AS \"end\"")]
    [TestCase("a \"b\"", "a,b,b", @"target = ""a \""b\""""", @"data.query = ""SELECT")]
    public void A_column_with_the_name_of_an_outcome_is_the_target(string name, string values, params string[] says)
    {
        var job = Draft(Words("ward", "x,y,z"), Words(name, values), Numbers("age"));
        foreach (var text in says)
            Assert.That(job, Does.Contain(text));
    }

    [Test]
    public void The_patients_sex_is_never_the_target() => Assert.That(
        Draft(Words("ward", "x,y,z"), Words("smokes", "yes,no,no"), Words("sex", "f,m,m"), Numbers("age")),
        Does.Contain("target = smokes"));

    [Test]
    public void One_odd_name_among_images_still_gives_a_network_that_finds_the_disease() => Assert.That(
        Draft(Words("file", "a.jpg,b.PNG,IM0001"), Numbers("age"), Words("label", "NORMAL,PNEUMONIA,PNEUMONIA")),
        Does.Contain("kind = cnn").And.Contain("= 'PNEUMONIA'").And.Contain("'made-up-'"));

    [Test]
    public void The_names_of_images_stay_in_the_query_if_they_also_identify_the_patients()
    {
        Column Twice(string name, Func<int, string> word) =>
            new(name, [.. Enumerable.Range(0, 60).Select(i => i / 2)], [.. Enumerable.Range(0, 30).Select(word)]);
        Column Same(string name, int of) => new(name, [.. Enumerable.Range(0, 60).Select(i => (double)(i / 2 % of))]);
        var table = new Table([Twice("file", i => $"{i}.png"), Same("age", 7), Same("died", 2)], 60);
        var job = JobDraft.Of("job", "'t.csv'", table, [.. table.Columns.Select(one => ColumnProfile.Of(one, 60, null))], null, []);
        Assert.That(job!.Value.Job, Does.Contain("\"file\" AS patient").And.Not.Contain("EXCLUDE (\"file\")"));
    }

    [Test]
    public void The_time_of_survival_wins_over_a_measured_time() => Assert.That(
        Draft(Words("ward", "x,y,z"), Numbers("prothrombin_time"), Numbers("os_days"), Words("died", "yes,no,no")),
        Does.Contain("time = os_days"));

    [TestCase("relapse_free", "yes,no,no", "= 'no'")]
    [TestCase("event_free", "1,0,0", "= '0'")]
    [TestCase("event_free", "alive,dead,dead", "= 'dead'")]
    [TestCase("event_free", "yes,nein,ja", "IN ('nein')")]
    [TestCase("dead_or_alive", "1,0,0", "= '1'")]
    [TestCase("relapse_free_survival_event", "1,0,0", "= '1'")]
    public void A_survival_model_takes_the_event_also_from_a_column_that_says_the_opposite(
        string name, string values, string condition) => Assert.That(
        Draft(Words("ward", "x,y,z"), Numbers("days"), Words(name, values)), Does.Contain("kind = cox").And.Contain(condition));

    [Test]
    public void Unknown_is_no_third_outcome([Values("died", "diagnosis")] string name) => Assert.That(
        () => Draft(Words("ward", "x,y,z"), Words("smokes", "yes,no,no"), Words(name, "alive,dead,unknown")),
        Throws.TypeOf<FaultException>().With.Message.Contains($"'{name}' looks like the target"));

    [Test]
    public void Several_reasons_for_censoring_are_named()
    {
        var reasons = new Column("CNSR", [.. Enumerable.Range(0, 30).Select(i => i % 3.0)]);
        Assert.That(() => Draft(Words("ward", "x,y,z"), Words("SAFFL", "Y,Y,N"), Numbers("AVAL"), reasons),
            Throws.TypeOf<FaultException>().With.Message.Contains("'CNSR' looks like the target"));
    }

    [Test]
    public void Hospitals_can_say_yes_in_different_languages() => Assert.That(
        Draft(Words("ward", "x,y,z"), Words("died", "yes,nein,ja")), Does.Contain("\"died\" IN ('yes', 'ja') AS \"died\""));

    [TestCase("0,1,9")]
    [TestCase("0,1,2")]
    public void An_outcome_with_unclear_values_is_named(string values)
    {
        var died = new Column("died", [.. Enumerable.Range(0, 30).Select(i => double.Parse(values.Split(',')[i % 3], null))]);
        Assert.That(() => Draft(Words("ward", "x,y,z"), Words("sex", "F,M,M"), died),
            Throws.TypeOf<FaultException>().With.Message.Contains("'died' looks like the target"));
    }

    [Test]
    public void An_outcome_that_is_marked_or_empty_is_named() => Assert.That(
        () => Draft(Words("ward", "x,y,z"), Words("sex", "F,M,M"), MarkedOrEmpty("died")),
        Throws.TypeOf<FaultException>().With.Message.Contains("died IS NOT NULL"));

    [TestCase("redcap_data_access_group")]
    [TestCase("Krankenhaus")]
    [TestCase("centre_id")]
    public void A_hospital_column_is_recognised_by_its_name(string name) => Assert.That(
        Draft(Words(name, "x,X,y"), Words("died", "yes,no,no")), Does.Contain($"lower(\"{name}\") AS hospital"));

    [Test]
    public void A_time_that_only_the_dead_have_makes_no_survival_model()
    {
        var time = new Column("days_to_death", [.. Enumerable.Range(0, 30).Select(i => i % 3 == 0 ? i : double.NaN)]);
        Assert.That(Draft(Words("ward", "x,y,z"), time, Words("died", "yes,no,no")), Does.Contain("kind = logistic-regression"));
    }

    [Test]
    public void Words_in_two_spellings_are_one()
    {
        var job = Draft(Words("ward", "x,y,z"), Words("died", "Yes,no,yes"), Words("sex", "M,m,F"));
        Assert.That(job, Does.Contain("lower(\"died\") = 'yes' AS \"died\", lower(\"sex\") AS \"sex\""));
    }

    [Test]
    public void The_time_until_an_event_is_no_input()
    {
        var job = Draft(Words("ward", "x,y,z"), Numbers("Days seen"), Words("died", "yes,no,no"), Numbers("age"));
        Assert.That(job, Does.Contain("kind = cox").And.Contain("target { time = \"Days seen\", event = died }"));
    }

    [Test]
    public void A_table_of_CDISC_gives_a_survival_model_whose_event_is_not_censored() => Assert.That(
        Draft(Words("site", "x,y,z"), Numbers("AVAL"), Words("CNSR", "1,0,0"), Words("arm", "a,a,b")),
        Does.Contain("time = AVAL").And.Contain("\"CNSR\" = '0'"));

    [Test]
    public void Two_hospitals_can_train()
    {
        var job = Draft(Words("ward", "x,y,y"), Words("died", "yes,no,no"), Numbers("age"));
        Assert.That(job, Does.Contain("cohort.minimum = 2").And.Contain("secure-aggregation.enabled = off"));
    }

    [Test]
    public void Hospitals_that_count_their_patients_from_1_do_not_share_patients()
    {
        var (ward, died) = (Words("ward", "x,y,z"), Words("died", "yes,no,no"));
        Assert.That(Draft(ward, died, new Column("id", [.. Enumerable.Range(0, 30).Select(i => i / 3 + 1.0)])),
            Does.Contain("\"ward\" || '-' || \"id\" AS patient"));
        Assert.That(Draft(ward, died, new Column("id", [.. Enumerable.Range(0, 30).Select(i => i + 1.0)])),
            Does.Contain(" \"id\" AS patient").And.Not.Contain("||"));
    }

    [Test]
    public void A_box_that_is_ticked_or_empty_becomes_yes_or_no() => Assert.That(
        Draft(Words("died", "yes,no,no"), MarkedOrEmpty("smokes")), Does.Contain("\"smokes\" IS NOT NULL AS \"smokes\""));

    private static string Draft(params Column[] columns)
    {
        var table = new Table([.. columns], 30);
        return JobDraft.Of("job", "'t.csv'", table,
            [.. columns.Select(column => ColumnProfile.Of(column, table.Rows, null))], files: null, points: [])!.Value.Job;
    }

    private static Column Numbers(string name) =>
        new(name, [.. Enumerable.Range(0, 30).Select(i => i % 17 + 0.5)]);

    private static Column MarkedOrEmpty(string name) => new(name, [.. Enumerable.Range(0, 30).Select(i => i % 3 == 0 ? 0 : -1)], ["x"]);

    // The three words take turns.
    private static Column Words(string name, string values)
    {
        var words = values.Split(',');
        string[] different = [.. words.Distinct()];
        return new Column(name, [.. Enumerable.Range(0, 30).Select(i => Array.IndexOf(different, words[i % 3]))], [.. different]);
    }
}
