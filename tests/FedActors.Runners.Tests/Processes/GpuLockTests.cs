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
        var first = await GpuLock.TakeAsync(Need(2), pool, cancellationToken);
        using var second = await GpuLock.TakeAsync(Need(1), pool, cancellationToken);
        Assert.That((first.Visible, second.Visible), Is.EqualTo(("0,1", "2")));
        var third = GpuLock.TakeAsync(Need(1), pool, cancellationToken);
        Assert.That(third.IsCompleted, Is.False);
        first.Dispose();
        using var taken = await third;
        Assert.That(taken.Visible, Is.EqualTo("0"));
    }

    [TestCase("2", "2")]
    [TestCase("3, 1", "1")]
    [TestCase("GPU-8932f937", "GPU-8932f937")]
    [TestCase("", null)]
    [TestCase("-1", null)]
    [TestCase("7", null)]
    public void A_program_takes_only_a_card_that_its_user_was_given(string assigned, string? expected)
    {
        using var disk = new PatientFiles();

        using var taken = GpuLock.TryTake(Need(1), new GpuPool([0, 1, 2, 3], disk.Folder) { Assigned = assigned });

        Assert.That(taken?.Visible, Is.EqualTo(expected));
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

        using var inside = await GpuLock.TakeAsync(Need(1), container, cancellationToken);
        using var outside = await GpuLock.TakeAsync(Need(1), new GpuPool([2, 3], disk.Folder), cancellationToken);

        Assert.That(container.Cards, Is.EqualTo([2]));
        Assert.That((inside.Visible, outside.Visible), Is.EqualTo(("0", "1")));
    }

    [Test]
    [CancelAfter(30_000)]
    public async Task A_program_that_gives_up_its_card_gets_it_back_only_after_the_waiting_one(
        CancellationToken cancellationToken)
    {
        using var disk = new PatientFiles();
        var pool = new GpuPool([0], disk.Folder);
        var first = await GpuLock.TakeAsync(Need(1), pool, cancellationToken);
        Assert.That(GpuLock.IsWanted(pool), Is.False);
        var waiting = GpuLock.TakeAsync(Need(1), pool, cancellationToken);
        Assert.That(GpuLock.IsWanted(pool));

        first.Dispose();
        var again = GpuLock.TakeAsync(Need(1), pool, cancellationToken);

        using (await waiting)
            Assert.That(again.IsCompleted, Is.False);
        using var last = await again;
        Assert.That(GpuLock.IsWanted(pool), Is.False);
    }

    [Test]
    [CancelAfter(30_000)]
    public async Task Simulations_share_a_card_and_a_node_waits_for_it_until_it_gives_up(
        CancellationToken cancellationToken)
    {
        using var disk = new PatientFiles();
        var pool = new GpuPool([0], disk.Folder);
        var simulated = PythonEnvironment.FindLocal() with { Gpus = 1 };
        using var first = await GpuLock.TakeAsync(simulated, pool, cancellationToken);
        using var second = await GpuLock.TakeAsync(simulated, pool, cancellationToken);
        using var round = new CancellationTokenSource();
        var node = GpuLock.TakeAsync(Need(1), pool, round.Token);
        Assert.That(GpuLock.IsWanted(pool));

        await round.CancelAsync();

        await Assert.ThatAsync(() => node, Throws.InstanceOf<OperationCanceledException>());
        Assert.That(GpuLock.IsWanted(pool), Is.False);
    }

    internal static PythonEnvironment Need(int gpus) => new("default", "python3", "node.conf") { Gpus = gpus };
}
