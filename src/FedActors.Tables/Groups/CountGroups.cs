using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Groups;

/// <summary>
/// The first part of a training or a description. Without noise, it adds the groups of the inputs and the target to
/// the sum of <see cref="CountCohort"/>. The <see cref="ShortFormRule"/> then decides what later sums may ask. Later
/// parts find this in the <see cref="AllowedGroups"/>.
/// For a training with noise, nothing is counted or refused.
/// </summary>
public sealed class CountGroups(JobInputs inputs) : IAnalysis
{
    /// <inheritdoc cref="Disclosure.Sums"/>
    public const string Sums = "counts of patients in each group";

    // Every hospital of a simulation asks in every round, and a selection keeps its rows.
    private readonly ConditionalWeakTable<ShortForm, Counting> _countings = [];

    public Disclosure Limits { get; } = new(MostRounds: CountMostSums(inputs))
    {
        Columns = ReachedColumns.List(inputs),
        Variables = ReachedColumns.ListVariables(inputs),
        Sums = inputs.Job.HasNoise ? [] : [Sums],
    };

    public VectorLengths Longest => inputs.Job.HasNoise ? default : new(Plan(inputs.Form).Question.Length);

    /// <summary>Of the job as it was asked. Only a training can count again.</summary>
    public CountCohort Cohort => Plan(inputs.Form).Cohort;

    /// <summary>That of the last count.</summary>
    public CountCohort FindCohort(State state) => Find(state).Cohort;

    public Step? NextStep(State state)
    {
        var isOpen = state.Sums == 0 || state.Find<AllowedGroups>() is { NeedsRecount: true };
        return isOpen && !inputs.Job.HasNoise ? new SumStep("groups", inputs.Job, Find(state).Question) : null;
    }

    public State Update(State state, OpenSum sum)
    {
        var (counted, cohort, question) = Find(state);
        var rule = new ShortFormRule(counted, question.Read(sum.Totals));
        rule.CheckCohort();
        var kept = cohort.Keep(state, sum.Totals);
        var allowed = rule.Apply();
        if (state.Find<AllowedGroups>() is { } before)
            allowed = allowed with
            {
                Recounted = before.Recounted,
                Joined = [.. before.Joined, .. allowed.Joined],
                Notes = [.. before.Notes, .. allowed.Notes],
            };
        if (allowed.NeedsRecount)
            return state.With(allowed with { Recounted = allowed.Form });
        if (allowed.Cohort == 0 && TrainsNext())
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital,
                "No hospital has a training patient that the job can use.", inputs.Job.Name,
                "Check job.where, and whether the patients have a value in the target."));
        return kept.With(allowed);
    }

    public JobResult Finish(State state, JobResult result)
    {
        if (state.Find<AllowedGroups>() is not { } allowed)
            return AddFilter(inputs.Job, result);
        foreach (var note in allowed.Notes)
            result = result.Warn(AnalysisFaults.InputsChanged, note.Text, note.Variables);
        return FindCohort(state).Finish(state, result).AddJoined(allowed.Joined);
    }

    public static JobResult AddFilter(JobContext job, JobResult result)
    {
        if (job.Where.Length == 0)
            return result;
        var filter = RowFilter.Parse(job).Text;
        var label = job.Settings.Population is { Label: not "" and var own } ? $"{own}: " : "";
        return result.Explain($"Patients were selected by: {label}{filter}.") with { Where = job.Where };
    }

    // Each further count has one input less that drops patients.
    private static int CountMostSums(JobInputs job)
    {
        if (job.Job.HasNoise)
            return 0;
        var mayRecount = job is { Use: InputUse.Model, AreFixed: false };
        return 1 + (mayRecount ? job.Form.Inputs.Count(input => input.Missing == MissingRule.Drop) : 0);
    }

    // The warnings about a model's data name its columns in the order of a regression: filter, outcome, inputs.
    private static ImmutableArray<string> ListChecked(JobInputs job)
    {
        var reached = ReachedColumns.List(job);
        if (job.Use != InputUse.Model)
            return reached;
        var target = job.Form.Target;
        string?[] outcome = [target.Start, target.Time, target.Name];
        var first = RowFilter.Parse(job.Job).Columns.Concat(outcome.OfType<string>());
        var names = StringComparer.OrdinalIgnoreCase;
        return [.. first.Intersect(reached, names).Union(reached, names)];
    }

    private Counting Find(State state) => Plan(state.Find<AllowedGroups>()?.Recounted ?? inputs.Form);

    private Counting Plan(ShortForm form) => _countings.GetValue(form, _ =>
    {
        var job = inputs with { Form = form };
        var cohort = new CountCohort(job.Job, CompiledForm.Select(job), ListChecked(job)) { ImputesValues = true };
        return new Counting(job, cohort, new GroupSizesQuestion(job, cohort.Selection));
    });

    // For an open model, the next sum says more about the cause of an empty cohort.
    private bool TrainsNext() =>
        inputs.Use == InputUse.Program || inputs is { Use: InputUse.Model, Form.IsDecided: true };

    private sealed record Counting(JobInputs Job, CountCohort Cohort, GroupSizesQuestion Question);
}
