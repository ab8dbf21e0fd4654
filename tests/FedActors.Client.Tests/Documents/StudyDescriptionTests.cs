using System.Collections;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.RegularExpressions;
using FedActors.Analyses;
using FedActors.Client.Documents;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Learning.Validation;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;

namespace FedActors.Client.Tests.Documents;

/// <summary>The sentences of the approval page and of the dossier.</summary>
public sealed class StudyDescriptionTests
{
    private const string Common = """
        name = job, dataset = ward, population = adults, populations.adults.where = "x >= 2"
        variables.high { is = "x >= 5", label = "High" }
        dictionary {
          x { type = number, minimum = 0, maximum = 10, step = 1, label = "The same label" }
          z { type = number, minimum = 0, maximum = 10, step = 1, label = "The same label" }
          y.type = boolean
        }
        """;

    private static readonly string[] Texts = ["x", "z", "y", "x > 3", "z > 3", "y ~ z", "Surv(z, y) ~ 1", "other"];

    // The page has the name as the job's heading, and a hospital refuses another dataset, study or dictionary.
    private static readonly string[] ShownElsewhere = ["Name", "Study", "Dataset", "Dictionary"];

    private static readonly string[] Harmless =
    [
        "Analysis revision", "Weight precision", "Decision threshold", "Target specificity", "Evaluation budget share",
    ];

    [TestCase("target = y, inputs = [x, high]")]
    [TestCase("target = y, inputs = [x], training.algorithm = fedavg, model { kind = mlp, hidden = [3] }")]
    [TestCase("target = y, inputs = [x], privacy { mode = patient-distributed, epsilon = 1 }")]
    [TestCase("analysis = describe, inputs = [x], by = y")]
    [TestCase("analysis = regression, family = binomial, formula = \"y ~ x\"")]
    [TestCase("analysis = regression, family = binomial, formula = \"y ~ x\"\n"
        + "privacy { mode = patient-distributed, epsilon = 1 }")]
    [TestCase("analysis = survival, formula = \"Surv(x, y) ~ 1\", times = [5]")]
    [TestCase("analysis = validate, target = y, prediction = \"x / 10\"")]
    public void Two_jobs_that_differ_in_any_setting_never_get_the_same_words(string keys)
    {
        var job = Read(keys);
        var own = AnalysisCatalog.BuiltIn.Find(job.Settings.Analysis)!.ReadOwnSettings(job);
        JobContext[] variants =
        [
            job,
            .. Vary(own).Select(other => job with { Settings = job.Settings.WithOwn(other) }),
            .. Vary(job.Settings).Select(other => job with { Settings = (JobSettings)other }),
            .. Vary(job.Terms).Select(other => job with { Terms = (JobTerms)other }),
        ];

        var accepted = variants.Select(TryOpen).OfType<StudyJob>().DistinctBy(one => one.Run.Hash).ToList();

        var alike = accepted.GroupBy(Describe).SelectMany(same => same.Zip(same.Skip(1), ShowDifference));
        Assert.That(string.Join('\n', alike), Is.Empty);
        Assert.That(accepted, Has.Count.GreaterThan(20));

        // No choice of a researcher moves a setting out of sight, unless it is known to be harmless.
        var hidden = accepted.Select(one => CreateWords(one).Describe(one, "Job"))
            .GroupBy(table => string.Join('\n', table.Facts), table => table.Folded)
            .SelectMany(same => same.SelectMany(folded => folded.Except(same.First())));
        Assert.That(hidden.Select(fact => fact.Name).Distinct(), Is.SubsetOf(Harmless));
    }

    [Test]
    public void Each_setting_of_each_analysis_has_a_caption()
    {
        var records = AnalysisCatalog.BuiltIn.Kinds.Select(kind => kind.SettingsType);

        var lacking = records.Concat([typeof(JobSettings), typeof(JobTerms)]).SelectMany(ListWithoutCaption);

        Assert.That(lacking, Is.Empty);
    }

