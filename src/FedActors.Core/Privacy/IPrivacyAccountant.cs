using FedActors.Protocol.Faults;

namespace FedActors.Core.Privacy;

/// <summary>
/// Calculates a bound on the privacy loss of several events together. The parameters of all events must be fixed before
/// the first release. Immutable.
/// </summary>
public interface IPrivacyAccountant
{
    /// <summary>Returns an accountant that also contains <paramref name="event"/>.</summary>
    /// <exception cref="FaultException">The event is out of range, or this accountant does not support it.</exception>
    IPrivacyAccountant Compose(DpEvent @event);

    /// <summary>The smallest epsilon that this accountant can prove at <paramref name="delta"/>, rounded up.</summary>
    /// <exception cref="FaultException">Delta is not in (0, 1).</exception>
    PrivacySpent Spent(double delta);

    /// <summary>
    /// The smallest delta that this accountant can prove at <paramref name="epsilon"/>, rounded up, at most 1.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">Epsilon is below 0 or is not a number.</exception>
    double Delta(double epsilon);
}
