using FedActors.Protocol.Buffers;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>The expected tags come from Python's integers, with the stream of <c>openssl enc -aes-256-ctr</c>.
/// </summary>
public sealed class LinearTagTests
{
    [Test]
    public void The_tag_of_short_words_is_that_of_the_specification()
    {
        int[] words = [-1, int.MinValue, int.MaxValue, 0, 7];

        Assert.That(Compute([.. words.SelectMany(BitConverter.GetBytes)], 32), Is.EqualTo("190ae09cb5a3ff053879f173"));
    }

    [Test]
    public void The_tag_of_long_words_is_that_of_a_second_implementation()
    {
        long[] extreme = [-1, long.MinValue, long.MaxValue, 0, 7];
        var many = Enumerable.Range(-1500, 3000).Select(i => i * 6_148_914_691_236_517);

        Assert.That(Compute([.. extreme.SelectMany(BitConverter.GetBytes)], 64),
            Is.EqualTo("190ae09af373e354c2301bb23879f173"));
        Assert.That(Compute([.. many.SelectMany(BitConverter.GetBytes)], 64),
            Is.EqualTo("c9a2aecff8ff3315108b5b90d9e885d6"));
    }

    [Test]
    public void All_cores_give_the_tag_of_one([Values(32, 64)] int bits)
    {
        var random = new TestRandom(5);
        using var key = SecretKey.Copy(random.Next(SecretKey.Size));
        var words = random.Next(2 * ParallelChunks.Bytes + 8);

        Assert.That(LinearTag.ComputeInParallel(key, words, bits), Is.EqualTo(LinearTag.Compute(key, words, bits)));
    }

    private static string Compute(byte[] words, int wordBits)
    {
        using var zeros = SecretKey.Copy(new byte[SecretKey.Size]);
        return $"{LinearTag.Compute(zeros, words, wordBits):x}";
    }
}
