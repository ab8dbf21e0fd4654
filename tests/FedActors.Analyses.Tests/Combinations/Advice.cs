namespace FedActors.Analyses.Tests.Combinations;

/// <summary>A job for <see cref="PlantedClinics"/> that gets some advice, and the same job after it.</summary>
/// <param name="Text">A part of the message.</param>
public sealed record Advice(string Text, string Job, string Followed, Planted Planted = Planted.Nothing)
{
    private const string Noise = "privacy { mode = patient-distributed, epsilon = 8 }";
    private const string Faint = "privacy { mode = patient-distributed, epsilon = 0.05 }";
    private const string Death = "Surv(days, died) ~ drug";
    private const string Periods = "Surv(entry, days, died) ~ drug";
    private const string Train = "inputs = [drug, age], target = sick, evaluation.held-out = 0";
    private const string Grid = "times = [7, 30, 90, 180]";

    public static IEnumerable<Advice> All =>
        [.. ListOfFamilies(), .. ListOfOptions(), .. ListOfNoise(), .. ListOfFormulas(), .. ListOthers()];

    public override string ToString() => Text;

    private static string Fit(string family, string formula, string keys = "") =>
        $"analysis = regression, family = {family}, formula = \"{formula}\"\n{keys}";

    private static string Trace(string formula, string keys = "") =>
        $"analysis = survival, formula = \"{formula}\"\n{keys}";

    private static string Test(string prediction, string keys = "") =>
        $"analysis = validate, target = sick, prediction = \"{prediction}\"\n{keys}";

    private static Advice[] ListOfFamilies() =>
    [
        new("Set family = cox", Fit("ordinal", Death), Fit("cox", Death)),
        new("or piecewise-exponential", Fit("binomial", Death), Fit("piecewise-exponential", Death, Grid)),
        new("or set family = fine-gray", Fit("cox", "Surv(days, cause) ~ drug"),
            Fit("fine-gray", "Surv(days, cause) ~ drug", "etype = relapse")),
        new("== VALUE in Surv()", Fit("cox", "Surv(days, cause) ~ drug"), Fit("cox",
            "Surv(days, cause == 'death') ~ drug")),
        new("Write Surv(days, status)", Fit("fine-gray", "Surv(entry, days, cause) ~ drug", "etype = relapse"),
            Fit("fine-gray", "Surv(days, cause) ~ drug", "etype = relapse")),
        new("Specify which value is the event", Fit("cox", "Surv(days, died + 1) ~ drug"),
            Fit("cox", "Surv(days, died == 1) ~ drug")),
        new("Write etype with one of", Fit("fine-gray", "Surv(days, cause) ~ drug"),
            Fit("fine-gray", "Surv(days, cause) ~ drug", "etype = death")),
        new("Surv(days + 1, died)", Fit("cox", "Surv(pmax(days - 20, 0), died) ~ drug"),
            Fit("cox", "Surv(pmax(days - 20, 0) + 1, died) ~ drug")),
        new("as in I(stage >= 3)", Fit("binomial", "visits ~ drug"), Fit("binomial", "I(visits >= 3) ~ drug")),
        new("add offset(log(time))", Fit("poisson", "I(visits / days) ~ drug"),
            Fit("poisson", "visits ~ drug + offset(log(days))")),
        new("Write a column before the ~", Fit("gaussian", "1 ~ drug"), Fit("gaussian", "score ~ drug")),
        new("as in I(count / 1e9)", Fit("gaussian", "score ~ I(age^30)"), Fit("gaussian", "score ~ I(age^30 / 1e55)")),
        new("Write strata(hospital). A random intercept", Fit("ordinal", "rankin ~ drug + (1 | hospital)"),
            Fit("ordinal", "rankin ~ drug + strata(hospital)")),
        new("Write times = [30, 90, 180]", Fit("piecewise-exponential", Death),
            Fit("piecewise-exponential", Death, "times = [30, 90, 180]")),
        new("write Surv(start, stop, event)", Fit("cox", Death), Fit("cox", Periods), Planted.SeveralRows),
    ];

