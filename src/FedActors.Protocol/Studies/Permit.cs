using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Studies;

/// <summary>
/// Why a hospital answers a job: a named person signed it, within a study that the hospital approved.
/// </summary>
/// <param name="Snapshot">The SHA-256 of the study's rows. It never leaves the hospital.</param>
public sealed record Permit(SignedStudy Study, SignedJob Job, Digest Snapshot);
