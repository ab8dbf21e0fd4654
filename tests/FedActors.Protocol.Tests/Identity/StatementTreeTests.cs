using System.Collections.Immutable;
using CsCheck;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Tests.Identity;

public class StatementTreeTests
{
    [Test]
    public void Every_statement_leads_to_the_root_that_is_signed_and_no_other_does() =>
        Gen.Int[1, 70].Sample(count =>
        {
            var statements = Statements(count);
            var root = StatementTree.Root(statements, out var beside);
            var other = Digest.Of("never signed"u8);
            for (var i = 0; i < count; i++)
            {
                Assert.That(StatementTree.Root(statements[i], beside[i]), Is.EqualTo(root));
                Assert.That(StatementTree.Root(other, beside[i]), Is.Not.EqualTo(root));
                Assert.That(beside[i], Has.Length.LessThanOrEqualTo((int)Math.Ceiling(Math.Log2(count))));
            }
        });

    [Test]
    public void A_statement_alone_is_its_own_root()
    {
        var statements = Statements(1);
        Assert.That(StatementTree.Root(statements, out var beside), Is.EqualTo(statements[0]));
        Assert.That(beside[0], Is.Empty);
    }

    private static ImmutableArray<Digest> Statements(int count) =>
        [.. Enumerable.Range(0, count).Select(i => Digest.Of(BitConverter.GetBytes(i)))];
}
