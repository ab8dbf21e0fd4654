using System.Text.Json;
using FedActors.Core.Settings;
using FedActors.Protocol.Studies;

namespace FedActors.Attacks.Tests.CostlyProposals;

/// <summary>A hand-written job that no client has read. Each of its <see cref="Growths"/> enlarges one dimension.
/// </summary>
internal sealed class CostlyJob
{
    private const int MaxListLength = 30_000;

    private readonly List<string> _terms = ["x"];
    private readonly List<string> _inputs = ["x", "g"];
    private readonly List<NamedExpression> _variables = [];
    private readonly List<DeclaredColumn> _columns = [.. Columns];
    private string _where = "";
    private int _items = 1;
    private int _number = 2;

    /// <summary>The hospital's dictionary.</summary>
    public static DeclaredColumn[] Columns { get; } =
    [
        new("g", ColumnType.Category) { Values = ["l0", "l1", "l2"] },
        new("x", ColumnType.Number) { Minimum = 0, Maximum = 100_000, Step = 1 },
        new("f*", ColumnType.Number) { Minimum = 0, Maximum = 1, Step = 0.5 },
        new("t", ColumnType.Number) { Minimum = 0, Maximum = 100_000, Step = 1 },
        new("y", ColumnType.Boolean),
    ];

    /// <summary>Each takes a size of 2 or more.</summary>
    public static OrderedDictionary<string, Action<CostlyJob, int>> Growths { get; } = new()
    {
        ["factors"] = (job, n) => job._terms.Add(Join(":", Math.Min(n, 5), k => $"cut(x, {k}:{k + 49})")),
        ["stars"] = (job, n) => job._terms.Add(Join("*", Math.Min(n, 50), k => $"f{k}")),
        ["power"] = (job, n) => job._terms.Add($"({Join("+", Math.Min(n, 500), k => $"f{k}")})^{2 + n % 4}"),
        ["sum"] = (job, n) => job._terms.Add(Join("+", n, k => $"f{k}")),
        ["tree"] = (job, n) => job._terms.Add(Balance("+", List(n, k => $"f{k}"))),
        ["nesting"] = (job, n) => job._terms.Add(Nest("abs(", "x", ")", n)),
        ["references"] = (job, n) => job._terms.Add(Nest("relevel(", "g", ", ref = 'l1')", n)),
        ["choices"] = (job, n) => job._terms.Add(Nest("ifelse(x > 1, 'a', ", "'b'", ")", n)),
        ["spellings"] = (job, n) => job._terms.Add(Nest("pmin(", "x", ", f1, na.rm = TRUE)", Math.Min(n, 60))),
        ["doubling"] = (job, n) => job.Chain("d", Math.Min(n, 100), last => $"pmin({last}, {last})"),
        ["deep variables"] = (job, n) => job.Chain("e", Math.Min(n, 300), last => Nest("-", last, "", 60)),
        ["brackets"] = (job, n) => job.Chain("b", Math.Min(n, 300), last => Nest("(", last, ")", 60)),
        ["variables"] = (job, n) => job._variables.AddRange(List(n, k => new NamedExpression($"v{k}", "x"))),
        ["ranges"] = (job, n) => job._where = $"x %in% c({Join(",", n, _ => "1:199")})",
        ["conditions"] = (job, n) => job._where = Balance("&", List(n, _ => "g != 'l2'")),
        ["levels"] = (job, n) => job.SetLevels(List(n + 1, k => $"l{k}")),
        ["long level"] = (job, n) => job.SetLevels(["l0", "l1", "l2", new string('a', Math.Min(n, 20_000) * 20)]),
        ["long label"] = (job, n) => job._columns[1] = Columns[1] with { Label = new('a', Math.Min(n, 20_000) * 20) },
        ["columns"] = (job, n) => job._columns.AddRange(List(n, k => Columns[1] with { Name = $"c{k}" })),
        ["inputs"] = (job, n) => job._inputs.AddRange(List(n, k => $"f{k}")),
        ["pattern"] = (job, n) => job._columns[2] = Columns[0] with { Name = "f*", Values = [.. List(n, k => $"{k}")] },
        ["lists"] = (job, n) => job._items = n,
        ["numbers"] = (job, n) => job._number = n,
    };