    private static Advice[] ListOfOptions() =>
    [
        new("Write effects = ", Fit("binomial", "sick ~ drug", "subgroups = [female]"),
            Fit("binomial", "sick ~ drug", "subgroups = [female], effects = drug")),
        new("In place of a random intercept, write strata(hospital)",
            Fit("binomial", "sick ~ drug + (1 | hospital)", "effects = drug"),
            Fit("binomial", "sick ~ drug + strata(hospital)", "effects = drug")),
        new("write rmean in analysis = survival", Fit("cox", Death, "effects = drug"), Trace(Death, "rmean = 400")),
        new("Write an interaction as", Fit("binomial", "sick ~ drug + I(drug * age)", "effects = drug"),
            Fit("binomial", "sick ~ drug + drug:age", "effects = drug")),
        new("Write weights-are = frequency", Fit("binomial", "sick ~ drug", "weights = copies"),
            Fit("binomial", "sick ~ drug", "weights = copies, weights-are = frequency")),
        new("Write weights-are = sampling", Fit("binomial", "sick ~ drug", "weights = share, weights-are = frequency"),
            Fit("binomial", "sick ~ drug", "weights = share, weights-are = sampling")),
        new("so write hc0", Fit("binomial", "sick ~ drug", "weights = share, weights-are = sampling, errors = model"),
            Fit("binomial", "sick ~ drug", "weights = share, weights-are = sampling, errors = hc0")),
        new("Set errors = cluster (and remove job.test)",
            Fit("binomial", "sick ~ drug", "test = lrt, errors = model"),
            Fit("binomial", "sick ~ drug", "errors = cluster"), Planted.SeveralRows),
        new("Remove test, so that", Fit("binomial", "sick ~ drug", "test = lrt"), Fit("binomial", "sick ~ drug"),
            Planted.SeveralRows),
        new("Write strata(hospital) in place of (1 | hospital), so", Fit("poisson", "visits ~ drug + (1 | hospital)"),
            Fit("poisson", "visits ~ drug + strata(hospital)")),
        new("Set errors = hc0", Fit("binomial", "sick ~ drug",
            "weights = share, weights-are = precision, errors = model"),
            Fit("binomial", "sick ~ drug", "weights = share, weights-are = precision, errors = hc0")),
        new("Alternatively, set firth = on (and remove job.effects)",
            Fit("binomial", "I(age > 70) ~ drug + I(age > 80)", "effects = drug"),
            Fit("binomial", "I(age > 70) ~ drug + I(age > 80)", "firth = on")),
        new("To turn the penalty off, set", Fit("binomial", "sick ~ drug", "l2 = 1"), Fit("binomial", "sick ~ drug",
            "l2 = 0")),
        new("Merge levels in the formula", Fit("binomial", "sick ~ cut(age, c(0, 40, 70, 999))", "minimum-count = 100"),
            Fit("binomial", "sick ~ cut(age, c(0, 70, 999))", "minimum-count = 100")),
        new("ask for minimum-count = 1", Fit("binomial", "sick ~ cut(age, c(0, 40, 70, 999))", "minimum-count = 100"),
            Fit("binomial", "sick ~ cut(age, c(0, 40, 70, 999))", "minimum-count = 1")),
    ];

    private static Advice[] ListOfNoise() =>
    [
        new("Alternatively, remove the privacy settings", Fit("cox", Death, $"ties = breslow, {Noise}"),
            Fit("cox", Death, "ties = breslow")),
        new("Write family = poisson", Fit("negative-binomial", "visits ~ drug", Noise), Fit("poisson", "visits ~ drug",
            Noise)),
        new("and write family = binomial", Fit("ordinal", "rankin ~ drug", Noise), Fit("binomial", "sick ~ drug",
            Noise)),
        new("Remove the interaction", Fit("binomial", "sick ~ drug * age", $"effects = drug, {Noise}"),
            Fit("binomial", "sick ~ drug + age", $"effects = drug, {Noise}")),
        new("set privacy.rows-per-patient", Fit("binomial", "sick ~ drug", $"errors = cluster, {Noise}"),
            Fit("binomial", "sick ~ drug", $"privacy.rows-per-patient = 2, {Noise}"), Planted.SeveralRows),
        new("Write Surv(days, died)", Fit("piecewise-exponential", Periods, $"{Grid}, {Noise}"),
            Fit("piecewise-exponential", Death, $"{Grid}, {Noise}")),
        new("as in pmin(visits, 20)", Fit("gaussian", "score ~ I(1 / visits)", Noise),
            Fit("gaussian", "score ~ I(1 / pmax(visits, 1))", Noise)),
        new("raise privacy.epsilon", Fit("binomial", "sick ~ drug", Faint), Fit("binomial", "sick ~ drug", Noise)),
        new("cap it with pmin()", Fit("poisson", "visits ~ drug", Faint), Fit("poisson", "pmin(visits, 10) ~ drug",
            Noise)),
        new("write family = piecewise-exponential instead of an offset", Fit("poisson",
            "died ~ drug + offset(log(days))", Faint),
            Fit("piecewise-exponential", Death, $"{Grid}, {Noise}")),
        new("remove the privacy settings", Fit("binomial", "sick ~ drug", $"patients-per-coefficient = 5, {Noise}"),
            Fit("binomial", "sick ~ drug", "patients-per-coefficient = 5")),
    ];

