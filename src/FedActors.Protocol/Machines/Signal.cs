using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Machines;

/// <summary>Inputs that come from a state machine's host rather than from a peer.</summary>
public static class Signal
{
    /// <summary>The machine has followed its whole journal. This is its first input.</summary>
    public sealed record Recovered;

    /// <summary>The last reaction could not be written, and its effects were dropped. This is the machine's last input.
    /// Tell everyone who waits.</summary>
    public sealed record WriteFailed(string Reason);

    /// <summary>The machine threw an exception. This is its last input.</summary>
    /// <param name="Place">As <see cref="UnexpectedError.Locate"/> says.</param>
    public sealed record Crashed(string Place);

    /// <summary>The sender, a child, threw an exception and is being stopped.</summary>
    public sealed record ChildFailed(FaultNumber Number, string Reason);

    /// <summary>The sender, a child, has stopped.</summary>
    public sealed record ChildStopped;

    /// <summary>A message was not sent, because its hospital is gone.</summary>
    public sealed record Undelivered(HospitalId Hospital, IWireMessage Message);
}
