using FedActors.Protocol.Faults;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>Refuses each key of a regression that its model would ignore or get wrong.</summary>
internal static class OptionRules
{
    // In the order in which a job's faults are found.
    private static readonly Option[] Options =
    [
        new("times", ModelOptions.Times, job => !job.Times.IsEmpty,
            "only family = cox or piecewise-exponential has times"),
        new("ties", ModelOptions.Ties, job => job.Ties != TieMethod.Efron, "only a Cox model has tied times"),
        new("firth", ModelOptions.Firth, job => job.Firth,
            $"it needs family = binomial, and no strata(hospital) or {Formula.RandomIntercept}"),
        new("etype", ModelOptions.Cause, job => job.Etype is not null, "only family = fine-gray has a cause"),
        new("nAGQ", ModelOptions.Quadrature, job => job.Nagq != FamilyKeys.DefaultPoints,
            $"it needs {Formula.RandomIntercept}, and family = binomial or poisson"),
        new("REML", ModelOptions.Reml, job => !job.Reml,
            $"it needs {Formula.RandomIntercept}, and family = gaussian"),
        new("effects", ModelOptions.Means, job => job is { Effects: not null, Subgroups.IsEmpty: true },
            "only a generalised linear model predicts each arm's mean, and only without firth. In place of a random "
            + "intercept, write strata(hospital). For survival, write rmean in analysis = survival"),
        new("by-hospital", ModelOptions.ByHospital, job => job.ByHospital),
        new("leave-one-hospital-out", ModelOptions.LeaveOneHospitalOut, job => job.LeaveOneHospitalOut,
            $"it needs family = binomial or gaussian, without firth, strata(hospital) and {Formula.RandomIntercept}"),
        new("weights", ModelOptions.Weights, job => job.Weights is not null),
        new("propensity", ModelOptions.Weights, job => job.Propensity is not null),
        new("errors", ModelOptions.ModelErrors, job => job.Errors == ErrorMethod.Model),
        new("errors", ModelOptions.RobustErrors, job => job.Errors is ErrorMethod.Hc0 or ErrorMethod.Cluster),
        new("subgroups", ModelOptions.Subgroups, job => !job.Subgroups.IsEmpty),
        new("effects", ModelOptions.None, job => job.Effects is not null),
        new("contrasts", ModelOptions.None, job => !job.Contrasts.IsEmpty),
        new("test", ModelOptions.LikelihoodRatios, job => job.Test == TestMethod.Lrt),
        new("mice", ModelOptions.Imputation, job => job.Mice is not null),
        new("l2", ModelOptions.Penalty, job => job.L2 > 0),
    ];

    // These keys need fits whose estimates are not shrunk, or weights that count patients.
    private static readonly string[] NotWithPenalty =
    [
        "firth", "effects", "subgroups", "contrasts", "test", "mice", "by-hospital", "leave-one-hospital-out",
        "weights", "propensity",
    ];

    private static readonly string[] NotWithImputation =
        ["by-hospital", "leave-one-hospital-out", "weights", "propensity", "effects", "test"];

    /// <exception cref="FaultException">FA-1008: a key does not suit the model, or another key.</exception>
    public static void Check(RegressionSettings job, FormulaModel model)
    {
        var requested = Array.FindAll(Options, option => option.IsRequested(job));
        if (Array.Find(requested, option => !model.Spec.Allows(option.RequiredOption)) is { } unsupported)
            throw SettingFault.Forbid(
                unsupported.Key, unsupported.Reason ?? $"it does not work with {DescribeModel(job, model)}");
        if (job.Mice is not null)
            Forbid(NotWithImputation, "mice");
        if (job.L2 > 0)
            Forbid(NotWithPenalty, "l2");
        if (job.Propensity is not null)
            Forbid(["leave-one-hospital-out"], "propensity");
        if (model.Errors != StandardErrors.Model)
            Forbid(["firth", "test"], "robust errors, which most weights need");
        if (model is { Weights: WeightKind.Frequency, Errors: not StandardErrors.Model }
            && model.Formula.HasHospitalStrata)
            Forbid(["effects"], "frequency weights, robust errors and strata(hospital) together");
        if (!job.Times.IsEmpty && model.Formula.Strata is [var stratum, ..])
            throw SettingFault.Refuse(InputFaults.NotAllowedTogether, "times",
                $"Risks need one baseline hazard, but each value of '{stratum.Name}' has its own.",
                $"Remove times, or write {stratum.Name} as a term, without strata().");
        if (job.L2 > 0 && model.Spec.Intercept == InterceptKind.None)
            throw SettingFault.Forbid("l2", "the formula has no intercept, so its columns cannot be standardised");

        void Forbid(string[] keys, string method)
        {
            if (Array.Find(requested, option => keys.Contains(option.Key)) is { } conflict)
                throw SettingFault.Forbid(conflict.Key, $"it does not work with {method}");
        }
    }

    /// <summary>Whether the job's model and other keys work with robust errors.</summary>
    public static bool AllowsRobustErrors(RegressionSettings job, Formula formula, ModelSpec spec) =>
        spec.Allows(ModelOptions.RobustErrors) && job is { Firth: false, Test: TestMethod.Wald }
        && !(job is { WeightsAre: WeightMeaning.Frequency, Effects: not null } && formula.HasHospitalStrata);

    private static string DescribeModel(RegressionSettings job, FormulaModel model)
    {
        if (model.Formula.HasRandomIntercept)
            return Formula.RandomIntercept;
        if (model.Spec.Intercept == InterceptKind.SharedBaseline)
            return "family = cox and hospitals-alike";
        return job.Firth ? "firth" : $"family = {job.Family}";
    }

    /// <param name="Reason">Null if it is enough to name the model.</param>
    private sealed record Option(
        string Key, ModelOptions RequiredOption, Func<RegressionSettings, bool> IsRequested, string? Reason = null);
}
