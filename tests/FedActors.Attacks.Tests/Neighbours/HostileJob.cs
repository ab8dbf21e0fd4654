using System.Collections.Immutable;
using FedActors.Analyses;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>A job with noise that a dishonest researcher might try. Many such jobs are invalid.</summary>
internal sealed class HostileJob
{
    private const string Rounds = "training.rounds";

    private readonly Random _random;
    private readonly HostileExpressions _draw;
    private readonly OrderedDictionary<string, string> _keys = [];

    private HostileJob(Random random, HostileExpressions draw)
    {
        _random = random;
        _draw = draw;
    }

    public static ImmutableArray<string> Analyses { get; } =
        [.. AnalysisCatalog.BuiltIn.Kinds.Select(kind => kind.Name)];

    public string Analysis => _keys["analysis"];

    /// <summary>The paths below <c>job</c>, with their values in HOCON. An expression has one pair of double quotes.
    /// </summary>
    public IReadOnlyDictionary<string, string> Keys => _keys;

    /// <param name="settings">The job gets these, and the keys that its analysis needs.</param>
    public static HostileJob Draw(Random random, string analysis, IEnumerable<JobSetting> settings)
    {
        var job = new HostileJob(random, new HostileExpressions(random));
        job.Set("analysis", analysis);
        foreach (var setting in settings)
            job.Set(setting.Key, setting.Value ?? job.DrawValue(setting));
        job.AddOwnKeys();
        job.AddCommonKeys();
        return job;
    }

    /// <summary>The training of a <see cref="MadeUpNetwork"/>, whose file it writes into the folder.</summary>
    /// <param name="isProbe">Whether it is a linear probe, which dp-auto trains as a regression.</param>
    public static HostileJob DrawNetwork(Random random, string folder, bool isProbe)
    {
        var job = new HostileJob(random, new HostileExpressions(random));
        if (isProbe)
        {
            job.Set("target.column", "died", "ward", "days");
            job.Set("training.algorithm", "dp-auto");
        }
        var outcome = job.Set("target.column", "died", "ward", "days", "outline") switch
        {
            "died" => "binary",
            "ward" => "class",
            "days" => "real",
            _ => "mask",
        };
        job.Set("analysis", "train");
        job.Set("model.kind", "torch");
        job.Set("model.file", QuoteText(MadeUpNetwork.Write(folder, outcome, isProbe, "v", "crea")));
        job.Set("inputs", "[scan, v, crea]");
        job.Set("dictionary.scan.type", "file");
        job.Set("dictionary.outline.type", "file");
        job.AddSteps();
        job.AddCommonKeys();
        return job;
    }

    /// <summary>A job that tests the model of this one, on other patients.</summary>
    /// <param name="folder">Holds this job's result.</param>
    public HostileJob DrawValidation(string folder)
    {
        var job = new HostileJob(_random, _draw);
        job.Set("analysis", "validate");
        job.Set("model.from", QuoteText(folder));
        job.AddCommonKeys();
        job.AddMaxRows();
        return job;
    }

    /// <summary>This training again, from its own model, and on other patients.</summary>
    public HostileJob DrawContinuation(string earlier)
    {
        var job = new HostileJob(_random, _draw);
        job.Set("start-from", earlier);
        foreach (var (key, value) in _keys.Where(entry => entry.Key != "where"))
            job.Set(key, value);
        job.AddCommonKeys();
        return job;
    }

    public bool Has(JobSetting setting)
    {
        if (!setting.BelongsTo(Analysis))
            return false;
        if (setting.Value is not null)
            return _keys.GetValueOrDefault(setting.Key) == setting.Value;
        return _keys.Keys.Any(key => key == setting.Key || key.StartsWith($"{setting.Key}.", StringComparison.Ordinal));
    }

    /// <summary>The words of the job's expressions. A variable counts only if the job names it.</summary>
    public IEnumerable<string> ListWords()
    {
        var own = _keys.Where(entry => !entry.Key.StartsWith("variables.", StringComparison.Ordinal)).ToList();
        var words = own.Select(entry => entry.Value).Where(IsQuoted).SelectMany(Split).ToList();
        var names = words.Concat(own.Select(entry => entry.Key.Split('.')[^1]));
        var variables = names.Select(name => _keys.GetValueOrDefault($"variables.{name}.is")).OfType<string>();
        return words.Concat(variables.Distinct().SelectMany(Split));

        static bool IsQuoted(string value) => value is ['"', not '"', ..];

        static IEnumerable<string> Split(string quoted) => FuzzCoverage.SplitWords(quoted.Trim('"'));
    }

