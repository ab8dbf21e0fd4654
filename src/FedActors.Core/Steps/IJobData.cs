using System.Collections.Immutable;
using FedActors.Core.Privacy.Clipping;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Core.Steps;

/// <summary>Provides access to one hospital's patient data.</summary>
public interface IHospitalData : IAsyncDisposable
{
    /// <summary>Opens the patients that a job asks for. Several jobs may be open, each on its own thread. For a
    /// job with differential privacy, a node opens a view without any patient: see
    /// <see cref="IJobData.ReadPatients"/>.</summary>
    /// <param name="hospital">This hospital's name: its value of the column <c>hospital</c>.</param>
    /// <param name="snapshot">The rows of the job's study.</param>
    /// <exception cref="FaultException">The hospital cannot take part. The hub reads this fault.</exception>
    ValueTask<IJobData> OpenAsync(
        HospitalId hospital, AnalysisRun job, Digest snapshot, CancellationToken cancellationToken);
}

/// <summary>One job's view of a hospital's patient data, which stays behind this interface.</summary>
public interface IJobData
{
    /// <summary>The view with the real patients. A job with differential privacy calls this only after its charge, so
    /// no refusal can depend on a row. Closing this view closes both.</summary>
    IJobData ReadPatients() => this;

    /// <summary>The view for a step with differential privacy. It holds no patient of another set. With both sets,
    /// nobody is held out.
    /// It ends the views that earlier calls have given.</summary>
    /// <remarks>The default suits data without held-out patients, and gives them to no test.</remarks>
    IJobData Restrict(PatientSets sets) =>
        sets == PatientSets.HeldOut ? throw new NotSupportedException("These data hold nobody out.") : this;

    /// <summary>Says whether the hospital can answer. The hub reads the fault.</summary>
    Readiness CheckReadiness(IQuestion question);

    /// <summary>Keeps the hardware that a step needs, such as a GPU, until the result is disposed.</summary>
    /// <exception cref="FaultException">The hospital cannot take part. The hub reads this fault.</exception>
    ValueTask<IDisposable?> ReserveAsync(CancellationToken cancellationToken) => default;

    /// <summary>Answers a <see cref="SumStep"/> without noise. The same question gives the same answer.</summary>
    /// <param name="answer">All zeros. Receives whole numbers from 0 to <see cref="SumStep.MaxNumber"/>, or
    /// <see cref="Quantization.MultiWordEncoding.Withheld"/>.</param>
    /// <exception cref="ManipulatedFitException">The patients contradict the question's coefficients.</exception>
    ValueTask AnswerAsync(IQuestion question, Memory<double> answer, CancellationToken cancellationToken);

    /// <summary>For a <see cref="SumStep"/> with noise: what each patient adds to the answer.</summary>
    ValueTask<IPatientVectors> SplitByPatientAsync(IQuestion question, CancellationToken cancellationToken);

    /// <summary>Frees the job's rows and ends its program. The job can be opened again, on the same snapshot.</summary>
    ValueTask CloseAsync() => ValueTask.CompletedTask;
}

/// <summary>Whether a hospital can answer a step.</summary>
/// <param name="Fault">Why it cannot; null if it can.</param>
/// <param name="Patients">Patients to train on: the weight of an update if training fails.</param>
public sealed record Readiness(Fault? Fault, long Patients)
{
    /// <summary>What the hospital should check in its data, one sentence each. They go to the hospital's own log, and
    /// contain no value of a patient.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];
}
