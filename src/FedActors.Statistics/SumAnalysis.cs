using System.Collections.Immutable;
using System.Numerics.Tensors;
using System.Text.Json.Serialization;
using FedActors.Core.Noise;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Checks;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;
using FedActors.Tables.Questions;

namespace FedActors.Statistics;

/// <summary>What a <see cref="SumAnalysis{TSettings}"/> reads and adds.</summary>
/// <param name="Columns">Names of columns, or expressions such as <c>log(crp)</c>. They become
/// <see cref="PatientRow.Values"/>. A row that lacks one of them is left out.</param>
/// <param name="Length">The numbers in a patient's vector, at least 1.</param>
public sealed record SumPlan(ImmutableArray<string> Columns, int Length)
{
    /// <summary>The number of sums, at least 1. With differential privacy, they share epsilon equally.</summary>
    public int Rounds { get; init; } = 1;

    /// <summary>The state of the first round.</summary>
    public ImmutableArray<double> InitialState { get; init; } = [];

    /// <summary>With differential privacy, a longer vector is clipped to this Euclidean norm, and the noise grows with
    /// it. It must not follow from the patients. Null if the analysis allows no differential privacy.</summary>
    public double? MaxNorm { get; init; }

    /// <summary>Whether all values are within their ranges.</summary>
    [JsonIgnore]
    public bool CanRun =>
        !Columns.IsDefaultOrEmpty && Length >= 1 && Rounds >= 1 && MaxNorm is null or (>= 1e-9 and <= 1e9);
}

/// <summary>An analysis that adds one vector for each patient, in one round or in several. It inherits the job's
/// filter, secure aggregation, the checks of the data and differential privacy. See docs/research/csharp.md.</summary>
/// <remarks>Each hospital calls these methods itself, so they must be pure functions of their arguments.</remarks>
/// <typeparam name="TSettings">A record. Each parameter with a <c>[Setting]</c> is a key of the job.</typeparam>
public abstract class SumAnalysis<TSettings> : AnalysisKind<TSettings>, ISumAnalysis where TSettings : notnull
{
    /// <inheritdoc/>
    protected sealed override bool AllowsNoise => true;

    /// <summary>Declares the columns and the size of the sums.</summary>
    protected abstract SumPlan Plan(TSettings settings);

    /// <summary>The code that gives one patient's vector in the next round.</summary>
    protected abstract IPatientQuery CreateQuery(TSettings settings, ImmutableArray<double> state);

    /// <summary>The state after a round; by default its totals. All platforms must get equal bits, so use arithmetic
    /// and <c>Math.Sqrt</c>, but no <c>Math.Exp</c>, <c>Log</c> or <c>Pow</c>.</summary>
    /// <param name="totals">The sum of all patients' vectors. With differential privacy, a count need not be whole or
    /// positive.</param>
    protected virtual ImmutableArray<double> Update(
        TSettings settings, ImmutableArray<double> state, ImmutableArray<double> totals) => totals;

    /// <summary>Adds the findings to the result. Nothing else of the state leaves the hospitals.</summary>
    protected abstract JobResult Finish(TSettings settings, ImmutableArray<double> state, JobResult result);

    SumPlan ISumAnalysis.FindPlan(JobContext job) => Plan(ReadSettings(job));

    /// <inheritdoc/>
    protected sealed override IAnalysis Create(TSettings settings, JobContext job)
    {
        var plan = Plan(settings);
        if (!plan.CanRun)
            throw SettingFault.Refuse(InputFaults.ValueOutOfRange, "analysis", $"The plan of {Name} cannot run.",
                "It needs a column, a length and rounds of at least 1, and a norm from 1e-9 to 1e9.");
        TryQuery(settings, plan.InitialState);
        var columns = new QueryColumns(job)
        {
            Values = [.. plan.Columns.Select(column => ExpressionText.Read(column, "analysis", job.Columns))],
        };
        var selection = new Selection { UsesHeldOut = true };
        selection.Require("analysis", columns.Values);
        if (job.HasNoise)
            return ComposeWithNoise(settings, plan, columns, selection);
        var cohort = new CohortCountStage(job, selection);
        var sums = new ExactSums(this, settings, plan, columns with { MaxRows = int.MaxValue }, selection);
        return new AnalysisSequence(cohort, new DataCheckStage(job, cohort), sums);
    }

    // An exception while a hospital reads patients is an incident, which stops all its jobs with differential privacy.
    // So each query is first created from the public state alone, where an exception fails only this job.
    private void TryQuery(TSettings settings, ImmutableArray<double> state) =>
        ArgumentOutOfRangeException.ThrowIfNegative(CreateQuery(settings, state).ScratchLength);

    private AnalysisSequence ComposeWithNoise(
        TSettings settings, SumPlan plan, QueryColumns columns, Selection selection)
    {
        if (plan.MaxNorm is null)
            throw SettingFault.Refuse(InputFaults.NotAllowedTogether, "privacy.mode",
                $"The analysis {Name} cannot have differential privacy, because its plan has no MaxNorm.",
                "Give its plan a MaxNorm, or remove the privacy settings.");
        var budget = new NoiseBudget(columns.Context.Privacy) { Parts = plan.Rounds };
        var cohort = new NoisyCohort(columns.Context, selection, budget, EstimateNeed) { Columns = columns };
        return new AnalysisSequence(cohort, new PrivateSums(this, settings, plan, cohort));

        RequiredSampleSize EstimateNeed(double noise) =>
            new("for totals that are ten times as large as their noise", 10 * noise * Math.Sqrt(plan.Rounds),
                Events: 0);
    }

