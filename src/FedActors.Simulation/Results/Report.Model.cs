using System.Collections.Immutable;
using FedActors.Analyses.Tables;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;
using FedActors.Data.Queries;
using static FedActors.Simulation.Results.ResultText;

namespace FedActors.Simulation.Results;

// The sections about the predictions, the inputs and the patients.
internal sealed partial class Report
{
    private const int LongestList = 30;

    private Html Quality() => extras.HeldOut is not { } heldOut ? Html.Empty : _outcome switch
    {
        OutcomeKind.Binary when ReportPlots.HasBoth(heldOut) => QualityOfProbabilities(heldOut),
        OutcomeKind.Survival => Html.Of($"""
            <figure class="one">{ReportPlots.Survival(ReportPlots.Thirds(heldOut), model.Preparation.Target.Time, _words)}
            <figcaption>Held-out {Tested}, in thirds by their predicted risk (Kaplan-Meier). Equal risks stay in one
            group. The further the lines are apart, the better the model tells high risk from low risk.</figcaption></figure>
            """),
        OutcomeKind.Class => Confusion(heldOut),
        OutcomeKind.Real => Html.Of($"""
            <figure class="one">{ReportPlots.Calibration(InUnits(heldOut), $"Predicted {Target}", $"Observed {Target} (mean)", areShares: false)}
            <figcaption>Each dot is a group of held-out {Tested} with similar predictions. On the dashed line, predictions are
            right on average.</figcaption></figure>
            """),
        OutcomeKind.Binary => Html.Empty,
        _ => throw new InvalidOperationException($"An outcome of kind {_outcome} has no predictions."),
    };

    private Html QualityOfProbabilities(Predictions heldOut)
    {
        var scores = heldOut.Answers.Span;
        var labels = heldOut.Truth.Labels;
        var curve = RocCurve.Of(scores, labels);
        var (chosen, federated, positives) = (summary.Threshold ?? 0.5, summary.Federated, (double)labels.Count(1.0));
        var point = new RocPoint(chosen, federated.Sensitivity ?? double.NaN, federated.Specificity ?? double.NaN);
        var others = labels.Length - positives;
        var half = BinaryEvaluation.Of(scores, labels);
        List<(RocPoint Point, string Why)> choices =
        [
            (point, "the choice of this report"),
            (new RocPoint(0.5, half.Sensitivity!.Value, half.Specificity!.Value), "more likely than not"),
        ];
        if (summary.AtSpecificity is { } at && double.IsFinite(at.Threshold))
            choices.Add((new RocPoint(at.Threshold, at.Sensitivity, at.Specificity), $"the most {_words.Plural} with "
                + $"at least {ResultText.Choice(extras.Specificity)} of the others cleared"));
        return Html.Of($"""
            <div class="pair">
            <figure>{ReportPlots.Roc(curve, point, _words)}
            <figcaption>Each point of the line is a choice: more {_words.Plural} found, or fewer false alarms (ROC curve). A coin toss
            follows the dashed line.</figcaption></figure>
            <figure>{ReportPlots.Calibration(CalibrationCurve.Of(scores, labels, areShares: true), "Predicted probability",
                $"Observed share of {_words.Plural}", areShares: true)}
            <figcaption>Each dot is a group of {Tested} with similar predictions. On the dashed line, probabilities are
            right (calibration).</figcaption></figure>
            </div>
            <h3>From which probability on is it “{_words.Positive}”?</h3>
            <div class="wide"><table>
            <thead><tr><th scope="col">Probability</th><th scope="col">{Capital(_words.Plural)} found<br>(sensitivity)</th>
            <th scope="col">Others cleared<br>(specificity)</th><th scope="col">Right alarms<br>(positive predictive value)</th><th scope="col" class="words minor">Why</th></tr></thead>
            <tbody>
            {Html.Join(choices.DistinctBy(choice => choice.Point.Threshold).Select(choice => Html.Of($"""
                <tr><th scope="row">{ResultText.Choice(choice.Point.Threshold)}</th><td>{ResultText.Percent(choice.Point.Sensitivity)}</td><td>{ResultText.Percent(choice.Point.Specificity)}</td><td>{ResultText.Percent(RightAlarms(choice.Point))}</td><td class="words minor">{choice.Why}</td></tr>

                """)))}
            </tbody></table></div>
            <p class="small">This report uses {ResultText.Choice(chosen)} for all models{(extras.IsThresholdGiven
                ? ", as the job says"
                : $": about the share of “{_words.Positive}” among the training {_words.Case}")}. Choose another number with
            evaluation.threshold.{(summary.Federated.ByHospital is null or []
                ? $" The held-out {_words.Case} belong to no hospital that trains, so there are no results for single hospitals."
                : "")}</p>
            """);

        double RightAlarms(RocPoint choice)
        {
            var (found, alarms) = (choice.Sensitivity * positives, (1 - choice.Specificity) * others);
            return found / (found + alarms);
        }
    }

