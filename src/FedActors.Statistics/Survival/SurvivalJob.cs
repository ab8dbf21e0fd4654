using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Fits.Times;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.Regression;
using FedActors.Tables.Checks;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Survival;

/// <summary>The analysis <c>survival</c>: curves by group, and the log-rank test. See Survival.md.</summary>
internal sealed class SurvivalJob
{
    private const string Key = "formula";
    private const int MaxGroups = 50;

    // Two means and their standardised difference, before and after weighting.
    private const int BalanceCells = 6;

    private readonly SurvivalSettings _settings;
    private readonly Grouping _grouping;
    private readonly FormulaModel? _propensity;

    /// <exception cref="FaultException">The job's settings or its formula have a fault.</exception>
    public SurvivalJob(SurvivalSettings settings, JobContext job)
        : this(settings, job, ModelChanges.None)
    {
    }

    /// <param name="changes">What small groups have taken from the propensity model.</param>
    private SurvivalJob(SurvivalSettings settings, JobContext job, ModelChanges changes)
    {
        _settings = settings;
        Context = job;
        Formula = Formula.Parse(settings.Formula, Key, job.Columns).RequireFixed();
        Outcome = SurvivalOutcome.Bind(Formula);
        if (Outcome.Start is not null)
            throw Formula.Refuse(
                "Curves on a grid cannot have entry times.", "Use analysis = regression, family = cox.");
        if (!Formula.Offsets.IsEmpty)
            throw Formula.Refuse("Curves have no offset.", "Remove it.");
        _grouping = new Grouping(Key, [.. Formula.Variables.Select(BindGroup)]) { Role = GroupRole.Counted };
        if (_grouping.Cells > MaxGroups)
            throw Formula.Refuse($"The formula makes more than {MaxGroups} groups.", "Use fewer terms.");
        if (Rmean is not null && Causes > 1)
            throw SettingFault.Forbid("rmean", "it needs one event, and no competing causes");
        if (!settings.Times.IsEmpty)
            Grid = new TimeGrid(settings.Times, Outcome.Time, Formula.Binder);
        if (settings.Propensity is { } propensity)
            _propensity = PropensityWeights.Bind(propensity, job.Columns, changes, settings.HospitalsAlike);
        CheckComparison();
        SelectRows();
        Cohort = new CohortCountStage(job, Selection) { Check = CheckCounts };
    }

    public JobContext Context { get; }

    public Formula Formula { get; }

    public SurvivalOutcome Outcome { get; }

    /// <summary>The times to print. Null if the job chooses them.</summary>
    public TimeGrid? Grid { get; }

    public Selection Selection { get; } = new();

    public CohortCountStage Cohort { get; }

    /// <summary>All combinations of the terms' levels, also empty ones.</summary>
    public int Groups => (int)_grouping.Cells;

    /// <summary>Causes count from 1.</summary>
    public int Causes => Classes - 1;

    /// <summary>The number of event states: censored, and each cause.</summary>
    public int Classes => Outcome.Event.Levels.Length;

    /// <summary>The part that says what the job does.</summary>
    public IAnalysis Description =>
        new PublicationStage(new(MaxRounds: 0) { Work = ["compares survival"] }, Describe);

    public bool HasWeights => _propensity is not null;

    public FormulaModel? Propensity => _propensity;

    public Estimand Estimand => _settings.Propensity!.Estimand;

    public double? Rmean => _settings.Rmean;

    public bool HospitalsAlike => _settings.HospitalsAlike;

    /// <summary>Whether the hospitals form the groups.</summary>
    public bool ComparesHospitals =>
        _grouping.Variables.Any(variable => variable.Value.Columns.Any(StudyPlan.IsHospital));

    /// <summary>Whether the log-rank test compares patients only within their hospital.</summary>
    public bool IsTestStratified => !_settings.HospitalsAlike && !HasWeights;

    private Variable Status => new(Outcome.Event);

    /// <summary>The job without differential privacy.</summary>
    public IAnalysis CreateAnalysis()
    {
        if (_settings.Propensity is not { } asked)
            return new AnalysisSequence([Cohort, .. ListParts().Rest]);
        var within = _settings with { Propensity = PropensityWeights.Stratify(asked, Context.Columns) };
        return _settings.HospitalsAlike || within.Propensity == asked
            ? AvoidSmallGroups()
            : new HospitalReplanning(AvoidSmallGroups(), new SurvivalJob(within, Context).AvoidSmallGroups());
    }

    /// <summary>The propensity model with an intercept for each hospital; null if that is no other model.</summary>
    public FormulaModel? StratifyPropensity()
    {
        var within = PropensityWeights.Stratify(_settings.Propensity!, Context.Columns);
        return HospitalsAlike || within == _settings.Propensity
            ? null
            : PropensityWeights.Bind(within, Context.Columns, ModelChanges.None, hospitalsAlike: false);
    }

