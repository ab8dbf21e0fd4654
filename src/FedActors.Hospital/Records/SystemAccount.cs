namespace FedActors.Hospital.Records;

/// <summary>The operating system account that is running this command.</summary>
public static class SystemAccount
{
    /// <summary>Officers run their commands as the node's user. So this adds the account that sudo names.</summary>
    public static string Describe() => Environment.GetEnvironmentVariable("SUDO_USER") is { Length: > 0 } caller
        ? $"{Environment.UserName} (sudo from {caller})"
        : Environment.UserName;
}
