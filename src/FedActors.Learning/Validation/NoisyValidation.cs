using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Validation;

/// <summary>The analysis <c>validate</c> with differential privacy. Its own sum counts the patients by outcome. If they
/// suffice, the <see cref="PrivateEvaluation"/> of a training follows.</summary>
internal sealed class NoisyValidation : IAnalysis
{
    private const int CountParts = 1;

    // The sums of the evaluation take RepeatedSum.Parts together. Quantiles need little precision.
    private const int QuantileParts = 2, OtherSums = 4, OtherParts = 4;

    private readonly IValidationSubject _validated;
    private readonly SecondPrediction? _second;
    private readonly double? _threshold;
    private readonly NoisyCohort _cohort;

    /// <param name="selection">With the rules of <paramref name="validated"/> and <paramref name="second"/>.</param>
    /// <exception cref="FaultException">The job has a part that no proof covers.</exception>
    public NoisyValidation(
        ValidateSettings settings, JobContext job, IValidationSubject validated, SecondPrediction? second,
        Selection selection)
    {
        if (settings.Thresholds is not null)
            throw NoiseFaults.RefuseUnproven("thresholds", "the net benefit", "Remove the key.");
        if (validated.TrainedJob is { Model.IsScript: true })
            throw NoiseFaults.RefuseUnproven("model.from", "the validation of a script",
                "Train the model as a PyTorch network: docs/research/pytorch.md.");
        if (validated.Outcome is OutcomeKind.Labels)
            throw NoiseFaults.RefuseUnproven("model.from", "an evaluation of this kind of target",
                "Evaluate a model that predicts one column.");
        if (selection.Entry is not null)
            throw NoiseFaults.RefuseUnproven("target", "an evaluation with delayed entry",
                "Give the model's score as prediction, with a target Surv(time, event) that counts from the entry.");
        _validated = validated;
        _second = second;
        second?.RequireRange();
        _threshold = settings.Evaluation.Threshold;
        validated.RequireRanges();
        ImmutableArray<string>? reached = validated.TrainedJob is null ? null : validated.Limits.Columns;
        _cohort =
            new NoisyCohort(job, selection, RepeatedSum.PlanBudget(job, CountParts), GetRequiredSampleSize, reached)
            {
                Columns = DeclareColumns(selection),
            };
    }

    public AnalysisLimits Limits => field ??= new(MaxRounds: 1)
    {
        Sums = ["counts of patients by outcome, with differential privacy"],
        Noise = [_cohort.PlanNoise(CountParts, rounds: 1)],
    };

    private bool HasEvents => _validated.Outcome is OutcomeKind.Binary or OutcomeKind.Survival;

    private int Outcomes => NoisyOutcome.CountOutcomes(_validated.Goal.Target);

    private ImmutableArray<double> TypicalScores => _second is null
        ? [_validated.TypicalScore]
        : [_validated.TypicalScore, ValidatedScore.GuessCentre(_second.Value)];

    public IEnumerable<IAnalysis> ListParts()
    {
        var length = PrivateEvaluation.GetMaxLengths(_validated.Goal, _validated.Subgroups, TypicalScores.Length);
        var test = new NoisyEvaluationSums(DescribeEvaluation, Plan, CreateSumStep) { MaxVectorLengths = new(length) };
        return [_cohort, _validated, this, test];
    }

    public Step? NextStep(AnalysisState state) => state.Sums == 0
        ? _cohort.CreateSumStep("count", CountParts, _cohort.CreateQuestion(Outcomes, () => new OutcomeCount()))
        : null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        DroppedPatients.RequireMostUsed(state, sum.Totals.Sum(), Math.Sqrt(Outcomes) * sum.Noise);
        return state.With(new Counted([.. sum.Totals], sum.Noise));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var counted = state.Find<Counted>()!;
        var outcomes = counted.Outcomes;
        result = _cohort.AddPatients(
            result, outcomes.Sum(), HasEvents ? outcomes[1] : null, Math.Sqrt(Outcomes) * counted.Noise);
        var test = Plan(state);
        if (EvaluationProgress.Read(state).Metrics is not null)
            return test.Publish(result);
        return result.Warn(AnalysisFaults.NotEvaluated, "The prediction was not evaluated. With this noise, an "
            + Invariant($"evaluation needs about {test.RequiredPatients:#,0} {test.PatientsLabel}, ")
            + Invariant($"but the noisy count is {Math.Max(0, test.Patients):#,0}. Include more patients, or raise ")
            + "privacy.epsilon.");
    }

    // The evaluation expects its further values after those of the subgroups.
    private QueryColumns DeclareColumns(Selection selection)
    {
        var columns = _validated.DeclareColumns();
        Expression?[] further = [_second?.Value, selection.Time];
        var values = columns.Values.InsertRange(_validated.Subgroups.Variables.Length, further.OfType<Expression>());
        return columns with { Values = values, Outcome = selection.Time is null ? columns.Outcome : selection.Event! };
    }

    private RequiredSampleSize GetRequiredSampleSize(double noise)
    {
        var needed = ChooseEvaluation(new double[Outcomes], noise, new EvaluationProgress()).RequiredPatients;
        var patients = _validated.Outcome == OutcomeKind.Binary ? 2 * needed : needed;
        return new RequiredSampleSize("for an evaluation", patients, HasEvents ? needed : 0);
    }

    private AnalysisLimits DescribeEvaluation() => new(NoisyEvaluationSums.MaxQuantileSums + OtherSums)
    {
        Sums = ["patient counts and prediction errors, with differential privacy"],
        Noise =
        [
            _cohort.PlanNoise(QuantileParts, NoisyEvaluationSums.MaxQuantileSums),
            _cohort.PlanNoise(OtherParts, OtherSums),
        ],
    };

    private SumStep? CreateSumStep(AnalysisState state, Func<EvaluationRequest> request)
    {
        var test = Plan(state);
        if (test.Patients < Math.Max(_cohort.Context.MinimumCount, test.RequiredPatients))
            return null;
        var parts = state.Sums < NoisyEvaluationSums.MaxQuantileSums ? QuantileParts : OtherParts;
        return _cohort.CreateSumStep("evaluate", parts, _validated.CreateQuestion(state, request(), _cohort.Columns));
    }

    private PrivateEvaluation Plan(AnalysisState state)
    {
        var counted = state.Find<Counted>()!;
        return ChooseEvaluation(counted.Outcomes, counted.NoiseOfEvaluation, EvaluationProgress.Read(state));
    }

    private PrivateEvaluation ChooseEvaluation(double[] outcomes, double noise, EvaluationProgress progress)
    {
        var range = _validated.RequireRanges();
        var outcome = new NoisyOutcome(outcomes, noise)
        {
            Threshold = _threshold,
            TypicalScores = TypicalScores,
            TimeStep = _cohort.Selection.Time?.Step ?? 0,
        };
        return new PrivateEvaluation(
            _validated.Goal, outcome.Within(range.Low, range.High), _validated.Subgroups, progress);
    }

    /// <param name="Outcomes">As <see cref="NoisyOutcome.Patients"/>.</param>
    [StatePart("validated-counts")]
    private sealed record Counted(double[] Outcomes, double Noise)
    {
        public double NoiseOfEvaluation => Noise * Math.Sqrt((double)CountParts / RepeatedSum.Parts);
    }
}
