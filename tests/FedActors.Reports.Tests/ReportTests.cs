using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using FedActors.Core.Results;
using FedActors.Learning.Rounds;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Papers;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Inference;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Tests;

public sealed class ReportTests
{
    private static readonly string Page =
        Render(MadeUpRun.Summary);

    [Test]
    public void The_page_warns_of_a_model_that_may_be_chance()
    {
        var weak = MadeUpRun.Summary.Federated with { AurocInterval = new Interval(.28, .83) };
        Assert.That(
            Render(MadeUpRun.Summary with { Federated = weak }),
            Does.Contain("This evaluation does not show"));
        Assert.That(Page, Does.Not.Contain("This evaluation does not show"));
    }

    [Test]
    public void The_page_needs_no_network_and_runs_no_script()
    {
        Assert.That((string[])["<script", "<link", "<img", "@import"], Has.None.Matches<string>(Page.Contains));
        Assert.That(Regex.Matches(Page, """\bsrc\s*=|href="(?!#)|url\(|https?:"""), Is.Empty);
    }

    [Test]
    public void The_page_is_well_formed_with_unique_ids_and_only_internal_links()
    {
        var page = PageText.Parse(Page);
        var ids = page.Descendants().Attributes("id").Select(id => id.Value).ToList();
        Assert.That(ids, Is.Unique.And.Not.Empty);
        Assert.That(page.Descendants().Attributes("href").Select(link => link.Value[1..]), Is.EqualTo(ids),
            "the contents list every section");
        Assert.That(page.Descendants().Count(element => element.Attribute("role")?.Value == "img"), Is.EqualTo(4));
    }

    [Test]
    public void The_table_shows_each_hospital_the_mean_the_ensemble_the_federated_and_the_pooled_model()
    {
        var rows = Table(Page, "Model");
        Assert.That(rows[0], Is.EqualTo((string[])
            ["Model", "Trained onbiopsies (malignant cases)", "Accuracy", "Log loss", "Malignant cases missedof 122",
                "False positivesof 247", "AUROC"]));
        Assert.That(rows.Skip(1), Is.EqualTo((string[][])
        [
            ["Federated model", "200 (90)", "96.2%", "0.1085", "8", "6", "0.9920.985 to 0.996"],
            ["All data pooled", "200 (90)", "97.0%", "0.1005", "4", "7", "0.994"],
            ["Mean of the hospitals’ predictions", "", "96.5%", "0.1165", "12", "1", "0.992"],
            ["berlin alone", "40 (2)", "74.8%", "0.2785", "93", "0", "0.989"],
            ["paris alone", "40 (6)", "90.0%", "0.1665", "37", "0", "0.987"],
            ["amsterdam alone", "40 (16)", "96.5%", "0.1105", "9", "4", "0.990"],
            ["milan alone", "40 (28)", "89.4%", "0.0945", "1", "38", "0.993"],
            ["madrid alone", "40 (38)", "34.4%", "0.0925", "0", "242", "0.986"],
            ["Average of 5 hospitals alone", "", "77.0%", "0.1485", "28", "56.8", "0.989"],
        ]));
    }

    [TestCase("train")]
    [TestCase("an-analysis-of-tomorrow")]
    public void A_section_appears_if_the_result_has_its_data_whatever_the_analysis_is(string analysis)
    {
        var bare = new JobResult("job", analysis, MadeUpRun.Hospitals);
        var fitted = bare with { Formula = "y ~ x", Terms = [new("x", 1, 0.1, 0.8, 1.2, 0.01)] };
        var own = new TableSchema<StatisticRow>("doses").Write(new StatisticRow("highest", 3));

        Assert.That(ListSections(bare), Is.EqualTo("privacy methods"));
        Assert.That(ListSections(fitted.Add(own)), Is.EqualTo(
            "estimates figures doses-table privacy methods"));
        Assert.That(ListSections(MadeUpRun.Result with { Analysis = analysis }),
            Is.EqualTo("quality inputs privacy training methods glossary"));

        static string ListSections(JobResult result) => string.Join(' ',
            PageText.Parse(Render(result)).Descendants("section").Select(section => section.Attribute("id")!.Value));
    }

    [Test]
    public void The_first_sentence_is_the_answer() => Assert.That(
        PageText.Read(PageText.Parse(Page).Descendants("p").First()),
        Is.EqualTo("The federated model finds 114 of 122 malignant cases. "
            + "It produces 6 false positives among 247 other biopsies."));

    [Test]
    public void Patients_who_were_left_out_are_on_the_page_with_the_reason()
    {
        Assert.That(PageText.Read(Page),
            Does.Contain("31 of 600 biopsies were left out.").And.Contain("'file' has a value of its own"));
        Assert.That(Table(Page, "Hospital", "Biopsies")[1], Is.EqualTo((string[])["paris", "31", "no value in 'age'"]));
    }

