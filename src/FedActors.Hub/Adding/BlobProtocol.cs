using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Adding;

/// <summary>
/// A hub's actors ↔ the store that keeps models, results and running sums by their SHA-256:
/// <code>
///   requester                               store
///      │ ── Put ──────────────────────────▶ │
///      │ ◀────────────────── Stored, Failed │
///      │ ── Get ──────────────────────────▶ │
///      │ ◀────────── Found, Missing, Failed │
///      │ ── Prune, Remove ────────────────▶ │   no answer
/// </code>
/// </summary>
public static class BlobProtocol
{
    /// <summary>
    /// Requester → store. The answer is <see cref="Stored"/> once the bytes are durable, or <see cref="Failed"/>.
    /// </summary>
    public sealed record Put(Digest Name, ImmutableArray<byte> Bytes)
    {
        /// <summary>Set if the bytes are a model: its job, and the earlier models to keep.</summary>
        public OwnedBlobs? Models { get; init; }
    }

    /// <summary>As <see cref="Put"/>, for bytes that need not fit in memory.</summary>
    /// <param name="Content">A file at its beginning. The requester closes it after the answer.</param>
    public sealed record PutFile(Digest Name, Stream Content, OwnedBlobs Models);

    /// <summary>
    /// The models of one job. The write that stores a new model also deletes the job's models that are no longer
    /// needed. So it also removes what a crash left behind.
    /// </summary>
    /// <param name="Journal">The job's journal. If another job has the same model, its bytes are kept.</param>
    /// <param name="Needed">The earlier models to keep.</param>
    public sealed record OwnedBlobs(string Journal, ImmutableArray<Digest> Needed)
    {
        /// <summary>The running sums of a job. A new sum replaces all earlier ones.</summary>
        public static OwnedBlobs Sums(string job) => new($"sums-{job}", []);

        /// <summary>The findings of a job's state. They hold open sums.</summary>
        public static OwnedBlobs Findings(string journal) => new($"findings-{journal}", []);
    }

    /// <summary>Requester → store. Deletes the models that these owners no longer need, and gives the free space back
    /// to the file system. There is no answer.</summary>
    public sealed record Prune(ImmutableArray<OwnedBlobs> Owners);

    public sealed record Stored(Digest Name);

    /// <summary>
    /// Requester → store. Answered by <see cref="Found"/>, <see cref="Missing"/> or <see cref="Failed"/>.
    /// </summary>
    public sealed record Get(Digest Name);

    public sealed record Found(Digest Name, ImmutableArray<byte> Bytes);

    /// <summary>The blob does not exist, or its bytes do not match its name.</summary>
    public sealed record Missing(Digest Name);

    /// <summary>Requester → store. The owner no longer needs this blob. Unless another owner has it, the store deletes
    /// it during the next <see cref="Put"/>, or when the store stops. There is no answer.</summary>
    /// <param name="Journal">The owner, as in <see cref="OwnedBlobs"/>.</param>
    public sealed record Remove(string Journal, Digest Name);

    /// <summary>The database could not be read or written.</summary>
    public sealed record Failed(Digest Name, string Reason);
}