    [Test]
    public void A_tested_model_is_shown_by_its_parsed_formula()
    {
        var model = new FinishedModel(Read("formula = \"y ~ z * high\""));
        var test = model.Conceal(Read("analysis = validate, target = y, prediction = x"), "fit");

        Assert.That(Describe(TryOpen(test)!), Does.Contain("Its formula: [y] explained by [z] * variable 1 \"high\"\n")
            .And.Contain("is derived as [x] is at least 5.").And.Not.Contain("{"));
    }

    [TestCase("variables { \"(y)\" { is = \"x >= 2\" } }", "job.variables")]
    [TestCase("where = \"y) | (y\"", "job.where, character 2")]
    [TestCase("populations.adults.where = \"y) | (y\", where = y", "job.population, character 2")]
    public void No_name_poses_as_an_expression_and_no_bracket_leaves_its_text(string keys, string place)
    {
        var refusal = Assert.Throws<FaultException>(
            () => AnalysisRun.Open(Read($"analysis = describe, {keys}").Compile(), AnalysisCatalog.BuiltIn.Create));

        Assert.That(refusal!.Faults[0].Where, Does.Contain(place));
    }

    [Test]
    public void A_changed_job_shows_only_what_differs_as_new()
    {
        var before = Plan("formula = \"x ~ y\", where = \"x > 1\"");
        var after = Plan("formula = \"x ~ y + (1 | hospital)\", where = \"x > 1\"");

        var rows = new StudyChanges(before, after).DescribeJobs().Single().Facts;

        Assert.That(rows.Single(row => row.Name == "Model").Text,
            Does.Match(@"^CHANGED\. Now: .*intercept for the hospital\)\. Before: \[x\] explained by \[y\]\.$"));
        Assert.That(rows.Single(row => row.Name == "Filter").Text, Does.Not.Contain("CHANGED"));
        Assert.That(after.Access.Describe(before.Access).Facts.Where(risk => risk.Text.StartsWith("NEW."))
            .Select(risk => risk.Name), Is.EqualTo((string[])["BY HOSPITAL"]));
    }

    [Test]
    public void A_setting_that_an_amendment_returns_to_its_default_is_not_folded_away()
    {
        var changes = new StudyChanges(Plan("formula = \"x ~ y\", seed = 7"), Plan("formula = \"x ~ y\""));

        Assert.That(changes.DescribeJobs().Single().Facts[0],
            Is.EqualTo(new Fact("Random seed", "CHANGED. Now: 1. Before: 7.")));
    }

    [Test]
    public void Defaults_are_folded_away_unless_they_define_the_privacy_guarantee()
    {
        var job = TryOpen(Read("target = y, inputs = [x], privacy.epsilon = 1"))!;

        var table = CreateWords(job).Describe(job, "Job");

        Assert.That(table.Facts.Select(fact => fact.Name), Is.SupersetOf((string[])
            ["Differential privacy", "Epsilon", "Delta", "Minimum share adding noise", "Colluders tolerated"]));
        Assert.That(table.Folded.Select(fact => fact.Name), Does.Contain("Random seed"));
        Assert.That($"{table}", Does.Not.Contain("Random seed").And.EndWith($": {table.Folded.Length} (see --json)"));
    }

    [TestCase("[Age]", "\"\\u005BAge]\"", "\"(Age)\"")]
    [TestCase("[18,65)", "\"[18,65)\"", "\"(18,65)\"")]
    [TestCase("a\" or \"b", "\"a\\u0022 or \\u0022b\"", "\"a' or 'b\"")]
    public void A_quotation_can_neither_end_early_nor_contain_a_label(string text, string name, string prose) =>
        Assert.That((Quotation.Quote(text), Quotation.QuoteProse(text)), Is.EqualTo((name, prose)));

