using FedActors.Analyses.Describe;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;

namespace FedActors.Simulation.Results;

/// <summary>
/// <c>report.html</c> of <c>fedactors stats</c>: a page about the patients of all hospitals together. Its readers need
/// no training in statistics.
/// </summary>
internal sealed class PatientsPage(DescribedPatients patients)
{
    // Nobody reads a longer list of a column's words.
    private const int MostWords = 12;

    private static readonly string[] Colours = ["alone", "federated", "pooled", "ensemble"];

    private static readonly Axis Shares = new("", 0, 1, [(0, "low"), (1, "high")]);

    private static readonly Html NotDrawn = Html.Of($"""<td class="drawn"></td>""");

    private readonly PatientStatistics _shown = patients.Shown;
    private readonly DataStory _story = patients.Story;

    public static string Of(DescribedPatients patients) => new PatientsPage(patients).Page();

    private string Cases => _story.Case.Length > 0 ? _story.Case : "patients";

    // Some patients have several records. Medians are then over records.
    private string Measured => _shown.Records == _shown.Patients ? Cases : "records";

    // The places of the target's groups in the order of the table: yes comes before no.
    private IEnumerable<int> Sides => _shown.Positives is null ? Enumerable.Range(0, _shown.Groups.Length) : [1, 0];

    // Readers cannot tell more colours apart.
    private bool HasDots => _shown.Groups.Length > 0 && _shown.Groups.Length <= Colours.Length;

    private string Page()
    {
        var title = _story.Title.Length > 0 ? _story.Title : patients.Plan.Name;
        return ReportStyle.Page($"{title}: the patients", Html.Of($"""
            <header>
            <h1>{title}</h1>
            <p class="answer">{Answer()}</p>
            <p>This page describes the {Cases} of all hospitals together. The hospitals sent counts and sums.</p>
            {(patients.Notes.Count == 0 ? Html.Empty : Html.Of($"""
                <p class="note">The checks of the tables gave {(patients.Notes.Count == 1 ? "a warning" : $"{patients.Notes.Count} warnings")}.
                Read the output of the command before you use these numbers. This page does not show warnings, because they can name a hospital.</p>
                """))}
            </header>
            {(_shown.Columns.IsEmpty ? Html.Empty : Description())}
            {(_shown.Survival is { } curve ? Survival(curve)
                : patients.HiddenSurvival.Length > 0 ? Html.Of($"<p>{patients.HiddenSurvival}</p>") : Html.Empty)}
            <section id="origin">
            <h2>How these numbers were made</h2>
            {Origin()}
            </section>
            """));
    }

    private Html Answer()
    {
        var records = _shown.Records == _shown.Patients ? "" : $" with {ResultText.Count(_shown.Records)} records";
        // Noisy counts do not tell the number of hospitals.
        var hospitals = _shown.Hospitals switch
        {
            0 => "",
            1 => " of one hospital",
            _ => $" of {ResultText.Count(_shown.Hospitals)} hospitals",
        };
        return Html.Of($"""<strong>{patients.Count} {Cases}</strong>{records}{hospitals}{Groups()}.""");
    }

    private string Groups()
    {
        if (_shown.Positives is not { } positives)
            return _shown.Groups.IsEmpty ? "" : $", in {_shown.Groups.Length} groups by “{_shown.Target}”";
        if (positives < 0)
            return "";
        var (some, others) = (ResultText.Count(positives), ResultText.Count(_shown.Patients - positives));
        var share = Share(ShareOf(positives, _shown.Patients));
        return _story.Plural.Length > 0
            ? $": {some} {_story.Plural} ({share}) and {others} others"
            : $": {some} with “{_shown.Target}” ({share}) and {others} without";
    }

    private string NameOf(int side) =>
        _story.Plural.Length == 0 || _shown.Positives is null ? $"{_shown.Target}: {_shown.Groups[side].Name}"
        : side == 1 ? Report.Capital(_story.Plural)
        : "Others";

    private Html Key(int place) => HasDots ? Html.Of($"""<i class="key {Colours[place]}"></i>""") : Html.Empty;

    // For yes and no, the first sentence gives these counts.
    private Html GroupSizes(bool hasMissing) =>
        _shown.Groups.IsEmpty || _shown.Positives is not null && !patients.GroupsOverlap ? Html.Empty
        : Row("", Cases, Html.Of($"<b>{_shown.Patients:#,0}</b>"),
            [.. _shown.Groups.Select(group => (double)group.Patients)],
            count => count < 0 ? ResultText.None : ResultText.Count(count),
            NotDrawn, hasMissing ? Html.Of($"<td></td>") : Html.Empty);