    /// <summary>The own settings of each form. A name begins with its analysis.</summary>
    public static OrderedDictionary<string, Func<CostlyJob, object>> Forms { get; } = new()
    {
        ["regression"] = job => new { family = "binomial", formula = $"y ~ {job.Terms}" },
        ["regression of classes"] = job => new { family = "multinomial", formula = $"factor(g) ~ {job.Terms}" },
        ["regression of hazards"] = job =>
            new { family = "piecewise-exponential", formula = $"Surv(t, y) ~ {job.Terms}", times = job.Times },
        ["regression with imputation"] = job =>
            new { family = "gaussian", formula = $"t ~ {job.Terms}", mice = new { auxiliary = job._inputs } },
        ["regression with effects"] = job => new
        {
            family = "gaussian",
            formula = $"t ~ y + {job.Terms}",
            effects = "y",
            test = "lrt",
            subgroups = List(job._items, k => $"x > {k}"),
        },
        ["survival"] = job => new { formula = $"Surv(t, y) ~ {job.Groups}", times = job.Times },
        ["describe"] = job => new { inputs = job._inputs, by = "y" },
        ["validate"] = job => new
        {
            target = "y",
            prediction = $"plogis({job.Terms})",
            thresholds = List(job._items, k => (k % 999 + 1) / 1000.0),
            subgroups = (string[])["g"],
        },
        ["train"] = job => new { formula = $"y ~ {job.Terms}", training = job.Training },
        ["train a network"] = job => new
        {
            inputs = job._inputs,
            target = new { column = "y" },
            model = new { kind = "mlp", hidden = List(job._items, _ => job._number) },
            training = job.Training,
        },
    };

    public IEnumerable<NamedExpression> Variables => _variables;

    /// <summary>The job's filter and its last term, as a population.</summary>
    public NamedExpression Population => new("some", _where.Length > 0 ? _where : _terms[^1]);

    private string Terms => string.Join(" + ", _terms);

    private string Groups => string.Join(" + ", _terms.Skip(1).DefaultIfEmpty("g"));

    private int[] Times => List(_items, k => k + 1);

    private object Training => new { algorithm = "fedavg", rounds = _number };

    public CostlyJob Grow(string growth, int size)
    {
        Growths[growth](this, size);
        return this;
    }

    public CompiledJob Compile(string form, bool hasNoise)
    {
        var analysis = form.Split(' ')[0];
        var noise = new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 1, SamplingRate: analysis == "train" ? 0.1 : 1);
        var settings = new JobSettings
        {
            Analysis = analysis,
            Dataset = "ward",
            Where = _where,
            Variables = [.. _variables],
            Dictionary = [.. _columns],
            Privacy = hasNoise ? noise : new PrivacyPlan(PrivacyMode.Off),
            Own = JsonSerializer.SerializeToElement(Forms[form](this)),
        };
        return new JobContext(ReadingHospital.Honest.Terms with { Name = "fit" }, settings).Compile();
    }

    private static T[] List<T>(int count, Func<int, T> item) =>
        [.. Enumerable.Range(0, Math.Min(count, MaxListLength)).Select(item)];

    private static string Join(string sign, int count, Func<int, string> item) => string.Join(sign, List(count, item));

    private static string Nest(string before, string inner, string after, int depth) =>
        Join("", depth, _ => before) + inner + Join("", depth, _ => after);

    private static string Balance(string sign, ReadOnlySpan<string> parts) => parts is [var only]
        ? only
        : $"({Balance(sign, parts[..(parts.Length / 2)])}{sign}{Balance(sign, parts[(parts.Length / 2)..])})";

    private void SetLevels(string[] levels)
    {
        _columns[0] = Columns[0] with { Values = [.. levels] };
        _terms.Add("g");
    }

    private void Chain(string prefix, int count, Func<string, string> define)
    {
        _variables.AddRange(
            List(count, k => new NamedExpression($"{prefix}{k + 1}", define(k == 0 ? "x" : prefix + k))));
        _terms.Add($"{prefix}{count}");
        _inputs.Add($"{prefix}{count}");
    }
}