    [Test]
    public void The_page_names_the_hospitals_that_missed_rounds()
    {
        var rounds = ParticipationRow.Table.Write(new("berlin", 57), new("milan", 60));

        Assert.That(PageText.Read(Render(MadeUpRun.Result.Add(rounds))), Does.Contain(
            "fewer than 60 rounds: berlin (57)."));
        Assert.That(PageText.Read(Page), Does.Contain("All 5 hospitals took part in every training round"));
    }

    [Test]
    public void Every_warning_stands_at_the_top_of_the_page()
    {
        var page = Render(MadeUpRun.Result with { Warnings = [new("FA-4030", "Ran away."), new("FA-4034", "Lost.")] });

        Assert.That(PageText.Read(PageText.Parse(page).Descendants("header").Single()),
            Does.Contain("FA-4030: Ran away.").And.Contain("FA-4034: Lost."));
    }

    [Test]
    public void A_ratio_is_for_one_unit_of_its_column_and_also_for_a_typical_step()
    {
        JobResult.Term term = new("feature 0", Math.Log(2), 0.2, Math.Log(1.25), Math.Log(3.2), 0.03);
        var page = Render(MadeUpRun.Result with { Terms = [term with { Name = "(Intercept)" }, term] });

        Assert.That(Table(page, "Input").Skip(1).Single(),
            Is.EqualTo((string[])["feature 01 more", "2.001.25 to 3.20", "5.662.5 more", "0.030"]));
    }

    [Test]
    public void With_privacy_off_the_page_says_that_nothing_is_bounded() =>
        Assert.That(PageText.Read(Page),
            Does.Contain("The finished model may reveal information about any one of the biopsies"));

    [Test]
    public void With_privacy_on_the_bound_is_rounded_up_and_each_ledger_is_shown()
    {
        var summary = MadeUpRun.Summary with
        {
            Privacy =
                new PrivacySummary("patient-local", 2.00001, 1e-5, 1.1,
                    [new HospitalPrivacy("berlin", 1.23411, 1e-5, 8)]),
        };
        var result = MadeUpRun.Result with { Privacy = new("patient-local") { Epsilon = 2.00001, Delta = 1e-5 } };
        var text = PageText.Read(PageRenderer.Render(MadeUpRun.Show(summary) with { Result = result }));
        Assert.That(text,
            Does.Contain("ε ≤ 2.001 and δ ≤ 1e-5").And.Contain("berlin1.2351e-58").And.Not.Contain("Nothing limits"));
    }

    [Test]
    public void The_page_explains_in_plain_words_whether_the_updates_were_masked()
    {
        Assert.That(PageText.Read(Page),
            Does.Contain("over at least 4 hospitals").And.Contain("colludes with up to 3 hospitals").And.Contain(
                "can lose up to 1 hospital "));
        var off = MadeUpRun.Result with { SecureAggregation = new SecureAggregationSummary(false, 0, 32, 0, 0) };
        var text = PageText.Read(Render(off));
        Assert.That(text, Does.Contain("This simulation skipped masking"));
        Assert.That(text, Does.Not.Contain("masked change").And.Not.Contain("Only the hospital itself"));
    }

    [Test]
    public void The_page_shows_how_to_repeat_the_run_and_where_the_data_come_from() =>
        Assert.That(PageText.Read(Page), Does.Contain("fedactors simulate job.conf --seed 1")
            .And.Contain(MadeUpRun.Model.Sha256).And.Contain("CC BY 4.0")
            .And.Match(@"generated by version \d+\.\d+\.\d+").And.Contain("breast-tumour, 1"));

    [Test]
    public void No_name_from_outside_becomes_markup()
    {
        const string evil = "<b onload=\"x()\">&'{0}";
        var summary = MadeUpRun.Summary with
        {
            Job = evil,
            Algorithm = evil,
            WeightsSha256 = evil,
            Alone = AloneSummary.Create([MadeUpRun.Summary.Alone.ByHospital[0] with { Hospital = evil }]),
            Privacy = new PrivacySummary(evil, 1, 1e-5, 1, [new HospitalPrivacy(evil, 1, 1e-5, 1)]),
        };
        var page = PageRenderer.Render(MadeUpRun.Show(summary) with
        {
            DataDescription = new DataDescription(evil, evil, evil, evil, evil, evil),
            Result = MadeUpRun.Result with { Job = evil, Warnings = [new(evil, evil)], Steps = [new(evil, 1, [evil])] },
        });

        Assert.That(page.Contains("<b "), Is.False);
        Assert.That(PageText.Parse(page).Descendants().Attributes("onload"), Is.Empty);
        Assert.That(PageText.Read(page), Does.Contain(evil));
    }

