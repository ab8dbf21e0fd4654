using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Validation;

/// <summary>The analysis <c>validate</c> with differential privacy. Its own sum counts the patients by outcome. If they
/// suffice, the <see cref="PrivateEvaluation"/> of a training follows.</summary>
internal sealed class NoisyValidation : IAnalysis
{
    private const int CountParts = 1;

    private readonly IValidationSubject _validated;
    private readonly double? _threshold;
    private readonly NoisyCohort _cohort;

    /// <param name="selection">With the rules of <paramref name="validated"/>.</param>
    /// <exception cref="FaultException">The job has a part that no proof covers.</exception>
    public NoisyValidation(ValidateSettings settings, JobContext job, IValidationSubject validated, Selection selection)
    {
        if (settings.Thresholds is not null)
            throw NoiseFaults.RefuseUnproven("thresholds", "the net benefit", "Remove the key.");
        if (validated.TrainedJob is { Model.IsScript: true })
            throw NoiseFaults.RefuseUnproven("model.from", "the validation of a script",
                "Train the model as a PyTorch network: docs/research/pytorch.md.");
        if (validated.Outcome is OutcomeKind.Survival or OutcomeKind.Labels)
            throw NoiseFaults.RefuseUnproven("model.from", "an evaluation of this kind of target",
                "Evaluate a model that predicts one column.");
        _validated = validated;
        _threshold = settings.Evaluation.Threshold;
        validated.RequireRanges();
        ImmutableArray<string>? reached = validated.TrainedJob is null ? null : validated.Limits.Columns;
        _cohort =
            new NoisyCohort(job, selection, RepeatedSum.PlanBudget(job, CountParts), GetRequiredSampleSize, reached)
            {
                Columns = validated.DeclareColumns(),
            };
    }

    public AnalysisLimits Limits => field ??= new(MaxRounds: 1)
    {
        Sums = ["counts of patients by outcome, with differential privacy"],
        Noise = [_cohort.PlanNoise(CountParts, rounds: 1)],
    };

    private bool IsBinary => _validated.Outcome == OutcomeKind.Binary;

    private int Outcomes => NoisyOutcome.CountOutcomes(_validated.Goal.Target);

    public IEnumerable<IAnalysis> ListParts()
    {
        var test = new RepeatedSum(_cohort, "evaluate", "patient counts and prediction errors", PlanEvaluation)
        {
            MaxVectorLengths = new(PrivateEvaluation.GetMaxLengths(_validated.Goal, _validated.Subgroups)),
        };
        return [_cohort, _validated, this, test];
    }

    public Step? NextStep(AnalysisState state) => state.Sums == 0
        ? _cohort.CreateSumStep("count", CountParts, _cohort.CreateQuestion(Outcomes, () => new OutcomeCount()))
        : null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        state.With(new Counted([.. sum.Totals], sum.Noise));

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var counted = state.Find<Counted>()!;
        var outcomes = counted.Outcomes;
        result = _cohort.AddPatients(
            result, outcomes.Sum(), IsBinary ? outcomes[1] : null, Math.Sqrt(Outcomes) * counted.Noise);
        var test = ChooseEvaluation(outcomes, counted.NoiseOfEvaluation);
        if (RepeatedSum.Read(state) is { } totals)
            return test.Publish(totals.Values, totals.Noise, result);
        return result.Warn(AnalysisFaults.NotEvaluated, "The prediction was not evaluated. With this noise, an "
            + Invariant($"evaluation needs about {test.RequiredPatients:#,0} {test.PatientsLabel}, ")
            + Invariant($"but the noisy count is {Math.Max(0, test.Patients):#,0}. Include more patients, or raise ")
            + "privacy.epsilon.");
    }

    private RequiredSampleSize GetRequiredSampleSize(double noise)
    {
        var needed = ChooseEvaluation(new double[Outcomes], noise).RequiredPatients;
        return IsBinary ? new RequiredSampleSize("for an evaluation", 2 * needed, needed)
            : new RequiredSampleSize("for an evaluation", needed, 0);
    }

    private PrivateQuestion? PlanEvaluation(AnalysisState state)
    {
        var counted = state.Find<Counted>()!;
        var test = ChooseEvaluation(counted.Outcomes, counted.NoiseOfEvaluation);
        var min = Math.Max(_cohort.Context.MinimumCount, test.RequiredPatients);
        return test.Patients < min ? null : _validated.CreateQuestion(state, test, _cohort.Columns);
    }

    private PrivateEvaluation ChooseEvaluation(double[] outcomes, double noise)
    {
        var range = _validated.RequireRanges();
        var outcome = new NoisyOutcome(outcomes, noise) { Threshold = _threshold }.Within(range.Low, range.High);
        return new PrivateEvaluation(_validated.Goal, outcome, _validated.Subgroups);
    }

    /// <param name="Outcomes">As <see cref="NoisyOutcome.Patients"/>.</param>
    [StatePart("validated-counts")]
    private sealed record Counted(double[] Outcomes, double Noise)
    {
        public double NoiseOfEvaluation => Noise * Math.Sqrt((double)CountParts / RepeatedSum.Parts);
    }
}
