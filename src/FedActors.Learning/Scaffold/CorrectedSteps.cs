using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.FedSgd;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Scaffold;

/// <summary>A hospital's round in SCAFFOLD. Its local state holds the number of its steps so far, its last mean
/// gradient, and the two moments of its optimiser.</summary>
internal sealed class CorrectedSteps(ScaffoldSettings settings, NetworkModel network, TrainingTask task)
{
    private const int HeaderBytes = sizeof(int);

    /// <summary>Trains for one round.</summary>
    /// <param name="update">Receives the change of the weights and then the mean gradient, as 32-bit floats.</param>
    public async ValueTask<TrainingResult> RunAsync(
        PatientRecords records, Memory<byte> update, CancellationToken cancellationToken)
    {
        var start = NetworkModel.ReadWeights(task.Model);
        var before = await network.SumFixedSampleAsync(start, records, gradient: null, cancellationToken);

        var local = ReadLocalState(start.Length);
        var (epochs, steps) = settings.PlanRound(task.Plan, task.Hospitals);
        var rows = records.Rows.Length;
        var batchSize = (int)Math.Min(rows, Math.Ceiling(epochs * rows / steps));
        var random = new SplitMix64(task.Seed);
        var weights = start;
        var meanGradient = new float[start.Length];
        var gradient = new float[start.Length];
        var usedRows = 0L;
        for (var step = 0; step < steps; step++)
        {
            task.Progress?.Report(new StepProgress(step, steps));
            Array.Clear(gradient);
            var batch = await network.SumSampleAsync(
                batchSize, random.NextUInt64(), weights, records, gradient, cancellationToken);
            usedRows += batch.Used;
            TensorPrimitives.Divide(gradient, Math.Max(1, batch.Used), gradient);
            TensorPrimitives.MultiplyAdd(gradient, 1f / steps, meanGradient, meanGradient);
            var rate = settings.ComputeLearningRate(roundsDone: task.Round - 1 + (double)step / steps);
            var optimizer = new TorchOptimizer(settings.Optimizer, rate, settings.WeightDecay ?? 0, ++local.Steps);
            weights = TakeStep(optimizer, weights, gradient, local);
        }
        NetworkModel.RequireMostlyFinite(usedRows, steps * batchSize);

        WriteLocalState(local.Steps, meanGradient, local.Moments);
        var numbers = MemoryMarshal.Cast<byte, float>(update.Span);
        TensorPrimitives.Subtract(weights, start, numbers);
        meanGradient.CopyTo(numbers[start.Length..]);
        return new TrainingResult(rows * usedRows / (steps * batchSize), before.Loss / before.Used);
    }

    // The runner recognises weights by their array, so each step needs a new one.
    private static float[] TakeStep(TorchOptimizer optimizer, float[] weights, float[] gradient, Local local)
    {
        for (var i = 0; i < weights.Length; i++)
            local.Descent[i] = -(gradient[i] + local.Correction[i]);
        TensorPrimitives.ConvertTruncating<float, double>(weights, local.Weights);
        optimizer.ApplyInPlace(local.Weights, local.Moments, new AggregatedUpdate(local.Descent, 1, Hospitals: 1));
        var next = new float[weights.Length];
        TensorPrimitives.ConvertTruncating<double, float>(local.Weights, next);
        return next;
    }

    // A hospital without a state does not know its own gradient yet, so it corrects nothing in this round.
    private Local ReadLocalState(int length)
    {
        var local = new Local(length);
        if (task.LocalState!.ReadBefore(task.Round) is not { } stored)
            return local;
        local.Steps = BitConverter.ToInt32(stored);
        var numbers = MemoryMarshal.Cast<byte, float>(stored.AsSpan(HeaderBytes));
        var common = MemoryMarshal.Cast<byte, float>(task.ServerState.Span);
        TensorPrimitives.Subtract(common, numbers[..length], local.Correction);
        TensorPrimitives.ConvertTruncating<float, double>(numbers[length..], local.Moments);
        return local;
    }

    private void WriteLocalState(int steps, float[] meanGradient, double[] moments)
    {
        var stored = new byte[HeaderBytes + sizeof(float) * (meanGradient.Length + moments.Length)];
        BitConverter.GetBytes(steps).CopyTo(stored, 0);
        MemoryMarshal.AsBytes(meanGradient.AsSpan()).CopyTo(stored.AsSpan(HeaderBytes));
        ElementType.Float32.Write(moments, stored.AsSpan(HeaderBytes + sizeof(float) * meanGradient.Length));
        task.LocalState!.Write(task.Round, stored);
    }

    private sealed class Local(int length)
    {
        public int Steps { get; set; }

        public float[] Correction { get; } = new float[length];

        public double[] Moments { get; } = new double[2 * length];

        public double[] Weights { get; } = new double[length];

        public double[] Descent { get; } = new double[length];
    }
}
