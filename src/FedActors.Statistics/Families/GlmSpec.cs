using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Families;

/// <summary>A <see cref="GlmFamily"/>, bound to a formula.</summary>
internal class GlmSpec(GlmFamily family, Formula formula) : ModelSpec(formula)
{
    public override Expression Outcome { get; } = BindOutcome(formula, family);
    public override Expression? Event => IsBinary ? Outcome : base.Event;

    public override string Title => family.Title;
    public override bool PrefersRobustErrors => family is PoissonFamily;
    public override string? InverseLink => Formula.HasHospitalStrata ? null : family.InverseLink;
    public override bool PredictsRisks => IsBinary || (Outcome.IsLogical && Formula.Offsets.IsEmpty);

    public override string? Ratio
    {
        get
        {
            // The rate of an outcome that is yes or no is its risk.
            var isRisk = family.Outcomes == OutcomeRule.Counts && PredictsRisks;
            return isRisk && family.Ratio is not null ? "risk ratio" : family.Ratio;
        }
    }

    public override ModelOptions Options
    {
        get
        {
            var options = ModelOptions.Usual | ModelOptions.HospitalStrata | ModelOptions.Imputation
                | ModelOptions.ByHospital | ModelOptions.Penalty | FamilyOptions;
            if (Formula.HasHospitalStrata)
                options &= ~(ModelOptions.LeaveOneHospitalOut | ModelOptions.Firth);
            if (!HasMaxLogLikelihood)
                options &= ~ModelOptions.LikelihoodRatios;
            return options;
        }
    }

    /// <summary>Those that not every generalised linear model has.</summary>
    protected virtual ModelOptions FamilyOptions => ModelOptions.Means;

    /// <summary>Whether the fit gives the maximum of the likelihood.</summary>
    protected virtual bool HasMaxLogLikelihood => !Distribution.HasDispersion;

    /// <summary>The parameters of the likelihood that are no coefficients.</summary>
    protected virtual int NuisanceParameters => 0;

    protected Distribution Distribution => family.Distribution;

    private bool IsBinary => family.Outcomes == OutcomeRule.Binary;

    public override Likelihood CreateLikelihood(Design design) =>
        new GlmLikelihood(Distribution, design.Columns.Length, Intercept);

    public override void AddTo(Selection selection)
    {
        base.AddTo(selection);
        if (family.Outcomes is { } rule)
            selection.AddValueRule(Outcome.ToCondition(value => !rule.Allows(value)), Formula.Binder.Source.Key,
                $"The outcome '{Outcome.Name}' {rule.Complaint}.", rule.Fix);
    }

    public override void DeclareOutcome(Selection selection)
    {
        base.DeclareOutcome(selection);
        if (IsBinary)
            selection.Event = Outcome;
    }

    public override IEnumerable<string> DescribeOutcome()
    {
        if (Outcome is { Column.Values: [_, var yes] })
            yield return $"The event is {Outcome.Name} = {yes}.";
    }

    protected override IEnumerable<StatisticRow> ListStatistics(FinishedFit finished)
    {
        var ofLikelihood = HasMaxLogLikelihood ? ListLikelihood(finished, NuisanceParameters) : [];
        return ListDeviances(finished).Concat(ofLikelihood);
    }

    /// <summary>The statistics that do not need the maximum of the likelihood.</summary>
    protected virtual IEnumerable<StatisticRow> ListDeviances(FinishedFit finished)
    {
        var estimates = finished.Estimates;
        var distribution = ((GlmLikelihood)finished.Method.Likelihood).FindDistribution(estimates.Search.Point);
        yield return new StatisticRow("deviance", estimates.Deviance);

        var needsOwnFit = finished.Fit.Moments!.HasOffsets && Intercept != InterceptKind.None;
        if (!needsOwnFit || distribution.RemovesOffsets)
            yield return new StatisticRow("nullDeviance", 2 * GlmTotals.Read(finished.Fit.Final!).NullLoss);
        yield return new StatisticRow("residualDf", estimates.ResidualDf);
        yield return new StatisticRow("dispersion", estimates.Dispersion);
    }

    private static Expression BindOutcome(Formula formula, GlmFamily family)
    {
        if (formula.Response.Calls("Surv"))
            throw formula.Refuse("Surv() needs a survival model.", "Set family = cox, or piecewise-exponential.");
        var outcome = formula.Binder.Bind(formula.Response);
        if (outcome.Columns.IsEmpty)
            throw formula.Refuse("The outcome reads no column.", "Write a column before the ~.");
        if (family.Outcomes == OutcomeRule.Binary && outcome.Levels.Length == 2)
            return outcome;
        return formula.Binder.BindNumber(formula.Response);
    }
}
