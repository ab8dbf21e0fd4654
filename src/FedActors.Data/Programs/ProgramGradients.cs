using FedActors.Core.Privacy;
using FedActors.Protocol.Faults;

namespace FedActors.Data.Programs;

/// <summary>Asks a program for the gradients of some patients, in their order. Null stands for a failure.</summary>
internal delegate Task<List<double[]?>> GradientTask(int[] patients, CancellationToken stop);

/// <summary>A program's gradients for one sum. Jobs take turns with their programs, so each turn computes a batch of
/// patients. The script still gets one at a time.</summary>
internal sealed class ProgramGradients(int count, GradientTask compute) : IPatientVectors
{
    private const int MostNumbersInBatch = 1 << 25;

    private Queue<double[]?> _computed = [];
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
        if (_computed.Dequeue() is { } gradient)
            gradient.CopyTo(vector);
        else
            vector.Span.Fill(double.NaN);
    }

    // A patient's own failure has become null already. So an exception here has hit the whole batch.
    private async Task ComputeBatchAsync(int size, CancellationToken stop)
    {
        try
        {
            _computed = new Queue<double[]?>(await compute(_waiting[..size].ToArray(), stop));
        }
        catch (Exception e) when (e is not IncidentException && !stop.IsCancellationRequested)
        {
            var cause = e is FaultException known ? known.Faults[0].Code : UnexpectedError.Locate(e);
            throw new IncidentException($"The training program has failed: {cause}");
        }
        _waiting = _waiting[size..];
    }
}
