using FedActors.Core.Steps;

namespace FedActors.Learning.Evaluation;

/// <summary>Where noisy sums have found a numeric target, in the units of the model.</summary>
/// <param name="Spread">The mean distance from the centre, above 0.</param>
[StatePart("target-scale")]
internal sealed record TargetScale(double Centre, double Spread);
