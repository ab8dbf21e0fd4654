using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Families;

/// <summary>The keys of a job that only some families read.</summary>
public sealed record FamilyKeys
{
    /// <summary>The points of a quadrature, unless the job gives <c>nAGQ</c>.</summary>
    public const int DefaultPoints = 11;

    public ImmutableArray<double> Times { get; init; } = [];
    public string? Etype { get; init; }
    public bool IsBreslow { get; init; }
    public bool Firth { get; init; }
    public int Nagq { get; init; } = DefaultPoints;
    public bool Reml { get; init; } = true;
    public bool HospitalsAlike { get; init; }
}

/// <summary>A value of the key <c>family</c>. <see cref="FamilyCatalog"/> finds each class that derives from this one.
/// For a generalised linear model, derive from <see cref="GlmFamily"/>.</summary>
public abstract class RegressionFamily
{
    /// <summary>The name in job files, in lower case.</summary>
    public abstract string Name { get; }

    /// <summary>Whether the fit estimates the variance of the outcome, beside its mean.</summary>
    public virtual bool HasDispersion => false;

    /// <summary>Whether its likelihood is no true one, so that only robust standard errors hold.</summary>
    public virtual bool NeedsRobustErrors => false;

    /// <summary>The family for one formula.</summary>
    /// <exception cref="FaultException">FA-1070: the outcome does not suit the family.</exception>
    public abstract ModelSpec Bind(Formula formula, FamilyKeys keys);

    /// <summary>The fault of a job with differential privacy, unless the family is an
    /// <see cref="IProvenWithNoise"/>.</summary>
    public virtual FaultException RefuseNoise() => NoiseFaults.RefuseUnproven(
        "family", $"the family {Name}", "Make the outcome yes or no, and write family = binomial.");
}

/// <summary>A family whose fit with differential privacy has a proof. See NoisyFits.md.</summary>
internal interface IProvenWithNoise
{
    /// <summary>Adds the values and rules of the outcome. No rule may end the job.</summary>
    /// <exception cref="FaultException">FA-1070: the declared range of the outcome does not suit.</exception>
    void SelectOutcome(FormulaModel model, Selection selection) => selection.Require("formula", model.Outcome);

    /// <inheritdoc cref="SelectOutcome" path="/exception"/>
    INoisyFamily CreateNoisy(FormulaModel model);

    /// <summary>What may help if the noise hides all coefficients; null if the family knows nothing.</summary>
    string? AdviseOnNoise(FormulaModel model) => "If the outcome has a long tail, cap it with pmin().";
}
