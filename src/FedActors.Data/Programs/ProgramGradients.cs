using FedActors.Core.Privacy;
using FedActors.Protocol.Faults;

namespace FedActors.Data.Programs;

/// <summary>Asks a program for the gradients of some patients, in their order.</summary>
internal delegate Task GradientTask(ReadOnlyMemory<int> patients, GradientReader read, CancellationToken stop);

/// <summary>A program's gradients for one sum. A task is slow to start, so each computes a batch of patients.</summary>
internal sealed class ProgramGradients(int count, GradientTask compute) : IPatientVectors
{
    private const int MostNumbersInBatch = 1 << 25;

    private readonly Queue<double[]> _computed = [];
    private ReadOnlyMemory<int> _waiting;

    public int Patients => count;

    public void Expect(ReadOnlyMemory<int> drawn)
    {
        _waiting = drawn;
        _computed.Clear();
    }

    public async ValueTask WriteAsync(int patient, Memory<double> vector, CancellationToken stop)
    {
        if (_computed.Count == 0)
            await ComputeBatchAsync(Math.Clamp(MostNumbersInBatch / vector.Length, 1, _waiting.Length), stop);
        _computed.Dequeue().CopyTo(vector);
    }

    // The program itself gives zeros for a patient who fails. So a failure here has hit the whole batch.
    private async Task ComputeBatchAsync(int size, CancellationToken stop)
    {
        try
        {
            await compute(_waiting[..size], gradient => _computed.Enqueue(gradient.ToArray()), stop);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            var cause = e is FaultException known ? known.Faults[0].Code : UnexpectedError.Locate(e);
            throw new IncidentException($"The training program has failed: {cause}");
        }
        // A task that was repeated after half of its result would give some patients twice.
        if (_computed.Count != size)
            throw new IncidentException("The training program has not given one gradient for each patient.");
        _waiting = _waiting[size..];
    }
}
