using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hub.Adding;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Simulation.Federation;

/// <summary>Adds the vectors of hospitals that use no masks. The sums are the same integers as with masks.
/// Thread-safe.</summary>
internal sealed class UnmaskedSums : IUnmaskedSums
{
    private readonly Lock _gate = new();
    private readonly Dictionary<RoundId, Collected> _attempts = [];

    public void Add(RoundId attempt, HospitalId hospital, int wordBits, ReadOnlySpan<byte> vector)
    {
        lock (_gate)
        {
            if (!_attempts.TryGetValue(attempt, out var collected))
                _attempts[attempt] = collected = new Collected(new ModularSum(wordBits, vector.Length), []);
            collected.Sum.Add(vector);
            collected.Hospitals.Add(hospital);
        }
    }

    /// <summary>Stands in for the hub's <see cref="SecureSumMachine"/>.</summary>
    public StateMachine CreateAggregator() => new Aggregator(this);

    // Earlier attempts have failed, so their sums are dropped too.
    private Collected? Take(RoundId attempt)
    {
        lock (_gate)
        {
            var collected = _attempts.GetValueOrDefault(attempt);
            _attempts.Clear();
            return collected;
        }
    }

    private sealed record Collected(ModularSum Sum, List<HospitalId> Hospitals);

    private sealed class Aggregator(UnmaskedSums sums) : StateMachine
    {
        protected override void React(object input, Peer sender)
        {
            if (input is not SupervisionProtocol.BeginSession session)
                return;
            var collected = sums.Take(session.Id);
            var trained = session.Trained;
            var thresholds = session.Spec.Thresholds;
            if (trained.Length < thresholds.MinSurvivors)
                Refuse(session.Id, SumFaults.SecaggTooFew,
                    $"Only {trained.Length} hospitals have answered. The sum needs {thresholds.MinSurvivors}.");
            else if (collected is null || !collected.Hospitals.Order().SequenceEqual(trained))
                Refuse(session.Id, SumFaults.SecaggBadSum, "The sum holds other hospitals than those that answered.");
            else
                Open(session, collected.Sum);
        }

        private void Refuse(RoundId id, FaultNumber number, string reason) =>
            Effects.Send(Peer.Parent, new SupervisionProtocol.SumRefused(id, number, reason));

        // The hospitals read the next state from the hub's memory. So they confirm nothing themselves.
        private void Open(SupervisionProtocol.BeginSession session, ModularSum sum)
        {
            foreach (var hospital in session.Trained.Take(session.Spec.Thresholds.Corrupt + 1))
                Effects.Send(Peer.Parent, new RoundProtocol.SumApplied(session.Id, hospital));
            var opened = new SupervisionProtocol.SumOpened(
                session.Id, [.. sum.Words], Digest.Of(sum.Words), session.Trained);
            Effects.Send(Peer.Parent, opened);
        }
    }
}
