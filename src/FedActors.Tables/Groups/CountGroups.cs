using System.Collections.Immutable;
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
/// the sum of <see cref="CountCohort"/>. The <see cref="SmallGroupRule"/> then decides what later sums may ask. Later
/// parts find this in the <see cref="AllowedGroups"/>.
/// For a training with noise, nothing is counted or refused.
/// </summary>
public sealed class CountGroups(JobInputs inputs) : IAnalysis
{
    /// <inheritdoc cref="Disclosure.Sums"/>
    public const string Sums = "counts of patients in each group";

    public Disclosure Limits { get; } = new(MostRounds: inputs.Job.HasNoise ? 0 : 1)
    {
        Columns = ReachedColumns.List(inputs),
        Variables = ReachedColumns.ListVariables(inputs),
        Sums = inputs.Job.HasNoise ? [] : [Sums],
    };

    public VectorLengths Longest => inputs.Job.HasNoise ? default : new(Question.Length);

    public CountCohort Cohort =>
        field ??= new CountCohort(inputs.Job, CompiledForm.Select(inputs), ListChecked()) { ImputesValues = true };

    private GroupSizesQuestion Question => field ??= new GroupSizesQuestion(inputs, Cohort.Selection);

    public Step? NextStep(State state) =>
        state.Sums < Limits.MostRounds ? new SumStep("groups", inputs.Job, Question) : null;

    public State Update(State state, OpenSum sum)
    {
        var rule = new SmallGroupRule(inputs, Question.Read(sum.Totals));
        rule.CheckCohort();
        state = Cohort.Keep(state, sum.Totals);
        var allowed = rule.Apply();
        if (allowed.Cohort == 0 && TrainsNext())
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital,
                "No hospital has a training patient that the job can use.", inputs.Job.Name,
                "Check job.where, and whether the patients have a value in the target."));
        return state.With(allowed);
    }

    public JobResult Finish(State state, JobResult result)
    {
        if (state.Find<AllowedGroups>() is not { } allowed)
            return AddFilter(inputs.Job, result);
        foreach (var note in allowed.Notes)
            result = result.Warn(AnalysisFaults.InputsChanged, note);
        return Cohort.Finish(state, result);
    }

    public static JobResult AddFilter(JobContext job, JobResult result)
    {
        if (job.Where.Length == 0)
            return result;
        var filter = RowFilter.Parse(job).Text;
        var label = job.Settings.Population is { Label: not "" and var own } ? $"{own}: " : "";
        return result.Explain($"Patients were selected by: {label}{filter}.") with { Where = job.Where };
    }

    // The warnings about a model's data name its columns in the order of a regression: filter, outcome, inputs.
    private ImmutableArray<string> ListChecked()
    {
        if (inputs.Use != InputUse.Model)
            return Limits.Columns;
        var target = inputs.Form.Target;
        string?[] outcome = [target.Start, target.Time, target.Name];
        var first = RowFilter.Parse(inputs.Job).Columns.Concat(outcome.OfType<string>());
        var names = StringComparer.OrdinalIgnoreCase;
        return [.. first.Intersect(Limits.Columns, names).Union(Limits.Columns, names)];
    }

    // For an open model, the next sum says more about the cause of an empty cohort.
    private bool TrainsNext() =>
        inputs.Use == InputUse.Program || inputs is { Use: InputUse.Model, Form.IsDecided: true };
}
