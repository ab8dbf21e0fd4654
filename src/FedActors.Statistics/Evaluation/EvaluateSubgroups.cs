//  The test by class and subgroup, without noise
//      1. Count the tested patients of each level. Small levels then join others.
//      2. Count the scores of each group in bins, if the outcome has an AUROC.
//      3. Add the ratios of each group, as the test of all patients does.
//      4. Add the metrics that a program has computed itself, if the job declares any.
//      The classes of all patients need no sum of their own.
//  Bins:     they hold equal shares of all tested patients. Rows in one bin count as tied.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation;

/// <summary>Gives the table <c>performance</c>. It follows the test of all patients.</summary>
public sealed class EvaluateSubgroups : IAnalysis
{
    private const long MostNumbers = 4_000_000;

    // The first answer begins with the hospitals that do not know the row of each prediction, and with the patients
    // who have several rows.
    private const int UnorderedAt = 0, RepeatedAt = 1, LevelsAt = 2;

    private readonly JobContext _job;
    private readonly TestSubgroups _subgroups;
    private readonly TargetPlan _target;
    private readonly Func<State, EvaluatedModel> _modelIn;

    /// <param name="target">As the job is signed. Sums can still join its classes.</param>
    /// <param name="modelIn">The same as that of the test of all patients.</param>
    /// <exception cref="FaultException">Two subgroups read the same column, or the sums would be too long.</exception>
    public EvaluateSubgroups(
        JobContext job, TestSubgroups subgroups, TargetPlan target, Func<State, EvaluatedModel> modelIn)
    {
        _job = job;
        _subgroups = subgroups;
        _target = target;
        _modelIn = modelIn;
        RequireOwnColumns(subgroups);
        if (MeasurePredictions() > MostNumbers)
            throw SettingFault.Refuse(AnalysisFaults.TableTooLarge, subgroups.Key,
                "The subgroups have too many levels for so many classes.", "Choose subgroups with fewer levels.");
    }

    public Disclosure Limits => _subgroups.Variables.IsEmpty
        ? new Disclosure(MostRounds: 0)
        : new Disclosure(MostRounds: 4) { Sums = ["the counts and errors of the test, for each subgroup"] };

    public VectorLengths Longest =>
        new(Math.Max(MeasurePredictions(), (long)_subgroups.Levels * MetricSums.Length * OwnMetrics.Length));

    /// <inheritdoc cref="EvaluatePredictions.CountPatients"/>
    public Func<State, long> CountPatients { get; init; } = _ => 0;

    /// <summary>The columns of the result's Table 1, which describes the training patients.</summary>
    public ImmutableArray<string> Described { get; init; } = [];

    /// <summary>The metrics that the job declares for the hospitals' program.</summary>
    public ImmutableArray<Metric> OwnMetrics { get; init; } = [];

    /// <summary>Gives their sums over all patients; none if the hospitals did not compute them.</summary>
    public Func<State, ImmutableArray<MetricSums>> OwnSumsIn { get; init; } = _ => [];

    public Step? NextStep(State state)
    {
        var isTested = HasPredictions(state) || !OwnSumsIn(state).IsEmpty;
        if (_subgroups.Variables.IsEmpty || !isTested || Ask(state) is not { } question)
            return null;
        return new SumStep("subgroups", _job, question) { Patients = CountPatients(state) };
    }

    public State Update(State state, OpenSum sum) => state.With(FindStage(state) switch
    {
        Stage.Levels => Plan([.. sum.Totals], _modelIn(state).IsHeldOut ? [] : Described),
        Stage.Ranks => Find(state) with { Ranks = [.. sum.Totals] },
        Stage.Measures => Find(state) with { Measures = Bind(state).CreateTally().Read(sum.Totals.AsSpan()) },
        _ => Find(state) with { Own = [.. sum.Totals] },
    });

