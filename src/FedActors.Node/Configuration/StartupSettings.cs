using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Configuration;

/// <summary>Remembers the node file that a node has started with. So <c>doctor</c> can tell which changes the running
/// node does not use yet.</summary>
internal static class StartupSettings
{
    private const string FileName = FolderLock.NodeSettingsFile;

    // A running hospital reads these again whenever it needs them.
    private static readonly string[] Followed = ["node.hospital.datasets", "node.hospital.opted-out"];

    public static void Remember(NodeOptions options)
    {
        try
        {
            PrivateFile.WriteAllText(Path.Combine(options.Data, FileName), File.ReadAllText(options.File));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full disk must not keep a node from starting. The doctor reports the disk.
        }
    }

    /// <summary>The keys whose new values count only after a restart, sorted.</summary>
    /// <exception cref="FaultException">One of the two files cannot be read.</exception>
    public static IEnumerable<string> ListUnusedChanges(NodeOptions options)
    {
        var started = NodeFile.ListSettings(Path.Combine(options.Data, FileName));
        var now = NodeFile.ListSettings(options.File);
        var changed = started.Except(now).Concat(now.Except(started)).Select(setting => setting.Key).Distinct();
        return changed.Where(key => !IsFollowed(key)).Order(StringComparer.Ordinal);
    }

    private static bool IsFollowed(string key) =>
        Followed.Any(followed => key.StartsWith(followed, StringComparison.Ordinal));
}
