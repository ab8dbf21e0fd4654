namespace FedActors.Core.Privacy.Clipping;

/// <summary>
/// A failure that affects more than one patient. <see cref="ClippedSum"/> lets it propagate, and the hospital sends
/// nothing.
/// </summary>
/// <param name="message">For the data officer. It contains no value of a patient.</param>
public sealed class IncidentException(string message) : Exception(message);
