using System.Text;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Storage;
using FedActors.Runtime.Transport;

namespace FedActors.Structure.Tests;

/// <summary>A golden file is easy to regenerate. But nodes of a release depend on its old content.</summary>
public sealed class FrozenFormatTests
{
    [TestCase("Runtime.Tests/Transport/wire", ProtocolVersion.Current, "9: 18e99bdab4b56830")]
    [TestCase("Hub.Tests/Cluster/cluster", ProtocolVersion.Current, "9: 7ef534074645158f")]
    [TestCase("Node.Tests/Formats/journal", JournalFormat.Version, "9: 468856b72702344e")]
    public void A_format_is_that_of_the_release(string golden, int version, string released)
    {
        var text = File.ReadAllText(Path.Combine(Checkout.Root, "tests", $"FedActors.{golden}.golden.txt"));
        var hash = Digest.Of(Encoding.UTF8.GetBytes(text.ReplaceLineEndings("\n")));

        Assert.That($"{version}: {hash}", Does.StartWith(released), "The format is frozen. Read docs/formats.md.");
    }
}
