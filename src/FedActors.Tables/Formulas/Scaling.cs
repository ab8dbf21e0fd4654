namespace FedActors.Tables.Formulas;

/// <summary>How a number enters a design matrix: (value - centre) / scale.</summary>
/// <param name="Fill">Stands for a missing value, before the scaling.</param>
public sealed record Scaling(double Centre, double Scale, double Fill)
{
    // No scaled value is larger. It fits into binary32, and its square is far from the limits of binary64.
    private const double Largest = 1e30;

    /// <summary>Always finite. A job can set centre and scale, and an overflow would reveal one patient.</summary>
    public double Apply(double value)
    {
        var number = double.IsNaN(value) ? Fill : value;
        var scaled = (number - Centre) / Scale;
        return double.IsNaN(scaled) ? 0 : Math.Clamp(scaled, -Largest, Largest);
    }
}