    public override string ToString()
    {
        var lines = _keys.Select(entry => $"  {entry.Key} = {entry.Value}\n");
        return $"job {{\n{NeighbouringTables.Dictionary}\n{string.Concat(lines)}}}";
    }

    private static string Quote(string expression) => $"\"{expression}\"";

    private static string QuoteText(string text) => $"\"\"\"{text}\"\"\"";

    private string Pick(params string[] choices) => choices[_random.Next(choices.Length)];

    // The first value of a key stays. Returns that value.
    private string Set(string key, params string[] choices)
    {
        _keys.TryAdd(key, Pick(choices));
        return _keys[key];
    }

    private void SetSometimes(string key, params string[] choices)
    {
        if (_random.Next(3) == 0)
            Set(key, choices);
    }

    // A text must fit the dictionary, and the ends of some ranges would take too long.
    private string DrawValue(JobSetting setting) => Pick(setting.Key switch
    {
        "dataset" => ["ward"],
        "where" => [Quote(_draw.DrawFilter())],
        "population" => ["some"],
        "variables" => ["{}"],
        "privacy.epsilon" => ["0.05", "1", "90"],
        "privacy.noise-multiplier" => ["1", "1000"],
        "privacy.clip" => ["1e-9", "0.5", "1e9"],
        "privacy.delta" => ["1e-9"],
        "privacy.sampling-rate" => ["0.5"],
        "training.rounds" or "training.local-steps" => ["1", "3"],
        "evaluation.metric" => ["log-loss", "rmse"],
        "model.hidden" => ["[]", "[17, 2]"],
        "inputs" => ["[v, g, crea]"],
        "times" => ["[1]", "[2, 500, 2000]"],
        "formula" when Analysis == "survival" => [Quote(_draw.DrawCurves())],
        "formula" => [Quote($"died ~ {_draw.DrawTerms()}")],
        "propensity.formula" => [Quote($"sex ~ {_draw.DrawTerms()}"), Quote("sex ~ crea + strata(hospital)")],
        "subgroups" when Analysis == "regression" => ["[g]", "[hospital, ward]"],
        "subgroups" or "evaluation.subgroups" => ["[g]", "[hospital, sex, g]"],
        "effects" or "by" => ["g"],
        "contrasts" => ["{ twice = \"2 * sexM\" }"],
        "target" or "target.event" => ["died"],
        "target.column" => ["died", "ward", "v"],
        "target.time" => ["days", "v"],
        "target.start" => ["stage", "v"],
        "target.classes" => ["[rare, a, b]"],
        "prediction" => [Quote($"plogis({_draw.DrawNumber(depth: 3)} + v)")],
        _ => setting.ListValues(),
    });

    private void AddCommonKeys()
    {
        Set("name", "hostile");
        Set("dataset", "ward");
        Set("patients", "600");
        Set("privacy.mode", "patient-distributed", "patient-local");
        if (!_keys.ContainsKey("privacy.noise-multiplier"))
            Set("privacy.epsilon", "30");
        SetSometimes("where", Quote(_draw.DrawFilter()));
        if (_keys.ContainsKey("population"))
            Set("populations.some.where", Quote(_draw.DrawFilter()));
        Set("variables.v.is", Quote(_draw.Number));
        Set("variables.v.step", _draw.Step);
        Set("variables.g.is", Quote(_draw.Category));
    }

    private void AddOwnKeys()
    {
        Action add = Analysis switch
        {
            "train" => AddTraining,
            "describe" => AddDescription,
            "survival" => AddCurves,
            "regression" => AddRegression,
            "validate" => AddValidation,
            _ => throw new NotSupportedException($"Add hostile jobs of the analysis '{Analysis}' here."),
        };
        add();
        if (Analysis != "train")
            AddMaxRows();
    }

    private void AddMaxRows() => Set("privacy.rows-per-patient", "1", "3", "1000", "1000");

    private void AddInputs(params string[] columns)
    {
        foreach (var column in columns.Where(column => !_keys.ContainsValue(column)))
            Set($"inputs.{column}", "{}");
    }

    private void AddDescription()
    {
        if (!_keys.Keys.Any(key => key.StartsWith("target.", StringComparison.Ordinal)))
            SetSometimes("by", "g", "died", "ward", "hospital");
        else if (!_keys.ContainsKey("target.time"))
            Set("target.column", "died", "ward", "g");
        AddInputs("v", "g", "crea", "ward");
    }

