using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;

namespace FedActors.Statistics.Effects;

/// <summary>Publishes the covariance matrix and the contrasts of a regression without differential privacy.</summary>
internal sealed class CoefficientSums
{
    // A larger matrix would not stay within the maximum-cells of a new policy.
    private const int MaxCoefficients = 50;

    private readonly Contrasts _contrasts;
    private readonly bool _isTooLarge;

    /// <param name="asked">The model before small groups changed it.</param>
    /// <exception cref="FaultException">FA-1070: a contrast is no sum of that model's coefficients.</exception>
    public CoefficientSums(FormulaModel asked, ImmutableArray<NamedContrast> contrasts)
    {
        var widest = asked.ListCoefficients(asked.WidestDesign);
        _contrasts = new Contrasts(contrasts, widest.ConvertAll(coefficient => coefficient.Name));
        _isTooLarge = widest.Count > MaxCoefficients;
        MaxCells = _contrasts.Limits.MaxCells + (_isTooLarge ? 0 : widest.Count * widest.Count);
    }

    /// <inheritdoc cref="AnalysisLimits.MaxCells"/>
    public long MaxCells { get; }

    public JobResult AddTo(JobResult result, Coefficients values)
    {
        result = _contrasts.AddTo(result, values);
        if (_isTooLarge)
            return result.Explain("The result has no covariance matrix, because the formula can have more than "
                + $"{MaxCoefficients} coefficients.");
        return result with { Covariance = values.ListCovariances() };
    }
}
