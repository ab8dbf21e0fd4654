using FedActors.Infrastructure.Faults;

namespace FedActors.Infrastructure.Hocon;

/// <summary>Settings for the proxy between a hospital and its hub.</summary>
/// <param name="Address">An http address; null for the proxy that the system names, if there is one.</param>
/// <param name="User">Empty if the proxy demands no login.</param>
/// <param name="PasswordFile">Empty if the user has no password.</param>
public sealed record ProxyOptions(Uri? Address, string User, string PasswordFile)
{
    /// <summary>Set to <c>true</c>, this variable has the effect of <see cref="AllowsUnencryptedPassword"/> in any
    /// program.</summary>
    public const string UnencryptedVariable = "FEDACTORS_PROXY_ALLOW_UNENCRYPTED_PASSWORD";

    /// <summary>The proxy that the system names, such as in HTTPS_PROXY.</summary>
    public static ProxyOptions OfSystem { get; } = new(null, "", "");

    /// <summary>Whether the hospital connects directly, even if the system names a proxy.</summary>
    public bool IsNone { get; init; }

    /// <summary>Whether the login may use a method that anyone on the network can read, such as Basic.</summary>
    public bool AllowsUnencryptedPassword { get; init; }

    /// <summary>Wraps the HTTP handler of each connection to the hub. A test puts a lying hub there.</summary>
    public Func<HttpMessageHandler, HttpMessageHandler>? Intercept { get; init; }

    public static ProxyOptions Read(HoconReader reader)
    {
        var text = reader.Text("address");
        var user = reader.Text("user", "");
        var file = reader.FilePath("password-file", "");
        var allowsUnencrypted = reader.Switch("allow-unencrypted-password");
        reader.ReportUnknownKeys();
        Uri? address = null;
        if (text is not ("system" or "none") && !reader.IsFaulty("address")
            && !(Uri.TryCreate(text, UriKind.Absolute, out address) && address is { Scheme: "http", UserInfo: "" }))
            reader.Report(InfrastructureFaults.AddressMalformed, "This is not a valid proxy address.", "address",
                "Write system, none, or an address such as http://proxy.example.org:3128. The login has its own keys.");
        return new ProxyOptions(address, user, file)
        {
            IsNone = text == "none",
            AllowsUnencryptedPassword = allowsUnencrypted,
        };
    }
}
