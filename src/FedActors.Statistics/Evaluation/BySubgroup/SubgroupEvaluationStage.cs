//  The evaluation by class and subgroup, without differential privacy
//      1. Count the tested patients of each level. A small level gets no estimate, and stays out of the sums.
//      2. Count the scores of each group in bins, if the outcome has an AUROC.
//      3. Add the ratios of each group, as the overall evaluation does.
//      4. Add the metrics that a script has computed itself, if the job declares any.
//      The classes of all patients need no sum of their own.
//  Bins:     quantiles of the scores of all evaluated patients. Rows in one bin count as tied.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation.BySubgroup;

/// <summary>Produces the table <c>performance</c>. This stage runs after the overall evaluation.</summary>
public sealed class SubgroupEvaluationStage : IAnalysis
{
    private const long MaxVectorLength = 4_000_000;

    // The first vector starts with the number of hospitals whose script returned predictions in an unknown row order.
    private const int UnorderedOffset = 0, LevelsOffset = 1;

    private readonly JobContext _job;
    private readonly EvaluationSubgroups _subgroups;
    private readonly TargetPlan _target;
    private readonly Func<AnalysisState, EvaluatedModel> _getModel;

    /// <param name="target">As the job is signed.</param>
    /// <param name="getModel">Returns the model that the overall evaluation used.</param>
    /// <exception cref="FaultException">The sums would be too long.</exception>
    public SubgroupEvaluationStage(
        JobContext job, EvaluationSubgroups subgroups, TargetPlan target, Func<AnalysisState, EvaluatedModel> getModel)
    {
        _job = job;
        _subgroups = subgroups;
        _target = target;
        _getModel = getModel;
        if (GetMaxPredictionVectorLength() > MaxVectorLength)
            throw SettingFault.Refuse(JobFaults.TableTooLarge, subgroups.Key,
                "The subgroups have too many levels for so many classes.", "Choose subgroups with fewer levels.");
    }

    public AnalysisLimits Limits => _subgroups.Variables.IsEmpty
        ? new AnalysisLimits(MaxRounds: 0)
        : new AnalysisLimits(MaxRounds: 4) { Sums = ["patient counts and prediction errors by subgroup"] };

    public MaxVectorLengths MaxVectorLengths =>
        new(Math.Max(
            GetMaxPredictionVectorLength(), (long)_subgroups.Levels * MetricSums.Length * CustomMetrics.Length));

    /// <inheritdoc cref="PredictionEvaluationStage.CountPatients"/>
    public Func<AnalysisState, long> CountPatients { get; init; } = _ => 0;

    /// <summary>The empty sums of the metrics that the job declares for its script, or of its mask.</summary>
    public ImmutableArray<MetricSums> CustomMetrics { get; init; } = [];

    /// <summary>Gives their sums over all patients; none if the hospitals did not compute them.</summary>
    public Func<AnalysisState, ImmutableArray<MetricSums>> GetCustomSums { get; init; } = _ => [];

