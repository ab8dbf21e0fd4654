using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Families;

/// <summary>The values that an outcome may have. Any other value ends the job.</summary>
/// <param name="Complaint">Completes "The outcome 'name'".</param>
public sealed record OutcomeRule(Func<double, bool> Allows, string Complaint, string Fix)
{
    /// <summary>0 and 1, a condition, or a category of two values. The mean is a risk.</summary>
    public static OutcomeRule Binary { get; } = new(value => value is 0 or 1, "has values other than 0 and 1",
        "Specify which values count, as in I(stage >= 3), or choose another family.");

    public static OutcomeRule Counts { get; } = new(value => value >= 0 && double.IsInteger(value),
        "is not a count for every patient", "Counts are non-negative whole numbers. For a rate, add "
            + "offset(log(time)).");
}

/// <summary>A generalised linear model. A distribution and a few words make a family with all usual options.</summary>
public abstract class GlmFamily : RegressionFamily
{
    /// <inheritdoc cref="ModelSpec.Title"/>
    public abstract string Title { get; }

    public abstract Distribution Distribution { get; }

    public sealed override bool HasDispersion => Distribution.HasDispersion;

    /// <summary>Null if the outcome can be any number.</summary>
    public virtual OutcomeRule? Outcomes => null;

    /// <inheritdoc cref="ModelSpec.Ratio"/>
    public virtual string? Ratio => null;

    /// <inheritdoc cref="ModelSpec.InverseLink"/>
    public virtual string? InverseLink => null;

    public override ModelSpec Bind(Formula formula, FamilyKeys keys) => new GlmSpec(this, formula);
}
