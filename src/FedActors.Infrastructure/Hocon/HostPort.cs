using System.Globalization;
using FedActors.Infrastructure.Faults;

namespace FedActors.Infrastructure.Hocon;

/// <summary>A node's address: a DNS name or an IPv4 address, and a port.</summary>
public sealed record HostPort(string Host, int Port)
{
    // The longest name that DNS allows.
    private const int MaxHostLength = 253;

    /// <summary>
    /// Reads <c>host:port</c>. For any other text, reports a fault at <paramref name="key"/> and returns null.
    /// </summary>
    public static HostPort? Read(HoconReader reader, string key, string text)
    {
        if (TryParse(text) is { } address)
            return address;
        reader.Report(InfrastructureFaults.AddressMalformed, $"'{text}' is not a valid address.",
            key, "Write host:port, with a host name or an IPv4 address.");
        return null;
    }

    /// <summary>Reads <c>host:port</c>. Null for any other text.</summary>
    public static HostPort? TryParse(string text)
    {
        var index = text.LastIndexOf(':');
        if (index is > 0 and <= MaxHostLength
            && int.TryParse(text.AsSpan(index + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= 65535 && text[..index].All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-'))
            return new HostPort(text[..index], port);
        return null;
    }

    public override string ToString() => $"{Host}:{Port}";
}
