using System.Globalization;
using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;

namespace FedActors.Reports.Wording;

/// <summary>Formats numbers for the console and the report. A number that does not exist is shown as a
/// dash.</summary>
public static class ResultText
{
    /// <summary>For a result that has chosen this itself.</summary>
    public const string WithinHospitals = "Patients were compared within hospitals, which differ.";

    /// <summary>Opens an interval in a table, whose head names it.</summary>
    public const string PlainInterval = " (";

    /// <summary>Opens an interval in a sentence.</summary>
    public const string NamedInterval = " (95% CI ";

    public const string Dash = "–";

    /// <summary>Cuts the middle out of a longer name. Its end tells its levels and basis functions apart.</summary>
    public static string Abbreviate(string name, int letters) =>
        name.Length <= letters ? name : $"{name[..(letters / 2 - 2)]}…{name[^(letters / 2)..]}";

    /// <summary>The used patients of a result, as a phrase.</summary>
    public static string DescribePatients(JobResult result) => result.Patients switch
    {
        { Noise: not null, Used: >= 0 and var used } => $"about {Count(used)} patients",
        { Noise: null, Used: var used } => $"{Count(used)} patients",
        _ => "patients",
    };

    /// <summary>A published count of this result. A hidden one reads "≤7", or has a dash if noise hides it.</summary>
    public static string FormatCount(this JobResult result, double count) =>
        result.SmallCounts.Minimum > 1 ? result.SmallCounts.Write(count) : Count(count);

    /// <summary>As <see cref="FormatCount"/>, with "about" if the count is rounded. For a sentence, and for a count
    /// that stands beside an exact one.</summary>
    public static string FormatRoundedCount(this JobResult result, double count) =>
        result.SmallCounts.Minimum > 1 ? result.SmallCounts.WriteRounded(count) : Count(count);

    /// <summary>All patients of the hospitals' data. That count is exact only if the job has used them all.</summary>
    public static string FormatTotalPatients(this JobResult result) =>
        result.Patients is { HeldOut.Value: 0, Validation: null, LeftOut.IsEmpty: true }
            ? result.FormatCount(result.Patients.Total)
            : result.FormatRoundedCount(result.Patients!.Total);

    /// <summary>The dropped patients of a result with differential privacy, with twice their noise.</summary>
    public static string FormatDroppedPatients(this JobResult result) =>
        $"{Count(result.Patients?.Dropped)} ± {Count(2 * result.Patients?.DroppedNoise)}";

    /// <summary>Formats the number of evaluated patients, with "about" if the count is noisy or rounded.</summary>
    public static string FormatEvaluatedPatients(this JobResult result)
    {
        var patients = result.Evaluation?.Patients ?? PublishedCount.Hidden;
        var isRounded = result.MinimumCount > 1 && patients > 0 && patients.Value != result.Patients?.Used;
        var qualifier = isRounded || result.Privacy.Epsilon is not null ? "about " : "";
        return qualifier + result.FormatCount(patients);
    }

    /// <summary>Appends the explanation of how small counts were rounded to a table's note.</summary>
    public static string ExplainCounts(this JobResult result, string note = "") =>
        $"{note} {result.SmallCounts.Explanation}".Trim();

    /// <summary>Such as "a, b and c"; empty without an item.</summary>
    public static string JoinWithAnd<T>(IEnumerable<T> items)
    {
        var list = items.ToList();
        return list.Count < 2 ? string.Concat(list) : $"{string.Join(", ", list[..^1])} and {list[^1]}";
    }

    /// <summary>The text with a capital first letter, unless it begins with a name such as eGFR, p53 or β-blocker.
    /// </summary>
    public static string Capitalize(string text)
    {
        var word = text.Split(' ', 2)[0];
        var isName = word.Any(letter => char.IsUpper(letter) || char.IsDigit(letter));
        if (word.Length == 0 || isName || !char.IsAscii(word[0]))
            return text;
        return char.ToUpperInvariant(text[0]) + text[1..];
    }

    /// <summary>A metric with the few digits of a report.</summary>
    public static string FormatMetricBriefly(Metric metric, double value)
    {
        if (MetricInfo.Of(metric).IsPercent)
            return Percent(value);
        return HasUnit(metric) ? Significant(value) : ThreeDecimals(value);
    }

    /// <summary>Four decimals.</summary>
    public static string Number(double? value) => FormatOrDash(value, "0.0000");

    /// <summary>About <paramref name="digits"/> significant digits: 0.0964, 14.1, 655, 12,345.</summary>
    public static string Significant(double value, int digits = 3)
    {
        if (!double.IsFinite(value))
            return Dash;
        var exponent = value == 0 ? 0 : (int)Math.Floor(Math.Log10(Math.Abs(value)));
        return exponent < -4 || exponent > 9
            ? NumberText.Of(value, digits)
            : value.ToString(
                "#,0." + new string('#', Math.Max(0, digits - 1 - exponent)), CultureInfo.InvariantCulture);
    }

    /// <summary>Three decimals. A few hundred patients do not justify more.</summary>
    public static string ThreeDecimals(double? value) => FormatOrDash(value, "0.000");