    private void AddCurves()
    {
        if (_keys.Keys.Any(key => key.StartsWith("propensity.", StringComparison.Ordinal)))
        {
            Set("propensity.formula", Quote($"sex ~ {_draw.DrawTerms()}"));
            Set("formula", Quote($"{_draw.DrawSurvival()} ~ sex"));
        }
        if (!_keys.ContainsKey("rmean") && !_keys.ContainsKey("hospitals-alike"))
            SetSometimes("formula", Quote("Surv(v, ward) ~ g"), Quote("Surv(v, died) ~ g + strata(ward)"));
        Set("formula", Quote(_draw.DrawCurves()));
        SetSometimes("times", "[2, 500]");
    }

    private void AddRegression()
    {
        // Only a crude comparison of risks is counted instead of fitted, and free draws rarely hit it.
        if (_keys.GetValueOrDefault("effects") is { } counted && _random.Next(2) == 0)
        {
            Set("family", "binomial");
            Set("formula", Quote($"died ~ {counted}"));
        }
        var family = Set("family", "binomial", "binomial", "gaussian", "poisson", "piecewise-exponential", "cox");
        var outcome = family switch
        {
            "gaussian" or "poisson" or "negative-binomial" => Pick("crea", $"I({_draw.DrawBounded()})"),
            "piecewise-exponential" or "cox" or "fine-gray" => _draw.DrawSurvival(),
            "ordinal" or "multinomial" => "ward",
            _ => Pick("died", "dose", _draw.DrawCondition()),
        };
        if (family == "piecewise-exponential")
            Set("times", "[2, 500]");
        if (_keys.ContainsKey("propensity.estimand"))
            Set("propensity.formula", Quote($"sex ~ {_draw.DrawTerms()}"));
        if (_keys.ContainsKey("subgroups"))
            Set("effects", "sex");
        var terms = _keys.GetValueOrDefault("effects") is { } arm ? Pick(arm, $"{arm} + ward") : _draw.DrawTerms();
        var strata = family == "cox" ? Pick("", " + strata(ward)") : Pick("", "", "", " + strata(hospital)");
        Set("formula", Quote($"{outcome} ~ {terms}{strata}"));
    }

    private void AddValidation()
    {
        var score = $"{Pick("v", "age")} + {_draw.DrawNumber(depth: 3)}";
        SetSometimes("compare-with", Quote($"plogis({_draw.DrawNumber(depth: 2)})"), "dose");
        SetSometimes("target", Quote("Surv(days, died)"));
        if (_random.Next(2) == 0)
        {
            Set("target", Quote(_draw.DrawBounded()));
            Set("prediction", Quote(score), Quote("v"));
        }
        Set("target", Quote(_draw.DrawCondition()), "sex");
        Set("prediction", Quote($"plogis({score})"), Quote($"dose + 0 * pmin(pmax({score}, 0), 1)"), "dose");
    }

    private void AddTraining()
    {
        SetSometimes("model.kind", "mlp");
        var kind = Set("model.kind", "logistic-regression", "softmax", "linear-regression");
        if (kind == "logistic-regression"
            && !_keys.Keys.Any(key => key.StartsWith("target", StringComparison.Ordinal) || key == "inputs"))
            SetSometimes("formula", Quote($"died ~ {_draw.DrawTerms()}"));
        if (!_keys.ContainsKey("formula"))
            Set("target.column", ListTargets(kind));
        if (!_keys.ContainsKey("formula"))
        {
            AddInputs("v", "g", "crea");
            SetSometimes("inputs.hospital", "{}");
        }
        AddSteps();
    }

    private void AddSteps()
    {
        SetSometimes("evaluation.held-out", "0.3");
        SetSometimes("evaluation.always-hold-out", "on");
        SetSometimes("evaluation.subgroups", "[g, hospital]");
        Set(Rounds, "2");

        var isTuned = _keys.Keys.Any(key => key.StartsWith("training.", StringComparison.Ordinal) && key != Rounds);
        if (!isTuned && _random.Next(2) == 0 || _keys.GetValueOrDefault("training.algorithm") == "dp-auto")
            return;
        Set("training.algorithm", "dp-sgd", "fedavg", "fedprox", "fedavgm", "fedadam", "fedyogi", "fedadagrad");
        Set("training.local-steps", "1");
        SetSometimes("privacy.clip", "0.5");
        SetSometimes("privacy.sampling-rate", "0.5");
    }

    private static string[] ListTargets(string kind) => kind switch
    {
        "softmax" => ["ward", "g"],
        "linear-regression" => ["days", "v"],
        "logistic-regression" => ["died", "died", "dose", "v"],
        _ => ["died", "ward", "days", "v"],
    };
}
