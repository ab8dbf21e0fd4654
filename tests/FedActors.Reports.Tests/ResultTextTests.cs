using CsCheck;
using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Tests;

public sealed class ResultTextTests
{
    [TestCase(5, 1812, 0, "1,812")]
    [TestCase(5, 1811, 1, "about 1,810")]
    [TestCase(5, 1810, 2, "about 1,810")]
    [TestCase(1, 1810, 2, "1,812")]
    public void A_rounded_total_never_looks_like_an_exact_one(int minimum, int used, int heldOut, string text)
    {
        var small = new SmallCounts(minimum);
        var total = heldOut == 0 ? PublishedCount.Unrounded(used) : small.Round(used + heldOut);
        var result = new JobResult("job", "train", [])
        {
            MinimumCount = minimum,
            Patients = new PatientCounts(total, used, small.Round(heldOut), Events: null, []),
        };

        Assert.That(result.FormatTotalPatients(), Is.EqualTo(text));
    }

    [Test]
    public void The_mean_of_figures_is_the_mean_of_each()
    {
        var mean = Metrics.Mean([
            new Metrics
            {
                Auroc = .8,
                Accuracy = .5,
                LogLoss = 1,
                Sensitivity = 0,
                Specificity = 1,
                N = 10,
                Missed = 5,
                FalseAlarms = 0,
            },
            new Metrics
            {
                Auroc = .9,
                Accuracy = .7,
                LogLoss = 2,
                Sensitivity = 1,
                Specificity = .5,
                N = 10,
                Missed = 0,
                FalseAlarms = 3,
            },
        ]);
        Assert.That(mean.Auroc, Is.EqualTo(.85).Within(1e-15));
        Assert.That((mean.Accuracy, mean.LogLoss, mean.Sensitivity, mean.Specificity), Is.EqualTo((.6, 1.5, .5, .75)));
        Assert.That((mean.N, mean.Missed, mean.FalseAlarms), Is.EqualTo((10, 2.5, 1.5)));
    }

    [Test]
    public void Figures_over_different_patients_or_none_have_no_mean()
    {
        var one = new Metrics
        {
            Auroc = .8,
            Accuracy = .5,
            LogLoss = 1,
            Sensitivity = 0,
            Specificity = 1,
            N = 10,
            Missed = 5,
            FalseAlarms = 0,
        };
        Assert.That(() => Metrics.Mean([]), Throws.ArgumentException);
        Assert.That(() => Metrics.Mean([one, one with { N = 11 }]), Throws.ArgumentException);
    }

    [TestCase(double.NaN, "–")]
    [TestCase(0.98765, "98.8%")]
    [TestCase(1, "100.0%")]
    public void A_share_is_shown_in_percent(double share, string expected) =>
        Assert.That(ResultText.Percent(share), Is.EqualTo(expected));

    [TestCase(28, "28")]
    [TestCase(28.44, "28.4")]
    [TestCase(12345, "12,345")]
    [TestCase(0, "0")]
    public void A_count_has_a_decimal_only_where_it_is_a_mean(double count, string expected) =>
        Assert.That(ResultText.Count(count), Is.EqualTo(expected));

    [TestCase(0, "0")]
    [TestCase(0.09641, "0.0964")]
    [TestCase(14.13, "14.1")]
    [TestCase(12, "12")]
    [TestCase(-654.9, "-655")]
    [TestCase(12345.6, "12,346")]
    [TestCase(0.0000123, "1.23e-5")]
    [TestCase(double.NaN, "–")]
    public void A_measurement_has_about_three_digits(double value, string expected) =>
        Assert.That(ResultText.Significant(value), Is.EqualTo(expected));

    [TestCase(1.046, "1.05")]
    [TestCase(0.5, "0.50")]
    [TestCase(0.0123, "0.012")]
    [TestCase(23.46, "23.5")]
    public void A_ratio_near_1_has_two_decimals(double ratio, string expected) =>
        Assert.That(ResultText.Ratio(ratio), Is.EqualTo(expected));

    [TestCase(0.0004, "< 0.001")]
    [TestCase(0.0123, "0.012")]
    [TestCase(0.46, "0.46")]
    public void A_p_value_is_printed_in_the_style_of_medical_journals(double p, string expected) =>
        Assert.That(ResultText.FormatPValue(p), Is.EqualTo(expected));

    [TestCase(0, "0 B")]
    [TestCase(999, "999 B")]
    [TestCase(1000, "1.0 kB")]
    [TestCase(123_456, "123 kB")]
    [TestCase(999_600, "1.0 MB")]
    [TestCase(4.2e15, "4200 TB")]
    public void Bytes_are_shown_in_the_unit_that_suits_them(double bytes, string expected) =>
        Assert.That(ResultText.Bytes(bytes), Is.EqualTo(expected));

    [TestCase(0.04, "0.0 s")]
    [TestCase(9.94, "9.9 s")]
    [TestCase(9.96, "10 s")]
    [TestCase(59.6, "1 min 00 s")]
    [TestCase(61, "1 min 01 s")]
    [TestCase(3599.9, "1 h 00 min")]
    [TestCase(7260, "2 h 01 min")]
    public void A_duration_is_shown_as_a_person_would_say_it(double seconds, string expected) =>
        Assert.That(ResultText.Duration(TimeSpan.FromSeconds(seconds)), Is.EqualTo(expected));

    [Test]
    public void A_printed_privacy_bound_is_never_below_the_bound_and_at_most_a_thousandth_above() =>
        Gen.Double[1e-12, 1e6].Sample(bound =>
        {
            var printed =
                double.Parse(ResultText.PrivacyBound(bound), System.Globalization.CultureInfo.InvariantCulture);
            Assert.That(printed, Is.GreaterThanOrEqualTo(bound).And.LessThanOrEqualTo(bound * 1.001001));
        });

    [TestCase(0, "0")]
    [TestCase(1, "1")]
    [TestCase(2.00001, "2.001")]
    [TestCase(1378.5, "1379")]
    [TestCase(1e-5, "1e-5")]
    [TestCase(double.PositiveInfinity, "unbounded")]
    [TestCase(double.NaN, "unbounded")]
    public void A_privacy_bound_is_shown_rounded_up(double bound, string expected) =>
        Assert.That(ResultText.PrivacyBound(bound), Is.EqualTo(expected));
}
