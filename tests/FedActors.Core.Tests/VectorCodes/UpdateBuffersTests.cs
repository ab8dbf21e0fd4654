using FedActors.Core.VectorCodes;

namespace FedActors.Core.Tests.VectorCodes;

/// <summary>Update buffers are reused, and must not leak one hospital's data to the next.</summary>
public sealed class UpdateBuffersTests
{
    // No other test borrows buffers of these lengths.
    [TestCase(1_031)]
    [TestCase(300_007)]
    public void A_returned_buffer_is_wiped_and_reused(int length)
    {
        var first = UpdateBuffers.Rent(length);
        Array.Fill(first, (byte)7);

        UpdateBuffers.Return(first);

        Assert.That(first.AsSpan().IndexOfAnyExcept((byte)0), Is.EqualTo(-1));
        Assert.That(UpdateBuffers.Rent(length), Is.SameAs(first));
        Assert.That(UpdateBuffers.Rent(length), Is.Not.SameAs(first).And.Length.EqualTo(length));
    }

    [Test]
    public void A_short_buffer_is_wiped_and_not_reused()
    {
        var first = UpdateBuffers.Rent(131);
        Array.Fill(first, (byte)7);

        UpdateBuffers.Return(first);

        Assert.That(first.AsSpan().IndexOfAnyExcept((byte)0), Is.EqualTo(-1));
        Assert.That(UpdateBuffers.Rent(131), Is.Not.SameAs(first));
    }
}
