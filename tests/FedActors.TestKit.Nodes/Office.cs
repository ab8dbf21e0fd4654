using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Identity;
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
        Enrol(Role.Researcher, LocalFederation.Researcher);
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("fedactors-").FullName;

    public int Port { get; }

    /// <summary>Enrols sites and starts their processes, as in a rehearsal.</summary>
    public LocalFederation Local { get; }

    public CertificateAuthority Federation => Local.Office;

    public string PathOf(params string[] parts) => Path.Combine([Folder, .. parts]);

    /// <summary>The identity folder of <c>researcher-1</c>, who is always a member.</summary>
    public string Researcher => IdentityOf(LocalFederation.Researcher);

    public string IdentityOf(string member) => Local.IdentityOf(member);

    public string KeyOf(string member) => new IdentityFolder(IdentityOf(member)).KeyFile;

    /// <summary>Reads a member's key and its members file as they are now.</summary>
    public MemberIdentity Open(string member) => MemberIdentity.Open(IdentityOf(member));

    /// <summary>Enrols a person or a further hospital, and returns its identity folder. A running hub knows the new
    /// member within a second.</summary>
    public string Enrol(Role role, string name) => Local.Enrol(role, name);

    /// <summary>Revokes a member, and gives only the hub the new members file.</summary>
    public void Revoke(string member)
    {
        Federation.Revoke(member);
        Local.Publish(LocalFederation.Hub);
    }

    /// <summary>Admits a new key of a member, which revokes its old key. Nobody has the new members file yet.</summary>
    /// <param name="site">The site whose identity folder gets the key. An old key there is renamed to *.old.</param>
    public void ReplaceKey(string member, string site)
    {
        if (File.Exists(KeyOf(site)))
            File.Move(KeyOf(site), KeyOf(site) + ".old", overwrite: true);
        var role = Federation.State.List.Find(member)!.Role;
        var invitation = InvitationFile.Read(Federation.Invite(member, role, Folder, TimeSpan.FromDays(1)));
        var request = new IdentityFolder(IdentityOf(site)).Join(invitation, TimeProvider.System.GetUtcNow());
        Federation.Admit([request]);
    }

    /// <summary>Writes the site's node file.</summary>
    /// <param name="section">The file's settings other than the role.</param>
    public string NodeFile(string site, string section) => Local.WriteNodeFile(site, section);

    /// <summary>
    /// Whether the node accepts a TLS connection from this site. The node closes the connection of a site that it
    /// refuses.
    /// </summary>
    public async Task<bool> IsLetInAsync(HostPort node, string site)
    {
        using var identity = Open(site);
        // The platform needs the certificate and its key in one PKCS #12 bundle.
        using var certificate = X509CertificateLoader.LoadPkcs12(
            identity.Certificate.CopyWithPrivateKey(identity.TlsKey).Export(X509ContentType.Pkcs12), null);
        using var client = new TcpClient(node.Host, node.Port);
        await using var stream = new SslStream(client.GetStream(), false, (_, shown, _, _) =>
            Certificates.GetPublicKey((X509Certificate2)shown!).Equals(identity.Roster.Coordinator));
        try
        {
            await stream.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions { TargetHost = site, ClientCertificates = [certificate] });
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(2));
            return await stream.ReadAsync(new byte[1], timeout.Token) > 0;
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
