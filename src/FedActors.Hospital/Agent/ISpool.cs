using FedActors.Protocol.Identity;

namespace FedActors.Hospital.Agent;

/// <summary>
/// A hospital's small store of bytes by digest. One spool keeps masked vectors by session until the hub confirms them:
/// a session must always send the same bytes again. Another spool keeps the hospital's own state for each job by plan.
/// That state never leaves the hospital.
/// </summary>
public interface ISpool
{
    /// <summary>
    /// Stores the bytes and replaces any earlier ones. Returns when they are stored. The spool then owns the array, so
    /// the caller must not change it.
    /// </summary>
    void Write(Digest name, byte[] bytes);

    /// <summary>The bytes, or null if there are none.</summary>
    byte[]? Read(Digest name);

    /// <summary>
    /// At most <paramref name="most"/> pieces of <paramref name="size"/> bytes, starting at <paramref name="offset"/>.
    /// The very last piece may be shorter. Empty if nothing is stored. Do not read the pieces after the bytes are
    /// removed.
    /// </summary>
    IEnumerable<ByteString> Read(Digest name, int offset, int size, int most);

    void Remove(Digest name);
}
