using System.Collections.Immutable;
using System.Text.RegularExpressions;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.TestKit;

/// <summary>A job on a <see cref="PlantedTable"/>. Those of <see cref="All"/> have no noise.</summary>
/// <param name="Outcome">The column whose classes the job needs; null if it needs none.</param>
internal sealed partial record ExactJob(string Analysis, string? Outcome, string Keys)
{
    private const string Newton = "training.algorithm = newton, evaluation.held-out = 0";
    private const string ByArm = "target = sick, prediction = \"ifelse(arm == 'B', 0.62, 0.33)\"";
    private const string Pair = "contrasts.both = \"diabetes + hypertension\"";

    private static readonly string[] Factors =
        ["arm", "sex", "stage", "grade", "cause", "sick", "died", "diabetes", "hypertension", "hospital"];

    private static readonly string EachDay =
        $"times = [{string.Join(", ", Enumerable.Range(1, PlantedTable.LastDay))}]";

    public static ImmutableArray<ExactJob> All { get; } =
    [
        Fit("binomial", "sick ~ arm", "effects = arm"),
        Fit("binomial", "sick ~ stage", "test = lrt"),
        Fit("binomial", "sick ~ arm * sex", "contrasts.men = \"armB + armB:sexM\""),
        Fit("binomial", "sick ~ arm", "effects = arm, subgroups = [sex, stage, diabetes]"),
        Fit("binomial", "sick ~ arm", "by-hospital = on"),
        Fit("binomial", "sick ~ arm + hospital", "effects = arm"),
        Fit("binomial", "sick ~ arm + crp + (1 | hospital)", "nAGQ = 3"),
        Fit("binomial", "sick ~ arm + stage", "firth = on, patients-per-coefficient = 3"),
        Fit("binomial", "sick ~ arm + sex + crp", "mice.m = 2, mice.maxit = 1, mice.complete = [arm]"),
        Fit("binomial", "sick ~ arm", "propensity.formula = \"arm ~ sex + diabetes\", propensity.estimand = att"),
        Fit("binomial", "sick ~ arm", "where = diabetes, errors = hc0"),
        Fit("binomial", "sick ~ arm + sex", "leave-one-hospital-out = on"),
        Fit("binomial", "sick ~ stage", "l2 = 1"),
        Fit("poisson", "sick ~ arm", "effects = arm"),
        Fit("negative-binomial", "visits ~ stage + diabetes"),
        Fit("gaussian", "score ~ 0 + diabetes + hypertension", Pair),
        Fit("gaussian", "score ~ diabetes + hypertension", $"{Pair}, weights = crp, weights-are = precision"),
        Fit("gaussian", "score ~ diabetes + hypertension", Pair),
        Fit("gaussian", "score ~ stage + (1 | hospital)", "REML = off"),
        Fit("gaussian", "score ~ crp + sex", "mice.m = 2, mice.auxiliary = [diabetes]"),
        Fit("gaussian", "ecog ~ arm"),
        Fit("gaussian", "score ~ ecog"),
        Fit("multinomial", "grade ~ arm"),
        Fit("ordinal", "grade ~ arm + stage"),
        Fit("cox", "Surv(days, died) ~ arm + strata(stage)", "ties = breslow"),
        Fit("cox", "Surv(days, died) ~ arm", "effects = arm, subgroups = [sex], times = [30, 60]"),
        Fit("cox", "Surv(days, died) ~ arm", "hospitals-alike = true"),
        Fit("fine-gray", "Surv(days, cause) ~ arm + diabetes", "etype = relapse"),
        Fit("piecewise-exponential", "Surv(days, died) ~ arm + stage", "times = [30, 60, 90]"),
        Trace("Surv(days, died) ~ arm", EachDay),
        Trace("Surv(days, died) ~ arm + sex", "times = [30, 60, 90], rmean = 60"),
        Trace("Surv(days, died) ~ stage + strata(diabetes)"),
        Trace("Surv(days, died) ~ hospital", "times = [45, 90]"),
        Trace("Surv(days, cause) ~ arm", EachDay),
        Trace("Surv(days, died) ~ arm",
            "hospitals-alike = true, propensity.formula = \"arm ~ sex + diabetes\", propensity.estimand = att"),
        new("describe", null, "inputs = [stage, sick, sex, diabetes, crp], by = arm"),
        new("describe", null, "inputs = [sick, sex], by = stage"),
        new("describe", null, "inputs = [arm, grade], by = hospital"),
        new("describe", null, "inputs = [stage, hypertension], where = diabetes"),
        new("describe", null, "inputs = [ecog, sex], by = arm"),
        new("train", "sick", $"inputs = [arm], target = sick, {Newton}"),
        new("train", "sick", $"inputs = [stage, sex, diabetes], target = sick, {Newton}"),
        new("train", "grade", $"model.kind = softmax, inputs = [arm], target = grade, {Newton}"),
        new("validate", "sick", "target = sick, prediction = \"ifelse(arm == 'B', 0.62, 0.33)\""),
        new("validate", "sick", "target = sick, prediction = \"ifelse(stage == 'III', 0.7, 0.4)\", thresholds = [0.5]"),
        new("validate", "sick", $"{ByArm}, subgroups = [hospital, sex]"),
        new("validate", "sick", $"{ByArm}, subgroups = [stage, diabetes]"),
        new("train", "sick", $"inputs = [arm, sex], target = sick, {Newton}, evaluation.subgroups = [sex, stage]"),
        new("train", "grade",
            $"model.kind = softmax, inputs = [arm], target = grade, {Newton}, evaluation.subgroups = [diabetes]"),
        new("train", "sick", "inputs = [arm, crp], target = sick, training.algorithm = newton"),
        new("train", "died",
            "model.kind = cox, inputs = [arm, score], target { time = days, event = died }, times = [30, 60]"),
        Fit("gaussian", "score ~ arm", "effects = arm, subgroups = [sex, stage, diabetes]"),
        Fit("gaussian", "score ~ arm", "by-hospital = on"),
        Fit("gaussian", "score ~ arm * sex + ecog"),
        Fit("poisson", "visits ~ arm", "effects = arm, subgroups = [sex, diabetes]"),
        Fit("poisson", "visits ~ arm + ecog", "by-hospital = on"),
        new("train", "died",
            "model.kind = cox, inputs = [score], target { time = days, event = died }, evaluation.subgroups = [arm]"),
    ];

