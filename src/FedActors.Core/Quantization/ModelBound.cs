using System.Numerics.Tensors;

namespace FedActors.Core.Quantization;

/// <summary>
/// Limits the magnitude of a model's parameters, and ends a job whose next model exceeds it. Hospitals refuse to train
/// on such a model because, with very large weights, a single patient can determine whether training fails. The limit
/// is public, and checking it needs no patient data.
/// </summary>
public static class ModelBound
{
    /// <summary>Largest absolute value of a weight.</summary>
    public const double Weight = 1e9;

    /// <summary>Largest absolute value in a strategy's state, which can contain squares.</summary>
    public const double State = Weight * Weight;

    /// <summary>Whether all numbers are finite and within the limit.</summary>
    public static bool Holds(ReadOnlySpan<double> weights, ReadOnlySpan<double> state) =>
        IsWithin(weights, Weight) && IsWithin(state, State);

    /// <summary>The same for a model in binary32.</summary>
    /// <param name="numbers">The weights, then the state.</param>
    internal static bool Holds(ReadOnlySpan<float> numbers, int weights) =>
        IsWithin(numbers[..weights], Weight) && IsWithin(numbers[weights..], State);

    private static bool IsWithin(ReadOnlySpan<float> numbers, double bound) =>
        numbers.IsEmpty || Math.Abs(TensorPrimitives.MaxMagnitude(numbers)) <= bound;

    // Every comparison with NaN is false.
    private static bool IsWithin(ReadOnlySpan<double> numbers, double bound) =>
        numbers.IsEmpty || Math.Abs(TensorPrimitives.MaxMagnitude(numbers)) <= bound;
}
