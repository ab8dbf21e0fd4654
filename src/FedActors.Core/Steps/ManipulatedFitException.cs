namespace FedActors.Core.Steps;

/// <summary>A question asks for a sum at coefficients that the hospital's own patients contradict. Another hospital may
/// have chosen them to read single rows. <see cref="SumStep"/> catches this, and withholds the answer.</summary>
public sealed class ManipulatedFitException() : Exception("The patients contradict the coefficients of this question.");
