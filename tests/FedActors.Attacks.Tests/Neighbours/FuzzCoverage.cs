using System.Collections.Immutable;
using FedActors.Core.Privacy.Clipping;
using FedActors.Statistics.Families;
using FedActors.Tables.Formulas;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>What the fuzz test must try, and what its jobs have brought to a sum so far.</summary>
internal sealed class FuzzCoverage
{
    // No built-in model or analysis with noise can have these settings. Each name stands for all that begin with it.
    private static readonly string[] Refused =
    [
        "any: privacy.mode = off",
        "any: privacy.weight", // a study turns a weight into an epsilon before the job runs
        "train: patients-per-coefficient", "train: training.algorithm = newton", "train: training.algorithm = sum",
        "train: training.algorithm = fedsgd", "train: training.algorithm = scaffold",
        "train: training.batch-size", "train: evaluation.keep = best", "train: evaluation.patience",
        "train: model.kind = script",
        "train: model.statistics", "train: evaluation.metrics", "train: evaluation.validation",
        "train: model.kind = cox", "train: target.time", "train: target.event", "train: target.start",
        "train: times", "train: model.kind = torch", "train: model.environment", "validate: model.environment",
        "train: training.optimizer", "train: training.schedule", "train: training.epochs",
        "train: training.weight-decay",
        "describe: target.time", "describe: target.event", "describe: target.start",
        .. FamilyCatalog.BuiltIn.Names.Where(name => FamilyCatalog.BuiltIn.Find(name) is not IProvenWithNoise)
            .Select(name => $"regression: family = {name}"),
        "regression: l2",
        "regression: test = lrt", "regression: etype", "regression: nAGQ", "regression: REML", "regression: weights",
        "regression: ties", "regression: firth = on",
        "regression: by-hospital = on", "regression: leave-one-hospital-out = on",
        "regression: patients-per-coefficient", "regression: mice",
        "validate: thresholds", "validate: evaluation.minimum-patients",
        "validate: evaluation.metrics", "validate: unscaled-inputs",
    ];

    private static readonly string[] Steps =
    [
        "describe count", "survival curves", "regression count", "regression fit", "validate evaluate",
        "regression times", "regression balance", "regression effects", "regression limit",
        "survival exits", "survival hospitals", "survival log-rank", "survival weights", "survival squared-weights",
        "survival weighted-hospitals", "survival at-risk",
        "train prepare", "train train", "train calibrate", "train evaluate",
        "train on Training", "train on HeldOut", "train on All", "train on All after HeldOut",
        "train with start-from", "validate with start-from", "validate with model.from",
        "train MagnitudeHistogram", "train MissingQuery", "train LocationQuery",
        "validate InfluenceQuery", "train InfluenceQuery", "validate MeanQuantileQuery", "validate MeanRankQuery",
    ];

    private readonly HashSet<string> _reached = [];

    /// <summary>The operators, functions, argument names and constants that a formula may use under differential
    /// privacy. Add each new word of the grammar here.</summary>
    public static ImmutableArray<string> Words { get; } =
    [
        "=", "~", "|", "&", "==", "!=", "<", "<=", ">", ">=", "+", "-", "*", "/", "%in%", ":", "^", "!", "[", ",", "]",
        "(", ")", "c", "log", "log2", "log10", "sqrt", "exp", "abs", "plogis", "qlogis", "I", "factor", "as.factor",
        "relevel", "ns", "0", "1", "knots", "Boundary.knots", "Inf", "NA", "cut", "is.na", "ifelse", "pmin", "pmax",
        "TRUE", "true", "FALSE", "false", "x", "breaks", "labels", "include.lowest", "right", "levels", "ref", "offset",
        "hospital", "Surv", "strata",
    ];

    /// <summary>The valid jobs.</summary>
    public int Jobs { get; private set; }

    public int Finished { get; private set; }

    /// <summary>The jobs in which she has added something to a sum.</summary>
    public int Moved { get; private set; }

    /// <summary>The jobs that have evaluated the classes of a mask.</summary>
    public int EvaluatedMasks { get; private set; }

    public static bool IsRefused(JobSetting setting) =>
        Array.Exists(Refused, name => $"{setting}".StartsWith(name, StringComparison.Ordinal));

    public static IEnumerable<string> SplitWords(string text) =>
        Token.Split(text).Where(token => token.Kind is not (TokenKind.Text or TokenKind.End)).Select(one => one.Text);

    public void Add(HostileJob job, NeighbourJob run)
    {
        Jobs++;
        Finished += run.IsFinished ? 1 : 0;
        Moved += run.MovedBy is null ? 0 : 1;
        if (job.Keys.GetValueOrDefault("target.column") == "outline" && run.Steps.Contains("evaluate"))
            EvaluatedMasks++;
        if (run.Steps.Count == 0)
            return;
        _reached.UnionWith(JobSetting.All.Where(job.Has).Select(setting => $"{setting}"));
        _reached.UnionWith(job.ListWords());
        _reached.UnionWith(run.Steps.Concat(run.Queries).Select(step => $"{job.Analysis} {step}"));
        _reached.UnionWith(run.Sets.Select(sets => $"{job.Analysis} on {sets}"));
        if (run.Sets.IsSupersetOf([PatientSets.HeldOut, PatientSets.All]))
            _reached.Add($"{job.Analysis} on All after HeldOut");
        _reached.UnionWith((run.MovedBy ?? []).Select(trait => $"{trait}"));
        if (run.Terms.StartFrom is not null)
            _reached.Add($"{job.Analysis} with start-from");
        else if (run.Terms.Weights is not null)
            _reached.Add($"{job.Analysis} with model.from");
    }

    /// <summary>The settings, words, steps and traits that no job has brought to a sum.</summary>
    public IEnumerable<string> ListMissing() => ListRequired().Except(_reached);

    public override string ToString() => $"{Jobs} valid jobs, {Finished} finished, and she moved a sum in {Moved}.";

    private static IEnumerable<string> ListRequired() =>
    [
        .. JobSetting.All.Where(setting => !IsRefused(setting)).Select(setting => $"{setting}"),
        .. Words,
        .. Steps,
        .. Enum.GetNames<Trait>(),
    ];
}
