using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using static FedActors.Hub.SecureAggregators.AggregationProtocol;

namespace FedActors.Hub.SecureAggregators;

/// <summary>
/// The arithmetic of secure aggregation at the hub. It adds the hospitals' masked updates as they arrive. In an attempt
/// with dropout recovery, it then removes the masks, which it reconstructs from secret shares. The sum stays encrypted
/// under a key that only the hospitals have, so the aggregator can read neither an update nor the sum. Messages:
/// <see cref="AggregationProtocol"/>.
/// </summary>
internal sealed class AggregatorMachine : StateMachine
{
    // One sum for each group of hospitals with the same view of the round. Usually there is one group.
    private readonly Dictionary<int, VectorSum> _sums = [];

    protected override void React(object input, Peer sender)
    {
        switch (input)
        {
            case AddVector add:
                Add(add.Group, add.Vector);
                break;
            case SumRequested wanted:
                Answer(wanted.Id, _sums[wanted.Group]);
                _sums.Clear();
                break;
            case UnmaskRequested wanted:
                Unmask(wanted);
                break;
        }
    }

    private static VectorSum CreateSum(SealedVector first) => new(first.WordBits, (int)first.Words.Length);

    private void Add(int group, SealedVector vector)
    {
        // The aggregator is the last reader of an upload's temporary file.
        using var spool = (vector.Words as Payload.Spooled)?.Spool;
        if (!_sums.TryGetValue(group, out var sum))
        {
            sum = CreateSum(vector);
            _sums[group] = sum;
        }
        sum.Add(vector);
    }

    // The supervisor's sum stays as it is, for another try with more shares.
    private void Unmask(UnmaskRequested wanted)
    {
        var sum = CreateSum(wanted.Sum);
        sum.Add(wanted.Sum);
        try
        {
            sum.Remove(wanted.Masks);
            Answer(wanted.Id, sum);
        }
        catch (FaultException e)
        {
            Effects.Send(Peer.Parent, new SumRefused(wanted.Id, e.Faults[0].Number, e.Faults[0].What));
        }
    }

    private void Answer(RoundId id, VectorSum sum)
    {
        var vector = sum.ToVector();
        if (vector.Words.IsLarge)
            vector = vector with { Words = vector.Words.WithHash() };
        Effects.Send(Peer.Parent, new Added(id, vector));
        Effects.Info("Summed the masked updates for {RoundId}. The sum remains sealed", id);
    }
}