    /// <summary>Each record with its group.</summary>
    public List<(int Group, TimeStep Step)> ListSteps(PatientRecords records)
    {
        var causes = Outcome.Event.Evaluate(records);
        var times = Outcome.Time.Evaluate(records);
        return [.. FindGroups(records).Select(
            (group, i) => (group, new TimeStep(times[i], (int)causes[i], Patients: 1, IsExact: true)))];
    }

    /// <summary>One hospital's patients. Each group has one series for each of the <see cref="Classes"/>.</summary>
    public IEnumerable<TimedPatient> ListSeries(JobPatients patients) => ListSteps(Selection.Apply(patients))
        .Select(item => new TimedPatient(item.Group * Classes + item.Step.Cause, TimedPatient.ToTick(item.Step.Time)));

    /// <summary>The patients of each series of <see cref="ListSeries"/>.</summary>
    public double[] CountSeries(AnalysisState state) => Cohort.Read(state).Read([.. _grouping.Variables, Status]);

    /// <summary>The group of each record.</summary>
    public int[] FindGroups(PatientRecords records) =>
        Array.ConvertAll(BindGroup().Evaluate(records), group => (int)group);

    /// <summary>An expression for the zero-based index of a row's group. The levels of the terms are its mixed-radix
    /// digits.</summary>
    public Expression BindGroup() => _grouping.Variables.Select(variable => variable.Value).Aggregate(
        Expression.Zero,
        (group, next) => Expression.Combine(ValueKind.Number, x => x[0] * next.Levels.Length + x[1], group, next));

    /// <summary>The patients of each group.</summary>
    public double[] CountGroups(AnalysisState state) => Cohort.Read(state).Read(_grouping.Variables);

    /// <summary>The causes that a patient has.</summary>
    public IEnumerable<int> ListCauses(AnalysisState state) =>
        Causes == 1 ? [1] : Cohort.Read(state).ListLevels(Status).Remove(0);

    /// <summary>As R names it: <c>arm=A, sex=F</c>.</summary>
    public string GetGroupName(int group) =>
        FormatGroup(group, (value, level) => $"{value.Name}={value.Levels[level]}", "all");

    /// <summary>As the effects name it: <c>A, F</c>.</summary>
    public string GetLevelNames(int group) => FormatGroup(group, (value, level) => value.Levels[level], "all");

    public string GetCauseName(int cause) => $"{Outcome.Event.Name}={Outcome.Event.Levels[cause]}";

    private string FormatGroup(int group, Func<Expression, int, string> formatLevel, string nameIfUngrouped)
    {
        if (_grouping.Variables.Length == 0)
            return nameIfUngrouped;
        var levels = _grouping.GetClassIndices(group);
        return string.Join(
            ", ", _grouping.Variables.Zip(levels, (variable, level) => formatLevel(variable.Value, level)));
    }

    /// <summary>The terms that form the groups.</summary>
    public IEnumerable<string> ListTerms() => _grouping.Variables.Select(variable => variable.Name);

    private JobResult AddNames(JobResult result)
    {
        var labels = new Labels(Context.Columns);
        result = result.AddLabel(ResultRoles.Outcome, labels.GetEventLabel(Outcome.Event))
            .AddLabel(ResultRoles.Time, labels.GetTimeLabel(Outcome.Time))
            .AddLabel(ResultRoles.TimeUnit, labels.FindUnit(Outcome.Time))
            .With(ResultRoles.Groups, Enumerable.Range(0, Groups).Select(GetGroupName).ToList())
            .AddLabel(ResultRoles.Treatment,
                string.Join(", ", _grouping.Variables.Select(variable => labels.GetLabel(variable.Value))));
        foreach (var group in Enumerable.Range(0, Groups))
        {
            var label = FormatGroup(group, labels.GetStandaloneLabel, "All patients");
            result = result.AddLabel(GetGroupName(group), label)
                .AddLabel(ResultRoles.NameArm(GetLevelNames(group)), label);
        }
        foreach (var cause in Enumerable.Range(1, Causes))
            result = result.AddLabel(
                GetCauseName(cause),
                Causes > 1 ? labels.GetStandaloneLabel(Outcome.Event, cause) : labels.GetEventLabel(Outcome.Event));
        return result;
    }

    private Variable BindGroup(Variable variable)
    {
        if (variable.Spline is not null)
            throw Formula.Refuse("A spline does not define groups.", "Compare the column with a value: age >= 80 in "
                + "I().");
        return new Variable(Formula.Binder.MakeCategory(variable.Value, variable.At));
    }

