using System.Reflection;
using System.Runtime.InteropServices;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using static FedActors.Simulation.Results.ResultText;

namespace FedActors.Simulation.Results;

// Details for experts: what the run protected, how it went, and how to repeat it.
internal sealed partial class Report
{
    /// <summary>The page lists at most this many dropouts; <c>rounds.jsonl</c> has all of them.</summary>
    private const int ListedDropouts = 100;

    private Html Protection() => Html.Of($"""
        {SecureAggregation()}
        {Privacy()}
        """);

    private Html SecureAggregation()
    {
        var plan = summary.SecureAggregation;
        return plan.Enabled
            ? Html.Of($"""
                <h3>The coordinator could see only sums of updates</h3>
                <p>Secure aggregation was <strong>on</strong>. Every hospital masked its update before sending it. The
                masks cancel only in a sum over at least {Plural(plan.Threshold, "hospital")}, and the coordinator could
                read only that sum. This protection holds even if the coordinator has the help of up to
                {Plural(plan.ToleratedColluders, "hospital")}. {(plan.ToleratedDropouts == 0
                    ? "A round needs all of its hospitals."
                    : $"A round can lose up to {Plural(plan.ToleratedDropouts, "hospital")} and still succeed.")} Sums use whole numbers of
                {plan.RingBits} bits, so the order in which updates arrive does not change the result.</p>
                """)
            : Html.Of($"""
                <h3>The coordinator could see each hospital’s update</h3>
                <p>Secure aggregation was <strong>off</strong>. The coordinator could read the update of every hospital.
                An update can reveal information about the hospital’s patients. If a hospital does not trust the
                coordinator with this information, switch secure aggregation on (secure-aggregation.enabled = on).</p>
                """);
    }