    public Step? NextStep(AnalysisState state)
    {
        var isEvaluated = HasPredictions(state) || !GetCustomSums(state).IsEmpty;
        if (_subgroups.Variables.IsEmpty || !isEvaluated || CreateQuestion(state) is not { } question)
            return null;
        return new SumStep("subgroups", _job, question) { Patients = CountPatients(state) };
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => state.With(FindStage(state) switch
    {
        Stage.Levels => Plan([.. sum.Totals]),
        Stage.Ranks => GetSums(state) with { Ranks = [.. sum.Totals] },
        Stage.Measures => GetSums(state) with
        {
            Measures = CreateSubgroupQuestion(state).CreateSumVector().Read(sum.Totals.AsSpan()),
        },
        _ => GetSums(state) with { Own = [.. sum.Totals] },
    });

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (result.Metrics is not { } metrics)
            return result;
        var subgroupSums = state.Find<SubgroupSums>();
        var hasPredictions = HasPredictions(state);
        var hasClasses = hasPredictions && _target.Kind is OutcomeKind.Class or OutcomeKind.Labels;
        if (subgroupSums is null && !hasClasses && metrics.ByClass is null)
            return result;

        var table = new PerformanceTable(_getModel(state).Goal, result);
        if (hasPredictions)
            table.AddOverall(state.Find<EvaluationSums>()!);
        if (subgroupSums?.Own is not null || !hasPredictions)
            table.AddCustomMetrics(PerformanceRow.All, level: "", GetCustomSums(state));
        if (subgroupSums is null)
            return result.Add(table.ToResultTable());

        foreach (var (k, variable) in _subgroups.Variables.Index())
        {
            if (hasPredictions && subgroupSums.Measures is { } measures)
                table.Add(variable.Name, [.. CreateSubgroupQuestion(state).Read(k, subgroupSums.Ranks, measures)]);
            var customSums = subgroupSums.Own is { } customTotals
                ? CreateCustomQuestion(state).Read(k, customTotals)
                : [];
            foreach (var (level, sums) in subgroupSums.Levels[k].Zip(customSums))
                table.AddCustomMetrics(variable.Name, level.Name, sums);
            foreach (var level in subgroupSums.SmallLevels[k])
                table.AddSuppressedLevel(variable.Name, level);
        }
        return Explain(result, subgroupSums).Add(table.ToResultTable());
    }

    private static bool HasPredictions(AnalysisState state) => state.Find<EvaluationSums>()?.Measures is not null;

    private static SubgroupSums GetSums(AnalysisState state) => state.Find<SubgroupSums>()!;

    private static JobResult Explain(JobResult result, SubgroupSums subgroupSums)
    {
        foreach (var note in subgroupSums.Notes)
            result = result.Warn(EvaluationFaults.SubgroupsChanged, note.Text, note.Variables);
        result = result.Explain("Each subgroup was evaluated in the same way as the whole set, with the same model and "
            + "threshold. The intervals are not adjusted for the number of subgroups.");
        return subgroupSums.Own is null || result.Metrics!.ByClass is not null
            ? result
            : result.Explain("The script's metric values were assigned to subgroups by their row "
                + "order in patients.csv.");
    }

    // Sums can decide whether a target is a number, or yes or no.
    private long GetMaxPredictionVectorLength()
    {
        if (_subgroups.Variables.IsEmpty)
            return 0;
        var target = _target.Kind is OutcomeKind.Class or OutcomeKind.Labels ? _target : new TargetPlan();
        return SubgroupQuestion.GetMaxVectorLength(Evaluator.Create(new EvaluationGoal(target)), _subgroups);
    }

    private Stage FindStage(AnalysisState state)
    {
        if (state.Find<SubgroupSums>() is not { } subgroupSums)
            return Stage.Levels;
        if (subgroupSums.Levels.All(levels => levels.IsEmpty))
            return Stage.Done;
        if (!HasPredictions(state) || subgroupSums.Measures is not null)
            return subgroupSums.Own is null && !GetCustomSums(state).IsEmpty ? Stage.Own : Stage.Done;
        var needsRanks = Evaluator.Create(_getModel(state).Goal).RankedOutputs > 0;
        return needsRanks && subgroupSums.Ranks.Length == 0 ? Stage.Ranks : Stage.Measures;
    }

    private TableQuestion? CreateQuestion(AnalysisState state) => FindStage(state) switch
    {
        Stage.Levels => CreateLevelCountQuestion(_getModel(state).Predict, HasPredictions(state)),
        Stage.Ranks => CreateSubgroupQuestion(state).CreateHistogramQuestion(),
        Stage.Measures => CreateSubgroupQuestion(state).CreateMetricsQuestion(GetSums(state).Ranks),
        Stage.Own => CreateCustomQuestion(state).CreateQuestion(_getModel(state).Predict),
        _ => null,
    };