    private void CheckComparison()
    {
        if (_settings.HospitalsAlike)
            ComparisonFaults.RequirePooled(Formula);
        if (!IsTestStratified && (Formula.HasHospitalStrata || !Formula.Strata.IsEmpty))
            throw Formula.Refuse("With hospitals-alike or propensity, the log-rank test has no strata.",
                "Remove strata(). To adjust for its column, add that to job.propensity.formula.");
        if (_propensity is null)
            return;
        var treatment = _propensity.Outcome;
        if (!_grouping.Variables.Any(variable => variable.Value.Columns.Intersect(treatment.Columns).Any()))
            throw Formula.Refuse($"The weights balance the arms of '{treatment.Name}', but the curves do not compare "
                + "these.", $"Add {treatment.Name} to the formula.");
    }

    private SmallGroupReplanning AvoidSmallGroups() => new(changes =>
        (changes.Recounts == 0 ? this : new SurvivalJob(_settings, Context, changes)).ListParts());

    private CountedJob ListParts()
    {
        var search = new TimeSearch(this);
        var means = Rmean is { } end ? new RestrictedMeans(this, end) : null;
        var limits = CurveReport.DescribeLimits(this);
        var comparison =
            Groups > 1 && IsTestStratified && !ComparesHospitals ? new HospitalComparison(this, search) : null;
        IAnalysis?[] parts =
        [
            new DataCheckStage(Context, Cohort), Description, .. ListSearches(search),
            new PublicationStage(limits with { MaxCells = Math.Max(limits.MaxCells, means?.MaxCells ?? 0) }, Publish),
            Groups > 1 ? new LogRank(this, search) : null, comparison,
        ];
        return new CountedJob(Cohort, parts.OfType<IAnalysis>());

        JobResult Publish(AnalysisState state, JobResult result)
        {
            var groups = search.Read(state);
            result = new CurveReport(this, groups).AddTo(result);
            return means?.AddTo(result, groups, comparison?.IsConfounded(state) == true) ?? result;
        }
    }

    private IEnumerable<IAnalysis> ListSearches(TimeSearch search)
    {
        if (_propensity is null)
            return [search];
        var weights = new PropensityWeights(Context, _propensity, _settings.Propensity!.Estimand, Selection, Cohort)
        {
            MustBalanceHospitals = true,
            IsOnlyAdjustment = true,
        };
        var limits = new AnalysisLimits(MaxRounds: 0)
        {
            Work = ["fits a propensity model"],
            PatientsPerCoefficient = EventsPerVariableRule.DefaultPatients,
            MaxCells = BalanceCells * (1 + _propensity.WidestDesign.Columns.Length),
        };
        return
        [
            new PublicationStage(limits, (_, result) => result), weights.Fitting, weights, search,
            new StepWeights(this, weights),
        ];
    }

    private void SelectRows()
    {
        var variables = _grouping.Variables.Concat(Formula.Strata).ToList();
        Selection.RequireTimes(Key, Outcome);
        Selection.Require(Key, variables.Select(variable => variable.Value));
        Selection.Count(_grouping);
        Selection.Count(new Grouping(Key, Status) { Role = GroupRole.Counted });
        Selection.Count(new Grouping(Key, [.. _grouping.Variables, Status]) { Role = GroupRole.Counted });
        Selection.Causes = Causes > 1 ? Status : null;
        if (!Context.HasNoise)
            _propensity?.AddTo(Selection);
    }

    private void CheckCounts(CohortCounts counts)
    {
        var minimum = Context.MinimumCount;
        if (new SmallCounts(minimum).IsSmall(counts.WithEvent))
            throw SmallGroupRule.RefuseOutcome(
                $"Fewer than {minimum} patients have an event in '{Status.Name}'.", $"job.{Key}", minimum);
        if (_propensity is not null)
            EventsPerVariableRule.Check(_propensity.CreateDesign(counts).Columns.Length, counts.Used,
                EventsPerVariableRule.DefaultPatients, $"job.{_propensity.Formula.Key}");
        if (counts.HasSeveralRows)
            throw new FaultException(new Fault(AnalysisFaults.EntryTimesMissing,
                "Some patients have several rows, but a survival curve needs one row for each patient.", "job.where",
                "Select one row per patient, or use analysis = regression, family = cox, with Surv(start, stop, "
                    + "event)."));
    }

    private JobResult Describe(AnalysisState state, JobResult result)
    {
        result = AddNames(result) with { Formula = Formula.Text };
        result = result.Explain(
            $"The time was {Labels.Quote(Outcome.Time)}. Patients with {GetCauseName(0)} counted as censored.");
        if (_settings.HospitalsAlike)
            result = result.Explain(HospitalResults.Assumption);
        if (Groups == 1 && (Formula.HasHospitalStrata || !Formula.Strata.IsEmpty))
            result = result.Warn(AnalysisFaults.EstimateMissing,
                "strata() only affects the test between groups, and this "
                + "job has no groups. For a curve of each value, write the column as a term.");
        return result;
    }
}
