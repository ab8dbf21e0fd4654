using System.Text.Json.Nodes;
using FedActors.Core.Results;

namespace FedActors.TestKit;

/// <summary>One of the cases in <c>reviews/1.0/methods/reference</c>, with the tolerances of its README.</summary>
public sealed class ReviewerCase(string name)
{
    private readonly JsonNode _case = JsonNode
        .Parse(File.ReadAllText(SharedFolder.Path("reviews/1.0/methods/reference/expected.json")))!
        .AsArray().Single(one => (string)one!["name"]! == name)!;

    /// <summary>Holds the table.</summary>
    public string Folder => Path.GetDirectoryName(SharedFolder.Path($"{_case["table"]}"["shared/".Length..]))!;

    private string Kind => (string)_case["kind"]!;

    private JsonNode Options => _case["options"]!;

    private JsonNode Other => _case["other"]!;

    /// <summary>A job for a simulation.</summary>
    /// <param name="testsLikelihood">Whether the job has <c>test = lrt</c>.</param>
    public string WriteJob(bool testsLikelihood) => $$"""
        job {
          name = {{name}}, minimum-count = 1, formula = "{{_case["formula"]}}"
          {{(testsLikelihood ? "test = lrt" : "")}}
          {{((string?)_case["family"] == "poisson" ? "errors = model" : "")}}
          {{string.Join("\n  ", ListKeys())}}
          dictionary {
            {{string.Join("\n    ", ListDeclarations())}}
          }
          data.query = "{{WriteQuery()}}"
        }
        """;

    /// <summary>One line for each number that differs by more than the reference's tolerance.</summary>
    public List<string> Compare(JobResult result, bool testsLikelihood)
    {
        // The terms of such a case average each hospital's own curve, which fails if one has joined late.
        if (Kind == "rmst")
            return CompareMeans(result);
        var table = Kind is "marginal" or "subgroups" ? "effects" : "terms";
        var expected = new List<ExpectedNumber>();
        foreach (var (term, figures) in _case["terms"]!.AsObject())
        {
            var error = (double)figures!["standardError"]!;
            expected.Add(new($"{table}/{term}/estimate", (double)figures["estimate"]!, Tolerate("estimate") * error));
            expected.Add(new($"{table}/{term}/standardError", error, Tolerate("standardError") * error));
        }
        var others = Other.AsObject().Where(pair => pair.Value is not null);
        expected.AddRange(others.SelectMany(pair => Translate(pair.Key, pair.Value!, testsLikelihood)));
        return ResultNumbers.Compare(result, expected);
    }

    private List<string> CompareMeans(JobResult result)
    {
        var names = _case["terms"]!.AsObject().Select(term => $"effects/{term.Key}/estimate");
        return ResultNumbers.Compare(result, names.Zip(Other["pooledCurves"]!.AsArray(), Expect));
    }

    private double Tolerate(string figure) => Kind switch
    {
        "imputation" => (double)Other["tolerance"]![figure]!,
        "mixed" => Options["reml"] is null ? 5e-3 : 1e-4,
        _ => 1e-6,
    };

    private IEnumerable<string> ListKeys()
    {
        yield return Kind == "rmst"
            ? $"analysis = survival, rmean = {Options["tau"]}"
            : $"analysis = regression, family = {_case["family"] ?? Kind}";
        var keys = new Dictionary<string, string>
        {
            ["treatment"] = "effects",
            ["subgroups"] = "subgroups",
            ["nAGQ"] = "nAGQ",
            ["reml"] = "REML",
            ["cause"] = "etype",
            ["ties"] = "ties",
            ["where"] = "where",
        };
        foreach (var (option, key) in keys.Where(pair => Options[pair.Key] is not null))
            yield return $"{key} = {Options[option]!.ToJsonString(ResultJson.Compact)}";
        // The hospitals of these patients with heart disease confound the model that R has fitted.
        if (name is "imputation-real-gaps" or "multinomial-pain")
            yield return "hospitals-alike = true";
        if (Kind == "imputation")
            yield return "mice { m = 50, maxit = 5 }";
    }

