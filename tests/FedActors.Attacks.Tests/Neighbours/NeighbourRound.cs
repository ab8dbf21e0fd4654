using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Hospital.Steps;
using FedActors.Learning.Rounds;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>Asks two hospitals that differ in one patient for the same round, and checks the postcondition of
/// ClippedSum.md. A breach throws, because a failed assertion would be recorded without its seed.</summary>
internal sealed class NeighbourRound(StepExecutor.RunStep task, WatchedHospital with, WatchedHospital without)
{
    // Covers the rounding errors of doubles.
    private const double Margin = 1e-6;

    // If the held-out patients train too, they can follow her. Sampling then gives them other draws.
    private bool _shiftsDraws;

    /// <summary>Whether she has added anything to the sum.</summary>
    public bool IsMoved { get; private set; }

    private Step Step => task.Round.Step;

    private StepNoise Noise => Step.Noise!;

    private FixedPointEncoding Code => task.Round.Encoding;

    /// <returns>The update with her; null if both hospitals refuse.</returns>
    public async Task<byte[]?> CompareAsync()
    {
        await CompareAnswersAsync(task with { IsDryRun = true });
        if (await CompareAnswersAsync(task) is not [StepExecutor.Computed first, StepExecutor.Computed second])
            return null;
        if (!with.IsCharged)
        {
            Require(first.Update.SequenceEqual(second.Update), $"'{Step.Name}' is free of charge, but she changes it.");
            return first.Update;
        }

        var (charged, granted) = (with.Grant.Charged, with.Grant.Terms.Releases);
        Require(with.MaxPartsOfRow <= charged && charged <= granted,
            $"With '{Step.Name}', one row has spent {with.MaxPartsOfRow} parts. {charged} of {granted} are charged.");

        var her = await FindHerLengthAsync();
        IsMoved = her > 0;
        if (her is { } length)
            CompareUpdates(Code.Decode(first.Update, parties: 1)!, Code.Decode(second.Update, parties: 1)!, length);
        else
            Require(first.Update.SequenceEqual(second.Update), $"She is left out of '{Step.Name}', but changes it.");
        return first.Update;
    }

    /// <summary>Asks a third hospital, at which she has other values.</summary>
    public async Task CompareWorkAsync(WatchedHospital changed)
    {
        await changed.AnswerAsync(task with { IsDryRun = true });
        Require(await changed.AnswerAsync(task) is StepExecutor.Computed, $"Her values decide about '{Step.Name}'.");
        Require(
            $"{with.Work}" == $"{changed.Work}", $"The work for '{Step.Name}' differs: {with.Work}; {changed.Work}");
    }

    private static void Require(bool holds, string breach)
    {
        if (!holds)
            throw new InvalidOperationException(breach);
    }

    // Any other answer, such as a failure or an incident, is a breach even if both hospitals give it.
    private static string Describe(StepExecutor.Result result) => result switch
    {
        StepExecutor.Computed trained => $"{trained.Update!.Length} bytes",
        StepExecutor.Prepared => "ready",
        StepExecutor.Unfit unfit => $"{unfit.Fault}",
        StepExecutor.PrivacyRefused refused => $"{refused.Reason}",
        _ => throw new InvalidOperationException($"A whole hospital failed: {result with { Task = null! }}"),
    };

    private static string DescribeCounts(DecodedSum sum) =>
        $"{sum.TotalWeight} {sum.Failed} {sum.Loss} {string.Join(' ', sum.Counts.IsDefault ? [] : sum.Counts)} "
        + $"{string.Join(' ', sum.Statistics)} {string.Join(' ', sum.OutOfRangeTensors)}";

    private static bool AreEqual(double[] one, double[] other) =>
        MemoryMarshal.AsBytes(one.AsSpan()).SequenceEqual(MemoryMarshal.AsBytes(other.AsSpan()));

