using FedActors.Analyses.Formulas;
using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;
using FedActors.Core.Numerics;

namespace FedActors.Analyses.NoisyFits;

/// <summary>A linear, logistic or Poisson regression whose outcome lies in a public range.</summary>
internal sealed class BoundedGlm(Family family, ValueRange outcomes) : IBoundedFamily
{
    // Beyond this, a risk is 0 or 1 and a rate could overflow.
    private const double LargestScore = 30;

    public int Intercepts => 1;

    public int Cells => 2;

    public bool IsLinear => family is Family.Gaussian;

    public bool HasDispersion => family is not Family.Binomial;

    public double TraceRoom => 1.5;

    // A row divides its 1 between the two ends of the range.
    public void Count(ModelRow row, double weight, Span<double> cells)
    {
        var place = (row.Outcome - outcomes.Low) / outcomes.Width;
        cells[0] += weight * (1 - place);
        cells[1] += weight * place;
    }

    public Census Read(double[] cells, double noise)
    {
        var low = Math.Max(cells[0], noise);
        var high = Math.Max(cells[1], noise);
        var patients = low + high;
        var mean = outcomes.Low + outcomes.Width * high / patients;
        var residual = MeasureLongest(mean);
        return family switch
        {
            Family.Gaussian => new Census(patients, null, [mean], [1], residual),
            Family.Binomial =>
                new Census(patients, cells[1], [PortableMath.Log(mean / (1 - mean))], [mean * (1 - mean)], residual),
            _ => new Census(patients, null, [PortableMath.Log(mean)], [mean], residual),
        };
    }

    public RowLimits Evaluate(ModelRow row, double score, ReadOnlySpan<double> intercepts, RowPart[] parts)
    {
        var whole = intercepts[0] + score;
        var mean = IsLinear ? whole : family.Predict(Math.Clamp(whole, -LargestScore, LargestScore));
        var part = parts[0];
        part.Residual = row.Outcome - mean;
        part.Variance = family switch
        {
            Family.Gaussian => 1,
            Family.Binomial => mean * (1 - mean),
            _ => mean,
        };
        var square = EightLanes.Dot(part.Direction, part.Direction);
        return new RowLimits(MeasureLongest(mean) * Math.Sqrt(square), part.Variance * square);
    }

    private double MeasureLongest(double mean) => Math.Max(outcomes.High - mean, mean - outcomes.Low);
}
