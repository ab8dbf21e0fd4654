using FedActors.Learning.Models;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Patients;

namespace FedActors.Learning.FedAvg;

/// <summary>
/// An endless sequence of batches of one hospital. Each pass over the patients uses a new permutation. The last batch
/// of a pass has the remaining patients. If one batch holds all patients, it is the table in its own order.
/// </summary>
internal ref struct BatchOrder
{
    private readonly PatientTable _patients;
    private readonly Span<int> _order;
    private readonly int _size;
    private readonly SplitMix64? _shuffle;
    private readonly Action? _onNext;
    private int _taken;

    /// <param name="size">Patients in a batch; null means all.</param>
    /// <param name="seed">Seeds the permutations.</param>
    /// <param name="order">Scratch memory for one number per row. Not used if a batch holds all patients.</param>
    /// <param name="onNext">Called before each batch. It may report progress, or throw to end the training.</param>
    public BatchOrder(PatientTable patients, int? size, ulong seed, Span<int> order, Action? onNext = null)
    {
        _onNext = onNext;
        (_patients, _size, _taken) = (patients, Math.Min(size ?? patients.Rows, patients.Rows), patients.Rows);
        _order = order;
        if (_size < patients.Rows)
            _shuffle = new SplitMix64(seed);
    }

    /// <summary>Whether every batch is the whole table.</summary>
    public readonly bool IsFull => _shuffle is null;

    /// <summary>The next batch. It is valid until the next call.</summary>
    public PatientBatch Next()
    {
        _onNext?.Invoke();
        if (_shuffle is null)
            return PatientBatch.All(_patients);
        if (_taken == _patients.Rows)
        {
            _shuffle.Permute(_order);
            _taken = 0;
        }
        var rows = _order.Slice(_taken, Math.Min(_size, _patients.Rows - _taken));
        _taken += rows.Length;
        return PatientBatch.FromRows(_patients, rows);
    }
}
