using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Families;

/// <summary><c>family = cox</c>.</summary>
public sealed class CoxFamily : RegressionFamily
{
    public override string Name => "cox";

    public override ModelSpec Bind(Formula formula, FamilyKeys keys) => keys.HospitalsAlike
        ? new PooledCoxSpec(formula, BindOneEvent(formula), keys.IsBreslow)
        : new CoxSpec(formula, BindOneEvent(formula), keys.IsBreslow);

    public override FaultException RefuseNoise() => NoiseFaults.RefuseUnproven(
        "family", "a Cox model, because one patient changes the sums of all others",
        "For hazard ratios, write family = piecewise-exponential, times = [7, 30, 90, 180].");

    /// <exception cref="FaultException">FA-1070: the outcome is no time with one kind of event.</exception>
    public static SurvivalOutcome BindOneEvent(Formula formula)
    {
        var outcome = SurvivalOutcome.Bind(formula);
        if (outcome.Event.Levels.Length > 2)
            throw formula.Refuse($"'{outcome.Event.Name}' has several causes, but the model has one event.",
                $"For the hazard of one cause, write {outcome.Event.Name} == VALUE in Surv(), or set family = "
                    + "fine-gray.");
        return outcome;
    }
}

/// <summary>A Cox model, bound to a formula. Each hospital is a stratum.</summary>
internal class CoxSpec(Formula formula, SurvivalOutcome outcome, bool isBreslow) : ModelSpec(formula)
{
    public override SurvivalOutcome Survival => outcome;
    public override Expression Outcome => outcome.Event;
    public override InterceptKind Intercept => InterceptKind.EachHospital;
    public override string Title => "a Cox proportional-hazards model";
    public override string Criterion => "maximum partial likelihood";
    public override string Ratio => "hazard ratio";
    public override string? InverseLink => "exp";

    public override ModelOptions Options => ModelOptions.Usual | ModelOptions.Strata | ModelOptions.HospitalStrata
        | ModelOptions.Ties | ModelOptions.Imputation | ModelOptions.ByHospital | ModelOptions.Penalty
        | ModelOptions.Times | ModelOptions.Prognosis;

    protected bool IsBreslow => isBreslow;

    public override Likelihood CreateLikelihood(Design design) => new CoxLikelihood(design.Columns.Length, isBreslow);

    public override IEnumerable<string> Describe(Design design)
    {
        var strata = Formula.Strata.Select(variable => variable.Name).ToList();
        if (Intercept == InterceptKind.EachHospital)
            strata.Insert(0, "hospital");
        var stratified = strata.Count == 0 ? "not stratified" : $"stratified by {string.Join(" and ", strata)}";
        var ties = isBreslow ? "Breslow" : "Efron";
        return base.Describe(design)
            .Prepend($"The model is {stratified}, and uses {ties}'s method for tied times.");
    }

    public override JobResult AddStatistics(JobResult result, FinishedFit finished) =>
        new CoxTests(finished).AddTo(result);
}