    public JobResult Finish(State state, JobResult result)
    {
        if (result.Metrics is null)
            return result;
        var found = state.Find<SubgroupSums>();
        var hasPredictions = HasPredictions(state);
        var hasClasses = hasPredictions && _target.Kind is OutcomeKind.Class or OutcomeKind.Labels;
        if (found is null && !hasClasses)
            return result;

        var table = new PerformanceTable(_modelIn(state).Goal with { MinimumCount = result.MinimumCount });
        if (hasPredictions)
            table.AddAll(state.Find<EvaluationSums>()!, result.MinimumCount);
        if (found?.Own is not null || !hasPredictions)
            table.AddOwn(PerformanceRow.All, level: "", OwnSumsIn(state));
        if (found is null)
            return table.AddTo(result);

        foreach (var (k, variable) in _subgroups.Variables.Index())
        {
            if (hasPredictions && found.Measures is { } measures)
                table.Add(variable.Name, [.. Bind(state).Read(k, found.Ranks, measures, result.MinimumCount)]);
            if (found.Own is not { } own)
                continue;
            foreach (var (level, sums) in found.Levels[k].Zip(BindOwn(state).Read(k, own)))
                table.AddOwn(variable.Name, level.Name, sums);
        }
        return table.AddTo(Explain(result, found));
    }

    private static bool HasPredictions(State state) => state.Find<EvaluationSums>()?.Measures is not null;

    private static SubgroupSums Find(State state) => state.Find<SubgroupSums>()!;

    private static JobResult Explain(JobResult result, SubgroupSums found)
    {
        foreach (var note in found.Notes)
            result = result.Warn(EvaluationFaults.SubgroupsChanged, note);
        result = result.Explain("Each subgroup was tested like all patients, with the same model and threshold. "
            + "The intervals have no correction for the number of subgroups.");
        return found.Own is null
            ? result
            : result.Explain("The subgroups take the values of the program's metrics in the order of patients.csv.");
    }

    // The difference of two cuts of one column would be the test of the patients between them, however few.
    private static void RequireOwnColumns(TestSubgroups subgroups)
    {
        var readers = subgroups.Variables.SelectMany(variable => variable.Value.Columns).CountBy(column => column);
        if (readers.FirstOrDefault(column => column.Value > 1).Key is { } shared)
            throw SettingFault.Refuse(InputFaults.NotAllowedTogether, subgroups.Key,
                $"Two subgroups read the column '{shared}'. Together they could reveal a small group.",
                "Make one subgroup of them, such as \"cut(age, c(0, 18, 65, Inf), right = FALSE)\".");
    }

    // Sums can decide whether a target is a number, or yes or no. They can also join classes.
    private long MeasurePredictions()
    {
        if (_subgroups.Variables.IsEmpty)
            return 0;
        TargetPlan[] targets = _target.Kind is OutcomeKind.Class or OutcomeKind.Labels
            ? [_target, _target with { Classes = [.. _target.Classes.Take(8)] }]
            : [new TargetPlan()];
        var evaluators = targets.Select(target => Evaluator.Create(new EvaluationGoal(target)));
        return evaluators.Max(evaluator => SubgroupQuestion.MeasureLongest(evaluator, _subgroups));
    }

    private Stage FindStage(State state)
    {
        if (state.Find<SubgroupSums>() is not { } found)
            return Stage.Levels;
        if (found.Levels.All(levels => levels.IsEmpty))
            return Stage.Done;
        if (!HasPredictions(state) || found.Measures is not null)
            return found.Own is null && !OwnSumsIn(state).IsEmpty ? Stage.Own : Stage.Done;
        var needsRanks = CreateEvaluator(_modelIn(state)).RankedOutputs > 0;
        return needsRanks && found.Ranks.Length == 0 ? Stage.Ranks : Stage.Measures;
    }

    private TableQuestion? Ask(State state) => FindStage(state) switch
    {
        Stage.Levels => AskForLevels(_modelIn(state).Predict, HasPredictions(state)),
        Stage.Ranks => Bind(state).AskForRanks(),
        Stage.Measures => Bind(state).AskForMeasures(Find(state).Ranks),
        Stage.Own => BindOwn(state).Ask(_modelIn(state).Predict),
        _ => null,
    };

