using System.Text.Json.Nodes;
using FedActors.Core.Results;

namespace FedActors.TestKit;

/// <summary>One of the cases in <c>reviews/methods/reference</c>: real patients, and the results of pooled R.</summary>
public sealed class MethodCase(string name)
{
    private const double Tolerance = 1e-6;

    private readonly JsonNode _case = JsonNode.Parse(File.ReadAllText(Path.Combine(Folder, "expected.json")))!
        .AsArray().Single(one => (string)one!["name"]! == name)!;

    /// <summary>Holds the tables.</summary>
    public static string Folder => SharedFolder.Path("reviews/methods/reference");

    private string Kind => (string)_case["kind"]!;

    private string Formula => (string)_case["formula"]!;

    private JsonNode Options => _case["options"]!;

    private JsonNode Other => _case["other"]!;

    /// <summary>A job for a simulation. It declares only the columns whose first value is not the default.</summary>
    public string WriteJob() => $$"""
        job {
          name = {{name}}, minimum-count = 1
          {{string.Join("\n  ", ListKeys())}}
          data.query = "SELECT * FROM '{{_case["table"]}}'"
        }
        """;

    /// <summary>One line for each number that differs by more than the reference's tolerance.</summary>
    public List<string> Compare(JobResult result)
    {
        var differences = ResultNumbers.Compare(result, ListTerms().Concat(ListOthers()));
        var names = _case["terms"]!.AsObject().Select(term => term.Key).ToList();
        if (Kind != "heterogeneity" && names.Count > 0 && !names.SequenceEqual(result.Terms.Select(term => term.Name)))
            differences.Add("The terms have other names, or another order.");
        var infinite = Other["noFiniteEstimate"]?.AsArray().Select(term => (string)term!) ?? [];
        if (infinite.Any()
            && !infinite.SequenceEqual(result.Terms.Where(one => one.Estimate is null).Select(one => one.Name)))
            differences.Add("Other terms have no finite estimate.");
        return differences;
    }

    private IEnumerable<string> ListKeys()
    {
        if (Options["levels"]!["treatment"] is not null)
            yield return """
                dictionary {
                  sex { type = category, values = [female, male] }
                  "*ction" { type = boolean }
                  treatment { type = category, values = [placebo, interferon] }
                  inheritance { type = category, values = [autosomal, xlinked] }
                  "*" { type = number, minimum = 0, maximum = 1000 }
                }
                """;
        if (Kind == "validation")
        {
            yield return $"analysis = validate, target = {Formula.Replace(" ~", ", prediction =")}";
            yield break;
        }
        yield return $"formula = \"{Formula}\"";
        if (Kind is "log-rank" or "kaplan-meier" or "aalen-johansen")
        {
            yield return $"analysis = survival, times = {Options["grid"]?.ToJsonString() ?? "[180]"}";
            yield break;
        }
        yield return $"analysis = regression, family = {_case["family"] ?? "cox"}";
        // R's default for counts is not ours.
        if ((string?)_case["family"] == "poisson" && Options["errors"] is null)
            yield return "errors = model";
        // The hospitals of these patients with heart disease confound the model that R has fitted.
        if (name is "gaussian")
            yield return "hospitals-alike = true";
        foreach (var key in ((string[])["weights", "errors", "ties", "firth"]).Where(key => Options[key] is not null))
            yield return $"{key} = {Options[key]!.ToJsonString()}";
        if (Options["weights"] is not null)
            yield return "weights-are = precision";
        if (Kind == "propensity")
            yield return $"propensity {{ formula = \"{Options["propensity"]}\", estimand = {Options["estimand"]} }}";
        if (Kind is "heterogeneity" or "leave-one-out")
            yield return Kind == "heterogeneity" ? "by-hospital = on" : "leave-one-hospital-out = on";
    }

