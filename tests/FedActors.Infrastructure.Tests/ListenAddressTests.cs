using System.Net;
using FedActors.Infrastructure.Transport;

namespace FedActors.Infrastructure.Tests;

public sealed class ListenAddressTests
{
    [TestCase("", "hub.example", "127.0.1.1", "0.0.0.0")]
    [TestCase("", "hub.example", "127.0.1.1 fd00::5 10.0.0.5", "10.0.0.5")]
    [TestCase("", "hub.example", "fd00::5", "fd00::5")]
    [TestCase("", "localhost", "::1 127.0.0.1", "127.0.0.1")]
    [TestCase("", "hub.localhost", "127.0.0.1", "127.0.0.1")]
    [TestCase("", "127.0.1.1", "", "127.0.1.1")]
    [TestCase("hub.example", "hub.example", "127.0.1.1", "127.0.1.1")]
    [TestCase("127.0.0.1", "hub.example", "10.0.0.5", "127.0.0.1")]
    public void Only_a_name_that_the_operator_did_not_choose_is_widened(
        string listen, string host, string resolved, string expected)
    {
        var chosen = ListenAddress.Choose(listen, host, _ => Array.ConvertAll(resolved.Split(' '), IPAddress.Parse));

        Assert.That($"{chosen}", Is.EqualTo(expected));
    }
}
