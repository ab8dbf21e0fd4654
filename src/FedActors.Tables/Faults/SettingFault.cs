using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Tables.Faults;

/// <summary>Refuses a setting of a job.</summary>
public static class SettingFault
{
    /// <param name="key">Below <c>job</c>.</param>
    public static Fault Describe(FaultNumber number, string key, string what, string fix) =>
        new(number, UntrustedText.Sanitize(what), UntrustedText.Sanitize($"job.{key}"), fix);

    /// <inheritdoc cref="Describe"/>
    public static FaultException Refuse(FaultNumber number, string key, string what, string fix) =>
        new(Describe(number, key, what, fix));

    /// <summary>Refuses a key that would be ignored, or would give a wrong result.</summary>
    public static FaultException Forbid(string key, string reason) =>
        Refuse(InputFaults.NotAllowedTogether, key, $"'{key}' cannot be used here: {reason}.", "Remove it.");

    /// <summary>Throws the first few faults, if there are any. A hostile job has thousands.</summary>
    public static void ThrowIfAny(IEnumerable<Fault> faults)
    {
        const int MaxFaults = 5;
        if (faults.Take(MaxFaults).ToList() is [_, ..] found)
            throw new FaultException(found);
    }
}
