//  Regression for the cumulative incidence of one cause
//      A patient with a competing event stays at risk. Their weight is the probability that they would still be
//      followed. Each hospital estimates that probability alone, and is a stratum. This equals R's finegray() within
//      each hospital, and then coxph with errors clustered by patient. It is not cmprsk's crr.
//  Source:   Fine, Gray, JASA 1999;94:496; Geskus, Biometrics 2011;67:39.
//  Size:     that of a Cox model. RiskSets.cs adds these patients in one more pass.

using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary><c>family = fine-gray</c>.</summary>
internal sealed class FineGrayFamily : RegressionFamily
{
    public override string Name => "fine-gray";

    public override bool NeedsRobustErrors => true;

    public override FaultException RefuseNoise() => NoiseFaults.RefuseUnproven("family", $"the family {Name}",
        "For the hazard of one cause, write family = cox and Surv(days, status == 'CAUSE'), and remove etype.");

    public override ModelSpec Bind(Formula formula, FamilyKeys keys)
    {
        if (keys.HospitalsAlike)
            throw SettingFault.Forbid("hospitals-alike", "each hospital of a Fine-Gray model is a stratum with its own "
                + "censoring. Only family = cox compares hazards across hospitals");
        var outcome = SurvivalOutcome.Bind(formula);
        var status = outcome.Event;
        if (outcome.Start is not null)
            throw formula.Refuse("A Fine-Gray model cannot have entry times.", "Write Surv(days, status).");
        if (status.Levels.Length < 3)
            throw formula.Refuse($"'{status.Name}' has no competing cause.", "Set family = cox.");
        var cause = status.Levels.IndexOf(keys.Etype ?? "");
        if (cause < 1)
            throw SettingFault.Refuse(keys.Etype is null ? InputFaults.MissingKey : InputFaults.UnknownName, "etype",
                $"The job specifies no cause of '{status.Name}'. Its first value means censored.",
                $"Write etype with one of: {string.Join(", ", status.Levels.Skip(1))}.");
        var name = $"{status.Name} == {Syntax.QuoteText(keys.Etype!)}";
        var causeOutcome = outcome with { Event = status.ToCondition(level => level == cause) with { Name = name } };
        return new Subdistribution(formula, causeOutcome, status, cause, keys.IsBreslow);
    }
}

/// <summary>A Cox model in which patients stay at risk after a competing event.</summary>
/// <param name="outcome">Its event is the cause.</param>
/// <param name="cause">A level of the status.</param>
internal sealed class Subdistribution(
    Formula formula, SurvivalOutcome outcome, Expression status, int cause, bool isBreslow)
    : CoxSpec(formula, outcome, isBreslow)
{
    public override string Title => "a Fine-Gray model";
    public override string Ratio => "subdistribution hazard ratio";
    public override string? InverseLink => null;
    public override StandardErrors RobustErrors => StandardErrors.Cluster;
    public override bool NeedsSingleRows => true;

    public override ModelOptions Options => ModelOptions.Offsets | ModelOptions.Strata | ModelOptions.HospitalStrata
        | ModelOptions.RobustErrors | ModelOptions.Subgroups | ModelOptions.Ties | ModelOptions.Cause;

    public override string GetOutcomeLabel(Design design, Labels labels) => labels.GetGroupLabel(status, cause);

    public override void AddTo(Selection selection)
    {
        base.AddTo(selection);
        selection.Require("formula", status);
        selection.Causes = DefineEventTypes();
        selection.Count(new Grouping("formula", selection.Causes) { Role = GroupRole.Counted });
    }

    public override IEnumerable<string> Describe(Design design) =>
    [
        $"The event is the value {status.Levels[cause]} of {Labels.Quote(status)}. The value {status.Levels[0]} means "
            + "censored, and all other values are competing events. Each hospital estimated its "
            + "own censoring distribution.",
        .. base.Describe(design),
    ];

    // Weighted risk sets give no true likelihood, so its statistics and tests do not apply.
    public override JobResult AddStatistics(JobResult result, FinishedFit finished) => result;

    public override PatientTable Expand(PatientTable rows, PatientRecords records, Design design, bool mayBeRobust) =>
        rows.WithOutcomes(
            rows.Outcomes.KeepAtRisk(Array.ConvertAll(status.Evaluate(records), level => level > 0 && level != cause)));

    // The three endings as one category, for the checks of the hospitals' data.
    private Variable DefineEventTypes()
    {
        var endings = Expression.Combine(ValueKind.Category, level => FindEnding(level[0]), status);
        var name = $"(ending in {status.Name})";
        return new Variable(endings with { Name = name, Levels = ["censored", "event", "competing"] });

        double FindEnding(double level)
        {
            if (level == cause)
                return 1;
            return level > 0 ? 2 : level;
        }
    }
}
