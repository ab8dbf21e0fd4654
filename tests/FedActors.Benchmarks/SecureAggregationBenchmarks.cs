using System.Buffers.Binary;
using System.Security.Cryptography;
using BenchmarkDotNet.Attributes;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;

namespace FedActors.Benchmarks;

/// <summary>Masks of a vector of 2^23 words (32 MiB), beside the platform's AES over the same counter blocks.</summary>
public class MaskBenchmarks
{
    private const int Bytes = 32 << 20;
    private const int TileSize = 64 << 10;

    private readonly byte[] _vector = new byte[Bytes];
    private readonly byte[] _counters = new byte[TileSize];
    private readonly byte[] _stream = new byte[TileSize];
    private readonly Aes _aes = Aes.Create();
    private byte[] _keys = [];
    private bool[] _subtract = [];

    [Params(1, 100)]
    public int Peers { get; set; }

    [GlobalSetup]
    public void DrawKeys()
    {
        _keys = RandomNumberGenerator.GetBytes(Peers * MaskStream.KeySize);
        _subtract = [.. Enumerable.Range(0, Peers).Select(i => i % 2 == 0)];
        _aes.SetKey(_keys.AsSpan(0, MaskStream.KeySize));
    }

    [GlobalCleanup]
    public void Free() => _aes.Dispose();

    /// <summary>The baseline only generates the platform's AES stream, and does not add it to a vector.</summary>
    [Benchmark(Baseline = true)]
    public void PlatformStream()
    {
        for (var peer = 0; peer < Peers; peer++)
        {
            for (var start = 0; start < Bytes; start += TileSize)
            {
                for (var at = 0; at < TileSize; at += 16)
                    BinaryPrimitives.WriteUInt64BigEndian(_counters.AsSpan(at + 8), (ulong)(start + at) / 16);
                _aes.EncryptEcb(_counters, _stream, PaddingMode.None);
            }
        }
    }

    [Benchmark]
    public void ExpandAndAdd() => MaskStream.Apply(tag: 0, _vector, 32, _keys, _subtract);

    [Benchmark]
    public void ExpandAndAdd64() => MaskStream.Apply(tag: 0, _vector, 64, _keys, _subtract);
}

/// <summary>Shares a 32-byte secret among n holders. The threshold is two thirds of them plus one.</summary>
public class ShamirBenchmarks
{
    private readonly byte[] _secret = RandomNumberGenerator.GetBytes(ShamirSecretSharing.Size);
    private byte[] _shares = [], _some = [];
    private ushort[] _positions = [];

    [Params(10, 100, 1000)]
    public int Holders { get; set; }

    private int Threshold => Thresholds.For(Holders).Quorum;

    [GlobalSetup]
    public void Deal()
    {
        _shares = new byte[Holders * ShamirSecretSharing.Size];
        Share();
        _some = _shares[..(Threshold * ShamirSecretSharing.Size)];
        _positions = [.. Enumerable.Range(1, Threshold).Select(i => (ushort)i)];
    }

    [Benchmark]
    public void Share() => ShamirSecretSharing.Split(_secret, Threshold, SecureRandomSource.Instance, _shares);

    /// <summary>As the hub does it: the coefficients once, then the secret of every holder.</summary>
    [Benchmark]
    public void CombineOneOfEach()
    {
        var combiner = new ShareCombiner(_positions);
        for (var i = 0; i < Holders; i++)
            combiner.Combine(_some, _secret);
    }
}

public class FieldBenchmarks
{
    private readonly UInt128 _a = BinaryField128.Read(RandomNumberGenerator.GetBytes(BinaryField128.Size));
    private readonly UInt128 _b = BinaryField128.Read(RandomNumberGenerator.GetBytes(BinaryField128.Size));

    [Benchmark(Baseline = true)]
    public UInt128 Multiply() => BinaryField128.Multiply(_a, _b);

    [Benchmark]
    public UInt128 Inverse() => BinaryField128.Inverse(_a);
}

/// <summary>What two hospitals do when a key generation begins, and what a signature costs.</summary>
public class KeyAgreementBenchmarks
{
    private readonly HybridKey _mine = HybridKey.Draw(SecureRandomSource.Instance);
    private readonly HybridKey _peer = HybridKey.Draw(SecureRandomSource.Instance);
    private readonly SiteKey _site = SiteKey.Create(SecureRandomSource.Instance);
    private readonly Digest _statement = Digest.Of("statement"u8);
    private ByteString _ciphertext;
    private Signature _signature;

    [GlobalSetup]
    public void Prepare()
    {
        _ciphertext = _mine.Public.Encapsulate(SecureRandomSource.Instance).Ciphertext;
        _signature = _site.Sign(_statement);
    }

    [Benchmark]
    public void DrawKey() => HybridKey.Draw(SecureRandomSource.Instance).Dispose();

    [Benchmark(Baseline = true)]
    public void Agree() => _mine.Agree(_peer.Public.Curve).Dispose();

    [Benchmark]
    public void Encapsulate() => _peer.Public.Encapsulate(SecureRandomSource.Instance).Secret.Dispose();

    [Benchmark]
    public void Decapsulate() => _mine.Decapsulate(_ciphertext).Dispose();

    [Benchmark]
    public Signature Sign() => _site.Sign(_statement);

    [Benchmark]
    public bool Verify() => _site.Public.Verifies(_statement, _signature);
}
