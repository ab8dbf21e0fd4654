using System.Buffers.Binary;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// Caches the vector for a round without differential privacy, so that every retry sends the same one. Two different
/// vectors from a program could reveal more than one does.
/// </summary>
/// <param name="Plan">As <see cref="SumShape.Plan"/>.</param>
internal sealed record CachedVector(int Round, Digest Plan, byte[] Vector)
{
    /// <summary>Whether the job's file has this vector.</summary>
    public bool IsStored { get; private init; }

    /// <summary>Null if the job has no file.</summary>
    public static CachedVector? Read(AggregationContext context) =>
        context.Read(context.JobName, JobFileKind.Vector, Parse);

    /// <summary>Returns when the vector is on the disk.</summary>
    public CachedVector Store(AggregationContext context)
    {
        if (IsStored)
            return this;
        var header = new byte[sizeof(int) + Digest.Size];
        BinaryPrimitives.WriteInt32LittleEndian(header, Round);
        Plan.CopyTo(header.AsSpan(sizeof(int)));
        context.Write(context.JobName, JobFileKind.Vector, header, Vector);
        return this with { IsStored = true };
    }

    public override string ToString() => "kept vector";

    private static CachedVector? Parse(IReadOnlyList<byte[]> parts)
    {
        if (parts is not [{ Length: sizeof(int) + Digest.Size } header, var vector])
            return null;
        var round = BinaryPrimitives.ReadInt32LittleEndian(header);
        return new CachedVector(round, new Digest(header.AsSpan(sizeof(int))), vector) { IsStored = true };
    }
}
