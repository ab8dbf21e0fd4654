using System.Security.Authentication;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Tests.Configuration;

public sealed class TlsVersionTests
{
    [TestCase(true, "127.0.0.1", ExpectedResult = SslProtocols.Tls13)]
    [TestCase(true, "hub.example.org", ExpectedResult = SslProtocols.Tls13)]
    [TestCase(false, "127.0.0.1", ExpectedResult = SslProtocols.Tls12)]
    public SslProtocols Only_a_system_without_TLS_13_uses_TLS_12(bool hasTls13Server, string host) =>
        TlsVersion.Choose(hasTls13Server, [host]);

    [TestCase("0.0.0.0", "127.0.0.1")]
    [TestCase("127.0.0.1", "hub.example.org")]
    [TestCase("127.0.0.1", "localhost.example.org")]
    public void A_hub_that_other_machines_can_reach_never_uses_TLS_12(string listen, string published) => Assert.That(
        () => TlsVersion.Choose(hasTls13Server: false, [listen, published]),
        Throws.TypeOf<FaultException>().With.Message.Contain("FA-7104"));
}
