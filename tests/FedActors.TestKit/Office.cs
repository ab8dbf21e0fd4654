using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using FedActors.Actors.Configuration;
using FedActors.Actors.Provisioning;
using FedActors.Actors.Storage;
using FedActors.Simulation.Rehearsals;

namespace FedActors.TestKit;

/// <summary>
/// A federation's certificate authority and site folders, in a folder that is deleted after the test.
/// </summary>
public sealed class Office : IDisposable
{
    public Office(params string[] hospitals) : this(TimeProvider.System, hospitals) { }

    public Office(TimeProvider clock, params string[] hospitals)
    {
        Port = FreePorts.Reserve();
        Local = new LocalFederation("demo", PathOf("office"), Folder, Port, clock);
        Local.Enrol([LocalFederation.Hub, .. hospitals]);
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("fedactors-").FullName;

    public int Port { get; }

    /// <summary>Enrols sites and starts their processes, as in a rehearsal.</summary>
    public LocalFederation Local { get; }

    public CertificateAuthority Federation => Local.Office;

    public string PathOf(params string[] parts) => Path.Combine([Folder, .. parts]);

    public string KitOf(string site) => PathOf(site, "kit");

    public string KeyOf(string site) => PathOf(site, site + ".key");

    /// <summary>Writes the site's node file.</summary>
    /// <param name="section">The file's settings other than role and identity.</param>
    public string NodeFile(string site, string section) => Local.WriteNodeFile(site, section);

    /// <summary>
    /// Whether the node accepts a TLS connection from this site. The node closes the connection of a site that it
    /// refuses.
    /// </summary>
    public async Task<bool> IsLetInAsync(HostPort node, string site)
    {
        var kit = Kit.Open(KitOf(site));
        using var key = PrivateFile.Read(KeyOf(site));
        // The platform needs the certificate and its key in one PKCS #12 bundle.
        using var certificate = X509CertificateLoader.LoadPkcs12(
            kit.Certificate.CopyWithPrivateKey(key).Export(X509ContentType.Pkcs12), null);
        using var client = new TcpClient(node.Host, node.Port);
        await using var stream = new SslStream(client.GetStream(), false, (_, shown, _, _) =>
            kit.FaultOf((X509Certificate2)shown!, isHub: true, TimeProvider.System.GetUtcNow(), "") is null);
        try
        {
            await stream.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions { TargetHost = site, ClientCertificates = [certificate] });
            using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(2));
            return await stream.ReadAsync(new byte[1], patience.Token) > 0;
        }
        catch (OperationCanceledException)
        {
            return true;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            return false;
        }
    }

    public void Dispose() => Directory.Delete(Folder, recursive: true);
}
