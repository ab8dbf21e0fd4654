namespace FedActors.Core.Steps;

/// <summary>
/// Thrown when a query asks for a sum at coefficients that the hospital's own data contradicts, which suggests that
/// another hospital chose them to extract individual rows. <see cref="SumStep"/> catches it and withholds the answer.
/// </summary>
public sealed class ManipulatedFitException() : Exception("The patients contradict the coefficients of this question.");
