namespace FedActors.Datasets;

/// <summary>The folder that holds the snapshots of a hospital's studies.</summary>
public sealed record SnapshotFolder(string Path);
