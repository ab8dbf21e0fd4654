using System.Collections.Immutable;
using System.Security.Cryptography.X509Certificates;
using FedActors.Actors.Provisioning;
using FedActors.Core.Faults;
using FedActors.Core.Identity;

namespace FedActors.Actors.Transport;

/// <summary>Decides from a peer's certificate whether the peer may connect.</summary>
/// <param name="Kit">This site's kit.</param>
/// <param name="IsHubWelcome">Whether the peer may be the hub.</param>
/// <param name="Hospitals">Returns the hospitals that may currently connect.</param>
public sealed record Admission(
    Kit Kit, bool IsHubWelcome, Func<ImmutableArray<HospitalId>> Hospitals, TimeProvider Clock)
{
    /// <summary>
    /// The reason to refuse a peer, or null if the peer is accepted. The certificate needs a valid root, valid dates
    /// and the right usage. Its key must be the roster's key for its name.
    /// </summary>
    public string? RefusalOf(X509Certificate2? certificate)
    {
        if (certificate is null)
            return "it shows no certificate";
        var name = Certificates.NameOf(certificate);
        var hospitals = Hospitals();
        var asHub = IsHubWelcome && (hospitals.IsEmpty || name == Kit.Manifest.Hub.Name);
        if (Kit.FaultOf(certificate, asHub, Clock.GetUtcNow(), "") is { } fault)
            return fault.Number == FaultNumber.CertificateRevoked && hospitals.Any(one => $"{one}" == name)
                ? $"{fault.Number.Code()}: '{name}' uses its former key. Restart its node with the new key and kit."
                : fault.ToString();
        if (!asHub && (!HospitalId.IsPlain(name) || !hospitals.Contains(new HospitalId(name))))
            return $"'{name}' is not allowed to connect here";
        var expected = asHub ? Kit.Roster.Coordinator : Kit.Roster.KeyOf(new HospitalId(name));
        return expected is not null && expected.Equals(Certificates.KeyOf(certificate))
            ? null
            : $"the roster does not name '{name}' with this key";
    }
}
