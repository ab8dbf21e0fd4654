using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.FormulaFits;

/// <summary>One row of a regression's table.</summary>
/// <param name="Name">As R names it.</param>
/// <param name="Term">Null for an intercept or a threshold.</param>
public sealed record Coefficient(string Name, string Label, FormulaTerm? Term);

/// <summary>What a report knows of a fit.</summary>
/// <param name="HasWeights">Whether the rows had weights of any kind.</param>
public sealed record FinishedFit(Design Design, Estimates Estimates, AnalysisState State, bool HasWeights)
{
    public Fit Fit => Estimates.Fit;

    public FitMethod Method => Estimates.Method;

    /// <summary>Formats the advice to set a key to a value; returns null if the job does not allow that
    /// setting.</summary>
    public Proposal Propose { get; init; } = (_, _) => null;

    /// <summary>Builds a sentence that suggests those of the alternative settings that the job allows.</summary>
    /// <returns>It begins with a space. Empty if the job can have none of them.</returns>
    public string Advise(params (string Key, string Value)[] changes)
    {
        var possible = changes.Select(change => Propose(change.Key, change.Value)).OfType<string>().ToList();
        return possible.Count == 0 ? "" : $" Set {string.Join(", or ", possible)}.";
    }
}

/// <summary>A regression family bound to a formula: its outcome, likelihood, options and report texts. The rest of a
/// regression accesses a family only through this class.</summary>
public abstract class ModelSpec(Formula formula)
{
    /// <summary>For a survival model: its event.</summary>
    public abstract Expression Outcome { get; }

    /// <summary>The model's name in the methods text, such as "a multinomial logistic regression".</summary>
    public abstract string Title { get; }

    public abstract ModelOptions Options { get; }

    /// <summary>Null unless this is a survival model.</summary>
    public virtual SurvivalOutcome? Survival => null;

    public virtual InterceptKind Intercept => Formula switch
    {
        { HasHospitalStrata: true } => InterceptKind.EachHospital,
        { HasIntercept: true } => InterceptKind.FirstColumn,
        _ => InterceptKind.None,
    };

    /// <summary>The estimation method in the methods text.</summary>
    public virtual string Criterion => "maximum likelihood";

    /// <summary>What exp(coefficient) is called; null if it has no meaning.</summary>
    public virtual string? Ratio => null;

    /// <summary>The function of our expressions that makes a mean or a relative hazard of the linear predictor. Empty
    /// for the identity. Null if the public coefficients predict nothing, or if we have no such function.</summary>
    public virtual string? InverseLink => null;

    /// <summary>Whether the mean outcome is the probability of an event.</summary>
    public virtual bool PredictsRisks => false;

    /// <summary>The errors for <c>errors = hc0</c>. The rows of one record are not independent.</summary>
    public virtual StandardErrors RobustErrors => StandardErrors.Hc0;

    /// <summary>Whether real outcomes so often vary more than the model assumes that its default errors are robust.
    /// <see cref="ListConcerns"/> then reports that variance in a fit with model-based errors.</summary>
    public virtual bool PrefersRobustErrors => false;

    /// <summary>Whether the model would take each row of a patient for another patient.</summary>
    public virtual bool NeedsSingleRows => false;

    /// <summary>Is 1 for a row with the event, and otherwise 0. Null if the outcome is no event.</summary>
    public virtual Expression? Event => Survival?.Event ?? (Outcome.IsLogical ? Outcome : null);

    /// <summary>The event of a survival model, and the outcome of any other.</summary>
    public Variable EventOrOutcome => field ??= new Variable(CreateEventIndicator() ?? Outcome);

    protected Formula Formula => formula;

    // False for the propensity model, which only weights the rows.
    private bool IsMain => Formula.Key is "formula" or ModelDesign.InputsKey;

    public bool Allows(ModelOptions option) => Options.HasFlag(option);

    public abstract Likelihood CreateLikelihood(Design design);

    /// <summary>Adds the values, rules and groups of the outcome.</summary>
    public virtual void AddTo(Selection selection)
    {
        var key = Formula.Key;
        if (Survival is not null)
        {
            selection.RequireFormula(key, Survival);
            return;
        }
        selection.Require(key, Outcome);
        selection.Count(new Grouping(key, new Variable(Outcome))
        {
            Role = IsMain ? GroupRole.Outcome : GroupRole.Term,
            Consequence = $"The job therefore ignores job.{key}.",
        });
    }