    private TableQuestion AskForLevels(Predictor predict, bool hasPredictions)
    {
        return new TableQuestion(LevelsAt + _subgroups.Levels, CountAsync) { Columns = _subgroups.Columns };

        async ValueTask<double[]> CountAsync(JobPatients patients, CancellationToken stop)
        {
            var rows = await predict.RepeatAsync(patients, stop);
            var tested = hasPredictions ? rows.TableRows[..rows.Truth.Rows] : rows.TableRows;
            var repeats = tested.Length - rows.PatientsOf(tested.Length);
            List<double> answer = [rows.Match == OutcomeMatch.SameRows ? 0 : 1, repeats];
            foreach (var variable in _subgroups.Variables)
            {
                var counter = new PatientCounter(variable.Levels.Length);
                foreach (var (row, level) in variable.Assign(tested, patients.Train.Table).Index())
                    counter.Add(level, rows.PatientsOf(row + 1));
                answer.AddRange(counter.Counts);
            }
            return [.. answer];
        }
    }

    // Table 1 joins and hides in its own way. Two views of one column of the same patients could be subtracted.
    private SubgroupSums Plan(double[] totals, ImmutableArray<string> described)
    {
        var planned = new SubgroupSums([], []);
        var at = LevelsAt;
        foreach (var variable in _subgroups.Variables)
        {
            var patients = totals[at..(at + variable.Levels.Length)];
            at += patients.Length;
            var overlaps = totals[RepeatedAt] > 0 && !variable.IsOfHospitals;
            var levels = new SubgroupLevels(variable, patients, _job.MinimumCount) { Overlaps = overlaps }.Join();
            if (totals[UnorderedAt] > 0 && !variable.IsOfHospitals)
                planned = planned.Add([], $"The test leaves out the subgroup '{variable.Name}', because a program did "
                    + "not send its predictions and outcomes in the order of patients.csv. Do not shuffle these rows.");
            else if (_job.MinimumCount > 1 && variable.Value.Columns.Intersect(described).Any())
                planned = planned.Add([], $"The test leaves out the subgroup '{variable.Name}'. It uses the training "
                    + "patients, so Table 1 and this subgroup together could reveal a small count. Hold patients out.");
            else
                planned = planned.Add(levels, DescribeChange(variable, levels));
        }
        return planned;
    }

    private string? DescribeChange(SubgroupVariable variable, ImmutableArray<JoinedLevel> levels)
    {
        var cause = $"A level of the subgroup '{variable.Name}' has fewer than {_job.MinimumCount} tested patients.";
        if (levels.IsEmpty)
            return $"{cause} Nothing is left to compare it with, so the test leaves this subgroup out.";
        return levels.Any(level => level.Places.Length > 1) ? $"{cause} {LevelJoin.Explain(levels)}" : null;
    }

    private Evaluator CreateEvaluator(EvaluatedModel model) =>
        Evaluator.Create(model.Goal with { MinimumCount = _job.MinimumCount });

    private SubgroupQuestion Bind(State state)
    {
        var model = _modelIn(state);
        var histogram = state.Find<EvaluationSums>()!.Histogram;
        return new SubgroupQuestion(model, CreateEvaluator(model), _subgroups, Find(state).Levels, histogram);
    }

    private OwnSubgroupQuestion BindOwn(State state) => new(OwnMetrics, _subgroups, Find(state).Levels);

    private enum Stage { Levels, Ranks, Measures, Own, Done }

    /// <param name="Levels">For each variable. None of them is small.</param>
    /// <param name="Notes">What was joined or left out, and why.</param>
    [StatePart("subgroup-sums")]
    private sealed record SubgroupSums(ImmutableArray<ImmutableArray<JoinedLevel>> Levels, ImmutableArray<string> Notes)
    {
        public double[] Ranks { get; init; } = [];

        public Tally? Measures { get; init; }

        public double[]? Own { get; init; }

        public SubgroupSums Add(ImmutableArray<JoinedLevel> levels, string? note) =>
            this with { Levels = Levels.Add(levels), Notes = note is null ? Notes : Notes.Add(note) };
    }
}