    /// <summary>The rounds of the analysis, however their sums are made.</summary>
    private abstract class Sums(SumAnalysis<TSettings> analysis, TSettings settings, SumPlan plan) : IAnalysis
    {
        protected const string StepName = "sum";

        public virtual AnalysisLimits Limits => new(plan.Rounds)
        {
            Sums = [Invariant($"{plan.Length:#,0} totals of the analysis {analysis.Name}")],
            MaxCells = plan.Length,
        };

        public abstract MaxVectorLengths MaxVectorLengths { get; }

        protected SumPlan Plan => plan;

        public AnalysisState Start(AnalysisState before) => before.With(new SumState(plan.InitialState, Noise: 0));

        public Step? NextStep(AnalysisState state) =>
            state.Sums < plan.Rounds ? Ask(() => analysis.CreateQuery(settings, Read(state).Values)) : null;

        public AnalysisState Update(AnalysisState state, DecryptedSum sum)
        {
            var next = analysis.Update(settings, Read(state).Values, ReadTotals(sum));
            if (state.Sums + 1 < plan.Rounds)
                analysis.TryQuery(settings, next);
            return state.With(new SumState(next, Math.Max(Read(state).Noise, sum.Noise)));
        }

        public virtual JobResult Finish(AnalysisState state, JobResult result) =>
            analysis.Finish(settings, Read(state).Values, result);

        protected static SumState Read(AnalysisState state) => state.Find<SumState>()!;

        protected abstract SumStep Ask(Func<IPatientQuery> createQuery);

        protected abstract ImmutableArray<double> ReadTotals(DecryptedSum sum);
    }

    private sealed class ExactSums(
        SumAnalysis<TSettings> analysis, TSettings settings, SumPlan plan, QueryColumns columns, Selection selection)
        : Sums(analysis, settings, plan)
    {
        public override MaxVectorLengths MaxVectorLengths => MaxVectorLengths.ForReals(Plan.Length);

        protected override SumStep Ask(Func<IPatientQuery> createQuery)
        {
            var query = new PrivateQuestion(columns, Plan.Length, createQuery);
            var question = TableQuestion.AskForReals(Plan.Length, (patients, cancellationToken) =>
                AddVectorsAsync(query, selection.Apply(patients), cancellationToken));
            return new SumStep(StepName, columns.Context, question);
        }

        protected override ImmutableArray<double> ReadTotals(DecryptedSum sum)
        {
            if (MultiWordEncoding.Read(sum.Totals.AsSpan()) is { } totals)
                return [.. totals];
            throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, "analysis",
                "A hospital's sum is not finite, or is too large.", "Make the query write only finite numbers.");
        }

        private static async ValueTask<double[]> AddVectorsAsync(
            PrivateQuestion query, PatientRecords used, CancellationToken cancellationToken)
        {
            var patients = new JobPatients(used, Test: new PatientRecords(used.Table, [], []));
            var vectors = await patients.SplitByPatientAsync(query, cancellationToken);
            var total = new double[query.Length];
            var vector = new double[query.Length];
            for (var patient = 0; patient < vectors.Patients; patient++)
            {
                Array.Clear(vector);
                await vectors.WriteAsync(patient, vector, cancellationToken);
                TensorPrimitives.Add(total, vector, total);
            }
            return total;
        }
    }

    // The cohort clips to the norm 1. So each vector is scaled down before, and each total is scaled up afterwards.
    private sealed class PrivateSums(
        SumAnalysis<TSettings> analysis, TSettings settings, SumPlan plan, NoisyCohort cohort)
        : Sums(analysis, settings, plan)
    {
        public override AnalysisLimits Limits => base.Limits with { Noise = [cohort.PlanNoise(parts: 1, Plan.Rounds)] };

        public override MaxVectorLengths MaxVectorLengths => new(Plan.Length);

        private double MaxNorm => Plan.MaxNorm!.Value;

        public override JobResult Finish(AnalysisState state, JobResult result) => base.Finish(state, result.Explain(
            $"Each patient's vector was clipped to a norm of {NumberText.Of(MaxNorm, 4)}. The noise in each total had "
            + $"a standard deviation of at most {NumberText.RoundUp(MaxNorm * Read(state).Noise, 3)}."));

        protected override SumStep Ask(Func<IPatientQuery> createQuery)
        {
            var question = cohort.CreateQuestion(Plan.Length, () => new ScaledQuery(createQuery(), 1 / MaxNorm));
            return cohort.CreateSumStep(StepName, parts: 1, question);
        }

        protected override ImmutableArray<double> ReadTotals(DecryptedSum sum) =>
            [.. sum.Totals.Select(total => total * MaxNorm)];
    }
}

// Internal, so that no other class can pose as a SumAnalysis.
internal interface ISumAnalysis
{
    SumPlan FindPlan(JobContext job);
}

/// <param name="Noise">The largest standard deviation of a total so far, in units of the norm.</param>
[StatePart("sum-analysis")]
internal sealed record SumState(ImmutableArray<double> Values, double Noise);

internal sealed record ScaledQuery(IPatientQuery Inner, double Factor) : IPatientQuery
{
    public int ScratchLength => Inner.ScratchLength;

    public void Write(PatientRows patient, Span<double> vector)
    {
        // The query must meet the same rows as without noise.
        Inner.Write(patient with { SkipsStandIns = true }, vector);
        TensorPrimitives.Multiply(vector, Factor, vector);
    }
}
