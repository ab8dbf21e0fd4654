using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.SecureSum;
using static FedActors.Hub.Adding.AggregationProtocol;

namespace FedActors.Hub.Adding;

/// <summary>Adds the vectors of one attempt, and recovers from dropouts with secret shares. It keeps one sum in memory.
/// Large vectors of a guarded attempt come from their files. Those of a direct attempt were added as they arrived.
/// Every vector and every sum that it sees is sealed. Messages: <see cref="AggregationProtocol"/>.</summary>
public sealed class AggregatorMachine : StateMachine
{
    private readonly Dictionary<int, VectorSum> _sums = [];

    protected override void React(object input, Peer sender)
    {
        switch (input)
        {
            case AddVector add:
                Add(add.Group, add.Vector);
                break;
            case SumWanted wanted:
                Answer(wanted.Id, _sums[wanted.Group]);
                _sums.Clear();
                break;
            case UnmaskWanted wanted:
                Unmask(wanted);
                break;
        }
    }

    private static VectorSum CreateSum(SealedVector first) => new(first.WordBits, (int)first.Words.Length);

    private void Add(int group, SealedVector vector)
    {
        using var spool = (vector.Words as Payload.Spooled)?.Spool;
        if (!_sums.TryGetValue(group, out var sum))
            _sums[group] = sum = CreateSum(vector);
        sum.Add(vector);
    }

    // The supervisor's sum stays as it is, for another try with more shares.
    private void Unmask(UnmaskWanted wanted)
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
            vector = vector with { Words = vector.Words.Name() };
        Effects.Send(Peer.Parent, new Added(id, vector));
        Effects.Info("The masked updates of {RoundId} are added. Their sum stays sealed", id);
    }
}