    // Predicted and observed numbers in the units of the target's column.
    private ImmutableArray<CalibrationGroup> InUnits(Predictions heldOut)
    {
        var target = model.Preparation.Target;
        double[] Numbers(ReadOnlySpan<double> scaled) =>
            Array.ConvertAll(scaled.ToArray(), one => (target.Centre ?? 0) + (target.Scale ?? 1) * one);
        return CalibrationCurve.Of(Numbers(heldOut.Answers.Span), Numbers(heldOut.Truth.Labels), areShares: false);
    }

    private Html Confusion(Predictions heldOut)
    {
        var names = model.Model.Classes;
        var counts = new int[names.Length, names.Length];
        for (var row = 0; row < heldOut.Truth.Rows; row++)
        {
            var said = ComparedMetrics.MostProbable(heldOut.Answers.Span, row, names.Length);
            counts[(int)heldOut.Truth.Labels[row], said]++;
        }
        // Class 10 comes after class 9.
        var all = Enumerable.Range(0, names.Length).OrderBy(k => Column.NumberOf(names[k])).ToList();
        return Html.Of($"""
            <p>Each row is a true class. The columns tell what the model says about its {Tested}.</p>
            <div class="wide"><table>
            <thead><tr><th scope="col">Truth</th>{Html.Join(all.Select(said => Html.Of($"""<th scope="col">{names[said]}</th>""")))}<th scope="col">Right</th></tr></thead>
            <tbody>
            {Html.Join(all.Select(truth => Html.Of($"""
                <tr><th scope="row">{names[truth]}</th>{Html.Join(all.Select(said => Html.Of(
                    $"""<td{(said == truth ? new Html(" class=\"hit\"") : Html.Empty)}>{counts[truth, said]:#,0}</td>""")))}<td>{ResultText.Percent(
                    (double)counts[truth, truth] / all.Sum(said => counts[truth, said]))}</td></tr>

                """)))}
            </tbody></table></div>
            """);
    }

