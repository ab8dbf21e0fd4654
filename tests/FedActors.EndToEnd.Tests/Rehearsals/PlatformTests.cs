using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using FedActors.Client.Connection;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.EndToEnd.Tests.Rehearsals;

/// <summary>A rehearsal on a stranger's machine, which may be a Mac, or busy.</summary>
public sealed class PlatformTests
{
    [Test]
    [Category("Slow")]
    public async Task Without_a_TLS_13_server_a_rehearsal_runs_over_TLS_12()
    {
        using var job = new MadeUpJob("analysis = describe");
        var options = new SimulationOptions(job.JobFile, null, job.Out, [], Fresh: true);
        var study = RehearsedStudy.Load(options, long.MaxValue, CancellationToken.None);
        var port = FreePorts.Reserve();
        var progress = new ProgressLog(TestContext.Out.WriteLine, TimeProvider.System);
        using var folder = RehearsalFolder.Open(job.Out);
        await using var rehearsal = new Rehearsal(study, job.Out, port, progress)
        {
            StartNode = HostedNode.StartWithoutTls13,
        };

        await rehearsal.RunAsync(CancellationToken.None);

        Assert.That(job.PathOf("out", "result.json"), Does.Exist);
        Assert.That(await NegotiateAsync(rehearsal.Federation, port), Is.EqualTo(SslProtocols.Tls12));
    }

    [TestCase("fedactors")]
    [TestCase("fedactors-node")]
    public void Each_program_has_the_switch_for_TLS_13_on_macOS(string program) => Assert.That(
        File.ReadAllText(Path.Combine(AppContext.BaseDirectory, $"{program}.runtimeconfig.json")),
        Does.Contain("\"System.Net.Security.UseNetworkFramework\": true"));

    [TestCase("2027-01-02 03:00:00.000 info #starting Any words", false)]
    [TestCase("2027-01-02 03:00:00.000 info The hub says: #starting The node is still starting", true)]
    [TestCase("2027-01-02 03:00:00.000 warning The hub does not answer", true)]
    public void A_start_may_take_an_hour_only_if_a_node_says_that_it_is_starting(string line, bool hasPassed)
    {
        var clock = new FakeTimeProvider();
        var deadline = new StartDeadline(clock);

        for (var minute = 0; minute < 60; minute++)
        {
            deadline.Observe(line);
            clock.Advance(TimeSpan.FromMinutes(1));
        }

        Assert.That(deadline.HasPassed, Is.EqualTo(hasPassed));
    }

    private static async Task<SslProtocols> NegotiateAsync(LocalFederation federation, int port)
    {
        using var identity = MemberIdentity.Open(federation.IdentityOf(LocalFederation.Researcher));
        using var connection = new TcpClient("127.0.0.1", port);
        await using var tls = new SslStream(connection.GetStream());
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = LocalFederation.Hub,
            ClientCertificateContext = new LocalCertificate(identity).Newest,
            RemoteCertificateValidationCallback = (_, shown, _, _) => shown?.Issuer == identity.Members.Root.Subject,
        });
        return tls.SslProtocol;
    }
}
