//  Exact sums
//      next = the sum of the hospitals' whole numbers.
//  Why:      the code of secure sums gives the mean of n hospitals with weight 1, rounded to a double. n times that
//            mean is off by less than 2^-20 for sums below the limit of a model's numbers, so rounding gives the exact
//            sum.

namespace FedActors.Core.Aggregation;

/// <summary>Adds the hospitals' numbers, which are whole. Statistics use it.</summary>
public sealed class ExactSum : IAggregationStrategy
{
    /// <inheritdoc />
    public double[] Next(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        NextModel.CheckLengths(parameters, state, sum, stateLength: 0);
        var next = new double[parameters.Length];
        for (var i = 0; i < next.Length; i++)
            next[i] = Math.Round(sum.Mean.Span[i] * sum.Hospitals);
        return NextModel.Finite(next);
    }
}