    /// <summary>Makes the outcome that of the whole job, for its counts and its checks of the data.</summary>
    public virtual void DeclareOutcome(Selection selection) => selection.Outcome = Outcome;

    /// <summary>Runs after the first sum.</summary>
    /// <exception cref="FaultException">The model does not suit the patients.</exception>
    public virtual void Check(CohortCounts counts)
    {
    }

    /// <param name="terms">The bound formula, or the same with other terms.</param>
    /// <param name="levelsOf">The levels of a category that occur in the design.</param>
    public virtual Design CreateDesign(Formula terms, Func<Variable, ImmutableArray<int>> levelsOf) =>
        new(terms, hasOtherIntercept: Intercept is not (InterceptKind.None or InterceptKind.FirstColumn), levelsOf);

    /// <summary>The rows of the fit.</summary>
    /// <param name="rows">One for each record.</param>
    /// <param name="mayBeRobust">Whether the errors may need to know the patient of each row.</param>
    public virtual PatientTable Expand(PatientTable rows, PatientRecords records, Design design, bool mayBeRobust) =>
        rows;

    /// <summary>The parts of the job that follow the count of the patients.</summary>
    public virtual IEnumerable<IAnalysis> ListStagesBeforeFit(FormulaFit main) => [];

    /// <summary>The parts of the job that follow the fit.</summary>
    public virtual IEnumerable<IAnalysis> ListStagesAfterFit(FormulaFit main) => [];

    /// <summary>In the order of the result.</summary>
    /// <param name="columns">One for each column of the design.</param>
    public virtual IEnumerable<Coefficient> ListCoefficients(Design design, List<Coefficient> columns, Labels labels) =>
        columns;

    /// <summary>The label of the outcome, which tells the reader what a ratio above 1 means.</summary>
    public virtual string GetOutcomeLabel(Design design, Labels labels) => labels.GetEventLabel(Outcome);

    /// <summary>The <see cref="Title"/>, if the fit has not ended with a simpler model.</summary>
    public virtual string GetFittedModelTitle(FinishedFit finished) => Title;

    /// <summary>Sentences about the model, for the methods of an exact fit.</summary>
    public virtual IEnumerable<string> Describe(Design design)
    {
        if (Survival?.Start is { } start)
            yield return $"A row is at risk only after {Labels.Quote(start)}.";
        if (Formula.HasHospitalStrata && !Allows(ModelOptions.Strata))
            yield return "Each hospital has its own fixed intercept, which stayed at that hospital.";
    }

    /// <summary>Sentences about the outcome, for the methods of any fit.</summary>
    public virtual IEnumerable<string> DescribeOutcome() => [];

    /// <summary>Sentences that say why an assumption of the model is doubtful. Each becomes a warning.</summary>
    public virtual IEnumerable<string> ListConcerns(FinishedFit finished) => [];

    /// <summary>Adds the table <c>fit</c>, and the model's own tests.</summary>
    public virtual JobResult AddStatistics(JobResult result, FinishedFit finished)
    {
        var rows = ListStatistics(finished).ToList();
        return rows.Count == 0 ? result : result.Add(StatisticRow.Fit.Write(rows));
    }

    /// <summary>The rows of the table <c>fit</c>.</summary>
    protected virtual IEnumerable<StatisticRow> ListStatistics(FinishedFit finished) =>
        ListLikelihood(finished, furtherParameters: 0);

    /// <summary>The log-likelihood and Akaike's criterion, where they mean something.</summary>
    /// <param name="furtherParameters">Those that are no coefficients, such as a variance.</param>
    protected static IEnumerable<StatisticRow> ListLikelihood(FinishedFit finished, int furtherParameters)
    {
        var estimates = finished.Estimates;

        // Weights need not be numbers of patients, and a penalised estimate does not maximise the likelihood.
        if (finished.HasWeights || estimates.IsPenalised)
            yield break;
        yield return new StatisticRow("logLikelihood", estimates.LogLikelihood);
        yield return new StatisticRow("aic", 2 * (estimates.Rank + furtherParameters - estimates.LogLikelihood));
    }

    private Expression? CreateEventIndicator() =>
        Event is null ? null : Event.ToCondition(value => value == 1) with { Name = $"(event in {Outcome.Name})" };
}
