using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Settings;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Tests;

public sealed class ContentBasedNameTests
{
    private const string Columns = "age { type = number, step = 1 }, died.type = boolean";
    private const string MoreColumns = $"{Columns}, sbp.type = number";
    private const string Logistic = """analysis = regression, family = binomial, formula = "died ~ age" """;

    private static readonly StudyPlan Study = new(
        "trial", "A test.", "", new DateOnly(2030, 1, 1), ["ada"], [], "stroke", ["age", "died"], Jobs: []);

    [TestCase(Logistic)]
    [TestCase("analysis = describe")]
    public void A_column_that_the_job_cannot_use_does_not_change_its_name(string job) =>
        Assert.That(Name(job, MoreColumns), Is.EqualTo(Name(job, Columns)));

    [TestCase("where = \"age >= 80\"")]
    [TestCase("firth = on")]
    [TestCase("minimum-count = 10")]
    public void Each_setting_changes_the_name(string setting) =>
        Assert.That(Name($"{Logistic}, {setting}", Columns), Is.Not.EqualTo(Name(Logistic, Columns)));

    [Test]
    public void A_new_revision_does_not_change_the_name()
    {
        var job = JobContext.Read(Compile(Logistic, Columns));

        var updated = ContentBasedName.Apply(job.WithRevision(job.Settings.Revision + 1).Compile());

        Assert.That(updated.Terms.Name, Is.EqualTo(Name(Logistic, Columns)));
    }

    [Test]
    public void Spaces_and_quotes_change_neither_the_name_nor_the_planned_job()
    {
        const string Sex = $"{Columns}, sex {{ type = category, values = [F, M] }}";
        const string Tight = """analysis = regression, family = binomial, formula = "died~age", where = "sex=='F'" """;
        const string FromR = $"""{Logistic}, where = "sex == \"F\"" """;
        var study = Study with { Jobs = [Compile(Tight, Sex).Rename("women")] };

        Assert.That(Name(FromR, Sex), Is.EqualTo(Name(Tight, Sex)));
        Assert.That(FindPlanned(Compile(FromR, Sex), study), Is.SameAs(study.Jobs[0]));
    }

    [Test]
    public void A_job_without_a_name_finds_the_planned_job_that_asks_the_same()
    {
        var study = Study with { Jobs = [Compile(Logistic, MoreColumns).Rename("adjusted")] };
        var job = Compile(Logistic, Columns);

        Assert.That(FindPlanned(job, study), Is.SameAs(study.Jobs[0]));
        Assert.That(FindPlanned(job.Rename("again"), study), Is.Null);
        Assert.That(FindPlanned(Compile($"{Logistic}, firth = on", Columns), study), Is.Null);
    }

    [Test]
    public void A_description_of_all_columns_is_not_that_of_fewer()
    {
        var study = Study with { Jobs = [Compile("analysis = describe", Columns).Rename("table")] };

        Assert.That(FindPlanned(Compile("analysis = describe", MoreColumns), study), Is.Null);
    }

    private static CompiledJob? FindPlanned(CompiledJob job, StudyPlan study) =>
        ContentBasedName.FindPlanned(job, study, AnalysisCatalog.BuiltIn);

    private static string Name(string job, string columns) =>
        ContentBasedName.Apply(UsedColumns.Keep(Compile(job, columns), Study, AnalysisCatalog.BuiltIn)).Terms.Name;

    private static CompiledJob Compile(string job, string columns)
    {
        var text = $"job {{ name = {ContentBasedName.None}, {job}, dictionary {{ {columns} }} }}";
        return JobSubmission.Prepare(new JobSource(text, "job.conf").Open(), Study).Compiled;
    }
}
