using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.Tests.Identity;

public sealed class OwnedBytesTests
{
    // For an array, the compiler prefers the constructor that copies a span.
    [Test]
    public void An_owned_array_is_not_copied()
    {
        var bytes = new byte[8];

        Assert.That(ByteString.Wrap(bytes).Span.Overlaps(bytes));
    }
}
