using FedActors.Analyses.Export;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;

namespace FedActors.Simulation.Results;

/// <summary>
/// <c>report.html</c>: a page about the whole run. The answer comes first, then what supports it, then the details for
/// experts. The page is written for doctors, runs no script and loads nothing from a network.
/// </summary>
internal sealed partial class Report(
    RunSummary summary, IReadOnlyList<RoundLine> rounds, TrainedModel model, ReportExtras extras)
{
    private readonly CaseWords _words = extras.Words;
    private readonly OutcomeKind _outcome = summary.Federated.Outcome;
    private readonly Metric _main = ModelRules.MetricsOf(summary.Federated.Outcome)[0];

    public static string Of(
        RunSummary summary, IReadOnlyList<RoundLine> rounds, TrainedModel model, ReportExtras extras) =>
        new Report(summary, rounds, model, extras).Page();

    private bool HasSeveralRecords => summary.Patients.Rows > summary.Patients.Total;

    // A model answers once for each record, so its tests count records.
    private string Tested => HasSeveralRecords ? "records" : _words.Case;

    private string Page()
    {
        var title = extras.Title.Length > 0 ? extras.Title : summary.Job;
        Section[] sections =
        [
            new("comparison", "Alone or together?", summary.IsCompared ? Comparison() : Html.Empty),
            new("quality", "How good are the predictions?", summary.Federated.Failed is null ? Quality() : Html.Empty),
            new("images", "Where can I trust it?", extras.Images?.ToHtml(_words) ?? Html.Empty),
            new("hospitals", "Results at each hospital",
                summary.Federated.Failed is null ? AtEachHospital() : Html.Empty),
            new("inputs", "What the model uses", Inputs()),
            new("patients", "The patients", Patients()),
            new("privacy", "Privacy", Protection()),
            new("training", "The training", Training()),
            new("repetition", "How to repeat it", Repeat()),
            new("words", "What the words mean", Words()),
        ];
        sections = [.. sections.Where(section => section.Content.Markup.Length > 0)];
        return ReportStyle.Page($"{title}: federated training report", Html.Of($"""
            <header>
            <h1>{title}</h1>
            <p class="answer">{Answer()}</p>
            <div class="tiles">{Html.Join(Tiles().Select(tile => Html.Of($"""
                <div><span>{tile.Name}</span><b>{tile.Value}</b><small>{tile.Note}</small></div>
                """)))}</div>
            <p>{Capital(InWords(summary.Hospitals))} {(summary.Hospitals == 1 ? "hospital" : "hospitals")} trained this model together
            on {summary.Patients.Trained:#,0} {_words.Case}. The hospitals sent updates instead of records. The model was then tested on
            {summary.HeldOutText(_words)}{summary.Test.Shares(_outcome, _words)}, which no hospital had trained on.</p>
            {Warning()}
            <p class="small">This was a simulation: all hospitals ran on one computer. Only a simulation can compare the federated
            model with a model of all data in one place. The model is a research result. It is not approved for patient
            care.</p>
            <nav aria-label="Contents">{Html.Join(sections.Select(section => Html.Of($"""
                <a href="#{section.Id}">{Capital(section.Id)}</a>
                """)))}</nav>
            </header>
            {Html.Join(sections.Select(section => Html.Of($"""
                <section id="{section.Id}">
                <h2>{section.Title}</h2>
                {section.Content}
                </section>

                """)))}
            """));
    }

    // The main result, at the top of the page.
    private Html Answer()
    {
        var federated = summary.Federated;
        if (federated.Failed is { } reason)
            return Html.Of($"The hospitals trained a model together. {reason}");
        var (test, missed) = (summary.Test, federated.Missed ?? 0);
        return _outcome switch
        {
            OutcomeKind.Binary => Html.Of($"""
                The federated model finds <strong>{test.Positives - missed:#,0} of {test.Positives:#,0} {_words.Plural}</strong>. It
                gives {FalseAlarmsOf(federated)} among {test.N - test.Positives:#,0} other
                {Tested}.
                """),
            OutcomeKind.Survival => Html.Of($"""
                In <strong>{ResultText.Percent(federated.CIndex)}</strong> of the comparable pairs of {Tested}, the federated model gives
                the higher risk to the one with the earlier {_words.Positive}.
                """),
            OutcomeKind.Class => Html.Of($"""
                The federated model names the right class for <strong>{ResultText.Percent(federated.Accuracy)}</strong> of the
                {Tested}.{MostFrequentClass()}
                """),
            OutcomeKind.Real => Html.Of($"""
                The federated model predicts “{Target}” with a typical error of
                <strong>{ResultText.Short(federated.Rmse ?? double.NaN)}</strong>.{(federated.RSquared is < 1 and var explained
                    ? " The same guess for everybody has an error of "
                        + $"{ResultText.Short(federated.Rmse!.Value / Math.Sqrt(1 - explained))}."
                    : "")}
                """),
            _ => throw new InvalidOperationException($"An outcome of kind {_outcome} has no predictions."),
        };
    }

    private string MostFrequentClass()
    {
        if (extras.HeldOut is not { } heldOut)
            return "";
        var most = heldOut.Truth.Labels.ToArray().CountBy(label => label).Max(pair => pair.Value);
        return $" The most frequent class is right for {ResultText.Percent((double)most / heldOut.Truth.Rows)}.";
    }

    private IEnumerable<(string Name, string Value, string Note)> Tiles()
    {
        var federated = summary.Federated;
        if (federated.Failed is not null)
            yield break;
        yield return (MetricInfo.Of(_main).Name, Text(_main, federated),
            Likely(federated.MainInterval, value => Text(_main, value)));
        if (_outcome == OutcomeKind.Binary)
        {
            yield return ($"{Capital(_words.Plural)} found (sensitivity)", ResultText.Percent(federated.Sensitivity),
                Likely(federated.SensitivityInterval, ResultText.Percent));
            yield return ("Others cleared (specificity)", ResultText.Percent(federated.Specificity),
                Likely(federated.SpecificityInterval, ResultText.Percent));
        }
        if (_outcome == OutcomeKind.Class)
            yield return ("Accuracy", ResultText.Percent(federated.Accuracy),
                Likely(federated.AccuracyInterval, ResultText.Percent));
        if (_outcome == OutcomeKind.Real)
            yield return ("R²", ResultText.Score(federated.RSquared), "1 is perfect, 0 is a guess");
        if (_outcome == OutcomeKind.Survival && extras.HeldOut is { } heldOut
            && model.Baseline is { Horizon: var horizon }
            && ReportPlots.Thirds(heldOut) is [var low, .., var high])
        {
            var after = $"until time {ResultText.Short(horizon, 1)} ({model.Preparation.Target.Time})";
            foreach (var (third, risk) in ((KaplanMeier, string)[])[(low, "lowest"), (high, "highest")])
                yield return ($"No {_words.Positive}, {risk} risk group",
                    ResultText.Percent(third.At(horizon)), after);
        }
    }

    private Html Warning() => RunOutcome.WarningOf(rounds) is { } warning
        ? Html.Of($"""<p class="note"><strong>{warning.Code}: {warning.What}</strong> {warning.Fix}</p>""")
        : _outcome != OutcomeKind.Real && summary.Federated.MainInterval is { Low: <= 0.5 }
            ? Html.Of($"""
                <p class="note"><strong>This test does not show that the model is better than a coin toss.</strong>
                The 95 % interval of its {MetricInfo.Of(_main).Name} reaches down to 0.5 or below.</p>
                """)
        : Html.Empty;

    private Html Comparison()
    {
        List<(string Name, int? OutOf, Func<Metrics, string> Text)> columns = _outcome == OutcomeKind.Binary
            ? [.. ComparisonColumns.Of(_outcome, _words, summary.Test).Skip(1)]
            : [.. ComparisonColumns.MetricsOf(_outcome).Skip(1).Select(metric =>
                (MetricInfo.Of(metric).Name, (int?)null, (Func<Metrics, string>)(figures => Text(metric, figures))))];
        var alone = summary.Alone.Shown(longest: 20).ToList();
        var positives = extras.Hospitals.ToLookup(hospital => hospital.Hospital, hospital => hospital.Positives);
        var isCounted = _outcome is OutcomeKind.Binary or OutcomeKind.Survival && !HasSeveralRecords;
        var all = $"{summary.Patients.Trained:#,0}"
            + (isCounted ? $" ({extras.Hospitals.Sum(one => (long)one.Positives):#,0})" : "");
        var info = MetricInfo.Of(_main);
        var plot = PlotOf([summary.Federated, summary.Pooled, summary.Ensemble, .. alone]);

        // On a telephone, there is no room for everything.
        string Importance(int? outOf) => _outcome == OutcomeKind.Binary && outOf is null ? "minor" : "";
        Html Row(string style, string name, string trainedOn, ComparedMetrics figures) => Html.Of($"""
            <tr class="{style}"><th scope="row">{name}</th><td class="minor">{trainedOn}</td>{Html.Join(columns.Select(column => Html.Of(
                $"""<td class="{Importance(column.OutOf)}">{column.Text(figures)}</td>""")))}{MainCell(figures)}{plot.Cell(figures.Of(_main), figures.MainInterval, style)}</tr>

            """);

        return Html.Of($"""
            <p>{(_outcome == OutcomeKind.Binary ? MissedSentence() : MetricSentence())}</p>
            <div class="wide"><table>
            <thead><tr><th scope="col">Model</th><th scope="col" class="minor">Trained on<br>{_words.Case}{(isCounted ? $" ({_words.Plural})" : "")}</th>{Html.Join(
                columns.Select(column => Html.Of($"""<th scope="col" class="{Importance(column.OutOf)}">{Capital(column.Name)}{(column.OutOf is { } outOf
                    ? Html.Of($"<br>of {outOf:#,0}")
                    : Html.Empty)}</th>""")))}<th scope="col">{info.Name}</th>{plot.Head()}</tr></thead>
            <tbody>
            {Row("federated", "Federated model", all, summary.Federated)}
            {Row("pooled", "All data pooled in one place", all, summary.Pooled)}
            {Row("ensemble", "Mean of the hospitals’ predictions", "", summary.Ensemble)}
            </tbody><tbody>
            {Html.Join(alone.Select(one => Row("alone", $"{one.Hospital} alone", isCounted && positives.Contains(one.Hospital!)
                ? $"{one.TrainedOn:#,0} ({positives[one.Hospital!].First():#,0})"
                : $"{one.TrainedOn:#,0}", one)))}
            {Row("alone mean", $"Mean of {(summary.Alone.ByHospital.Length == alone.Count ? "these" : "all")} {summary.Alone.ByHospital.Length:#,0}",
                "", summary.Alone.Mean)}
            </tbody></table></div>
            {(alone.Count < summary.Alone.ByHospital.Length
                ? Html.Of($"""<p class="small">The table shows the three best and the three worst of {summary.Alone.ByHospital.Length:#,0} hospitals. The file summary.json has all of them.</p>""")
                : Html.Empty)}
            {Html.Join(summary.NotCompared().Select(reason => Html.Of($"""
                <p class="note">{reason}</p>

                """)))}
            <p class="small">All models were tested on the same {Tested}. Bars and brackets are intervals of 95 %.
            “Mean of the hospitals’ predictions” is the average answer of the models that the hospitals trained alone. It is a fair
            comparison, because it moves no patient records either.{(summary.Pooled is { Failed: null, MaxWeightDifference: { } difference }
                ? " The largest difference between a weight of the federated and of the pooled model is "
                    + $"{ResultText.Short(difference)}."
                : "")}</p>
            """);
    }

    private string MetricSentence()
    {
        var alone = summary.Alone.ByHospital.Select(one => one.Of(_main)).Where(double.IsFinite).ToList();
        var pooled = summary.Pooled.Failed is null
            ? $" A model trained on all data in one place has {Text(_main, summary.Pooled)}."
            : "";
        var hospitalsAlone = alone.Count > 0
            ? $" The hospitals alone have {Text(_main, alone.Min())} to {Text(_main, alone.Max())}."
            : "";
        return $"The federated model has {MetricInfo.Of(_main).Name} {Text(_main, summary.Federated)}."
            + pooled + hospitalsAlone;
    }

    private string MissedSentence()
    {
        var alone = summary.Alone.ByHospital.Where(one => one.Failed is null).ToList();
        var pooled = summary.Pooled.Failed is null
            ? $" A model trained on all data in one place misses {ResultText.Count(summary.Pooled.Missed)} and gives "
                + $"{FalseAlarmsOf(summary.Pooled)}."
            : "";
        var hospitalsAlone = alone.Count > 0
            ? $" The hospitals alone miss {Range(one => one.Missed)} and give "
                + $"{Range(one => one.FalseAlarms)} false alarms."
            : "";
        return $"The federated model misses {ResultText.Count(summary.Federated.Missed)} of "
            + $"{summary.Test.Positives:#,0} {_words.Plural} and gives "
            + $"{FalseAlarmsOf(summary.Federated)}.{pooled}{hospitalsAlone}";

        string Range(Func<Metrics, double?> figure)
        {
            var (least, most) = (alone.Min(figure), alone.Max(figure));
            return least == most
                ? ResultText.Count(least)
                : $"between {ResultText.Count(least)} and {ResultText.Count(most)}";
        }
    }

    private RowPlot PlotOf(IEnumerable<ComparedMetrics> models) => new(
        Axis.Around("", models.SelectMany(one =>
                (double[])[one.Of(_main), one.MainInterval?.Low ?? double.NaN, one.MainInterval?.High ?? double.NaN]),
            0, MetricInfo.Of(_main).Largest, ticks: 2), summary.Federated.Of(_main));

    private Html MainCell(ComparedMetrics figures) => Html.Of(
        $"""<td><b>{Text(_main, figures)}</b>{InBrackets(figures.MainInterval, value => Text(_main, value))}</td>""");

    private static Html InBrackets(Interval? interval, Func<double, string> text) =>
        ResultText.Between(interval, text) is { Length: > 0 } between
            ? Html.Of($"""<span class="ends">{between}</span>""")
            : Html.Empty;

    private static string Likely(Interval? interval, Func<double, string> text) =>
        ResultText.Between(interval, text) is { Length: > 0 } between ? $"95 % interval: {between}" : "";

    private static string FalseAlarmsOf(Metrics metrics) =>
        $"{ResultText.Count(metrics.FalseAlarms)} false alarm{(metrics.FalseAlarms == 1 ? "" : "s")}";

    private string Target => model.Preparation.Target.Name;

    private static string Text(Metric metric, Metrics metrics) => Text(metric, metrics.Of(metric));

    private static string Text(Metric metric, double value) =>
        MetricInfo.Of(metric).IsPercent ? ResultText.Percent(value)
        : metric == Metric.Rmse ? ResultText.Short(value)
        : ResultText.Score(value);

    // People write small numbers as words, above all at the start of a sentence.
    private static string InWords(int number)
    {
        string[] words = ["one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten"];
        return number >= 1 && number <= words.Length ? words[number - 1] : $"{number:#,0}";
    }

    internal static string Capital(string text) => text.Length == 0 ? text : char.ToUpperInvariant(text[0]) + text[1..];

    private sealed record Section(string Id, string Title, Html Content);
}