    [Test]
    public void Without_words_of_the_job_the_label_of_the_target_names_the_outcome()
    {
        var view = MadeUpRun.Show(MadeUpRun.Summary) with { DataDescription = DataDescription.None };
        Assert.That(PageText.Read(PageRenderer.Render(view)),
            Does.Contain("369 held-out patients (122 cases with “malignant”, 247 others)"));

        var labelled = view with { Result = view.Result.AddLabel("malignant", "Carcinoma") };
        Assert.That(PageText.Read(PageRenderer.Render(labelled)), Does.Contain("Cases with “Carcinoma” missed"));
    }

    [Test]
    public void Figures_that_do_not_exist_are_dashes_and_the_plots_are_drawn_all_the_same()
    {
        var none = new Metrics
        {
            Auroc = double.NaN,
            Accuracy = double.NaN,
            LogLoss = double.PositiveInfinity,
            Sensitivity = double.NaN,
            Specificity = double.NaN,
            N = 369,
            Missed = 0,
            FalseAlarms = 0,
        };
        var summary = MadeUpRun.Summary with
        {
            Ensemble = new ComparedMetrics(none),
            Federated = new ComparedMetrics(none),
            Alone =
            AloneSummary.Create(
                [MadeUpRun.Summary.Alone.ByHospital[0] with { Auroc = double.NaN, Accuracy = double.NaN }]),
        };
        var page = Render(summary);
        Assert.That(Table(page, "Model")[1], Is.EqualTo(["Federated model", "200 (90)", "–", "–", "0", "0", "–"]));
        Assert.That(page.Contains("NaN") || page.Contains('∞'), Is.False);
        Assert.That(PageText.Parse(page).Descendants().Count(element => element.Attribute("role")?.Value == "img"),
            Is.EqualTo(4));
    }

    [Test]
    public void A_model_of_a_number_has_no_count_of_cases()
    {
        var real = new Metrics { Rmse = 1.4, RSquared = 0.1, N = 369 };
        var summary = MadeUpRun.Summary with
        {
            Ensemble = new ComparedMetrics(real),
            Federated = new ComparedMetrics(real),
            Pooled = new ComparedMetrics(real) { MaxWeightDifference = 0 },
            Alone = AloneSummary.Create([new ComparedMetrics(real) { Hospital = "amsterdam", TrainedOn = 40 }]),
        };
        var rows = Table(Render(summary), "Model");
        Assert.That(rows.Skip(1).Select(row => row[1]), Is.EqualTo((string[])["200", "200", "", "40", ""]));
    }

    [Test]
    public void A_second_test_of_the_simulation_repeats_no_plot_and_no_table()
    {
        var view = MadeUpRun.Show(MadeUpRun.Summary);

        var page = PageRenderer.Render(view with { Comparison = view.Comparison! with { Test = MadeUpRun.Result } });

        Assert.That(Regex.Count(page, "<figure|<table"), Is.EqualTo(Regex.Count(Page, "<figure|<table")));
    }

    [Test]
    public void The_text_compares_only_with_models_that_could_be_made()
    {
        var none = ComparedMetrics.CreateFailed(369, "FA-4060");
        var summary = MadeUpRun.Summary with
        {
            Ensemble = none,
            Pooled = none with { MaxWeightDifference = double.NaN },
            Alone = AloneSummary.Create([none with { Hospital = "amsterdam", TrainedOn = 40 }]),
        };
        Assert.That(PageText.Read(Render(summary)),
            Does.Contain("No figures for amsterdam alone").And.Not.Contain("largest difference"));
    }

    [Test]
    public void Of_a_thousand_hospitals_the_table_shows_the_worst_the_mean_and_the_best()
    {
        ImmutableArray<ComparedMetrics> alone = [.. Enumerable.Range(1, 1000).Select(i =>
            MadeUpRun.Summary.Alone.ByHospital[0] with { Hospital = $"site-{i}", LogLoss = 1 - i / 2500.0 })];
        var page = Render(MadeUpRun.Summary with { Alone = AloneSummary.Create(alone) });
        Assert.That(Table(page, "Model").Skip(4).Select(row => row[0]), Is.EqualTo((string[])
            ["Worst hospital alone (site-1)", "Average of 1,000 hospitals alone", "Best hospital alone (site-1000)"]));
    }

