using FedActors.Data.Processes;
using FedActors.Data.Programs;

namespace FedActors.Data.Tests.Programs;

public sealed class GpuLockTests
{
    [Test]
    [CancelAfter(30_000)]
    public async Task A_card_has_one_user_at_a_time(CancellationToken stop)
    {
        using var disk = new PatientFiles();
        var pool = new GpuPool([0, 1, 2], disk.Folder);
        var first = await GpuLock.TakeAsync(2, pool, stop);
        using var second = await GpuLock.TakeAsync(1, pool, stop);
        Assert.That((first.Visible, second.Visible), Is.EqualTo(("0,1", "2")));
        var third = GpuLock.TakeAsync(1, pool, stop);
        Assert.That(third.IsCompleted, Is.False);
        first.Dispose();
        using var taken = await third;
        Assert.That(taken.Visible, Is.EqualTo("0"));
    }

    [Test]
    [CancelAfter(30_000)]
    public async Task A_container_with_only_card_2_calls_it_0_and_locks_it_for_the_whole_machine(CancellationToken stop)
    {
        using var disk = new PatientFiles();
        foreach (var device in (string[])["nvidia2", "nvidiactl", "nvidia-uvm"])
            await File.WriteAllTextAsync(Path.Combine(disk.Folder, device), "", stop);
        var container = GpuPool.Find(devices: disk.Folder, locks: disk.Folder);

        using var inside = await GpuLock.TakeAsync(1, container, stop);
        using var outside = await GpuLock.TakeAsync(1, new GpuPool([2, 3], disk.Folder), stop);

        Assert.That(container.Cards, Is.EqualTo([2]));
        Assert.That((inside.Visible, outside.Visible), Is.EqualTo(("0", "1")));
    }

    [TestCase(0, 1, true)]
    [TestCase(1, 1, false)]
    [TestCase(0, 0, false)]
    public void A_machine_says_if_it_hides_its_cards_from_a_program(int wanted, int cards, bool isSaid)
    {
        var program = new TrainerProgram("chest", ["python3"], "node.conf") { Gpus = wanted };

        var note = program.DescribeHiddenGpus(new GpuPool([.. Enumerable.Range(2, cards)], Folder: ""));

        Assert.That(note, isSaid ? Does.Contain("gpus = 1") : Is.Null);
    }
}
