using System.Net;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// The proxy of an outgoing connection, with its credentials. The node file takes precedence over system settings.
/// </summary>
/// <exception cref="Protocol.Faults.FaultException">FA-7136: the proxy's password cannot be read.</exception>
public sealed class HubProxy(ProxyOptions options) : IWebProxy, ICredentials
{
    /// <summary>What to do if the proxy demands a login.</summary>
    public const string LoginAdvice =
        "A hospital sets node.hospital.proxy.user and password-file, and a person puts the login in HTTPS_PROXY. If "
        + "the proxy accepts only Basic, which sends the password unencrypted, also set "
        + $"node.hospital.proxy.allow-unencrypted-password = true or {ProxyOptions.UnencryptedVariable}=true.";

    // These methods answer a challenge. Basic and SOCKS send the password itself.
    private static readonly string[] ChallengeMethods = ["Negotiate", "Kerberos", "NTLM", "Digest"];

    private readonly NetworkCredential? _login = options.User.Length == 0 ? null : ReadLogin(options);

    private volatile bool _isBasicOnly, _hasTriedNonBasic;

    /// <summary>The setting that names the proxy.</summary>
    public string Setting => options.Address is null ? "the variable HTTPS_PROXY" : "node.hospital.proxy.address";

    public ICredentials? Credentials { get => this; set => throw new NotSupportedException(); }

    private bool AllowsUnencryptedPassword => options.AllowsUnencryptedPassword
        || Environment.GetEnvironmentVariable(ProxyOptions.UnencryptedVariable) == "true";

    public Uri? GetProxy(Uri destination)
    {
        if (options.IsNone)
            return null;
        if (options.Address is { } configuredAddress)
            return configuredAddress;
        // .NET ignores the common wildcard NO_PROXY=*.
        var noProxy = Environment.GetEnvironmentVariable("no_proxy") ?? Environment.GetEnvironmentVariable("NO_PROXY");
        if (noProxy == "*" || HttpClient.DefaultProxy.IsBypassed(destination))
            return null;
        return HttpClient.DefaultProxy.GetProxy(destination);
    }

    public bool IsBypassed(Uri host) => GetProxy(host) is null;

    public NetworkCredential? GetCredential(Uri uri, string authType)
    {
        var hidesPassword = uri.Scheme == Uri.UriSchemeHttps
            || ChallengeMethods.Contains(authType, StringComparer.OrdinalIgnoreCase);
        if (!hidesPassword && !AllowsUnencryptedPassword)
            return null;
        var isBasic = authType.Equals("Basic", StringComparison.OrdinalIgnoreCase);
        if (_isBasicOnly && !isBasic)
            return null;
        var login = _login;
        if (options.Address is null)
            login ??= HttpClient.DefaultProxy.Credentials?.GetCredential(uri, authType);
        _hasTriedNonBasic |= login is not null && !isBasic;
        return login;
    }

    /// <summary>Call this after a refused login. .NET tries only the strongest kind of login that the proxy offers,
    /// even if this machine cannot do NTLM or Kerberos.</summary>
    /// <param name="isRepeated">Whether the refused request was already the second try.</param>
    /// <returns>Whether to try again at once, with Basic.</returns>
    public bool TryFallBackToBasic(bool isRepeated)
    {
        var useBasic = !isRepeated && _hasTriedNonBasic && AllowsUnencryptedPassword;
        _isBasicOnly = useBasic;
        return useBasic;
    }

    private static NetworkCredential ReadLogin(ProxyOptions options) =>
        new(options.User, options.PasswordFile.Length == 0 ? "" : PrivateFile.ReadPassword(options.PasswordFile));
}
