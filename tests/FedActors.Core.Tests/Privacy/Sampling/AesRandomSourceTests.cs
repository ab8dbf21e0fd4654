using System.Security.Cryptography;
using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Tests.Privacy.Sampling;

public sealed class AesRandomSourceTests
{
    private const int Block = 16_384;

    [TestCase(0, Block)]
    [TestCase(65_535, Block)]
    [TestCase(65_536, 65_536)]
    public void The_bits_are_counter_mode_and_each_part_begins_with_the_key_of_the_next(long asked, int length)
    {
        var expected = new List<byte>();
        var key = Bytes(0, 32);
        for (var part = 0; part < 3; part++)
        {
            var stream = Counters(key, length);
            expected.AddRange(stream[32..]);
            key = stream[..32];
        }
        using var source = new AesRandomSource(new Given(Bytes(0, 32)), asked);
        var bytes = new byte[expected.Count];
        // Read in pieces of varying length that cross the boundaries between parts.
        for (var (at, next) = (0, 1); at < bytes.Length; at += next, next = next * 3 % 9973)
            source.Fill(bytes.AsSpan(at, Math.Min(next, bytes.Length - at)));
        Assert.That(bytes, Is.EqualTo(expected));
    }

    [Test]
    public void The_systems_generator_is_asked_for_one_key_and_never_again()
    {
        var given = new Given(Bytes(1, 32));
        using var source = new AesRandomSource(given);
        source.Fill(new byte[5 * Block]);
        Assert.That(given.Asked, Is.EqualTo(32));
    }

    [Test]
    public void A_wiped_source_gives_no_more_bytes()
    {
        var source = new AesRandomSource(new Given(Bytes(1, 32)));
        source.Fill(new byte[10]);
        source.Dispose();
        Assert.Throws<ObjectDisposedException>(() => source.Fill(new byte[1]));
    }

    private static byte[] Bytes(int first, int count) =>
        [.. Enumerable.Range(first, count).Select(i => (byte)i)];

    private static byte[] Counters(byte[] key, int length)
    {
        using var aes = Aes.Create();
        aes.Key = key;
        var counters = new byte[length];
        for (var at = 0; at < length; at += 16)
            (counters[at + 14], counters[at + 15]) = ((byte)(at / 16 >> 8), (byte)(at / 16));
        return aes.EncryptEcb(counters, PaddingMode.None);
    }

    private sealed class Given(byte[] key) : IRandomSource
    {
        public int Asked { get; private set; }

        public void Fill(Span<byte> bytes)
        {
            Asked += bytes.Length;
            key.CopyTo(bytes);
        }
    }
}
