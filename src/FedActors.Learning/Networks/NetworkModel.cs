using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Networks;

/// <summary>Trains and applies a PyTorch network without differential privacy, through its runner.</summary>
/// <param name="model">With its inputs decided.</param>
public sealed class NetworkModel(INetworkRunner runner, ModelMetadata model)
{
    internal const int FixedSampleSize = 256;

    private const string Where = "the hospital's query";

    // A large sample goes to the runner in parts.
    private const int MaxChunkRows = 256, MaxChunkValues = 1 << 24;

    private NetworkDescription Network => model.Network!;

    /// <summary>Reads the files of some rows. An unusable one becomes a missing value that remembers its defect, so it
    /// costs only its row.</summary>
    /// <returns>The table, whose <see cref="Table.Images"/> describe the usable files of these rows.</returns>
    public async ValueTask<Table> RemoveUnreadableAsync(
        Table table, int[] rows, CancellationToken cancellationToken)
    {
        var images = new List<ImageSummaries>();
        foreach (var (file, image) in Network.Files.Index())
        {
            if (table.Find(image.Column) is not { IsText: true } column)
                continue;
            var defects = new Dictionary<int, FileDefect>();
            var summaries = new Dictionary<int, ImageSummary>();
            foreach (var row in rows)
            {
                if (FileReference.Find(Network, file, table, row) is not { } reference)
                    continue;
                var decoded = await runner.ReadAsync(reference, cancellationToken);
                if (decoded.Defect != FileDefect.None)
                    defects[row] = decoded.Defect;
                else if (file < Network.Images.Length)
                    summaries[row] = new ImageSummary([decoded.Mean], decoded.Fingerprint);
                else
                    summaries[row] = new ImageSummary(decoded.MeasureClasses(image.Shape[0]), Fingerprint: null);
            }
            images.Add(new ImageSummaries(image.Column, summaries));
            if (defects.Count > 0)
                table = table.WithTexts(item => item == column, item => item.WithDefects(defects));
        }
        return table with { Images = [.. images] };
    }

    /// <summary>As <see cref="RemoveUnreadableAsync"/>. A linear probe also adds its <see cref="FeatureColumns"/>.
    /// </summary>
    public async ValueTask<Table> ReadFilesAsync(Table table, int[] rows, CancellationToken cancellationToken)
    {
        table = await RemoveUnreadableAsync(table, rows, cancellationToken);
        return model.IsProbe ? await FeatureColumns.AddAsync(runner, Network, table, rows, cancellationToken) : table;
    }

    /// <summary>For each record: its probabilities, also of each pixel, or its number in the units of the model. They
    /// are NaN if a file is unreadable, or an output is not finite. The records need no target.</summary>
    public async IAsyncEnumerable<double[]> PredictAsync(
        float[] weights, PatientRecords records, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var rows = await OpenAsync(NetworkPass.Prediction, records, cancellationToken);
        var stream = StreamInOrder(rows, weights);
        foreach (var _ in records.Rows)
            yield return rows.Predict(await stream.NextAsync(cancellationToken));
    }

    /// <summary>Tests the weights on usable records. A patient is left out if an output of theirs is not finite, unless
    /// that holds for most: then the network has diverged.</summary>
    public async ValueTask<Predictions> EvaluateAsync(
        float[] weights, PatientRecords records, CancellationToken cancellationToken)
    {
        if (Network.Mask is not null)
            return await MeasureDiceAsync(weights, records, cancellationToken);
        var answers = new List<double[]>();
        await foreach (var answer in PredictAsync(weights, records, cancellationToken))
            answers.Add(answer);
        var failed = records.Patients.Where((_, row) => double.IsNaN(answers[row][0])).ToHashSet();
        if (2 * failed.Count > records.Count)
            failed.Clear();
        var isKept = Array.ConvertAll(records.Patients, patient => !failed.Contains(patient));
        var kept = records.Keep(isKept);
        double[] numbers = [.. answers.Where((_, row) => isKept[row]).SelectMany(answer => answer)];
        return new Predictions(numbers, model.Design.Target.ReadOutcomes(kept, Where))
        {
            Patients = kept.Patients,
            TableRows = kept.Rows,
        };
    }

