using FedActors.Infrastructure.Faults;

namespace FedActors.Infrastructure.Hocon;

/// <summary>Parses another service's URL, and requires TLS unless the service is on this machine.</summary>
public static class SecureUrl
{
    /// <summary>
    /// Null if the text is empty or refused. A fault never repeats the text, which may hold a secret.
    /// </summary>
    public static Uri? Read(HoconReader reader, string key, string text)
    {
        if (text.Length == 0)
            return null;
        if (Uri.TryCreate(text, UriKind.Absolute, out var address)
            && address is { Scheme: "https" } or { Scheme: "http", IsLoopback: true })
            return address;
        reader.Report(InfrastructureFaults.AddressMalformed, "This is not an https address.", key,
            "Write https://HOST/PATH in quotes. Only a service on this machine may use http.");
        return null;
    }
}
