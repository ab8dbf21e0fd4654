using FedActors.Hospital.Connection;
using FedActors.Protocol.Cryptography;

namespace FedActors.Hospital.Tests.Connection;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DownloadTests
{
    private static readonly byte[] Bytes = [.. Enumerable.Range(0, 800_001).Select(i => (byte)(i % 251))];

    private readonly Download _file = new(Digest.Of(Bytes), Bytes.Length);

    [Test]
    public async Task An_interrupted_download_continues_where_it_stopped([Values(1, 262_144, 399_999, 800_000)] int cut)
    {
        Assert.That(() => ReadAsync(Bytes[..cut]), Throws.TypeOf<EndOfStreamException>());

        Assert.That(_file.Received, Is.EqualTo(cut));
        Assert.That(_file.Bytes, Is.Null);
        await ReadAsync(Bytes[cut..]);

        Assert.That(_file.Bytes.AsSpan().SequenceEqual(Bytes));
    }

    [Test]
    public async Task Of_a_longer_file_only_the_expected_length_is_read()
    {
        using var flood = new MemoryStream(new byte[5 * Bytes.Length]);

        await _file.ReadAsync(flood, () => { }, default);

        Assert.That(flood.Position, Is.EqualTo(Bytes.Length));
    }

    [Test]
    public async Task A_slow_download_keeps_the_bytes_of_an_unfinished_piece()
    {
        var line = new System.IO.Pipelines.Pipe();
        var reads = 0;
        await line.Writer.WriteAsync(Bytes.AsMemory(0, 20_000));
        using var timeout = new CancellationTokenSource();

        var reading = _file.ReadAsync(line.Reader.AsStream(), () => reads++, timeout.Token);
        await timeout.CancelAsync();

        Assert.CatchAsync<OperationCanceledException>(() => reading);
        Assert.That((reads, _file.Received), Is.EqualTo((2, 20_000)));
    }

    private Task ReadAsync(byte[] rest) => _file.ReadAsync(new MemoryStream(rest), () => { }, default);
}
