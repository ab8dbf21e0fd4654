using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Core.Faults;
using FedActors.Core.Privacy;

namespace FedActors.Actors.Operations.Palette;

/// <summary>The part of <c>privacy status</c> that a hospital needs after a restore.</summary>
internal static class LedgerHeads
{
    public static OperatorReply AddTo(OperatorReply reply, ImmutableArray<SignedLedgerHead> heads)
    {
        reply.Document["ledgers"] = new JsonArray([.. heads.Select(Describe)]);
        if (heads.IsEmpty)
            return reply with { Text = $"{reply.Text}\nThe hub knows no head of a hospital's ledger." };
        var rows = heads.Select(string[] (head) => [$"{head.Hospital}", PeerText.Safe(head.Scope), $"{head.Head}"]);
        var table = TextTable.Of(["HOSPITAL", "SCOPE", "NEWEST HEAD OF ITS LEDGER"], rows);
        return reply with { Text = $"{reply.Text}\n\n{table}" };
    }

    private static JsonObject Describe(SignedLedgerHead head) =>
        new() { ["hospital"] = $"{head.Hospital}", ["scope"] = head.Scope, ["head"] = $"{head.Head}" };
}