    private Html Privacy()
    {
        var privacy = summary.Privacy;
        if (privacy.Mode == PrivacySummary.Off)
            return Html.Of($"""
                <h3>Nothing limits what the model may reveal about one patient</h3>
                <p>Differential privacy was <strong>off</strong>. The finished model may reveal information about any
                one of the {_words.Case} it was trained on. Secure aggregation hides which hospital sent what. It does
                not limit what the sum reveals. Give this model only to people who are allowed to see the data.</p>
                """);
        var unit = privacy.Unit;
        return Html.Of($"""
            <h3>What the model may reveal about one {unit} is limited</h3>
            <p>Differential privacy was <strong>on</strong> (mode {privacy.Mode}, noise multiplier
            {ResultText.Number(privacy.NoiseMultiplier)}). It limits what anyone can learn about one {unit} from
            {(privacy.Shares == 1 ? "what a hospital sent" : "the sums of the rounds")}, and so from the model. Any
            conclusion is at most e<sup>ε</sup> times as likely as it would be without that {unit}’s data, except for a
            chance of δ. For this job, ε ≤ {ResultText.Bound(privacy.Epsilon)} and δ ≤
            {ResultText.Bound(privacy.Delta)}. A smaller ε protects better: up to 1 is strong, up to 4 moderate and up
            to 8 weak. Above 8 there is hardly any protection. <strong>{privacy.Caveat}</strong></p>
            <div class="wide"><table class="facts"><tbody>
            <tr><th scope="row">Protected unit</th><td>one {unit}: all its records in one hospital</td></tr>
            <tr><th scope="row">Neighbours</th><td>{(unit == "hospital"
                ? "two data sets, with and without all records of one hospital; the fact that the hospital took part is not hidden"
                : "two data sets, with and without all records of one patient")}</td></tr>
            <tr><th scope="row">δ</th><td>{ResultText.Bound(privacy.Delta)}</td></tr>
            <tr><th scope="row">ε {(privacy.Caveat.Length == 0 ? "enforced" : "charged")}</th><td>{ResultText.Bound(privacy.Epsilon)} (Rényi divergence at integer orders, proven for whole-number noise)</td></tr>
            <tr><th scope="row">ε for comparison, not enforced</th><td>{(privacy.EpsilonPld > 0 ? ResultText.Bound(privacy.EpsilonPld) : ResultText.None)} (privacy-loss distributions, for continuous noise)</td></tr>
            <tr><th scope="row">Releases accounted for</th><td>{privacy.Releases:#,0}, including spare attempts</td></tr>
            {(privacy.Shares == 1 ? Html.Empty : Html.Of($"""
                <tr><th scope="row">Noise</th><td>shared by the hospitals; the bound relies on the noise of {Plural(privacy.Shares,
                    "honest hospital")} in each sum</td></tr>
                """))}
            </tbody></table></div>
            <h3>How much of its privacy budget each hospital has spent</h3>
            <p>Each hospital keeps one ledger for all its jobs. Spent budget never comes back.</p>
            <div class="wide"><table><thead><tr><th scope="col">Hospital</th><th scope="col">ε spent</th><th scope="col">δ</th><th scope="col">ε allowed</th>
            <th scope="col">ε left</th></tr></thead><tbody>
            {Html.Join(privacy.ByHospital.OrderByDescending(one => one.Epsilon).Take(LongestList).Select(one => Html.Of($"""
                <tr><th scope="row">{one.Hospital}</th><td>{ResultText.Bound(one.Epsilon)}</td><td>{ResultText.Bound(
                    one.Delta)}</td><td>{ResultText.Bound(one.Budget)}</td><td>{ResultText.Number(one.Left)}</td></tr>

                """)))}
            </tbody></table></div>
            {(privacy.ByHospital.Length > LongestList
                ? Html.Of($"""<p class="small">These {LongestList} have spent the most. The file summary.json has all {privacy.ByHospital.Length:#,0}.</p>""")
                : Html.Empty)}
            <h3>What this does not cover</h3>
            <p>{string.Join(' ', privacy.NotCovered)}</p>
            """);
    }

    private Html Training()
    {
        var info = MetricInfo.Of(_main);
        return Html.Of($"""
            <p>Training took {Plural(summary.Rounds, "round")}. In each round, hospitals improved the model on their own patients and
            sent {(summary.SecureAggregation.Enabled
                ? "masked changes to the model. The coordinator could read only the sum of these changes"
                : "changes to the model. The coordinator could read each of them")}.</p>
            <div class="pair">
            <figure>{ReportPlots.OverRounds(info.Name, rounds, line => line.Main, summary.Pooled.Of(_main), summary.Alone.Mean.Of(_main))}
            <figcaption>{info.Meaning}</figcaption></figure>
            {(_outcome != OutcomeKind.Binary ? Html.Empty : Html.Of($"""
                <figure>{ReportPlots.OverRounds("Log loss", rounds, line => line.LogLoss, summary.Pooled.Of(Metric.LogLoss),
                    summary.Alone.Mean.Of(Metric.LogLoss))}
                <figcaption>{MetricInfo.Of(Metric.LogLoss).Meaning}</figcaption></figure>
                """))}
            </div>
            {ByHospitals()}
            {Participation()}
            """);
    }

    // The hospitals' own evaluation. It uses other cases than the figures above, so the text says where it comes from.
    private Html ByHospitals() => summary.ByHospitals is not { } evaluation ? Html.Empty : Html.Of($"""
        <h3>What the hospitals found themselves</h3>
        <p>The hospitals also tested the model of round {evaluation.Round}, each on its own {_words.Case}. A secure sum combined their
        counts, so nobody saw the results of a single hospital. The combined results are {CountedText(evaluation.Figures)}, on
        {evaluation.Figures.N:#,0} {Tested} of {evaluation.Figures.Hospitals ?? 0:#,0} hospitals.{(_outcome == OutcomeKind.Binary
            ? " Here, a probability of at least one half counts as positive."
            : "")}{(summary.StoppedEarly ? " The job stopped early because these tests no longer found a better model." : "")}</p>
        """);

    private static string CountedText(Metrics counted)
    {
        var shares = $"accuracy {ResultText.Percent(counted.Accuracy)}, log loss {ResultText.Score(counted.LogLoss)}, "
            + $"calibration error {ResultText.Score(counted.CalibrationError)}";
        return counted.Outcome switch
        {
            OutcomeKind.Class => $"macro AUROC {Within(counted.MacroAuroc, counted.AurocError)}, {shares}",
            OutcomeKind.Real when counted.Beyond > 0 => $"RMSE at least {ResultText.Number(counted.Rmse)}, "
                + $"because {ResultText.Count(counted.Beyond)} cases had values too large to count exactly",
            OutcomeKind.Real => $"RMSE {Within(counted.Rmse, counted.RmseError)}, "
                + $"R² {Within(counted.RSquared, counted.RSquaredError)}",
            OutcomeKind.Survival => $"C-index {ResultText.Score(counted.CIndex)} (comparing cases of the same hospital "
                + $"only), partial log loss {ResultText.Score(counted.PartialLogLoss)}",
            OutcomeKind.Binary => $"AUROC {Within(counted.Auroc, counted.AurocError)}, {shares}",
            _ => throw new ArgumentOutOfRangeException(nameof(counted), counted.Outcome, "There is no such outcome."),
        };

        // The bound is rounded up to the four decimals that are shown.
        static string Within(double? value, double? error) => $"{ResultText.Number(value)} (exact to within "
            + $"{ResultText.Number(Math.Max(1, Math.Ceiling((error ?? double.NaN) * 1e4)) / 1e4)})";
    }

    private Html Participation()
    {
        var drops = rounds.SelectMany(line => line.Dropped.Select(dropped => (line.Round, dropped))).ToList();
        var included = rounds.SelectMany(line => line.Included).CountBy(hospital => hospital).ToDictionary();
        var dropped = drops.CountBy(drop => drop.dropped.Hospital).ToDictionary();
        var hospitals = extras.Hospitals.Select(hospital => hospital.Hospital)
            .Union(included.Keys).Union(dropped.Keys).ToList();
        var rows = hospitals.Select(hospital => (
            Name: hospital, In: included.GetValueOrDefault(hospital), Out: dropped.GetValueOrDefault(hospital)))
            .ToList();
        var always = rows.Where(row => row.In == rounds.Count).Select(row => row.Name).ToList();
        var sentence = always.Count == hospitals.Count
            ? $"All {Plural(hospitals.Count, "hospital")} took part in every round."
            : always.Count == 0
                ? "No hospital took part in every round."
                : $"These hospitals took part in every round: {string.Join(", ", always.Take(LongestList))}"
                    + $"{(always.Count > LongestList ? $" and {always.Count - LongestList:#,0} more" : "")}.";
        return Html.Of($"""
            <h3>Who took part</h3>
            <p>{sentence}{(rows.Count > LongestList && always.Count < rows.Count
                ? $" Each hospital took part in {rows.Min(row => row.In):#,0} to {rows.Max(row => row.In):#,0} of "
                    + $"{Plural(rounds.Count, "round")}."
                : "")}</p>
            {(always.Count == hospitals.Count || rows.Count > LongestList ? Html.Empty : Html.Of($"""
                <div class="wide"><table><thead><tr><th scope="col">Hospital</th><th scope="col">Took part in rounds</th><th scope="col">Dropped out</th>
                <th scope="col">Not invited</th></tr></thead><tbody>
                {Html.Join(rows.Select(row => Html.Of($"""
                    <tr><th scope="row">{row.Name}</th><td>{row.In:#,0} of {rounds.Count:#,0}</td><td>{row.Out:#,0}</td><td>{rounds.Count - row.In - row.Out:#,0}</td></tr>

                    """)))}
                </tbody></table></div>
                """))}
            {(drops.Count == 0 ? Html.Empty : Html.Of($"""
                <h3>Who dropped out, and why</h3>
                <div class="wide"><table class="facts"><thead><tr><th scope="col">Round</th><th scope="col">Hospital</th><th scope="col">During</th><th scope="col">Reason</th></tr></thead><tbody>
                {Html.Join(drops.Take(ListedDropouts).Select(drop => Html.Of($"""
                    <tr><td>{drop.Round:#,0}</td><td>{drop.dropped.Hospital}</td><td>{drop.dropped.Phase}</td><td>{drop.dropped.Reason}</td></tr>

                    """)))}
                </tbody></table></div>
                {(drops.Count <= ListedDropouts
                    ? Html.Empty
                    : Html.Of($"<p>The file rounds.jsonl lists {drops.Count - ListedDropouts:#,0} more.</p>"))}
                """))}
            """);
    }

    private Html Repeat()
    {
        var version =
            typeof(Report).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;
        return Html.Of($"""
            <pre>{extras.Command}</pre>
            <p>With the same data and the same hospitals in every round, this command gives the same model, byte for
            byte. With differential privacy on, the noise differs each time, and so does the model.</p>
            <div class="wide"><table class="facts"><tbody>
            <tr><th scope="row">Model</th><td>{EnumText.Of(model.Model.Kind).Replace('-', ' ')} with {Plural(model.Model.Features.Length, "input")} and {Plural(summary.Parameters, "parameter")}</td></tr>
            <tr><th scope="row">SHA-256</th><td><code>{summary.ModelSha256}</code></td></tr>
            <tr><th scope="row">Job, seed</th><td>{summary.Job}, {summary.Seed}</td></tr>
            <tr><th scope="row">Algorithm</th><td>{summary.Algorithm}, {Plural(summary.Rounds, "round")}</td></tr>
            <tr><th scope="row">Duration</th><td>{ResultText.Duration(TimeSpan.FromSeconds(Math.Max(0, summary.DurationSeconds)))}</td></tr>
            <tr><th scope="row">Data sent</th><td>{ResultText.Bytes(summary.Traffic.BytesUp)} by hospitals and {ResultText.Bytes(summary.Traffic.BytesDown)} to hospitals</td></tr>
            <tr><th scope="row">Versions</th><td>FedActors {version}, {RuntimeInformation.FrameworkDescription}, {RuntimeInformation.RuntimeIdentifier}</td></tr>
            {(extras.Attribution.Length == 0 ? Html.Empty : Html.Of($"""
                <tr><th scope="row">Data</th><td>{extras.Attribution}</td></tr>
                """))}
            </tbody></table></div>
            """);
    }

    private Html Words() => Html.Of($"""
        <dl>
        {(_outcome == OutcomeKind.Binary ? BinaryWords() : Html.Join(ComparisonColumns.MetricsOf(_outcome).Select(MetricInfo.Of).Select(figure => Html.Of($"""
            <dt>{figure.Name}</dt><dd>{figure.Meaning}</dd>

            """))))}
        <dt>Interval of 95 %</dt><dd>If the test were repeated with other {_words.Case} of the same kind, 95 of 100 such intervals would
        contain the true number. If two intervals overlap widely, the difference may be chance.</dd>
        <dt>Round</dt><dd>One step of the joint training. Hospitals improve the model on their own patients, and the
        coordinator combines their changes into the next model.</dd>
        </dl>
        """);

    private Html BinaryWords()
    {
        var threshold = ResultText.Choice(summary.Threshold ?? 0.5);
        return Html.Of($"""
            <dt>AUROC</dt><dd>The chance that the model ranks a case with “{_words.Positive}” above a case without it. 1 is
            perfect, 0.5 is a coin toss.</dd>
            <dt>Accuracy</dt><dd>The share of all {summary.Test.N:#,0} {Tested} that the model answered correctly.</dd>
            <dt>{Capital(_words.Plural)} missed</dt><dd>Cases with “{_words.Positive}” to which the model gave a probability
            below {threshold}.</dd>
            <dt>False alarms</dt><dd>Cases without “{_words.Positive}” to which the model gave a probability of at least
            {threshold}.</dd>
            """);
    }
}
