namespace FedActors.Data.Processes;

/// <summary>The GPUs that programs may use.</summary>
/// <param name="Folder">The folder of their locks.</param>
internal sealed record GpuPool(int Cards, string Folder)
{
    public static GpuPool FindOnThisMachine() => new(GpuLock.CardsHere(), Path.GetTempPath());
}
