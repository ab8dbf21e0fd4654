using FedActors.Infrastructure.Transport;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Infrastructure.Tests.Transport;

public sealed class TransferProgressTests
{
    [Test]
    public void A_large_transfer_is_reported_at_its_start_every_five_seconds_and_at_its_end()
    {
        var lines = Transfer(stepBytes: 10_000_000);

        Assert.That(lines, Is.EqualTo(["Sending: 10 of 50 MB", "Sending: 40 of 50 MB", "Sending: 50 of 50 MB"]));
    }

    [Test]
    public void A_small_transfer_is_not_reported() => Assert.That(Transfer(stepBytes: 1_000_000), Is.Empty);

    // Five steps, one every two seconds.
    private static List<string> Transfer(long stepBytes)
    {
        var lines = new List<string>();
        var clock = new FakeTimeProvider();
        var progress = new TransferProgress("Sending", lines.Add, clock);
        for (var step = 1; step <= 5; step++)
        {
            progress.Report(step * stepBytes, 5 * stepBytes);
            clock.Advance(TimeSpan.FromSeconds(2));
        }
        return lines;
    }
}
