using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.Tests.SecureSum;

public class MaskedUploadTests
{
    [Test]
    public void A_whole_vector_is_added_to_the_sum_from_memory_and_from_a_spool(
        [Values] bool isSpooled, [Values(8, ChunkSize, 3 * ChunkSize + 8)] int length)
    {
        var vector = new TestRandom(5).Next(length);
        var hospital = new HospitalId("north");
        using var upload = new MaskedUpload(
            new Masked(default, hospital, default, default, Digest.Of(vector)), length);
        if (isSpooled)
            upload.SpoolTo(new MemoryStream());
        for (var (index, at) = (0, 0); at < length; index++, at += ChunkSize)
            upload.Append(new MaskedChunk(default, hospital, index,
                new ByteString(vector.AsSpan(at, Math.Min(ChunkSize, length - at)))));
        Assert.That(upload.IsWhole, Is.True);

        var sum = new byte[length];
        upload.AddTo(sum, 64);

        Assert.That(sum, Is.EqualTo(vector));
    }
}
