using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Payloads;

namespace FedActors.Hub.Blobs;

/// <summary>
/// The messages between the hub's actors and the blob store, which holds large sums, results and job files by SHA-256:
/// <code>
///   requester                               store
///      │ ── Put ──────────────────────────▶ │
///      │ ◀──────────── Stored, BlobFailed ─ │
///      │ ── Get ──────────────────────────▶ │
///      │ ◀──── Found, Missing, BlobFailed ─ │
///      │ ── Prune ────────────────────────▶ │   no answer
/// </code>
/// </summary>
public static class BlobProtocol
{
    /// <summary>
    /// Requester → store. The answer is <see cref="Stored"/> once the bytes are durable, or <see cref="BlobFailed"/>.
    /// </summary>
    public sealed record Put(Digest Name, ByteString Bytes, OwnedBlobs Owner)
    {
        public static Put Of(Payload payload, OwnedBlobs owner) =>
            new(payload.WithHash().FileHash!.Value, payload.Bytes, owner);
    }

    /// <summary>As <see cref="Put"/>, for bytes that need not fit in memory.</summary>
    /// <param name="Content">A file at its beginning. The requester closes it after the answer.</param>
    public sealed record PutFile(Digest Name, Stream Content, OwnedBlobs Owner);

    /// <summary>
    /// The blobs of one owner. The write that stores a new blob also deletes the owner's blobs that are no longer
    /// needed. So it also removes what a crash left behind.
    /// </summary>
    /// <param name="Journal">Names the owner. If another owner has the same blob, its bytes are kept.</param>
    /// <param name="Needed">The earlier blobs to keep.</param>
    public sealed record OwnedBlobs(string Journal, ImmutableArray<Digest> Needed)
    {
        /// <summary>The committed sums of a job.</summary>
        public static OwnedBlobs Sums(string journal) => new($"sums-{journal}", []);

        /// <summary>The final model of a job. The rest of its result has another owner, and is never deleted.</summary>
        public static OwnedBlobs Models(string journal) => new($"model-{journal}", []);

        /// <summary>The files of a study's jobs. A study cannot read another one's file, even with its hash.</summary>
        public static OwnedBlobs Files(string study) => new($"files-{study}", []);

        /// <summary>The masked sum of a job's guarded attempt. A new one replaces all earlier ones.</summary>
        public static OwnedBlobs RunningSums(string job) => new($"running-{job}", []);
    }

    /// <summary>Requester → store. Deletes the blobs that these owners no longer need, and gives the free space back
    /// to the file system. There is no answer.</summary>
    public sealed record Prune(ImmutableArray<OwnedBlobs> Owners);

    /// <summary>The form of a payload in a journal. A large one is only named, and must be in the store.</summary>
    public static Payload Strip(Payload payload) =>
        payload.IsLarge ? payload.WithoutBytes() : Payload.Of(payload.Bytes);

    public sealed record Stored(Digest Name);

    /// <summary>
    /// Requester → store. Answered by <see cref="Found"/>, <see cref="Missing"/> or <see cref="BlobFailed"/>.
    /// </summary>
    public sealed record Get(Digest Name);

    /// <summary>As <see cref="Get"/>, for one part of a blob that this owner has stored. The receiver of all parts
    /// checks the hash.</summary>
    /// <param name="Part">From 0, in steps of <see cref="Protocol.Studies.AttachedFile.PartBytes"/>.</param>
    public sealed record GetPart(Digest Name, int Part, OwnedBlobs Owner);

    /// <summary>Requester → store. Answered by <see cref="MissingBlobs"/> or <see cref="BlobFailed"/>.</summary>
    public sealed record ListMissingBlobs(OwnedBlobs Owner);

    /// <summary>The blobs that an owner needs, and has not stored.</summary>
    public sealed record MissingBlobs(ImmutableArray<Digest> Names);

    public sealed record Found(Digest Name, ImmutableArray<byte> Bytes);

    /// <summary>The blob does not exist, or its bytes do not match its name.</summary>
    public sealed record Missing(Digest Name);

    /// <summary>The database could not be read or written.</summary>
    public sealed record BlobFailed(Digest Name, string Reason);
}
