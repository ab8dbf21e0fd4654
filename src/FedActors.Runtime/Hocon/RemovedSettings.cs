namespace FedActors.Runtime.Hocon;

/// <summary>The keys and values that earlier versions accepted, and what a person should do instead.</summary>
internal static class RemovedSettings
{
    private const string NoiseForPrograms =
        "Remove it. A Python program can have noise only with mode = hospital. See docs/trainers.md.";

    private const string Networks =
        "Train the network with a Python program: set kind = external. See docs/trainers.md and samples/skin-lesions.";

    // A key with its whole path, or "key = value".
    private static readonly Dictionary<string, string> Successors = new(StringComparer.Ordinal)
    {
        ["job.model.kind = cnn"] = Networks,
        ["job.model.kind = resnet-18"] = Networks,
        ["job.privacy.declared"] = NoiseForPrograms,
        ["job.privacy.group-time"] = NoiseForPrograms,
        ["job.privacy.groups"] = NoiseForPrograms,
        ["policy.declared-noise"] = "Remove it. The node never relies on noise that a program adds.",
    };

    /// <summary>The advice for a removed key; null if the key never existed.</summary>
    public static string? FindSuccessor(string path) => Successors.GetValueOrDefault(path);

    /// <summary>The advice for a removed value of a key; null if the value never existed.</summary>
    public static string? FindSuccessor(string path, string value) => FindSuccessor($"{path} = {value}");
}
