namespace FedActors.Infrastructure.Hocon;

/// <summary>Keys and values that earlier versions accepted, with advice on what to use instead.</summary>
internal static class RemovedSettings
{
    private const string NoiseForPrograms =
        "Remove it. For noise, train a PyTorch network. See docs/research/pytorch.md.";

    private const string Networks = "Train a PyTorch network: set kind = torch. See docs/research/pytorch.md.";

    private const string Scripts =
        "A script is now sent with its job: model { kind = script, run = train.py }. See docs/research/scripts.md.";

    private const string AlwaysSecure = "Remove it: sums are always secure.";

    private const string SecureSums = $"{AlwaysSecure} A large simulation skips masking automatically.";

    private const string RobustRules =
        "Nothing replaces it: a robust rule must read single updates, and sums are always "
        + "secure. See docs/research/training.md.";

    private const string OwnState =
        "Use fedavg or fedprox. A program can keep layers of its own in task.folder. See docs/research/scripts.md.";

    private const string AccessLevels =
        "Remove it, and write maximum-access = private, planned or trusted. hocon/policy.conf explains these levels.";

    // A key with its whole path, or "key = value".
    private static readonly Dictionary<string, string> Successors = new(StringComparer.Ordinal)
    {
        ["job.cohort"] = "Rename the section to participation. Its key patience is now called timeout.",
        ["job.data.trainer"] = Scripts,
        ["job.model.kind = cnn"] = Networks,
        ["job.model.kind = external"] = Scripts,
        ["job.model.kind = resnet-18"] = Networks,
        ["job.model.sha256"] = Scripts,
        ["job.model.trainer"] = Scripts,
        ["job.participation.patience"] = "Rename it to timeout.",
        ["job.privacy.declared"] = NoiseForPrograms,
        ["job.privacy.group-time"] = NoiseForPrograms,
        ["job.privacy.groups"] = NoiseForPrograms,
        ["job.secure-aggregation.enabled"] = SecureSums,
        ["job.training.algorithm = geometric-median"] = RobustRules,
        ["job.training.algorithm = krum"] = RobustRules,
        ["job.training.algorithm = median"] = RobustRules,
        ["job.training.algorithm = multi-krum"] = RobustRules,
        ["job.training.algorithm = norm-bound"] = RobustRules,
        ["job.training.algorithm = scaffold"] = OwnState,
        ["job.training.algorithm = trimmed-mean"] = RobustRules,
        ["job.training.faulty"] = RobustRules,
        ["job.training.local-layers"] = OwnState,
        ["job.training.norm-bound"] = RobustRules,
        ["job.training.selected"] = RobustRules,
        ["node.hospital.secure-sums-only"] = AlwaysSecure,
        ["node.hospital.trainers"] = "Scripts are now sent with their jobs. Declare node.hospital.environments.",
        ["node.hospital.training-without-noise"] = AccessLevels,
        ["node.hospital.without-noise"] = AccessLevels,
        ["policy.declared-noise"] = "Remove it. The node never relies on noise that a program adds.",
        ["policy.minimum-cohort"] = "Rename it to minimum-hospitals.",
        ["policy.privacy-required"] = AccessLevels,
        ["policy.secure-aggregation-required"] = AlwaysSecure,
        ["policy.training-without-noise"] = AccessLevels,
        ["policy.without-noise"] = AccessLevels,
    };

    /// <summary>The advice for a removed key; null if the key never existed.</summary>
    public static string? FindSuccessor(string path) => Successors.GetValueOrDefault(path);

    /// <summary>The advice for a removed value of a key; null if the value never existed.</summary>
    public static string? FindSuccessor(string path, string value) => FindSuccessor($"{path} = {value}");
}
