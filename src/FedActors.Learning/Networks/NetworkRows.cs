using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Networks;

/// <summary>Turns the rows of a table into those of a runner, and its outputs into predictions.</summary>
/// <param name="GetRow">Gives the terms and the outcome of one of the <paramref name="Records"/>.</param>
internal sealed record NetworkRows(
    INetworkRunner Runner, RunnerShapes Shapes, ModelMetadata Model, NetworkPass Pass, PatientRecords Records,
    Func<int, PatientRow> GetRow)
{
    /// <summary>Whether a row's files are read only so that it takes as long as any other.</summary>
    public Func<int, bool> IsStandIn { get; init; } = _ => false;

    /// <summary>The numbers that the runner gets for one row.</summary>
    public int RowLength => TargetOffset + (Pass == NetworkPass.Gradient ? Network.Mask?.Length ?? 1 : 0);

    /// <summary>The numbers that it returns.</summary>
    public int OutputLength => Pass == NetworkPass.Gradient ? Model.Layout.Length + 1 : Network.Outputs;

    private NetworkDescription Network => Model.Network!;

    private TargetPlan Target => Model.Design.Target;

    private int TargetOffset => Shapes.FileLengths.Take(Network.Images.Length).Sum() + Network.Terms.Length;

    /// <param name="values">All zeros.</param>
    /// <returns>False if a file cannot be read any more.</returns>
    public async ValueTask<bool> WriteAsync(int row, Memory<float> values, CancellationToken cancellationToken)
    {
        var isReadable = true;
        var free = values;
        for (var image = 0; image < Network.Images.Length; image++)
        {
            isReadable &= await CopyAsync(image, row, free, cancellationToken);
            free = free[Shapes.FileLengths[image]..];
        }
        TensorPrimitives.ConvertTruncating(GetRow(row).Terms[..Network.Terms.Length], free.Span);
        free = free[Network.Terms.Length..];
        if (Pass == NetworkPass.Gradient && Network.Mask is null)
            free.Span[0] = (float)(GetRow(row).Outcome * (Target.Scale ?? 1) + (Target.Centre ?? 0));
        else if (Pass == NetworkPass.Gradient)
            isReadable &= await CopyAsync(Network.Images.Length, row, free, cancellationToken);
        if (IsStandIn(row))
            values.Span.Clear();
        return isReadable;
    }

    /// <summary>Probabilities, or a number in the units of the model. All are NaN if an output is not finite.</summary>
    public double[] Predict(float[] output)
    {
        var answers = Array.ConvertAll(output, double (value) => value);
        if (!TensorPrimitives.IsFiniteAll<float>(output))
            Array.Fill(answers, double.NaN);
        else if (Network.Outcome == OutcomeKind.Class)
            StableMath.Softmax(answers);
        else if (Network.Outcome == OutcomeKind.Real)
            answers[0] = (answers[0] - Target.Centre!.Value) / Target.Scale!.Value;
        else
            TensorPrimitives.Sigmoid(answers, answers);
        Subnormals.Flush(answers);
        return answers;
    }

    /// <summary>Compares the logits of one patient's rows with their masks. Returns the overlap of each class.
    /// </summary>
    /// <param name="logits">Its next outputs belong to these rows.</param>
    public async ValueTask<MaskOverlap[]> CompareAsync(
        IEnumerable<int> rows, BlockStream logits, CancellationToken cancellationToken)
    {
        var totals = new MaskOverlap[Network.Mask!.Shape[0]];
        foreach (var row in rows)
        {
            var output = await logits.NextAsync(cancellationToken);
            var mask = await ReadAsync(Network.Images.Length, row, cancellationToken);
            foreach (var (k, overlap) in MaskOverlap.Compute(output, mask, totals.Length).Index())
                totals[k] = totals[k].Add(IsStandIn(row) ? default : overlap);
        }
        return totals;
    }

    private async ValueTask<bool> CopyAsync(int file, int row, Memory<float> into, CancellationToken cancellationToken)
    {
        var numbers = await ReadAsync(file, row, cancellationToken);
        numbers?.CopyTo(into);
        return numbers is not null;
    }

    private async ValueTask<float[]?> ReadAsync(int file, int row, CancellationToken cancellationToken)
    {
        if (FileReference.Find(Network, file, Records.Table, Records.Rows[row]) is not { } reference)
            return null;
        return (await Runner.ReadAsync(reference, cancellationToken)).Values;
    }
}