    private IEnumerable<string> ListDeclarations()
    {
        foreach (var (column, levels) in Options["levels"]!.AsObject())
        {
            var values = levels!.AsArray().Select(level => $"{level}").Union(ListValues(column));
            yield return $"{column} {{ type = category, values = [{string.Join(", ", values)}] }}";
        }
        foreach (var column in ListColumns().Where(column => Options["levels"]![column] is null))
            yield return column switch
            {
                "aspirin" or "ct" or "male" or "angina" or "died" or "infection" => $"{column}.type = boolean",
                "COUNTRY" => $"{column} {{ type = category, values = [{string.Join(", ", ListValues(column))}] }}",
                "cause" or "deficits" or "OCCODE" =>
                    $"{column} {{ type = number, minimum = 0, maximum = 9, step = 1 }}",
                _ => $"{column} {{ type = number, minimum = 0, maximum = 2000, step = 1 }}",
            };
    }

    private string WriteQuery()
    {
        var columns = ListColumns().Select(column => Options["blank"]?[column] is { } condition
            ? $"CASE WHEN {$"{condition}".Replace("==", "=").Replace("&", "AND").Replace("%%", "%")} THEN NULL ELSE "
                + $"{column} END AS {column}"
            : column);
        return $"SELECT 'h-' || {Options["hospital"] ?? "hospital"} AS hospital, {string.Join(", ", columns)} "
            + $"FROM read_csv('{Path.GetFileName($"{_case["table"]}")}', auto_type_candidates = ['DOUBLE', 'VARCHAR'])";
    }

    private IEnumerable<string[]> ReadTable() =>
        File.ReadLines(Path.Combine(Folder, Path.GetFileName($"{_case["table"]}"))).Select(line => line.Split(','));

    private IEnumerable<string> ListColumns()
    {
        var words = $"{_case["formula"]} {Options["where"]} {Options["subgroups"]}".Split([.. " ~+*:(),|/-<>=!\"\n"]);
        return ReadTable().First().Intersect(words).Except(["hospital"]);
    }

    private IEnumerable<string> ListValues(string column)
    {
        var place = Array.IndexOf(ReadTable().First(), column);
        return ReadTable().Skip(1).Select(row => row[place]).Except([""]);
    }

    private IEnumerable<ExpectedNumber> Translate(string key, JsonNode value, bool testsLikelihood) => key switch
    {
        "rows" => [Expect(key, value)],
        "unconditionalStandardError" => value.AsObject().Select(one => Expect($"marginal/{one.Key}/{key}", one.Value)),
        "numberNeededToTreat" when (string)_case["family"]! == "binomial" => _case["terms"]!.AsObject()
            .Where(term => term.Key.StartsWith("difference", StringComparison.Ordinal))
            .Zip(value.AsArray(), (term, needed) => Expect($"marginal/{term.Key}/{key}", needed)),
        "interaction" => value.AsObject().Select(one => Expect(
            $"tests/interaction: {one.Key}/statistic", one.Value![testsLikelihood ? "likelihoodRatio" : "wald"])),
        "likelihoodRatio" => value.AsObject().Select(one => Expect($"tests/{one.Key}/statistic", one.Value)),
        "missing" => value.AsObject().Select(one => Expect($"missing/{one.Key}/patients", one.Value)),
        "hospitalSd" => [Expect($"fit/{key}/value", value[0])],
        "residualSd" when Options["reml"] is not null => [Expect($"fit/{key}/value", value)],
        "logLikelihood" => [Expect($"fit/{key}/value", value)],
        _ => [],
    };

    private ExpectedNumber Expect(string number, JsonNode? value) =>
        new(number, (double)value!, (Kind == "mixed" ? Tolerate("estimate") : 1e-6) * Math.Abs((double)value!));
}
