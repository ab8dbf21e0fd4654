using System.Collections.Immutable;
using System.Globalization;
using FedActors.Analyses.Checks;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Tables;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Analyses.Survival;

/// <summary>The analysis <c>survival</c>: curves by group on a declared grid, and the log-rank test. See Survival.md.
/// </summary>
internal sealed class SurvivalJob
{
    private const int MostTimes = 1000, MostGroups = 50;

    private readonly Grouping _grouping;

    /// <exception cref="FaultException">The job's settings or its formula have a fault.</exception>
    public SurvivalJob(SurvivalSettings settings, JobContext job)
    {
        Job = job;
        Formula = Formula.Parse(settings.Formula, "formula", new DataDictionary(job.Dictionary));
        Outcome = SurvivalOutcome.Bind(Formula);
        if (Outcome.Start is not null)
            throw Formula.Refuse(
                "Curves on a grid cannot have entry times.", "Use analysis = regression, family = cox.");
        if (!Formula.Offsets.IsEmpty)
            throw Formula.Refuse("Curves have no offset.", "Remove it.");
        _grouping = new Grouping("formula", [.. Formula.Variables.Select(BindGroup)]);
        if (_grouping.Cells > MostGroups)
            throw Formula.Refuse($"The formula makes more than {MostGroups} groups.", "Use fewer terms.");
        Times = settings.Times;
        if (!Times.IsEmpty)
            CheckTimes();
        if (Times.IsEmpty && _grouping.Variables.Length == 0)
            throw SettingFault.Refuse(
                InputFaults.MissingKey, "times", "A curve needs times.", "Write times = [30, 90, 180].");
        Selection.Need("formula", Outcome);
        Selection.Need("formula", _grouping.Variables.Concat(Formula.Strata).Select(variable => variable.Value));
        Selection.Count(_grouping);
        foreach (var stratum in Formula.Strata)
            Selection.Count(new Grouping("formula", stratum));
        Cohort = new CountCohort(job, Selection) { Check = RequireSingleRows };
    }

    public JobContext Job { get; }

    public Formula Formula { get; }

    public SurvivalOutcome Outcome { get; }

    /// <summary>Ascending. Empty if the job asks only for the test.</summary>
    public ImmutableArray<double> Times { get; }

    public Selection Selection { get; } = new();

    public CountCohort Cohort { get; }

    /// <summary>All combinations of the terms' levels, also empty ones.</summary>
    public int Groups => (int)_grouping.Cells;

    /// <summary>Causes count from 1.</summary>
    public int Causes => Outcome.Event.Levels.Length - 1;

    public IEnumerable<IAnalysis> ListParts()
    {
        yield return Cohort;
        yield return new CheckHospitals(Job, Cohort);
        var work = new Disclosure(MostRounds: 0) { Work = ["compares survival", $"Formula: {Formula.Text}"] };
        yield return new Publication(work, Describe);
        if (!Times.IsEmpty)
            yield return new CurvesOnGrid(this);
        if (Groups > 1)
            yield return new LogRank(this);
    }

    /// <summary>The group of each record.</summary>
    public int[] FindGroups(Records records)
    {
        var groups = new int[records.Rows.Length];
        foreach (var value in _grouping.Variables.Select(variable => variable.Value))
            groups = [.. groups.Zip(
                value.Evaluate(records), (group, level) => group * value.Levels.Length + (int)level)];
        return groups;
    }

    /// <summary>The patients of each group.</summary>
    public double[] CountGroups(State state) => Cohort.Read(state).Read(_grouping.Variables);

    /// <summary>The causes that a patient has.</summary>
    public IEnumerable<int> ListCauses(State state) =>
        Causes == 1 ? [1] : Cohort.Read(state).ListLevels(new Variable(Outcome.Event)).Remove(0);

    /// <summary>As R names it: <c>arm=A, sex=F</c>.</summary>
    public string NameGroup(int group) => _grouping.Variables.Length == 0
        ? "all"
        : string.Join(", ",
            _grouping.Variables.Zip(_grouping.Split(group), (one, level) => $"{one.Name}={one.Value.Levels[level]}"));

    public string NameCause(int cause) => $"{Outcome.Event.Name}={Outcome.Event.Levels[cause]}";

    private Variable BindGroup(Variable variable)
    {
        if (variable.Spline is not null)
            throw Formula.Refuse("A spline makes no groups.", "Compare the column with a value: age >= 80 in I().");
        return new Variable(Formula.Binder.MakeCategory(variable.Value, variable.At));
    }

    private void CheckTimes()
    {
        if (Outcome.Time.Column is not { Type: ColumnType.Number } column)
            throw Formula.Refuse(
                "With times, the time in Surv() must be a column of numbers.", "Name the column alone.");
        foreach (var time in Times)
        {
            if (Cuts.Check(column, time.ToString("R", CultureInfo.InvariantCulture)) is { } objection)
                throw SettingFault.Refuse(objection.Number, "times", objection.What, objection.Fix);
        }

        if (Times.Length > MostTimes || !Times.SequenceEqual(Times.Distinct().Order()))
            throw SettingFault.Refuse(InputFaults.ValueOutOfRange, "times",
                "The times do not rise from 0 on, or are too many.",
                $"List up to {MostTimes} different times, the smallest first.");
    }

    private static void RequireSingleRows(CohortCounts counts)
    {
        if (counts.Rows > counts.Used)
            throw new FaultException(new Fault(AnalysisFaults.EntryTimesMissing,
                "Some patients have several rows, but a survival curve needs one row for each patient.", "job.where",
                "Select one row of each patient. Or use analysis = regression, family = cox, with Surv(start, stop, "
                    + "event)."));
    }

    private JobResult Describe(State state, JobResult result)
    {
        result = result with { Formula = Formula.Text };
        result = result.Explain(
            $"The time was '{Outcome.Time.Name}'. Patients with {NameCause(0)} counted as censored.");
        if (Times.IsEmpty)
            result = result.Explain("The job names no times, so it has no curves.");
        if (Groups == 1 && (Formula.HasHospitalStrata || !Formula.Strata.IsEmpty))
            result = result.Warn(AnalysisFaults.EstimateMissing,
                "strata() only affects the test between groups, and this "
                + "job has no groups. For a curve of each value, write the column as a term.");
        return result;
    }
}
