using System.Text.RegularExpressions;
using FedActors.Core.Results;
using FedActors.Reports.Sections;
using FedActors.Statistics.Describe;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Tests;

public sealed class PatientsPageTests
{
    private static readonly PatientStatistics Statistics = new(5, 200, 200, [new("no", 110), new("yes", 90)],
        [
            new ColumnDescription("age", "years", 180, 20, 53.2, 9.6, [40, 46.1, 54.3, 59.8, 70], [50.2, 57.1], [])
            {
                KnownByTarget = [100, 80],
            },
            new ColumnDescription("smoker", "", 200, 0, 0.25, 0.43, [], [0.2, 0.31], [])
            {
                IsBinary = true,
                KnownByTarget = [110, 90],
            },
            new ColumnDescription("pregnant", "", 200, 0, 0.02, 0.14, [], [0.01, 0.03], [])
            {
                IsBinary = true,
                KnownByTarget = [110, 90],
            },
            new ColumnDescription("stage", "", 200, 0, double.NaN, double.NaN, [], [],
                [new WordCount("I", 150, [90, 60]), new WordCount("II", 46, [18, 28]), new WordCount("III", 4, [2, 2])])
            {
                KnownByTarget = [110, 90],
            },
        ])
    {
        Target = "malignant",
    };

    private static readonly JobResult Empty = new("job", "describe", MadeUpRun.Hospitals)
    {
        MinimumCount = 5,
        SecureAggregation = MadeUpRun.Summary.SecureAggregation,
    };

    private static readonly string Page = Render(Statistics);

    [Test]
    public void The_first_sentence_says_who_the_patients_are() => Assert.That(PageText.Read(Page),
        Does.Contain("200 biopsies from 5 hospitals: about 90 malignant cases (45.0%) and about 110 others."));

    [Test]
    public void Each_column_has_a_line_and_its_counts_are_rounded() =>
        Assert.That(ReportTests.Table(Page, "Characteristic").Select(row => row[..4]), Is.EqualTo((string[][])
        [
            ["Characteristic", "All patients (n = 200)", "malignant: no (n = 110)", "malignant: yes (n = 90)"],
            ["age (years), mean (SD)", "53.2 (9.6)", "–", "–"],
            ["median (quartiles)", "54.3 (46.1 to 59.8)", "50.2", "57.1"],
            ["missing, n", "20", "10", "10"],
            ["smoker, n (%)", "50 (25.0)", "20 (18.2)", "30 (33.3)"],
            ["pregnant, n (%)", "≤7", "≤7", "≤7"],
            ["stage, n (%)", "", "", ""],
            ["I", "150 (75.0)", "90 (81.8)", "60 (66.7)"],
            ["II", "45 (22.5)", "20 (18.2)", "30 (33.3)"],
            ["III", "≤7", "≤7", "≤7"],
        ]));

    [Test]
    public void Two_missing_values_hide_only_their_own_count()
    {
        var smoker = Statistics.Columns[1] with
        {
            Known = 198,
            Missing = 2,
            Mean = 50 / 198.0,
            MediansByTarget = [22 / 108.0, 28 / 90.0],
            KnownByTarget = [108, 90],
        };

        var table = ReportTests.Table(Render(Statistics with { Columns = [smoker] }), "Characteristic");

        Assert.That(table[1][1..4], Is.EqualTo(["50 (25.0)", "20 (18.2)", "30 (33.3)"]));
        Assert.That(table[2][..4], Is.EqualTo(["missing, n", "≤7", "≤7", "0"]));
    }

    [Test]
    public void Each_class_of_the_target_has_a_column_with_its_size()
    {
        var age = Statistics.Columns[0] with { MediansByTarget = [50, 54, 57], KnownByTarget = [90, 50, 40] };
        var page = Render(
            Statistics with { Target = "arm", Groups = [new("A", 100), new("B", 60), new("C", 40)], Columns = [age] });
        var table = ReportTests.Table(page, "Characteristic");
        Assert.That(table[0][1..5],
            Is.EqualTo(["All patients (n = 200)", "arm: A (n = 100)", "arm: B (n = 60)", "arm: C (n = 40)"]));
        Assert.That(table[2][2..5], Is.EqualTo(["50.0", "54.0", "57.0"]));
    }

    [TestCase(110, false)]
    [TestCase(170, true)]
    public void The_page_warns_if_a_patient_is_in_several_groups(int others, bool warns)
    {
        var visits = Statistics with { Records = 500, Groups = [new("no", others), new("yes", 90)] };
        var page = Render(visits with { GroupsOverlap = warns });
        Assert.That(PageText.Read(page), Does.Contain("a patient counts once for each value"));
        Assert.That(page.Contains("several groups", StringComparison.Ordinal), Is.EqualTo(warns));
    }

    [Test]
    public void The_page_says_that_the_numbers_contain_no_noise() =>
        Assert.That(PageText.Read(Page), Does.Contain("No random noise").And.Contain("Secure aggregation was on"));

    [Test]
    public void No_name_from_outside_becomes_markup_and_nothing_is_loaded()
    {
        const string evil = "<b onload=\"x()\">&'";
        var page = Render(
            Statistics with { Columns = [Statistics.Columns[0] with { Column = evil, Unit = evil }], Target = evil },
            description: new DataDescription(evil, evil, evil, evil, evil, evil));
        Assert.That(page, Does.Not.Contain("<b on"));
        Assert.That(PageText.Read(page), Does.Contain(evil));
        Assert.That(Regex.Matches(page, """\bsrc\s*=|href="(?!#)|url\(|https?:|<script"""), Is.Empty);
    }

    private static string Render(
        PatientStatistics statistics, JobResult? result = null, DataDescription? description = null)
    {
        description ??= new DataDescription(
            "Breast tumours", "malignant", "malignant cases", "biopsies", "CC BY 4.0", "");
        var published = PublishedStatistics.Add(statistics, [], result ?? Empty);
        return PageRenderer.Render(new ReportView(published, description));
    }
}
