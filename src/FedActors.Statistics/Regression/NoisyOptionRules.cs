using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Regression;

/// <summary>Refuses each part of a regression that has no form with differential privacy, and names the nearest one
/// that has.</summary>
internal static class NoisyOptionRules
{
    private const int MaxStrata = 32;

    /// <exception cref="Protocol.Faults.FaultException">FA-1008.</exception>
    public static void CheckKeys(RegressionSettings settings)
    {
        if (settings.L2 > 0)
            throw NoiseFaults.RefuseUnproven(
                "l2", "a ridge penalty", "Remove the key. For a penalised prediction model, use analysis = train.");
        if (settings.Mice is not null)
            throw NoiseFaults.RefuseUnproven("mice", "an imputation",
                "Remove it to use complete cases, or give missing values a term, as in is.na(crp).");
        if (settings.Test == TestMethod.Lrt)
            throw NoiseFaults.RefuseUnproven("test", "a likelihood-ratio test", "Remove the key to use Wald tests.");
        if (settings.Ties == TieMethod.Breslow)
            throw NoiseFaults.RefuseUnproven(
                "ties", "Breslow's method", "Remove the key. The estimates then approach those of Efron's method.");
        if (settings.Firth)
            throw NoiseFaults.RefuseUnproven("firth", "Firth's correction", "Remove the key, and merge rare values.");
        if (settings.Weights is not null)
            throw NoiseFaults.RefuseUnproven("weights", "weights from a column",
                "Remove weights and weights-are, and adjust for what determines them, or use propensity.");
        if (settings.ByHospital)
            throw NoiseFaults.RefuseUnproven(
                "by-hospital", "a fit at each hospital", "Remove the key, and write an interaction with hospital.");
        if (settings.LeaveOneHospitalOut)
            throw NoiseFaults.RefuseUnproven("leave-one-hospital-out", "an evaluation at individual hospitals",
                "Remove the key, leave one hospital out with where, and validate the model there.");
    }

    /// <inheritdoc cref="CheckKeys"/>
    public static void CheckTerms(FormulaModel model)
    {
        var formula = model.Formula;
        if (formula.HasRandomIntercept)
            throw NoiseFaults.RefuseUnproven(formula.Key, "a random intercept", "Write strata(hospital) instead.");
        if (!formula.HasIntercept)
            throw NoiseFaults.RefuseUnproven(formula.Key, "a formula without an intercept", "Keep the intercept.");
        if (model.Survival?.Start is not null)
            throw NoiseFaults.RefuseUnproven(formula.Key, "entry times", "Write Surv(days, died).");
        if (CountStrata(model) > MaxStrata)
            throw NoiseFaults.RefuseUnproven(formula.Key, $"more than {MaxStrata} strata", "Write them as terms.");
    }

    public static double CountStrata(FormulaModel model) =>
        new Grouping(model.Formula.Key, [.. model.Formula.Strata]).Cells;
}
