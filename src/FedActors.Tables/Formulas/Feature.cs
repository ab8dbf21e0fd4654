using System.Text.Json.Serialization;

namespace FedActors.Tables.Formulas;

/// <summary>How a column of the design matrix enters a model: (value - centre) / scale.</summary>
/// <param name="Name">As R names its coefficient.</param>
public sealed record Feature(string Name, double Centre = 0, double Scale = 1)
{
    // No scaled value is larger. It fits into binary32, and its square is far from the limits of binary64.
    private const double Largest = 1e30;

    /// <summary>Stands for a missing value, before the scaling.</summary>
    public double Fill { get; init; }

    /// <summary>For a column of 0 and 1: the share of 1, if a sum has counted it. It speeds up gradient steps.
    /// </summary>
    public double? Share { get; init; }

    /// <summary>Whether a job that continues a model has found a small group in the term. The feature is then 0 for
    /// every patient. A finished model has no such feature: it has weights of 0 instead.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsLeftOut { get; init; }

    /// <summary>Always finite, because an overflow would reveal one patient.</summary>
    public double Apply(double value)
    {
        if (IsLeftOut)
            return 0;
        var number = double.IsNaN(value) ? Fill : value;
        var scaled = (number - Centre) / Scale;
        return double.IsNaN(scaled) ? 0 : Math.Clamp(scaled, -Largest, Largest);
    }
}
