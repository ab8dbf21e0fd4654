using System.Collections.Immutable;
using FedActors.Core.Noise;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Steps;

/// <summary>
/// Decides which vectors the federation sums. An analysis is a pure function from the sums so far to the next query,
/// with no access to patient data, a clock or I/O. Every hospital builds it from the same job.
/// </summary>
/// <remarks><see cref="Start"/>, <see cref="NextStep"/> and <see cref="Update"/> must give equal bits on every
/// platform. So they call no <c>Math.Pow</c>, <c>Exp</c> or <c>Log</c>. P-values belong in
/// <see cref="Finish"/>.</remarks>
public interface IAnalysis
{
    /// <summary>The most that this analysis asks, whatever the sums are.</summary>
    AnalysisLimits Limits { get; }

    /// <summary>The longest answers that this analysis asks for, whatever the sums are.</summary>
    MaxVectorLengths MaxVectorLengths => default;

    /// <summary>The weights that the job trains or applies, before any sum has decided something. Null if it has none.
    /// </summary>
    IJobModel? Model => null;

    /// <summary>Null if the job cannot start from an earlier one.</summary>
    IWarmStart? WarmStart => Model;

    /// <summary>Why so many hospitals cannot carry out the analysis; empty if they can.</summary>
    IEnumerable<Fault> FindFaults(int hospitals) => [];

    /// <summary>The patients that the job's noise needs; null if the analysis has no such rule.</summary>
    /// <param name="data">The patients of all hospitals, as only a simulation has them. Otherwise empty.</param>
    RequiredSampleSize? ComputeRequiredSampleSize(int hospitals, IReadOnlyList<IJobData> data) => null;

    /// <summary>The state before the first sum of this analysis.</summary>
    /// <param name="before">What earlier analyses of the job have found, and the job's initial weights.</param>
    AnalysisState Start(AnalysisState before) => before;

    /// <summary>The question of the next round; null if the analysis is finished.</summary>
    Step? NextStep(AnalysisState state);

    /// <summary>The state after the hospitals have answered <see cref="NextStep"/>.</summary>
    /// <exception cref="FaultException">The sum ends the job.</exception>
    AnalysisState Update(AnalysisState state, DecryptedSum sum);

    /// <summary>The state if the job does without a <see cref="NextStep"/> that has a <see cref="Step.EarlyEnd"/>. The
    /// <see cref="AnalysisSequence"/> around this analysis then continues with its next part.</summary>
    AnalysisState EndEarly(AnalysisState state) => state;

    /// <summary>Adds the findings to the job's result. Each count passes <see cref="SmallCounts.Round"/>.</summary>
    /// <param name="state">The job's last state.</param>
    JobResult Finish(AnalysisState state, JobResult result);

    /// <summary>Adds what the records of the rounds show. It follows the <see cref="Finish"/> of all analyses.
    /// </summary>
    JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds) => result;
}

/// <summary>Creates the analysis that a job specifies.</summary>
/// <exception cref="FaultException">The job names no known analysis, or its settings do not fit.</exception>
public delegate IAnalysis AnalysisFactory(JobContext job);

/// <summary>The limits that an analysis declares. A hospital refuses any round that exceeds them.</summary>
/// <param name="MaxRounds">The most sums. Repeated attempts do not count.</param>
public sealed record AnalysisLimits(int MaxRounds)
{
    /// <summary>What the approval page and the report say first about a job that <see cref="CanHoldRows"/>.</summary>
    public const string RowsWarning = "This model can contain your patients' rows.";

    /// <summary>The <see cref="AnalysisKind.Revision"/> that this program computes.</summary>
    public int Revision { get; init; } = 1;

    /// <summary>Null for an analysis of FedActors. The catalogue sets this, whatever the analysis says.</summary>
    public CustomAnalysis? Custom { get; init; }

    /// <summary>All columns that the job reaches: inputs, target, filter and files. A hospital gives the job no other
    /// column. The job of a program can have a pattern of its dictionary here, such as <c>f*</c>.</summary>
    public ImmutableArray<string> Columns { get; init; } = [];

    /// <summary>The variables that a hospital computes into the job's table. <see cref="Columns"/> has the columns that
    /// they read.</summary>
    public ImmutableArray<string> Variables { get; init; } = [];

    /// <summary>One plain phrase for each kind of sum that may leave a hospital, for its data officer.</summary>
    public ImmutableArray<string> Sums { get; init; } = [];

    /// <summary>What the job does, for the data officer. The page adds the settings itself.</summary>
    public ImmutableArray<string> Work { get; init; } = [];

    /// <summary>The method in a few words, for logs and lists; null if the name of the analysis says it all.</summary>
    public string? Method { get; init; }

    /// <summary>Each kind of sum with noise, with the most parts that it takes. All share one budget. Empty for a job
    /// without noise.</summary>
    public ImmutableArray<StepNoise> Noise { get; init; } = [];

    /// <summary>The noise that most rounds have; null for a job without differential privacy.</summary>
    public StepNoise? MainNoise => Noise.MaxBy(noise => noise.Rounds);

    /// <summary>The largest public number of patients at one hospital that all noisy sums allow; null without
    /// noise.</summary>
    public int? NoiseWeightCap => Noise.Min(noise => (int?)noise.WeightCap);

    /// <summary>Whether the result can contain patients' rows, as a model does after gradient steps without
    /// differential privacy.</summary>
    public bool CanHoldRows { get; init; }

    /// <summary>Puts the warning of <see cref="CanHoldRows"/> before all others.</summary>
    public static JobResult WarnOfRows(JobResult result)
    {
        var warning = new JobResult.Warning(JobFaults.ModelHoldsRows.Code(), $"{RowsWarning} It was trained "
            + "without differential privacy. Share it only with people who may see the patients' data.");
        return result with { Warnings = result.Warnings.Insert(0, warning) };
    }

    /// <summary>Whether a training script answers.</summary>
    public bool RunsScript { get; init; }

    /// <summary>Whether the hospital's runner computes a PyTorch network.</summary>
    public bool RunsNetwork { get; init; }

    /// <summary>Whether the job computes in another process. Such jobs take turns.</summary>
    public bool StartsProcess => RunsScript || RunsNetwork;

    /// <summary>The share of each hospital's patients that only tests a model.</summary>
    public double HeldOut { get; init; }

    /// <summary>The share of the other patients that guides a training, but does not train.</summary>
    public double Validation { get; init; }

    /// <summary>Whether the job reads the column <c>hospital</c>. A hospital adds that column for no other job.
    /// </summary>
    public bool ReadsHospital => Columns.Any(StudyPlan.IsHospital);

    /// <summary>For a job with differential privacy: the hospitals of which its filter can keep no patient. They read
    /// no row, send only noise, and pay nothing.</summary>
    public ImmutableArray<string> ExcludedHospitals { get; init; } = [];

    /// <summary>Whether the result has figures of single hospitals.</summary>
    public bool ShowsHospitals { get => field || ReadsHospital; init; }

    /// <summary>The analysis ends unless it has this many patients for each coefficient; null if it has no such rule.
    /// </summary>
    public int? PatientsPerCoefficient { get; init; }

    /// <summary>The most cells in a published table; 0 for a job that trains a model, which has no such limit.
    /// </summary>
    public long MaxCells { get; init; }

    /// <summary>
    /// Whether every sum of the job must hold the same hospitals. The difference of two such sums over other hospitals
    /// would be one hospital's share, and a fit would move to the optimum of the remaining patients.
    /// </summary>
    public bool IsExact { get; init; }
}