    private IEnumerable<ExpectedNumber> ListTerms()
    {
        var table = Kind == "heterogeneity" ? "heterogeneity" : "terms";
        foreach (var (term, figures) in _case["terms"]!.AsObject())
        {
            var error = Read(figures!["standardError"]);
            yield return new ExpectedNumber($"{table}/{term}/estimate", Read(figures["estimate"]), Tolerance * error);
            yield return new ExpectedNumber($"{table}/{term}/standardError", error, Tolerance * error);
        }
    }

    private IEnumerable<ExpectedNumber> ListOthers() =>
        Other.AsObject().Where(pair => pair.Value is not null).SelectMany(pair => Translate(pair.Key, pair.Value!));

    private IEnumerable<ExpectedNumber> Translate(string key, JsonNode value) => key switch
    {
        "gapOfRDefaults" or "noFiniteEstimate" => [],
        "rows" => [Expect(key, value)],
        "deviance" or "nullDeviance" or "residualDf" or "dispersion" or "aic" or "theta" or "logLikelihood"
            or "events" =>
            [Expect($"fit/{key}/value", value)],
        "likelihoodRatio" => [Expect("tests/likelihood ratio/statistic", value)],
        "score" => [Expect("tests/score/statistic", value)],
        "wald" => [Expect("tests/Wald/statistic", value)],
        "proportionalHazardsChiSquare" => value["log"]!.AsObject().Select(test =>
            Expect($"tests/proportional hazards{(test.Key == "GLOBAL" ? "" : $": {test.Key}")}/statistic", test.Value)),
        "chiSquare" => [Expect("tests/log-rank/statistic", value)],
        "df" => [Expect("tests/log-rank/df", value)],
        "observed" or "expected" =>
            Pair(Options["levels"]!["conscious"], value, level => $"log-rank/conscious={level}/died=1/{key}"),
        "F" or "M" when Kind == "kaplan-meier" => ListCurve("survival", $"sex={key}", value),
        "F" or "M" => value.AsObject()
            .SelectMany(cause => ListCurve("incidence", $"sex={key}; cause={cause.Key[^1]}", cause.Value!)),
        "smdBefore" or "smdAfter" => value.AsObject().Select(term => Expect($"balance/{term.Key}/{key}", term.Value)),
        "effectiveSize" => Pair(new JsonArray("untreated", "treated"), value, arm => $"weights/{arm}/{key}"),
        "tau2" or "I2" or "Q" => [Expect($"heterogeneity/{Options["term"]}/{key}", value)],
        "auroc" => [new ExpectedNumber("metrics/auroc", Read(value), Kind == "validation" ? 0.001 : 0.01)],
        "aurocStandardError" => [Expect("metrics/aurocError", value, share: 0.05)],
        "brier" or "observedOverExpected" => [Expect($"validation/{key}/value", value)],
        "netBenefit" => Pair(Options["thresholds"], value, risk => $"net-benefit/{(double)risk}/{key}"),
        "meanSquaredError" => [Expect(key, value, share: (string)_case["family"]! == "gaussian" ? Tolerance : 0.05)],
        _ => throw new InvalidOperationException($"The reference has the unknown key '{key}'."),
    };

    private IEnumerable<ExpectedNumber> ListCurve(string curve, string group, JsonNode columns) =>
        columns.AsObject().Where(column => column.Key is "exactTimes" or "atRisk").SelectMany(column =>
            Pair(Options["grid"], column.Value!, time =>
                $"{curve}/{group}/{time}/{column.Key.Replace("exactTimes", curve)}"));

    private static IEnumerable<ExpectedNumber> Pair(JsonNode? labels, JsonNode values, Func<JsonNode, string> nameOf) =>
        labels!.AsArray().Zip(values.AsArray(), (label, value) => Expect(nameOf(label!), value));

    private static ExpectedNumber Expect(string number, JsonNode? value, double share = Tolerance) =>
        new(number, Read(value), share * Math.Max(Math.Abs(Read(value)), 1e-4));

    private static double Read(JsonNode? number) => (double?)number ?? double.NaN;
}