    /// <summary>Adds the losses, and perhaps the gradients, of a random sample of the records.</summary>
    /// <param name="count">The size of the sample. It is drawn without replacement.</param>
    /// <param name="seed">Decides the sample, and what the network draws.</param>
    /// <param name="gradient">All zeros. It receives the sum, unless it is null.</param>
    internal async ValueTask<BatchLoss> SumSampleAsync(
        int count, ulong seed, float[] weights, PatientRecords records, float[]? gradient,
        CancellationToken cancellationToken)
    {
        var rows = await OpenAsync(NetworkPass.Gradient, records, cancellationToken);
        var random = new Random(seed.GetHashCode());
        int[] order = [.. Enumerable.Range(0, records.Rows.Length)];
        random.Shuffle(order);
        var part = gradient is null ? null : new float[gradient.Length];
        var total = new BatchLoss(0, 0);
        foreach (var chunk in order.Take(count).Chunk(Math.Clamp(MaxChunkValues / rows.RowLength, 1, MaxChunkRows)))
        {
            var block = await FillAsync(rows, chunk, random, cancellationToken);
            var (loss, used) = await runner.SumAsync(weights, block, part, cancellationToken);
            total = new BatchLoss(total.Loss + loss, total.Used + used);
            TensorPrimitives.Add<float>(gradient, part, gradient);
        }
        return total;
    }

    /// <summary>As <see cref="SumSampleAsync"/>, with the same sample in every round, so that chance does not move the
    /// loss curve.</summary>
    internal ValueTask<BatchLoss> SumFixedSampleAsync(
        float[] weights, PatientRecords records, float[]? gradient, CancellationToken cancellationToken) =>
        SumSampleAsync(FixedSampleSize, seed: 0, weights, records, gradient, cancellationToken);

    internal static float[] ReadWeights(ReadOnlyMemory<byte> bytes) => [.. MemoryMarshal.Cast<byte, float>(bytes.Span)];

    /// <exception cref="HospitalFailedException">Most rows had no finite loss, so the network has diverged.</exception>
    internal static void RequireMostlyFinite(long usedRows, int attemptedRows)
    {
        if (2 * usedRows < attemptedRows)
            throw new HospitalFailedException(DivergenceAdvice.NetworkFault);
    }

    /// <summary>Writes a batch of rows, and draws a seed for each. An unreadable row is filled with NaN.</summary>
    internal static async ValueTask<RowBlock> FillAsync(
        NetworkRows rows, int[] batch, Random random, CancellationToken cancellationToken)
    {
        var block = new RowBlock(batch.Length, rows.RowLength);
        random.NextBytes(MemoryMarshal.AsBytes(block.Seeds.AsSpan()));
        foreach (var (index, row) in batch.Index())
        {
            if (!await rows.WriteAsync(row, block.GetRow(index), cancellationToken))
                block.GetRow(index).Span.Fill(float.NaN);
        }
        return block;
    }

    internal async ValueTask<NetworkRows> OpenAsync(
        NetworkPass pass, PatientRecords records, CancellationToken cancellationToken)
    {
        var terms = model.Design.TabulateInputs(records);
        var target = pass == NetworkPass.Gradient ? model.Design.Target.ReadOutcome() : Expression.Zero;
        var outcomes = target.Evaluate(records);
        return new NetworkRows(runner, await runner.StartAsync(cancellationToken), model, pass, records,
            row => new PatientRow { Terms = terms.Row(row), Outcome = outcomes[row] });
    }

    // Without differential privacy, a row's place may depend on other rows. So the blocks are full.
    private static BlockStream StreamInOrder(NetworkRows rows, float[] weights) =>
        new(rows, weights, [.. Enumerable.Range(0, rows.Records.Rows.Length)], row =>
            new RowRandomness((ulong)row, Seed: 0));

    private async ValueTask<Predictions> MeasureDiceAsync(
        float[] weights, PatientRecords records, CancellationToken cancellationToken)
    {
        var rows = await OpenAsync(NetworkPass.Prediction, records, cancellationToken);
        var stream = StreamInOrder(rows, weights);
        var patients = new List<MaskOverlap[]>();
        foreach (var own in Enumerable.Range(0, records.Rows.Length).GroupBy(row => records.Patients[row]))
            patients.Add(await rows.CompareAsync(own, stream, cancellationToken));
        var classes = Network.Mask!.NameClasses();
        var values = new List<double[]>();
        for (var k = 0; k < classes.Length; k++)
        {
            var overlaps = patients.ConvertAll(patient => patient[k]);
            values.Add([.. overlaps.Select(overlap => overlap.Presence == 1 ? overlap.Dice : double.NaN)]);
            values.Add([.. overlaps.Select(overlap => overlap.Presence == 0 ? overlap.FalseFinding : double.NaN)]);
        }
        return new Predictions(default, Outcomes.None(0))
        {
            Patients = records.Patients,
            TableRows = records.Rows,
            CustomMetricSums = [.. MaskMetrics.CreateSums(classes).Zip(values, (sums, own) => sums.WithValues(own))],
            CustomMetricValues = [.. values],
        };
    }
}