    [Test]
    public void The_worst_hospital_has_the_largest_error_and_the_mean_counts_only_hospitals_with_a_model()
    {
        var made = Enumerable.Range(1, 11).Select(i => new ComparedMetrics { Hospital = $"h{i}", Rmse = i, N = 369 });
        var failed = ComparedMetrics.CreateFailed(369, "FA-4060") with { Hospital = "h12" };

        var rows = AloneSummary.Create([.. made, failed]).ListRows(maxHospitals: 5);

        Assert.That(rows.Select(row => row.Label), Is.EqualTo(
            (string[])["Worst hospital alone (h11)", "Average of 11 hospitals alone", "Best hospital alone (h1)"]));
    }

    [TestCase(0.712, 0.804, "0.712 to 0.804", "71.2% to 80.4%")]
    [TestCase(0.958, 0.9996, "0.958 or more", "95.8% or more")]
    [TestCase(0.958, 1, "0.958 or more", "95.8% or more")]
    [TestCase(1, 1, "0.999 or more", "99.9% or more")]
    [TestCase(double.NaN, double.NaN, "uncertain", "uncertain")]
    public void A_test_with_differential_privacy_leads_with_its_interval(
        double low, double high, string auroc, string accuracy)
    {
        Interval? interval = double.IsNaN(low) ? null : new Interval(low, high);

        AssertLead(new EvaluatedMetrics { N = 369, Auroc = 1, AurocInterval = interval }, auroc);
        AssertLead(new EvaluatedMetrics { N = 369, Accuracy = 1, AccuracyInterval = interval }, accuracy);

        static void AssertLead(EvaluatedMetrics metrics, string range)
        {
            var result = MadeUpRun.Result.WithMetrics(metrics) with
            {
                Privacy = new("patient-local") { Epsilon = 3, Delta = 1e-5 },
            };
            var head = PageText.Read(PageText.Parse(Render(result)).Descendants("header").Single());
            var firstFigure = TrainingTables.ListEvaluationTables(result).First().Rows[1][1];
            foreach (var lead in new[] { head, Headline.Create(result), firstFigure })
                Assert.That(lead, Does.Contain(range).And.Not.Contain("100.0").And.Not.Contain("1.000"));
        }
    }

    [Test]
    public void Plots_have_text_that_people_read_and_colours_that_follow_the_screen()
    {
        var plots = PageText.Parse(Page).Descendants().Where(element => element.Attribute("role")?.Value == "img")
            .ToList();
        foreach (var plot in plots)
        {
            Assert.That(Labels(plot), Has.Length.InRange(8, 30).And.None.Empty);
            Assert.That(plot.Descendants().Attributes().Select(attribute => attribute.Name.LocalName),
                Has.None.EqualTo("fill").And.None.EqualTo("stroke"));
        }
        Assert.That(Labels(plots[0]), Is.SupersetOf((string[])["0%", "100%", "Sensitivity", "45% or more"]));
        Assert.That(Labels(plots[3]),
            Is.SupersetOf((string[])["0", "60", "Round", "AUROC", "federated", "pooled data"]));
        Assert.That(Labels(plots[2]), Does.Contain("Training loss"));
    }

    [Test]
    public void A_dot_stands_where_its_number_is_on_the_axis()
    {
        var table = PageText.Parse(Page).Descendants("table").First();
        var ticks = table.Descendants("thead").Descendants("text")
            .Select(tick => (At: Number(tick.Attribute("x")!.Value), Value: Number(tick.Value))).ToList();
        var dots = table.Descendants("tbody").Descendants("circle")
            .Select(dot => Number(dot.Attribute("cx")!.Value)).ToList();
        double[] aurocs = [.9918, .9943, .9919, .9890, .9865, .9897, .9932, .9859, .98886];
        Assert.That(dots, Has.Count.EqualTo(aurocs.Length));
        var (first, last) = (ticks[0], ticks[^1]);
        var perUnit = (last.At - first.At) / (last.Value - first.Value);
        foreach (var (i, auroc) in aurocs.Index())
            Assert.That(dots[i], Is.EqualTo(first.At + (auroc - first.Value) * perUnit).Within(0.2));
    }

    private static string Render(RunSummary summary) => PageRenderer.Render(MadeUpRun.Show(summary));

    // The report of a real federation.
    private static string Render(JobResult result) => PageRenderer.Render(result);

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static string[] Labels(XElement plot) =>
        [.. plot.Descendants().Where(element => element.Name.LocalName == "text").Select(text => text.Value)];

    /// <summary>
    /// Returns the cells of the table whose header starts with these texts. Cells with graphics are left out.
    /// </summary>
    internal static string[][] Table(string page, params string[] head) =>
        PageText.Parse(page).Descendants("table")
            .Select(table => (string[][])[.. table.Descendants("tr").Select(row => (string[])
                [.. row.Elements().Where(cell => cell.Attribute("class")?.Value != "drawn")
                    .Select(cell => cell.Value)])])
            .First(rows => rows[0].Take(head.Length).SequenceEqual(head));
}
