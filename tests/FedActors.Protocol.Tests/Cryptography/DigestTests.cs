using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.Tests.Cryptography;

public sealed class DigestTests
{
    [Test]
    public void Text_with_64_hex_digits_gives_the_digest_back_in_either_case()
    {
        var digest = Digest.Of("abc"u8);
        Assert.That(Digest.TryParse($"{digest}", out var lower) && lower == digest);
        Assert.That(Digest.TryParse($"{digest}".ToUpperInvariant(), out var upper) && upper == digest);
    }

    [TestCase(0, 'a')]
    [TestCase(63, 'a')]
    [TestCase(65, 'a')]
    [TestCase(64, 'g')]
    [TestCase(64, ' ')]
    [TestCase(64, '\u0661')]
    public void Other_text_is_no_digest(int length, char digit) =>
        Assert.That(Digest.TryParse(new string(digit, length), out _), Is.False);
}