    private TableQuestion CreateLevelCountQuestion(Predictor predict, bool hasPredictions)
    {
        return new TableQuestion(LevelsOffset + _subgroups.Levels, CountAsync) { Columns = _subgroups.Columns };

        async ValueTask<double[]> CountAsync(JobPatients patients, CancellationToken cancellationToken)
        {
            var rows = await predict.RepeatAsync(patients, cancellationToken);
            var evaluatedRows = hasPredictions ? rows.TableRows[..rows.Truth.Rows] : rows.TableRows;
            List<double> vector = [rows.Match == OutcomeMatch.SameRows ? 0 : 1];
            foreach (var variable in _subgroups.Variables)
            {
                var counter = new PatientCounter(variable.Levels.Length);
                foreach (var (row, level) in variable.Assign(evaluatedRows, patients.Train.Table).Index())
                    counter.Add(level, rows.CountPatients(row + 1));
                vector.AddRange(counter.Counts);
            }
            return [.. vector];
        }
    }

    private SubgroupSums Plan(double[] totals)
    {
        var planned = new SubgroupSums([], [], []);
        var index = LevelsOffset;
        foreach (var variable in _subgroups.Variables)
        {
            var patients = totals[index..(index + variable.Levels.Length)];
            index += patients.Length;
            if (totals[UnorderedOffset] > 0 && !variable.IsHospitalLevel)
                planned = planned.Add([], [], new ChangeNote(
                    $"The evaluation leaves out the subgroup '{variable.Name}', because a script "
                    + "did not send its predictions and outcomes in the order of patients.csv. Do not shuffle these "
                    + "rows.", [variable.Name]));
            else
                planned = PlanLevels(planned, variable, patients);
        }
        return planned;
    }

    private SubgroupSums PlanLevels(SubgroupSums planned, SubgroupVariable variable, double[] patients)
    {
        var minimum = _job.MinimumCount;
        var largeLevels = variable.Levels.Select((name, index) => new EvaluatedLevel(name, index))
            .Where(level => patients[level.Index] >= minimum);
        var smallLevels = variable.Levels.Where((_, position) => new SmallCounts(minimum).IsSmall(patients[position]))
            .ToList();
        if (smallLevels.Count == 0)
            return planned.Add([.. largeLevels], [], note: null);
        var text = $"These levels of the subgroup '{variable.Name}' have fewer than "
            + $"{minimum} evaluated patients and therefore no estimates: {TruncatedList.Quote(smallLevels)}. "
            + SmallCounts.Remedies;
        return planned.Add([.. largeLevels], [.. smallLevels], new ChangeNote(text, [variable.Name]));
    }

    private SubgroupQuestion CreateSubgroupQuestion(AnalysisState state)
    {
        var model = _getModel(state);
        var histogram = state.Find<EvaluationSums>()!.Histogram;
        return new SubgroupQuestion(model, Evaluator.Create(model.Goal), _subgroups, GetSums(state).Levels, histogram);
    }

    private CustomSubgroupQuestion CreateCustomQuestion(AnalysisState state) =>
        new(CustomMetrics, _subgroups, GetSums(state).Levels);

    private enum Stage { Levels, Ranks, Measures, Own, Done }

    /// <param name="Levels">For each variable. None of them is small.</param>
    /// <param name="Notes">What was left out, and why.</param>
    [StatePart("subgroup-sums")]
    private sealed record SubgroupSums(
        ImmutableArray<ImmutableArray<EvaluatedLevel>> Levels, ImmutableArray<ImmutableArray<string>> SmallLevels,
        ImmutableArray<ChangeNote> Notes)
    {
        public double[] Ranks { get; init; } = [];

        public SumVector? Measures { get; init; }

        public double[]? Own { get; init; }

        public SubgroupSums Add(
            ImmutableArray<EvaluatedLevel> levels, ImmutableArray<string> smallLevels, ChangeNote? note) =>
            new(Levels.Add(levels), SmallLevels.Add(smallLevels), note is null ? Notes : Notes.Add(note));
    }
}