    /// <summary>A fixed number of decimals, and commas between thousands.</summary>
    /// <param name="decimals">0 to 9. Other numbers count as the nearer end.</param>
    public static string Fixed(double value, int decimals) =>
        value.ToString($"N{Math.Clamp(decimals, 0, 9)}", CultureInfo.InvariantCulture);

    /// <summary>A ratio of odds or hazards: two decimals near 1.</summary>
    public static string Ratio(double ratio) => ratio is >= 0.095 and < 9.995
        ? ratio.ToString("0.00", CultureInfo.InvariantCulture)
        : Significant(ratio, ratio < 1 ? 2 : 3);

    /// <summary>A p value, as journals print it.</summary>
    public static string FormatPValue(double p) => p < 0.001
        ? "< 0.001"
        : p.ToString(p < 0.0995 ? "0.000" : "0.00", CultureInfo.InvariantCulture);

    /// <summary>Formats a proportion from the job's settings as a percentage, without rounding.</summary>
    public static string ExactPercent(double proportion) => $"{NumberText.Of(100 * proportion, 12)}%";

    /// <summary>Both ends of an interval: <c>0.990 to 0.998</c>. Empty if there is none.</summary>
    public static string FormatInterval(Interval? interval, Func<double, string> text) =>
        interval is { } bounds && double.IsFinite(bounds.Low) && double.IsFinite(bounds.High)
            ? $"{text(bounds.Low)} to {text(bounds.High)}"
            : "";

    /// <summary>A value, and its interval in brackets.</summary>
    /// <param name="opening">Stands between the two. A sentence takes <see cref="NamedInterval"/>.</param>
    public static string WithInterval(
        double value, Interval? interval, Func<double, string> format, string opening = PlainInterval)
    {
        if (!double.IsFinite(value))
            return Dash;
        return FormatInterval(interval, format) is { Length: > 0 } bounds
            ? $"{format(value)}{opening}{bounds})"
            : format(value);
    }

    /// <summary>Formats an estimate. The narrower its confidence interval, the more decimals are shown.</summary>
    public static string Estimate(double value, double width) =>
        width is > 1e-6 and < 1e9 ? Fixed(value, (int)Math.Ceiling(1.3 - Math.Log10(width))) : Significant(value);

    /// <param name="proportion">In [0, 1].</param>
    public static string Percent(double? proportion) => Percent(proportion ?? double.NaN);

    /// <inheritdoc cref="Percent(double?)"/>
    public static string Percent(double proportion) =>
        double.IsFinite(proportion) ? (100 * proportion).ToString("0.0", CultureInfo.InvariantCulture) + "%" : Dash;

    /// <summary>A metric with its usual number of decimals.</summary>
    public static string FormatMetric(Metric metric, double value)
    {
        if (MetricInfo.Of(metric).IsPercent)
            return Percent(value);
        // An error metric such as RMSE has the target's unit, so its magnitude can be anything.
        return HasUnit(metric) && Math.Abs(value) is < 0.1 or >= 1000 ? Significant(value, 4) : Number(value);
    }

    /// <summary>A count. A mean of counts has one decimal.</summary>
    public static string Count(double? count) => FormatOrDash(count, "#,0.#");

    /// <summary>A privacy bound, rounded up to four significant digits, so that the printed bound also holds.</summary>
    public static string PrivacyBound(double bound)
    {
        if (!double.IsFinite(bound))
            return "unbounded";
        return bound <= 0 ? "0" : NumberText.RoundUp(bound, 4);
    }

    /// <summary>Formats a size in decimal units: 1 kB is 1,000 bytes.</summary>
    public static string Bytes(double bytes)
    {
        string[] units = ["B", "kB", "MB", "GB", "TB"];
        var unit = 0;
        for (; bytes >= 999.5 && unit < units.Length - 1; unit++)
            bytes /= 1000;
        var text = bytes.ToString(unit == 0 || bytes >= 99.5 ? "0" : "0.0", CultureInfo.InvariantCulture);
        return $"{text} {units[unit]}";
    }

    /// <summary>To a tenth of a second below ten seconds, else to the second.</summary>
    public static string Duration(TimeSpan time)
    {
        if (time.TotalSeconds < 9.95)
            return time.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture) + " s";
        var rounded = TimeSpan.FromSeconds(Math.Round(time.TotalSeconds));
        return rounded switch
        {
            { TotalMinutes: < 1 } => $"{rounded.Seconds} s",
            { TotalHours: < 1 } => $"{rounded.Minutes} min {rounded.Seconds:00} s",
            _ => $"{(int)rounded.TotalHours} h {rounded.Minutes:00} min",
        };
    }

    private static bool HasUnit(Metric metric) =>
        metric == Metric.Rmse || metric.Maximum - metric.Minimum is < 0.1 or (> 10 and < double.PositiveInfinity);

    private static string FormatOrDash(double? value, string format) =>
        value is { } number && double.IsFinite(number) ? number.ToString(format, CultureInfo.InvariantCulture) : Dash;

    /// <summary>A p-value; a dash if there is none.</summary>
    public static string PValue(double? p) => p is >= 0 and var probability ? FormatPValue(probability) : Dash;
}
