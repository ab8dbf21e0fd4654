//  Training by untrusted code
//      The hospital divides its patients into fixed groups. The code trains on one group after another, each alone and
//      in its own time. Each result is clipped. So one patient changes one result, by at most twice the clip.
//  Source:   Nissim, Raskhodnikova, Smith, STOC 2007 ("sample and aggregate"); Mohan et al., "GUPT", SIGMOD 2012.
//  Time:     groups * group-time, whatever the patients are.
//  Proof:    GroupTraining.md

using System.Numerics.Tensors;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;

namespace FedActors.Core.Rounds;

/// <summary>
/// The groups of a hospital in one round. They take the place of patients in <see cref="PrivateTraining"/>.
/// </summary>
/// <param name="task">Its job has groups.</param>
/// <param name="hidesTime">Whether each group takes its whole time. A simulation has nobody to hide the time
/// from.</param>
public sealed class GroupTraining(ITrainsGroups trainer, TrainingTask task, TimeProvider clock, bool hidesTime)
    : IClipsPatients
{
    // The hospital needs the rest of a group's time to end the training and to delete its files.
    private const double ShareOfTraining = 0.9;

    private readonly PrivacyPlan _plan = task.Job.Privacy;

    /// <summary>The first exception of a group; null if all groups have a result. It stays at the hospital.</summary>
    public Exception? Cause { get; private set; }

    /// <summary>The number of groups. It is public.</summary>
    public int Patients => _plan.Groups!.Value;

    /// <inheritdoc />
    /// <param name="patients">All groups: the sampling rate is 1.</param>
    public async ValueTask ClippedSumAsync(
        ReadOnlyMemory<double> model, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
        CancellationToken stop)
    {
        sum.Span.Clear();
        var element = task.Job.Model.Layout.Element;
        var (update, numbers) = (new byte[element.Size() * sum.Length], new double[sum.Length]);
        var start = clock.GetTimestamp();
        for (var i = 0; i < patients.Length; i++)
        {
            task.Progress?.Report(new StepProgress(i, patients.Length));
            if (await TrainAsync(patients.Span[i], update, stop))
            {
                element.Read(update, numbers);
                UpdateLayout.For(task.Job).ClearStatistics(numbers);
                NormClipping.Clip(numbers, clip);
                TensorPrimitives.Add(sum.Span, numbers, sum.Span);
            }
            var left = (i + 1) * _plan.GroupTime - clock.GetElapsedTime(start);
            if (hidesTime && left > TimeSpan.Zero)
                await Task.Delay(left, clock, stop);
        }
    }

    // The failure of one group must not affect another group.
    private async Task<bool> TrainAsync(int group, Memory<byte> update, CancellationToken stop)
    {
        using var late = new CancellationTokenSource(ShareOfTraining * _plan.GroupTime, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, late.Token);
        try
        {
            await trainer.TrainGroupAsync(task with { Progress = null }, group, update, either.Token);
            if (!late.IsCancellationRequested)
                return true;
        }
        catch (OperationCanceledException) when (either.IsCancellationRequested)
        {
            stop.ThrowIfCancellationRequested();
        }
        // The values of a patient may have caused any exception.
        catch (Exception e)
        {
            Cause ??= e;
            return false;
        }
        Cause ??= new FaultException(new Fault(FaultNumber.TrainerHangs, "A group of patients had no result in time.",
            "job.privacy.group-time", "Give the groups more time."));
        return false;
    }
}
