using System.Collections.Immutable;
using System.Globalization;

namespace FedActors.Runners.Processes;

/// <summary>The GPUs that programs may use.</summary>
/// <param name="Cards">The numbers of their devices, sorted. A container may have only <c>/dev/nvidia2</c>.</param>
/// <param name="Folder">The folder of their locks.</param>
internal sealed record GpuPool(ImmutableArray<int> Cards, string Folder)
{
    private const int MaxCards = 64;

    // A service with a private /tmp still shares this folder with the other programs of its machine.
    private const string SharedMemory = "/dev/shm";

    /// <summary>The <c>CUDA_VISIBLE_DEVICES</c> of this process; null if it may use every card.</summary>
    public string? Assigned { get; init; }

    public static GpuPool FindOnThisMachine() =>
        Find("/dev", Directory.Exists(SharedMemory) ? SharedMemory : Path.GetTempPath()) with
        {
            Assigned = Environment.GetEnvironmentVariable("CUDA_VISIBLE_DEVICES"),
        };

    /// <summary>The cards that this process may use: an index into <see cref="Cards"/>, and CUDA's name for it. A UUID
    /// does not show its card, so it takes the lock of its place in the list.</summary>
    public List<(int Card, string Name)> ListUsable()
    {
        var names = Assigned?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            ?? Cards.Select((_, card) => $"{card}");
        var cards = names.Select((name, place) =>
            (Card: int.TryParse(name, CultureInfo.InvariantCulture, out var index) ? index : place, Name: name));
        // CUDA also ignores everything after an invalid entry.
        return [.. cards.TakeWhile(one => one.Card >= 0 && one.Card < Cards.Length).OrderBy(one => one.Card)];
    }

    /// <summary>The NVIDIA cards that have a device in this folder.</summary>
    public static GpuPool Find(string devices, string locks) => new(
        [.. Enumerable.Range(0, MaxCards).Where(card => File.Exists(Path.Combine(devices, $"nvidia{card}")))], locks);

    /// <summary>The file that the user of a card locks.</summary>
    /// <param name="card">An index into <see cref="Cards"/>.</param>
    public string LocateLock(int card) => Path.Combine(Folder, $"fedactors-gpu{Cards[card]}.lock");

    /// <summary>The file that a program locks while it waits for a card.</summary>
    /// <inheritdoc cref="LocateLock"/>
    public string LocateClaim(int card) => Path.Combine(Folder, $"fedactors-gpu{Cards[card]}.claim");
}
