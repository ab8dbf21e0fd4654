namespace FedActors.Datasets;

/// <summary>The folder that holds the snapshots of a hospital's studies.</summary>
/// <param name="Flush">Makes the name of a new file survive a power cut.</param>
public sealed record SnapshotFolder(string Path, Action<string> Flush);