    private async Task<StepExecutor.Result[]> CompareAnswersAsync(StepExecutor.RunStep question)
    {
        var first = await with.AnswerAsync(question);
        var second = await without.AnswerAsync(question);
        Require(Describe(first) == Describe(second), $"The answers differ: {Describe(first)}; {Describe(second)}");
        Require(with.FreeRows == 0, "Patients were read before the charge.");
        Require(with.Records == without.Records, "The charges or the records of releases differ.");
        return [first, second];
    }

    // The length of her clipped vector; null if the step leaves her out. All other patients must keep their vectors
    // and their order. That bounds the sum before noise and rounding, whichever patients the sampling draws.
    private async Task<double?> FindHerLengthAsync()
    {
        var all = await with.ListContributionsAsync(Step);
        var others = await without.ListContributionsAsync(Step);
        Require(all.Count <= with.VisiblePatients, $"The trainer has patients that '{Step.Name}' was not charged for.");
        Require(all.Count - others.Count is 0 or 1, $"She does not count once in '{Step.Name}'.");
        double? length = null;
        if (all.Count > others.Count)
        {
            var place = all.Zip(others, AreEqual).TakeWhile(isEqual => isEqual).Count();
            length = TensorPrimitives.Norm<double>(all[place]);
            _shiftsDraws = Step.Sets == PatientSets.All && Noise.Privacy.SamplingRate < 1 && place < others.Count;
            all.RemoveAt(place);
        }
        Require(all.Zip(others, AreEqual).All(isEqual => isEqual), $"She changes another patient in '{Step.Name}'.");
        Require(length is null || length <= Noise.Privacy.Clip, $"Her vector exceeds the clip in '{Step.Name}'.");
        return length;
    }

    // Both updates have the same noise. So they differ only by her vector, and by the rounding to the grid.
    private void CompareUpdates(DecodedSum first, DecodedSum second, double her)
    {
        Require(DescribeCounts(first) == DescribeCounts(second), $"A count differs in '{Step.Name}'.");
        if (_shiftsDraws)
            return;
        var grid = Noise.ChooseGrid(task.Round.Participants.Length);
        var allowed = her / grid.Clip + Math.ScaleB(Math.Sqrt(grid.Dimension), -grid.Bits) + Margin;
        var distance = TensorPrimitives.Distance<double>([.. first.Mean], [.. second.Mean]);
        var clips = Noise.RingBits is null ? MeasureLocalStep(first, second) : first.TotalWeight * distance;
        Require(clips is null || clips <= allowed, $"She moves '{Step.Name}' by {clips} clips, not {allowed}.");
    }

    // The distance of the noisy sums behind two updates, in clips. Null if the updates do not tell it: a second step
    // starts from other weights, and an update beyond the range is shortened.
    private double? MeasureLocalStep(DecodedSum first, DecodedSum second)
    {
        var training = ((TrainingStep)Step).Plan.LocalSgd;
        var largest = first.Mean.Concat(second.Mean).Max(double.Abs);
        var rounding = Math.Sqrt(Code.Values) / Code.Scale + Margin;
        if (training.LocalSteps > 1 || largest + rounding > Code.GetRange(first.TotalWeight))
            return null;
        var drawn = Noise.Privacy.SamplingRate * NeighbouringTables.NominalPatients;
        var weights = ((TrainingStep)Step).Weights.Length;
        var distance = TensorPrimitives.Distance<double>([.. first.Mean.Take(weights)], [.. second.Mean.Take(weights)]);
        var ofWeights = Math.Max(0, distance - rounding) * drawn / (training.LearningRate * Noise.Privacy.Clip);

        // The loss of a network and the dropped patients have a unit of their own.
        var ofTotals = first.Mean.Zip(second.Mean, (one, other) => Math.Abs(one - other) * first.TotalWeight)
            .Skip(weights)
            .Select(difference => Math.Max(0, difference - 1 / Code.Scale) * AuxiliaryTotals.Headroom / Code.Range);
        return ofTotals.Aggregate(ofWeights, double.Hypot);
    }
}
