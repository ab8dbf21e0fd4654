using FedActors.Analyses.Trainers;
using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Data;
using FedActors.Protocol.Identity;

namespace FedActors.TestKit;

/// <summary>
/// Keeps a job without noise from ending until a test has acted on it. A hospital with this brake trains as usual, and
/// then waits in the first round after the training. Without it, a slow test loses the race against its job.
/// </summary>
public sealed class JobBrake
{
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Release() => _released.TrySetResult();

    /// <summary>Loads a hospital's data as its program does, and adds the brake.</summary>
    public TrainerFactory Load => (datasets, programs, key, snapshots) =>
    {
        var loaded = HospitalTrainers.Load(datasets, programs, key, snapshots);
        return loaded with { Data = new BrakedHospital(loaded.Data, _released.Task) };
    };

    private sealed class BrakedHospital(IHospitalData data, Task released) : IHospitalData
    {
        public async ValueTask<IJobData> OpenAsync(AnalysisRun job, Digest snapshot, CancellationToken stop) =>
            new BrakedJob((ITrainingData)await data.OpenAsync(job, snapshot, stop), released);

        public ValueTask DisposeAsync() => data.DisposeAsync();
    }

    private sealed class BrakedJob(ITrainingData data, Task released) : ITrainingData
    {
        private bool _hasTrained;

        public ITrainer Trainer
        {
            get
            {
                _hasTrained = true;
                return data.Trainer;
            }
        }

        public Readiness Check(IQuestion question) => data.Check(question);

        public async ValueTask AnswerAsync(IQuestion question, Memory<double> answer, CancellationToken stop)
        {
            if (_hasTrained)
                await released.WaitAsync(stop);
            await data.AnswerAsync(question, answer, stop);
        }

        public ValueTask<IClipsPatients> SplitByPatientAsync(IQuestion question, CancellationToken stop) =>
            data.SplitByPatientAsync(question, stop);

        public ValueTask CloseAsync() => data.CloseAsync();
    }
}