    private Html Description()
    {
        var hasMissing = _shown.Columns.Any(column => column.Missing != 0);
        var hasNumbers = _shown.Columns.Any(column => !column.Quantiles.IsEmpty);
        var hasShares = _shown.Columns.Any(column => column.Quantiles.IsEmpty);
        return Html.Of($"""
            <section id="description">
            <h2>What the {Cases} are like</h2>
            {(hasNumbers ? Html.Of($"""
                <p>For a measured number, the table shows the <b>median</b>: half of the {Measured} have a smaller value, half a larger
                one. Below it stands the <b>middle half</b>: a quarter of the {Measured} have a smaller value than this range, and a
                quarter a larger one. The last line gives the <b>mean</b> and the standard deviation.</p>
                """) : Html.Empty)}
            {(hasShares ? Html.Of($"""
                <p>A percentage is the share of the {Cases} with this property. If a column has only the values 0 and 1, it is the
                share with the value 1.{(_shown.Noise == 0 ? $" Below it stands the number of these {Cases}." : "")}</p>
                """) : Html.Empty)}
            <p class="picture">{(HasDots
                ? "In the pictures, each dot is one of the groups. If the dots are far apart, the groups differ. The grey bar is "
                : "In the pictures, the grey bar is ")}{(hasNumbers && hasShares ? "the middle half, or the share, of all"
                    : hasNumbers ? "the middle half of all"
                    : "the share of all")} {Cases}.</p>
            {(patients.SeveralRecords is { Length: > 0 } several ? Html.Of($"<p>{several}</p>") : Html.Empty)}
            <div class="wide"><table class="described">
            <thead><tr><th scope="col"></th><th scope="col">All</th>{Html.Join(Sides.Select((side, place) =>
                Html.Of($"""<th scope="col">{Key(place)}{NameOf(side)}</th>""")))}{new RowPlot(Shares, double.NaN).Head()}{(hasMissing ? Html.Of($"""<th scope="col">Not known</th>""") : Html.Empty)}</tr></thead>
            <tbody>
            {GroupSizes(hasMissing)}{Html.Join(_shown.Columns.SelectMany(column => RowsOf(column, hasMissing)))}
            </tbody></table></div>
            <p class="small">{(hasMissing ? "" : $"All {Cases} have a value in every column. ")}A dash stands for a number that does not
            exist, that a few extreme values make unreliable, or that is hidden because it tells of fewer than {patients.Minimum:#,0} patients.</p>
            </section>
            """);
    }

    private IEnumerable<Html> RowsOf(ColumnDescription column, bool hasMissing)
    {
        var name = column.Unit.Length > 0 ? $"{column.Column} ({column.Unit})" : column.Column;
        var missing = !hasMissing ? Html.Empty : Html.Of($"""
            <td>{(column.Missing == 0 ? "" : Share(ShareOf(column.Missing, _shown.Patients)))}</td>
            """);
        if (column.Known == 0)
            yield return Heading("", name, missing);
        else if (column.IsBinary)
            yield return ShareRow("", name, column.Mean, column.Mean * column.Known, column.MediansByTarget, missing);
        else if (column.Quantiles is [var least, var low, var median, var high, var most])
        {
            var middle = new Interval(low, high);
            var mean = double.IsNaN(column.Mean + column.Deviation) ? Html.Empty
                : Html.Of($"""<span class="ends">mean {Number(column.Mean)} ± {Number(column.Deviation)}</span>""");
            var plot = new RowPlot(new Axis("", least, most, []), double.NaN);
            yield return Row("", name, Html.Of($"""
                <b>{Number(median)}</b><span class="ends">{ResultText.Between(middle, Number)}</span>{mean}
                """), column.MediansByTarget, Number, most > least
                    ? plot.Cell(middle, "half", HasDots ? Dots(column.MediansByTarget) : [(median, "federated")])
                    : NotDrawn, missing);
        }
        else
        {
            yield return Heading("", name, missing);
            var noneMissing = hasMissing ? Html.Of($"<td></td>") : Html.Empty;
            foreach (var word in column.Words.Take(MostWords))
                yield return ShareRow("part", word.Word, ShareOf(word.Patients, column.Known), word.Patients,
                    [.. word.ByTarget.Zip(column.KnownByTarget, ShareOf)], noneMissing);
            if (column.Words.Length > MostWords)
                yield return Heading("part", $"and {column.Words.Length - MostWords:#,0} more", noneMissing);
        }

        // The groups of the counts allow no more digits.
        string Number(double value)
        {
            var spread = column.Quantiles is [_, var low, _, var high, _] && high > low
                ? Math.Min(column.Deviation, high - low)
                : column.Deviation;
            return !double.IsFinite(value) ? ResultText.None
                : spread > 0 ? ResultText.Fixed(value, (int)Math.Ceiling(-Math.Log10(spread / 5)))
                : ResultText.Short(value);
        }
    }

    private Html Heading(string style, string name, Html missing) =>
        Row(style, name, Html.Empty, [], _ => "", NotDrawn, missing);

