using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Steps;

/// <summary>
/// What the hospitals compute in one round. Steps are never sent, because each node derives them for itself.
/// </summary>
/// <param name="Name">One word for operators and results, such as prepare, train or evaluate.</param>
[SuppressMessage("Naming", "CA1716", Justification = "Step is a keyword only in Visual Basic.")]
public abstract record Step(string Name)
{
    /// <summary>For a step that improves the model: its number among such steps, from 1. Otherwise 0.</summary>
    public int Iteration { get; init; }

    /// <summary>For a step that improves the model: the planned number of such steps. 0 if they run until convergence.
    /// It can follow from earlier sums, so the hub must not learn it.</summary>
    public int PlannedIterations { get; init; }

    /// <summary>Whether the step may add the Hessian of a regression. It is padded to
    /// <see cref="MaxVectorLengths.AboutFit"/>.</summary>
    public bool IsAboutFit { get; init; }

    /// <summary>For a step that improves the model, or tests it between two such steps: that model, with everything
    /// that earlier sums have decided.</summary>
    public IJobModel? Model { get; init; }

    /// <summary>The step's noise and privacy cost; null in a job without differential privacy. The hospital charges its
    /// ledger before it lets the step answer.</summary>
    public StepNoise? Noise { get; init; }

    /// <summary>The patients that a step with differential privacy reads. The hospital charges these, and gives the
    /// step no others.</summary>
    public PatientSets Sets { get; init; } = PatientSets.All;

    /// <summary>What the step's stage has completed if it ends before this step; null if the job needs the step.
    /// </summary>
    public EarlyEnd? EarlyEnd { get; init; }

    /// <summary>The patients at all hospitals together, for the hospitals' policies; 0 if the number is unknown.
    /// </summary>
    public long Patients { get; init; }

    /// <summary>The most patients that one hospital counts for; null if the step caps nobody.</summary>
    public int? WeightCap { get; init; }

    /// <summary>For a step that may invite only a share of the hospitals: the weight of all hospitals together. Null if
    /// the step invites every hospital.</summary>
    public long? FullWeight { get; init; }

    /// <summary>The numbers in an answer. The code adds words whose number follows from the job.</summary>
    public abstract int Length { get; }

    /// <summary>The code of the hospitals' vectors.</summary>
    /// <exception cref="ArgumentException">The ring has no room for so many hospitals.</exception>
    public abstract FixedPointEncoding ChooseEncoding(int hospitals);

    /// <summary>Why no hospital may answer this step, whatever its patients are; null if it may.</summary>
    public virtual Fault? FindFault() => null;

    /// <summary>Says whether the hospital can answer. The hub reads the fault, so it never depends on patients.
    /// </summary>
    public abstract ValueTask<Readiness> PrepareAsync(IJobData data);

    /// <summary>Makes the hospital's vector. From here on the result is a vector, whatever the patients' values are:
    /// an error would tell the hub something about them.</summary>
    /// <param name="encoded">As long as the code says; overwritten.</param>
    /// <exception cref="OperationCanceledException">The round is over.</exception>
    public abstract ValueTask<StepOutcome> AnswerAsync(
        StepInput input, Memory<byte> encoded, CancellationToken cancellationToken);

    /// <summary>The parts of the vector that exceeded their range at some hospital, by name.</summary>
    public virtual ImmutableArray<string> ListOutOfRangeTensors(DecodedSum sum) => [];
}

/// <summary>The inputs that a hospital supplies to a step so that it can compute its answer.</summary>
/// <param name="Encoding">As <see cref="Step.ChooseEncoding"/> gives it for the invited hospitals.</param>
/// <param name="Patients">As <see cref="Readiness.Patients"/>.</param>
public sealed record StepInput(HospitalId Hospital, IJobData Data, FixedPointEncoding Encoding, long Patients)
{
    /// <summary>Null in a job without differential privacy. Otherwise the ledger has been charged.</summary>
    public NoiseSource? Noise { get; init; }

    /// <summary>The source of the words that replace a withheld answer.</summary>
    public IRandomSource Random { get; init; } = SecureRandomSource.Instance;

    /// <summary>Null if the host keeps nothing between rounds.</summary>
    public ILocalState? LocalState { get; init; }

    /// <summary>Receives the progress. The hub never gets it, because it can reveal the number of patients.</summary>
    public IProgress<StepProgress>? Progress { get; init; }
}

/// <param name="Random">The operating system's generator.</param>
/// <param name="NominalPatients">The hospital's public number of patients.</param>
public sealed record NoiseSource(IRandomSource Random, long NominalPatients);

/// <param name="Done">Parts of the work that are done in this round.</param>
/// <param name="Total">Parts of this round.</param>
public readonly record struct StepProgress(int Done, int Total);

/// <summary>The outcome of answering a step, which never leaves the hospital.</summary>
/// <param name="HasFailed">Whether the work ended early.</param>
/// <param name="Cause">The exception that ended it; null if numbers were not finite. Log only its type and its place:
/// its message may contain a patient's values.</param>
public readonly record struct StepOutcome(bool HasFailed, Exception? Cause)
{
    /// <summary>For the hospital's log in a job with differential privacy: the first tensor that exceeded the range, or
    /// null.</summary>
    public string? OutOfRangeTensor { get; init; }

    /// <summary>Whether the hospital has withheld its answer because of a
    /// <see cref="ManipulatedFitException"/>.</summary>
    public bool IsSteered { get; init; }

    /// <inheritdoc cref="ClippedSum.FirstFailure"/>
    public Exception? PatientFailure { get; init; }
}