    private Html AtEachHospital()
    {
        var hospitals = (summary.Federated.ByHospital ?? []).OrderByDescending(one => one.N).ToList();
        if (hospitals.Count == 0)
            return Html.Empty;
        // If there are many hospitals, most are small, and their results are largely chance.
        var shown = hospitals.Take(hospitals.Count <= LongestList ? LongestList : 10).ToList();
        var plot = PlotOf([summary.Federated, .. shown]);
        var columns = ComparisonColumns.MetricsOf(_outcome)
            .Where(metric => metric != _main && metric != Metric.LogLoss).ToList();
        var hasOwn = shown.Exists(one => one.OwnModel is not null);
        var ownHead = hasOwn ? new Html("""<th scope="col">Own model</th>""") : Html.Empty;
        var ownMeaning = hasOwn
            ? $" “Own model” is the {MetricInfo.Of(_main).Name} of the hospital's own model on the same {_words.Case}."
            : "";
        return Html.Of($"""
            <p>The federated model, tested at each hospital on its own held-out {Tested}. The line marks the result of all
            together.{ownMeaning}</p>
            <div class="wide"><table>
            <thead><tr><th scope="col">Hospital</th><th scope="col">Tested on{(HasSeveralRecords ? " (records)" : "")}</th><th scope="col">{MetricInfo.Of(_main).Name}</th>{plot.Head()}{Html.Join(
                columns.Select(metric => Html.Of($"""<th scope="col">{MetricInfo.Of(metric).Name}</th>""")))}{ownHead}</tr></thead>
            <tbody>
            {Html.Join(shown.Select(one => Html.Of($"""
                <tr><th scope="row">{one.Hospital}</th><td>{one.N:#,0}</td>{MainCell(one)}{plot.Cell(one.Of(_main), one.MainInterval, "federated")}{Html.Join(
                    columns.Select(metric => Html.Of($"<td>{Text(metric, one)}</td>")))}{OwnCell(one.OwnModel)}</tr>

                """)))}
            </tbody></table></div>
            {(hospitals.Count > shown.Count
                ? Html.Of($"""<p class="small">These are the {shown.Count} hospitals with the most held-out {Tested}. The file summary.json has all {hospitals.Count:#,0}.</p>""")
                : Html.Empty)}
            """);

        Html OwnCell(ComparedMetrics? own) =>
            own is not null ? MainCell(own) : hasOwn ? new Html("<td>–</td>") : Html.Empty;
    }

    private Html Inputs()
    {
        if (model.Model.Kind == ModelKind.External)
            return Html.Of($"""
                <p>The hospitals' program “{model.Model.Trainer}” trained the model. It has
                {Plural(model.Model.Layout.Length, "weight")} in {Plural(model.Model.Layout.Tensors.Length, "tensor")}. They are in
                model.safetensors.</p>
                """);
        if (summary.Coefficients.IsEmpty)
            return Html.Of($"""
                <p>The model uses {Plural(model.Model.Features.Length, "input")}. {(!ModelTraits.Of(model.Model.Kind).HasHessian
                    ? "This kind of model has no single ratio for each of them."
                    : "Their ratios could not be computed, because inputs depend on each other or are too many.")} Its weights are in
                model.json.</p>
                """);
        var ranked = summary.Coefficients.OrderByDescending(one => Math.Abs(one.StepEstimate)).ToList();
        var (name, meaning) = _outcome switch
        {
            OutcomeKind.Binary => ("Odds ratio",
                $"An odds ratio of 2 doubles the odds of “{_words.Positive}”, 0.5 halves them, and 1 changes nothing."),
            OutcomeKind.Survival => ("Hazard ratio",
                $"A hazard ratio of 2 doubles the rate of “{(_words.Positive == CaseWords.NeutralSurvival.Positive ? model.Preparation.Target.Name : _words.Positive)}” at any time, 0.5 halves it, "
                + "and 1 changes nothing."),
            OutcomeKind.Real => ("Change", $"The change of “{Target}” that the model expects."),
            _ => throw new InvalidOperationException($"An outcome of kind {_outcome} has no coefficients."),
        };
        var hasRatio = _outcome != OutcomeKind.Real;
        var ends = ranked.Select(one => one.Effect).SelectMany(effect =>
            (double[])[effect.Value, effect.Interval.Low, effect.Interval.High]).ToList();
        var plot = hasRatio
            ? new RowPlot(Axis.Ratios("", ends), 1)
            : new RowPlot(Axis.Around("", ends.Append(0), ticks: 2), 0);
        return Html.Of($"""
            {Html.Join(extras.Warnings.Select(warning => Html.Of($"""<p class="note">{warning}</p>""")))}
            <p>{meaning} All other inputs stay the same. The strongest inputs come first.</p>
            {Effects(ranked.Take(LongestList / 2))}
            {(ranked.Count <= LongestList / 2 ? Html.Empty : Html.Of($"""
                <details><summary>{Plural(ranked.Count - LongestList / 2, "more input")}</summary>
                {Effects(ranked.Skip(LongestList / 2))}
                </details>
                """))}
            <p class="small">{(extras.L2 > 0
                ? $"The penalty (l2 = {ResultText.Short(extras.L2, 1)}) pulls all "
                    + $"{(hasRatio ? "ratios towards 1" : "changes towards 0")}, so the intervals are approximate. With many more patients than inputs, exact ones are possible: "
                    + $"{(summary.Algorithm == "newton" ? "" : "--set job.training.algorithm=newton ")}--set job.training.l2=0. "
                : "")}Numbers are compared for one standard deviation. The file summary.json has them for one unit of each
            column.{(summary.Patients.Rows > summary.Patients.Total
                ? " Some patients have several records, so the intervals are cluster-robust."
                : "")}{(summary.Privacy.Mode != PrivacySummary.Off
                ? " The intervals do not include the noise of differential privacy."
                : "")}</p>
            """);

        Html Effects(IEnumerable<Coefficient> inputs) => Html.Of($"""
            <div class="wide"><table class="effects">
            <thead><tr><th scope="col">Input</th><th scope="col">{name}</th>{plot.Head()}<th scope="col"><i>p</i></th></tr></thead>
            <tbody>
            {Html.Join(inputs.Select(one => Html.Of($"""
                <tr><th scope="row">{one.Input.Replace("=", " = ")}<span class="ends">{one.StepText}</span></th><td><b>{Number(one.Effect.Value)}</b>{InBrackets(
                    one.Effect.Interval, Number)}</td>{plot.Cell(one.Effect.Value, one.Effect.Interval, "federated")}<td>{ResultText.Chance(one.P)}</td></tr>

                """)))}
            </tbody></table></div>
            """);

        string Number(double value) => hasRatio ? ResultText.Ratio(value) : ResultText.Short(value).Replace('-', '−');
    }

    private Html Patients()
    {
        var patients = summary.Patients;
        return Html.Of($"""
            {(extras.Characteristics is { } table ? CharacteristicsTable(table) : Html.Empty)}
            <h3>Patients left out</h3>
            {(patients.LeftOut.IsEmpty
                ? Html.Of($"""<p>Nobody was left out. Of {patients.Total:#,0} {_words.Case}, {patients.Trained:#,0} trained the model and {patients.HeldOut:#,0} tested it.</p>""")
                : Html.Of($"""
                    <p>{patients.WithoutPart:#,0} of {patients.Total:#,0} {_words.Case} were left out. {patients.Trained:#,0} trained the model and
                    {patients.HeldOut:#,0} tested it.</p>
                    <div class="wide"><table><thead><tr><th scope="col">Hospital</th><th scope="col">{Capital(_words.Case)}</th><th scope="col" class="words">Reason</th></tr></thead><tbody>
                    {Html.Join(patients.LeftOut.OrderByDescending(one => one.Patients).Take(LongestList).Select(one => Html.Of($"""
                        <tr><th scope="row">{(one.Hospital.Length > 0 ? one.Hospital : "no hospital")}</th><td>{one.Patients:#,0}</td><td class="words">{one.Reason}</td></tr>

                        """)))}
                    </tbody></table></div>
                    <p class="small">{(patients.LeftOut.Length > LongestList ? $"Only the {LongestList} largest of {patients.LeftOut.Length:#,0} rows are shown. " : "")
                        + (patients.LeftOut.Sum(one => one.Patients) > patients.WithoutPart ? SimulatedJob.SharedAreCounted : "")}</p>
                    """))}
            {(extras.Notes.IsEmpty ? Html.Empty : Html.Of($"""
                <h3>What was decided about the data</h3>
                <ul>{Html.Join(extras.Notes.Select(note => Html.Of($"<li>{note}</li>")))}</ul>
                """))}
            {Preparations()}
            """);
    }

    private Html CharacteristicsTable(Characteristics table) => Html.Of($"""
        <div class="wide"><table class="patients">
        <caption>Number (share), or mean ± standard deviation{(HasSeveralRecords
            ? ". Some patients have several records. A patient counts once for each value that the patient has. "
                + "Means are over records" : "")}.</caption>
        <thead><tr><th scope="col"></th>{Html.Join(table.Groups.Select(group => Html.Of($"""<th scope="col">{group}</th>""")))}</tr></thead>
        <tbody>
        {Html.Join(table.Lines.Select(line => Html.Of($"""
            <tr{(line.IsPart ? new Html(" class=\"part\"") : Html.Empty)}><th scope="row">{line.Name}</th>{(line.Cells.IsEmpty
                ? Html.Of($"""<td colspan="{table.Groups.Length}"></td>""")
                : Html.Join(line.Cells.Select(cell => Html.Of($"<td>{cell}</td>"))))}</tr>

            """)))}
        </tbody></table></div>
        {(table.ColumnsLeftOut > 0
            ? Html.Of($"""<p class="small">{Plural(table.ColumnsLeftOut, "more column")} are not in this table.</p>""")
            : Html.Empty)}
        """);

    // Everything that a reader needs to apply the model by hand.
    private Html Preparations() => model.Preparation.Inputs.IsEmpty ? Html.Empty : Html.Of($"""
        <details><summary>How each column becomes an input of the model</summary>
        <div class="wide"><table><thead><tr><th scope="col">Column</th><th scope="col" class="words">Becomes</th><th scope="col" class="words">A missing value</th></tr></thead><tbody>
        {Html.Join(model.Preparation.Inputs.Select(input => Html.Of($"""
            <tr><th scope="row">{input.Column}</th><td class="words">{BecomesOf(input)}</td><td class="words">{MissingOf(input)}</td></tr>

            """)))}
        </tbody></table></div></details>
        """);

    private static string BecomesOf(InputPlan input)
    {
        if (input.Kind == ColumnKind.Category)
            return "1 for its value, else 0: "
                + $"{string.Join(", ", [.. input.Values.Skip(1), .. input.HasOthers ? new[] { input.Others } : []])}. "
                + $"All 0: {input.Values.FirstOrDefault()}";
        var value = input.Transform == Transform.Log ? "logarithm" : "value";
        return (input.Centre, input.Scale) == (0, 1)
            ? $"the {value} itself"
            : $"({value} − {ResultText.Short(input.Centre ?? 0, 4)}) / {ResultText.Short(input.Scale ?? 1, 4)}";
    }

    private static string MissingOf(InputPlan input) => input.Missing switch
    {
        MissingRule.Drop => "the record is left out",
        MissingRule.Mean when input.Kind == ColumnKind.Category =>
            input.MarksMissing ? "has an input of its own" : "counts as the first value",
        MissingRule.Mean =>
            $"becomes {ResultText.Short(input.Fill, 4)}{(input.MarksMissing ? ", and an input marks it" : "")}",
        _ => throw new InvalidOperationException($"Unknown rule for missing values: {input.Missing}."),
    };
}
