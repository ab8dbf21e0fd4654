namespace FedActors.Protocol.Machines;

/// <summary>The name prefixes of the four main actors, as they appear in actor paths.</summary>
public static class ActorNames
{
    public const string Coordinator = "coordinator";
    public const string RoundSupervisor = "round-supervisor";
    public const string SecureAggregator = "secure-aggregator";
    public const string HospitalAgent = "hospital-agent";

    /// <summary>The class of the innermost main actor in a path; null if the path has none.</summary>
    public static string? FindInPath(string path)
    {
        if (Has(SecureAggregator))
            return nameof(SecureAggregator);
        if (Has(RoundSupervisor))
            return nameof(RoundSupervisor);
        if (Has(Coordinator))
            return nameof(Coordinator);
        return Has(HospitalAgent) ? nameof(HospitalAgent) : null;

        bool Has(string name) => path.Contains($"/{name}", StringComparison.Ordinal);
    }
}