    private static Advice[] ListOfFormulas() =>
    [
        Rewrite("For a condition, write I(a | b)", "drug | smoker", "I(drug | smoker)"),
        Rewrite("as in I(age / 10)", "age / 10", "I(age / 10)"),
        Rewrite("For a power, write I(", "(age + crp)^0.5", "I((age + crp)^0.5)"),
        Rewrite("Write cut(age, c(0, 60, 80, Inf))", "cut(age, 3)", "cut(age, c(0, 60, 80, Inf))"),
        Rewrite("or factor(stage, levels = ", "factor(cause, order = 2)",
            "factor(cause, levels = c('death', 'relapse', 'censored'))"),
        Rewrite("Write I(age >= 80) or cut(", "factor(crp)", "I(crp >= 80)"),
        Rewrite("Write ns(age, knots = ", "ns(age, knots = c(60), Boundary.knots = c(40))",
            "ns(age, knots = c(60, 75), Boundary.knots = c(40, 90))"),
        new("Write the outcome, ~ and the terms", Fit("binomial", "sick + drug"), Fit("binomial",
            "sick ~ drug * female")),
        new("Write a term of a formula", Fit("binomial", "sick ~ old", "variables.old.is = \"age >=\""),
            Fit("binomial", "sick ~ old", "variables.old.is = \"age >= 80\"")),
        new("Add step = 1", Fit("binomial", "sick ~ I(half > 30)", "variables.half.is = \"age / 2\""),
            Fit("binomial", "sick ~ I(half > 30)", "variables.half { is = \"age / 2\", step = 1 }")),
        new("Write a column, or an expression such as", Test("0.5"), Test("plogis(0.04 * age - 5)")),
    ];

    private static Advice Rewrite(string text, string term, string followed) =>
        new(text, Fit("gaussian", $"score ~ {term}"), Fit("gaussian", $"score ~ {followed}"));

    private static Advice[] ListOthers() =>
    [
        new("Use fewer terms, or analysis = train", Fit("binomial",
            "sick ~ cut(age, c(0, 50, 60, 70, 80, 999)) * rankin * cause * hospital * drug"),
            "analysis = train, inputs = [age, rankin, cause, drug], target = sick, evaluation.held-out = 0"),
        new("set training.algorithm = newton", $"{Train}, training {{ algorithm = fedavg, rounds = 1 }}",
            $"{Train}, training.algorithm = newton"),
        new("If patients have several rows, set privacy.rows-per-patient", Fit("binomial", "sick ~ drug", Noise),
            Fit("binomial", "sick ~ drug", $"privacy.rows-per-patient = 2, {Noise}"), Planted.SeveralRows),
        new("Use analysis = regression, family = cox", Trace(Periods), Fit("cox", Periods)),
        new("use analysis = regression, family = cox, with Surv(start", Trace(Death), Fit("cox", Periods),
            Planted.SeveralRows),
        new("Lower rmean", Trace(Death, "rmean = 900"), Trace(Death, "rmean = 400")),
        new("Write a job with analysis = survival", "analysis = describe, target { time = days, event = died }",
            Trace("Surv(days, died) ~ 1")),
        new("Write prediction = ", "analysis = validate, target = sick", Test("plogis(-5 + 0.04 * age)")),
        new("Write plogis(...) around a linear predictor", Test("-5 + 0.04 * age"), Test("plogis(-5 + 0.04 * age)")),
        new("Specify which value is predicted", Test("plogis(age / 99)", "target = cause"),
            Test("plogis(age / 99)", "target = \"cause == 'death'\"")),
    ];
}
