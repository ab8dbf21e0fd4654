using FedActors.Analyses.Fits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.FormulaFits;

/// <summary>What a method adds to a generalised linear model or to a Cox model. Each form is bound to a formula.
/// </summary>
internal abstract class ModelForm
{
    /// <summary>Completes "We fitted"; null for the name of the family.</summary>
    public virtual string? Name => null;

    /// <summary>What exp(coefficient) is called; null for the word of the family.</summary>
    public virtual string? Ratio => null;

    /// <summary>Null if the family binds the outcome.</summary>
    public virtual Expression? Outcome => null;

    /// <inheritdoc cref="Outcome"/>
    public virtual SurvivalOutcome? Survival => null;

    /// <summary>Null for the label of the outcome.</summary>
    public virtual string? NameOutcome(Labels labels) => null;

    /// <summary>Adds the form's own values, rules and groups.</summary>
    public virtual void AddTo(Selection selection)
    {
    }

    /// <inheritdoc cref="FitMethod.Likelihood"/>
    public virtual ILikelihood? CreateLikelihood(Design design) => null;

    /// <summary>In the order of the result.</summary>
    /// <param name="columns">One for each column of the design.</param>
    public virtual IEnumerable<Coefficient> ListCoefficients(Design design, List<Coefficient> columns, Labels labels) =>
        columns;

    /// <summary>The rows of the fit.</summary>
    /// <param name="rows">One for each record.</param>
    public virtual PatientTable Expand(PatientTable rows, Records records) => rows;

    /// <summary>Sentences for the methods.</summary>
    public virtual IEnumerable<string> Describe(Design design) => [];
}

/// <summary>One row of a regression's table.</summary>
/// <param name="Name">As R names it.</param>
/// <param name="Term">Null for an intercept or a threshold.</param>
internal sealed record Coefficient(string Name, string Label, Term? Term);