    /// <summary>The columns that it names. Every job has hospitals.</summary>
    public string[] Columns => [.. Word().Matches(Keys).Select(word => word.Value).Distinct()];

    public bool Has(string key) => Keys.Split(", ").Any(one => one.Split(" = ")[0] == key);

    /// <summary>Runs the job with plain sums, and gives its <c>result.json</c>.</summary>
    /// <exception cref="FaultException">A sum has ended the job.</exception>
    /// <param name="watch">Gets each round, its sum, and the state after it.</param>
    public async Task<byte[]> RunAsync(
        PlantedTable table, int minimum, Action<RoundTask, DecodedSum, AnalysisState>? watch = null)
    {
        var file = JobFile.FromText($"job {{ name = attacked, dataset = ward, minimum-count = {minimum}, {this}\n"
            + $"{PlantedTable.Dictionary} }}", "job.conf", []);
        var job = file.Read();
        var run = file.Check(job, table.ListValues("hospital"));
        var holdout = new KeyedHoldout([0]) { Share = run.Limits.HeldOut };
        var cohort = Cohort.Of(table.ToTable(new DataDictionary(job.Dictionary)), only: null, holdout, where: "");
        var columns = HospitalColumn.Add(cohort.Table, run, cohort.Hospitals);
        cohort = cohort.Select(records => records, columns).Select(RowFilter.Parse(run.Context).Apply, columns);
        var hospitals = cohort.Hospitals.ToDictionary(own => own.Hospital, IJobData (own) =>
            new ModelPatients(
                own.Train, own.Test, new TabularTrainer(own.Train, own.Test))
            { Excluded = own.Excluded });
        ImmutableArray<HospitalId> names = [.. hospitals.Keys.Order()];

        var state = run.Start(GlobalModel.None);
        var rounds = new List<RoundRecord>();
        var noise = job.HasNoise ? new NoiseSource(new SeededSource(1), table.Rows / names.Length) : null;
        while (run.NextStep(state) is not null)
        {
            var round = run.PlanRound(state, names);
            var sum = await AddAsync(round, hospitals, noise);
            state = run.Update(round, sum);
            watch?.Invoke(round, sum, state);
            rounds.Add(round.CreateRecord(new RoundId("attacked", rounds.Count + 1, 1), names, sum, state));
        }
        return run.Finish(state, rounds, names).ToBytes();
    }

    public override string ToString() => $"analysis = {Analysis}, {Keys}";

    private static ExactJob Fit(string family, string formula, string keys = "") =>
        new("regression", FindOutcome(formula), $"family = {family}, formula = \"{formula}\", {keys}".TrimEnd(
            ' ', ','));

    private static ExactJob Trace(string formula, string keys = "") =>
        new("survival", FindOutcome(formula), $"formula = \"{formula}\", {keys}".TrimEnd(' ', ','));

    private static string? FindOutcome(string formula) =>
        Word().Matches(formula.Split('~')[0]).Select(word => word.Value).FirstOrDefault(Factors.Contains);

    private static async Task<DecodedSum> AddAsync(
        RoundTask round, Dictionary<HospitalId, IJobData> hospitals, NoiseSource? noise)
    {
        var sum = new ModularSum(round.Encoding.RingBits, round.Encoding.Bytes);
        var vector = new byte[round.Encoding.Bytes];
        foreach (var (name, patients) in hospitals)
        {
            var readiness = await round.Step.PrepareAsync(patients);
            var input = new StepInput(name, patients, round.Encoding, readiness.Patients) { Noise = noise };
            if ((await round.Step.AnswerAsync(input, vector, default)).Cause is { } cause)
                throw new InvalidOperationException($"A hospital cannot answer: {cause}");
            sum.Add(vector);
        }
        return round.Encoding.Decode(sum.Words.ToArray(), hospitals.Count)!;
    }

    [GeneratedRegex("[A-Za-z]+")]
    private static partial Regex Word();
}
