using FedActors.Infrastructure.Transport;

namespace FedActors.Infrastructure.Tests.Transport;

public sealed class ConnectionLimitTests
{
    // Each letter is a connection of that peer. The result names the connections that were ended, from 0.
    [TestCase("aab", ExpectedResult = new int[0])]
    [TestCase("baaaa", ExpectedResult = new[] { 1 })]
    [TestCase("baaacd", ExpectedResult = new[] { 1, 2 })]
    [TestCase("abcdefg", ExpectedResult = new[] { 0, 1, 2 })]
    public int[] The_peer_with_the_most_connections_loses_its_oldest_one(string peers)
    {
        var (limit, ended) = (new ConnectionLimit<char>(each: 3, inAll: 4), new List<int>());
        foreach (var (number, peer) in peers.Index())
            limit.Enter(peer, () => ended.Add(number));
        return [.. ended];
    }

    [Test]
    public void A_connection_that_ends_twice_frees_one_place()
    {
        var (limit, ended) = (new ConnectionLimit<char>(each: 1, inAll: 1), "");
        var first = limit.Enter('a', () => ended += "a");
        first.Dispose();
        first.Dispose();

        limit.Enter('b', () => ended += "b");
        limit.Enter('c', () => ended += "c");

        Assert.That(ended, Is.EqualTo("b"));
    }
}
