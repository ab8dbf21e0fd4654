using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Core.Rounds;

/// <summary>The patients of one hospital.</summary>
public interface IHospitalData : IAsyncDisposable
{
    /// <summary>Opens the patients that a job asks for. Several jobs may be open, each on its own thread.</summary>
    /// <param name="snapshot">The rows of the job's study. A simulation's hospitals have only one set of rows.</param>
    /// <exception cref="FaultException">The hospital cannot take part. The hub reads this fault.</exception>
    ValueTask<IJobData> OpenAsync(JobPlan job, Digest snapshot, CancellationToken stop);
}

/// <summary>One job's view of a hospital's patients. Patients stay behind it.</summary>
public interface IJobData
{
    /// <summary>Answers a <see cref="TrainingStep"/>.</summary>
    ITrainer Trainer { get; }

    /// <summary>Says whether the hospital can answer. The hub reads the fault.</summary>
    Readiness Check(IQuestion question);

    /// <summary>Answers a <see cref="SumStep"/> without noise. The same question gives the same answer.</summary>
    /// <param name="answer">All zeros. Receives whole numbers from 0 to <see cref="SumStep.LargestNumber"/>.</param>
    ValueTask AnswerAsync(IQuestion question, Memory<double> answer, CancellationToken stop);

    /// <summary>For a <see cref="SumStep"/> with noise: what each patient adds to the answer.</summary>
    ValueTask<IClipsPatients> SplitByPatientAsync(IQuestion question, CancellationToken stop);

    /// <summary>Frees the job's rows and ends its program. The job can be opened again, on the same snapshot.</summary>
    ValueTask CloseAsync() => ValueTask.CompletedTask;
}

/// <summary>A hospital that only trains, with the same trainer in every job.</summary>
public sealed class TrainerData(ITrainer trainer) : IHospitalData, IJobData
{
    private static readonly Fault OnlyTrains =
        new(FaultNumber.HospitalUnfit, "This hospital can only train.", "job.analysis", "Leave the hospital out.");

    public ITrainer Trainer => trainer;

    public ValueTask<IJobData> OpenAsync(JobPlan job, Digest snapshot, CancellationToken stop) => new(this);

    public Readiness Check(IQuestion question) => new(OnlyTrains, 0);

    public ValueTask AnswerAsync(IQuestion question, Memory<double> answer, CancellationToken stop) =>
        throw new FaultException(OnlyTrains);

    public ValueTask<IClipsPatients> SplitByPatientAsync(IQuestion question, CancellationToken stop) =>
        throw new FaultException(OnlyTrains);

    public ValueTask DisposeAsync() => trainer.DisposeAsync();
}
