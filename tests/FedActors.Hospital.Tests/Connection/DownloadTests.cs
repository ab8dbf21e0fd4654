using FedActors.Hospital.Connection;
using FedActors.Protocol.Identity;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Hospital.Tests.Connection;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DownloadTests : IDisposable
{
    private static readonly byte[] Bytes = [.. Enumerable.Range(0, 800_001).Select(i => (byte)(i % 251))];
    private static readonly Digest Name = Digest.Of(Bytes);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");
    private readonly FakeTimeProvider _clock = new();

    public void Dispose() => _folder.Delete(recursive: true);

    [Test]
    public async Task An_interrupted_download_continues_where_it_stopped(
        [Values(1, 262_144, 399_999, 800_000)] int cut, [Values] bool restarts)
    {
        var file = Start();
        Assert.That(() => ReadAsync(file, Bytes[..cut]), Throws.TypeOf<EndOfStreamException>());

        file = restarts ? Start() : file;
        Assert.That(file.Received, Is.EqualTo(cut));
        await ReadAsync(file, Bytes[cut..]);

        Assert.That(file.End().AsSpan().SequenceEqual(Bytes));
        Assert.That(_folder.GetFiles(), Is.Empty);
    }

    [TestCase(0, 0)]
    [TestCase(2, 3 * 262_144)]
    public async Task Only_a_slow_download_is_saved_while_it_arrives(int secondsForEachPiece, int savedBeforeLastPiece)
    {
        var afterKill = -1;
        await Start().ReadAsync(new MemoryStream(Bytes), Bytes.Length, () =>
        {
            afterKill = Start().Received;
            _clock.Advance(TimeSpan.FromSeconds(secondsForEachPiece));
        }, default);

        Assert.That(afterKill, Is.EqualTo(savedBeforeLastPiece));
    }

    [Test]
    public async Task A_damaged_part_on_the_disk_is_noticed_and_deleted()
    {
        Assert.That(() => ReadAsync(Start(), Bytes[8..16]), Throws.TypeOf<EndOfStreamException>());
        var file = Start();
        await ReadAsync(file, Bytes[8..]);

        Assert.That(file.End(), Is.Null);
        Assert.That(Start().Received, Is.Zero);
    }

    [Test]
    public async Task A_download_needs_no_disk()
    {
        var blocked = Path.Combine(_folder.FullName, "not a folder");
        File.WriteAllText(blocked, "");
        var file = new Download(blocked, Name, _clock);

        Assert.That(() => ReadAsync(file, Bytes[..100]), Throws.TypeOf<EndOfStreamException>());
        await ReadAsync(file, Bytes[100..]);

        Assert.That(file.End(), Is.Not.Null);
    }

    [Test]
    public void A_length_that_the_file_cannot_have_is_refused([Values(-8, 99, 800_002, 1L << 40)] long total)
    {
        var file = Start();
        Assert.That(() => ReadAsync(file, Bytes[..100]), Throws.TypeOf<EndOfStreamException>());
        Assert.That(() => file.ReadAsync(Stream.Null, total, () => { }, default), Throws.TypeOf<InvalidDataException>());
    }

    [Test]
    public void The_next_saved_download_replaces_an_abandoned_one()
    {
        foreach (var name in (Digest[])[Digest.Of("abandoned"u8), Name])
            Assert.That(() => ReadAsync(new Download(_folder.FullName, name, _clock), Bytes[..300]),
                Throws.TypeOf<EndOfStreamException>());

        Assert.That(_folder.GetFiles().Select(file => file.Name), Is.EqualTo([$"{Name}.part"]));
    }

    [Test]
    public async Task A_slow_download_keeps_the_bytes_of_an_unfinished_piece()
    {
        var (line, file, reads) = (new System.IO.Pipelines.Pipe(), Start(), 0);
        await line.Writer.WriteAsync(Bytes.AsMemory(0, 20_000));
        using var patience = new CancellationTokenSource();

        var reading = file.ReadAsync(line.Reader.AsStream(), Bytes.Length, () => reads++, patience.Token);
        await patience.CancelAsync();

        Assert.CatchAsync<OperationCanceledException>(() => reading);
        Assert.That((reads, Start().Received), Is.EqualTo((2, 20_000)));
    }

    private Download Start() => new(_folder.FullName, Name, _clock);

    private static Task ReadAsync(Download file, byte[] rest) =>
        file.ReadAsync(new MemoryStream(rest), Bytes.Length, () => { }, default);
}
