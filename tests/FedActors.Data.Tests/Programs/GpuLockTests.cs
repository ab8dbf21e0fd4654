using FedActors.Data.Processes;

namespace FedActors.Data.Tests.Programs;

public sealed class GpuLockTests
{
    [Test]
    [CancelAfter(30_000)]
    public async Task A_card_has_one_user_at_a_time(CancellationToken stop)
    {
        using var disk = new PatientFiles();
        var first = await GpuLock.TakeAsync(2, cards: 3, disk.Folder, stop);
        using var second = await GpuLock.TakeAsync(1, cards: 3, disk.Folder, stop);
        Assert.That((first.Visible, second.Visible), Is.EqualTo(("0,1", "2")));
        var third = GpuLock.TakeAsync(1, cards: 3, disk.Folder, stop);
        Assert.That(third.IsCompleted, Is.False);
        first.Dispose();
        using var taken = await third;
        Assert.That(taken.Visible, Is.EqualTo("0"));
    }
}
