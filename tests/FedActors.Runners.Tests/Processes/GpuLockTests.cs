using FedActors.Runners.Processes;

namespace FedActors.Runners.Tests.Processes;

public sealed class GpuLockTests
{
    [Test]
    [CancelAfter(30_000)]
    public async Task A_card_has_one_user_at_a_time(CancellationToken cancellationToken)
    {
        using var disk = new PatientFiles();
        var pool = new GpuPool([0, 1, 2], disk.Folder);
        var first = await GpuLock.TakeAsync(2, pool, cancellationToken);
        using var second = await GpuLock.TakeAsync(1, pool, cancellationToken);
        Assert.That((first.Visible, second.Visible), Is.EqualTo(("0,1", "2")));
        var third = GpuLock.TakeAsync(1, pool, cancellationToken);
        Assert.That(third.IsCompleted, Is.False);
        first.Dispose();
        using var taken = await third;
        Assert.That(taken.Visible, Is.EqualTo("0"));
    }

    [Test]
    [CancelAfter(30_000)]
    public async Task A_container_with_only_card_2_calls_it_0_and_locks_it_for_the_whole_machine(
        CancellationToken cancellationToken)
    {
        using var disk = new PatientFiles();
        foreach (var device in (string[])["nvidia2", "nvidiactl", "nvidia-uvm"])
            await File.WriteAllTextAsync(Path.Combine(disk.Folder, device), "", cancellationToken);
        var container = GpuPool.Find(devices: disk.Folder, locks: disk.Folder);

        using var inside = await GpuLock.TakeAsync(1, container, cancellationToken);
        using var outside = await GpuLock.TakeAsync(1, new GpuPool([2, 3], disk.Folder), cancellationToken);

        Assert.That(container.Cards, Is.EqualTo([2]));
        Assert.That((inside.Visible, outside.Visible), Is.EqualTo(("0", "1")));
    }
}