    // Counts with noise would look more exact than they are.
    private Html ShareRow(
        string style, string name, double all, double count, IReadOnlyList<double> byTarget, Html missing) => Row(
        style, name, all >= 0 && count >= 0 && _shown.Noise == 0
            ? Html.Of($"""<b>{Share(all)}</b><span class="ends">{ResultText.Count(Math.Round(count))}</span>""")
            : Html.Of($"<b>{Share(all)}</b>"), byTarget, Share,
        new RowPlot(Shares, double.NaN).Cell(new Interval(0, all), "half", Dots(byTarget)), missing);

    private Html Row(
        string style, string name, Html all, IReadOnlyList<double> byTarget, Func<double, string> text,
        Html drawn, Html missing) =>
        Html.Of($"""
            <tr class="{style}"><th scope="row">{name}</th><td>{all}</td>{Html.Join(Sides.Select(side =>
                Html.Of($"<td>{text(Of(byTarget, side))}</td>")))}{drawn}{missing}</tr>

            """);

    private IEnumerable<(double Value, string Style)> Dots(IReadOnlyList<double> byTarget) =>
        HasDots ? Sides.Select(side => Of(byTarget, side)).Zip(Colours) : [];

    private static double Of(IReadOnlyList<double> byTarget, int side) =>
        side < byTarget.Count ? byTarget[side] : double.NaN;

    private Html Survival(SurvivalCurve curve)
    {
        var @event = _story.Positive.Length > 0 ? _story.Positive : "event";
        var axis = Axis.Between(curve.Time, 0, curve.Times[^1]);
        var later = patients.SurvivalTimes;
        return Html.Of($"""
            <section id="survival">
            <h2>Time until {@event}</h2>
            <p>Still without {@event}: {string.Join(", ", later.Select((tick, i) => ResultText.Fixed(100 * curve.ShareAt(tick.At), 0)
                + (i == 0 ? $" of 100 {Cases}" : "") + $" at time {tick.Text}"))}. The times are those of the column
            “{curve.Time}”.</p>
            <figure class="one">{new Plot($"Share without {@event} over time.", axis,
                    Axis.Between($"Without {@event}", 0, 1, isShare: true), below: 2)
                .Line([(0, 1), .. curve.Times.Zip(curve.Survival)], "federated")
                .Heading("Still observed")
                .Below(1, "", at => ResultText.Count(curve.AtRiskAt(at)))
                .ToHtml()}
            <figcaption>Not everybody was observed to the end. Those who left earlier count for as long as they were observed
            (survival curve). The line ends where fewer than {patients.Minimum:#,0} are left. The line and the numbers
            below it are estimates from counts in narrow ranges of time.</figcaption></figure>
            </section>
            """);
    }

    private Html Origin()
    {
        // Two hospitals could compute each other's counts from the sum, so a simulation does not pretend to hide them.
        var isSecure = patients.Plan.SecureAggregation.Enabled && _shown.Hospitals is 0 or > 2;
        return Html.Of($"""
            <ul>
            <li>{(isSecure
                ? "Each hospital counted its own patients. A secure sum then added the counts of all hospitals. It shows only "
                    + "the total. But if only one hospital has patients of some kind, the total is that hospital’s count."
                : "Each hospital counted its own patients and sent its counts. The coordinator could read the counts of each "
                    + "hospital.")}</li>
            {(patients.Minimum > 1 ? Html.Of($"""
                <li>Counts below {patients.Minimum:#,0} are hidden, because they could tell something about a single patient. Other counts
                are hidden if they would give away a hidden count. There are two exceptions: the number of missing values, and single
                steps of a survival curve.{(patients.Noise.Length > 0 ? "" : " A mean and its deviation can still reveal the value of one "
                    + "extreme patient, or a small count in a column with few values.")}</li>
                """) : Html.Empty)}
            <li>{(patients.Noise.Length > 0 ? patients.Noise : "No random noise was added to the counts.")}</li>
            <li>Medians and middle halves are close estimates. The hospitals count how many values lie in narrow ranges. Without
            noise, such counts can reveal the values of single patients to the coordinator and to the author of the job.</li>
            {(patients.LeftOut(Cases) is { Length: > 0 } leftOut ? Html.Of($"<li>{leftOut}</li>") : Html.Empty)}
            <li>In a real federation, a patient of several hospitals counts at each of them, because no hospital knows the
            patients of another.</li>
            <li>Patients without a hospital are not counted, nor are hospitals whose patients all only test a model.</li>
            {(patients.IsSimulation
                ? Html.Of($"<li>This was a simulation: all hospitals ran on one computer.</li>")
                : Html.Empty)}
            </ul>
            {(_story.Attribution.Length > 0 ? Html.Of($"""<p class="small">{_story.Attribution}</p>""") : Html.Empty)}
            """);
    }

    private static double ShareOf(long count, long of) => count < 0 || of <= 0 ? double.NaN : (double)count / of;

    // Whole percentages are exact enough for readers.
    private static string Share(double share) => share switch
    {
        double.NaN => ResultText.None,
        > 0 and < 0.005 => "< 1 %",
        < 1 and > 0.995 => "> 99 %",
        _ => $"{ResultText.Fixed(100 * share, 0)} %",
    };
}