    [Test]
    public void The_dossier_is_an_HTML_page_that_leaves_the_judgements_blank()
    {
        var study = Path.Combine(Checkout.Root, "samples", "stroke-trial", "study.conf");
        var file = Path.Combine(Path.GetTempPath(), $"{Guid.NewGuid()}.html");
        try
        {
            StudyDossier.Write(study, null, file);

            var text = Regex.Replace(File.ReadAllText(file), "<[^>]*>", "").Replace("&quot;", "\"");
            Assert.That(text, Does.Contain("as [Age] is at least 80.")
                .And.Contain("This applies to jobs \"adjusted\" and \"centres\".")
                .And.Match(@"Legal basis for health data\s*\[to be completed]"));
            Assert.Throws<FaultException>(() => StudyDossier.Write(study, null, Path.ChangeExtension(file, "docx")));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Test]
    public void The_dossier_of_a_study_with_differential_privacy_names_duration_and_failure_as_risks()
    {
        var plan = MadeUpStudy.Plan([]);
        var access = new AccessLevelText(plan, [], StudyPlan.DefaultMinimumCount, colluders: 1);
        var words = new StudyDescription(plan, [], new DataDictionary(), AnalysisCatalog.BuiltIn, access);

        var risks = Dossier.ListSections(words).Single(section => section.Heading == "Risks at access level: private");

        Assert.That(PageSection.Clean($"{risks}"), Does.Contain("how long a job takes or whether it fails"));
    }

    [Test]
    public void A_minimum_count_below_5_is_a_special_risk_that_needs_no_higher_level([Values(1, 4, 5)] int minimum)
    {
        var plan = MadeUpStudy.Plan([]) with { MinimumCount = minimum, Explore = new(["describe"], 1) };

        var access = new AccessLevelText(plan, [], StudyAccess.LowestMinCount, colluders: 1);

        Assert.That(access.Access.Has(AccessFeature.LowMinimumCount), Is.False);
        Assert.That(string.Concat(access.ListRisks()).Contains("SMALL COUNTS"), Is.EqualTo(minimum < 5));
    }

    [TestCase("", "1 of 5")]
    [TestCase("participation.minimum = 5", "0 of 5")]
    [TestCase("participation.fraction = 0.8", "0 of 4")]
    public void A_private_training_says_how_many_hospitals_may_be_missing(string keys, string missing)
    {
        var text = $"job {{\n{Common}\ntarget = y, inputs = [x], privacy.epsilon = 1\n{keys}\n}}";
        var hospitals = MadeUpStudy.NameHospitals(5);
        var job = StudyJob.Of(JobFile.FromText(text, "job.conf", []).CheckWithoutTable()!, hospitals);
        var plan = MadeUpStudy.Plan([]) with { Hospitals = hospitals };
        var access = new AccessLevelText(plan, [job], StudyPlan.DefaultMinimumCount, colluders: 1);

        var description =
            new StudyDescription(
                plan, [job], new DataDictionary(job.Context.Dictionary), AnalysisCatalog.BuiltIn, access);

        Assert.That(description.Describe(job, "Job").Facts,
            Does.Contain(new Fact("Dropouts tolerated", $"{missing} hospitals")));
    }

    private static JobContext Read(string keys) =>
        JobContext.Read(JobFile.FromText($"job {{\n{Common}\n{keys}\n}}", "job.conf", []).Compile());

    private static IEnumerable<string> ListWithoutCaption(Type record)
    {
        var options = SettingChoice.Find(record)?.Options.Select(option => option.Type) ?? [record];
        var fields = options.SelectMany(option => SettingFields.Of(option));
        foreach (var field in fields.Where(field => field.Caption?.Words != CaptionAttribute.Elsewhere))
        {
            var type = field.Property.PropertyType;
            if (field.Caption is null && !IsRecord(type))
                yield return $"{record.Name}.{field.Property.Name}";
            foreach (var inner in type.GenericTypeArguments.Append(type).Where(IsRecord).SelectMany(ListWithoutCaption))
                yield return inner;
        }

        static bool IsRecord(Type type) => type.IsClass && type != typeof(string);
    }

    // The page names the minimum count once, for the whole study.
    private static string Describe(StudyJob job)
    {
        var table = CreateWords(job).Describe(job, "Job");
        var rows = table.Facts.Concat(table.Folded).Select(fact => $"{fact.Name}: {fact.Text}");
        return $"{string.Join('\n', rows)} {job.Context.MinimumCount}";
    }

    private static StudyDescription CreateWords(StudyJob job)
    {
        var plan = MadeUpStudy.Plan([]) with { Jobs = [job.Run.Compiled] };
        var access = new AccessLevelText(plan, [job], StudyPlan.DefaultMinimumCount, colluders: 1);
        return new StudyDescription(
            plan, [job], new DataDictionary(job.Context.Dictionary), AnalysisCatalog.BuiltIn, access);
    }

    private static StudyDescription Plan(string keys)
    {
        var text = $$"""
            job {
              name = fit, analysis = regression, family = gaussian, {{keys}}
              dictionary { x { type = number, minimum = 0, maximum = 9, step = 1 }, y.type = boolean }
            }
            """;
        var run = JobFile.FromText(text, "job.conf", []).CheckWithoutTable()!;
        return CreateWords(StudyJob.Of(run, MadeUpStudy.NameHospitals(4)));
    }

    private static string ShowDifference(StudyJob one, StudyJob other) =>
        string.Join(',', Split(other).Except(Split(one)).Concat(Split(one).Except(Split(other))));

    private static string[] Split(StudyJob job) => JsonSerializer.Serialize(job.Context).Split(',');

    private static StudyJob? TryOpen(JobContext job)
    {
        try
        {
            var run = AnalysisRun.Open(job.Compile(), AnalysisCatalog.BuiltIn.Create);
            return new StudyJob(run, default);
        }
        catch (FaultException)
        {
            return null;
        }
    }

    // Each copy differs in one property, at any depth.
    private static IEnumerable<object> Vary(object record)
    {
        foreach (var property in SettingFields.Of(record.GetType()).Select(field => field.Property))
        {
            if (record is JobSettings or JobTerms && ShownElsewhere.Contains(property.Name))
                continue;
            foreach (var value in ListOthers(property.PropertyType, property.GetValue(record)))
            {
                var copy = record.GetType().GetMethod("<Clone>$")!.Invoke(record, [])!;
                property.SetValue(copy, value);
                yield return copy;
            }
        }
    }

    private static IEnumerable<object> ListOthers(Type type, object? value)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsEnum)
            return Enum.GetValues(type).Cast<object>();
        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ImmutableArray<>))
            return VaryList(type, value ?? type.GetField("Empty")!.GetValue(null)!);
        return (value ?? CreateDefault(type)) switch
        {
            bool => [true, false],
            int number => [number + 1, number - 1, 3],
            long number => [number + 1, number - 1, 3L],
            ulong number => [number + 1],
            double number => [number + 1, number / 2, Math.BitIncrement(number), 0.25],
            string => Texts,
            TimeSpan time => [time + TimeSpan.FromMilliseconds(1), time + TimeSpan.FromMinutes(1)],
            HospitalId => [new HospitalId("paris")],
            Digest => [Digest.Of("other"u8)],
            null or ValueType => [],
            var record => Vary(record),
        };
    }

    private static IEnumerable<object> VaryList(Type type, object list)
    {
        var itemType = type.GetGenericArguments()[0];
        var items = ((IEnumerable)list).Cast<object>().ToList();
        foreach (var other in ListOthers(itemType, items.FirstOrDefault()))
        {
            yield return type.GetMethod("Add")!.Invoke(list, [other])!;
            if (items.Count > 0)
                yield return type.GetMethod("SetItem")!.Invoke(list, [0, other])!;
        }
    }

    private static object? CreateDefault(Type type)
    {
        if (type == typeof(string))
            return "";
        return type.IsValueType || type.GetConstructor([]) is not null ? Activator.CreateInstance(type) : null;
    }
}
