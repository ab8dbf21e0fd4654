using System.Runtime.CompilerServices;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Describe;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Training;

/// <summary>One sum gives the centres, scales and fills of a design matrix. A decided job needs none.</summary>
/// <param name="formula">Without its small groups. Null for a script or a network.</param>
internal sealed class ScaleFeatures(TrainingJob job, CountCohort cohort, Formula? formula) : IAnalysis
{
    private readonly ConditionalWeakTable<PreparedInputs, FeatureMoments> _questions = [];

    public Disclosure Limits { get; } = job.IsDecided ? new(0) : new(MostRounds: 1) { Sums = [MomentSums.Sums] };

    public VectorLengths Longest => job.IsDecided ? default : new(new FeatureMoments(job.Model.Design).Length);

    public State Start(State before)
    {
        var counts = cohort.Read(before);
        var small = new SmallCounts(job.Job.MinimumCount);
        return before.With(new PreparedInputs(
            (long)counts.Used, (long)counts.Rows, small.IsSmall(counts.HeldOut), small.IsSmall(counts.Validation))
        {
            Design = job.IsDecided && formula is not null ? job.Model.Design.LeaveOutSmallGroups(formula) : null,
            RareGroup = counts.ListSmallGroups(SmallCounts.EnoughForRobustErrors).FirstOrDefault().Grouping?.Name,
        });
    }

    public Step? NextStep(State state)
    {
        if (job.IsDecided || state.Sums > 0)
            return null;
        var moments = Plan(state);
        var question = TableQuestion.AskForCounts(moments.Length, own => moments.Sum(cohort.Selection.Apply(own)));
        return job.Ask("prepare", question);
    }

    public State Update(State state, OpenSum sum)
    {
        var notes = new List<ChangeNote>();
        var decided = Plan(state).Decide([.. sum.Totals], job.Job, notes);
        if (decided.Matrix.HasNoTerms && decided.Files.IsEmpty)
            notes.Add(new ChangeNote("No input is left, so the model predicts the same for all patients.", []));
        return state.With(state.Find<PreparedInputs>()! with { Design = decided, Notes = [.. notes] });
    }

    public JobResult Finish(State state, JobResult result) => state.Find<PreparedInputs>()!.Notes
        .Aggregate(result, (soFar, note) => soFar.Warn(AnalysisFaults.InputsChanged, note.Text, note.Variables));

    // Every hospital of a simulation asks.
    private FeatureMoments Plan(State state) => _questions.GetValue(state.Find<PreparedInputs>()!,
        _ => new FeatureMoments(ChooseTerms(state)));

    private ModelDesign ChooseTerms(State state) =>
        formula is null ? job.Model.Design : job.Model.Design.Restrict(formula, cohort.Read(state).ListLevels);
}
