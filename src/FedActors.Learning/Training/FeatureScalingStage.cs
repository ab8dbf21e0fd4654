using System.Runtime.CompilerServices;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Regression;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Training;

/// <summary>One secure sum gives the centre, the scale and the imputation value of each feature. A job whose design is
/// already complete skips it.</summary>
/// <param name="formula">Without its small groups. Null for a script or a network.</param>
internal sealed class FeatureScalingStage(TrainingPlan plan, CohortCountStage cohort, Formula? formula) : IAnalysis
{
    private readonly ConditionalWeakTable<PreparedInputs, FeatureMoments> _momentsCache = [];

    public AnalysisLimits Limits { get; } = plan.IsDecided ? new(0) : new(MaxRounds: 1) { Sums = [MomentSums.Sums] };

    public MaxVectorLengths MaxVectorLengths =>
        plan.IsDecided ? default : new(new FeatureMoments(plan.Model.Design).Length);

    public AnalysisState Start(AnalysisState before)
    {
        var counts = cohort.Read(before);
        var smallCounts = new SmallCounts(plan.Context.MinimumCount);
        return before.With(new PreparedInputs(
            (long)counts.Used, (long)counts.Rows, smallCounts.IsSmall(counts.HeldOut),
            smallCounts.IsSmall(counts.Validation))
        {
            Hospitals = counts.Hospitals,
            Design = plan.IsDecided && formula is not null ? plan.Model.Design.LeaveOutSmallGroups(formula) : null,
            RareGroups = RareGroup.List(counts),
        });
    }

    public Step? NextStep(AnalysisState state)
    {
        if (plan.IsDecided || state.Sums > 0)
            return null;
        var moments = GetMoments(state);
        var question =
            TableQuestion.AskForCounts(moments.Length, patients => moments.Sum(cohort.Selection.Apply(patients)));
        return plan.CreateSumStep("prepare", question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var notes = new List<ChangeNote>();
        var design = GetMoments(state).CompleteDesign([.. sum.Totals], plan.Context, notes);
        if (design.Matrix.HasNoTerms && design.Files.IsEmpty)
            notes.Add(new ChangeNote("No inputs are left, so the model predicts the same for all patients.", []));
        return state.With(state.Find<PreparedInputs>()! with { Design = design, Notes = [.. notes] });
    }

    public JobResult Finish(AnalysisState state, JobResult result) => state.Find<PreparedInputs>()!.Notes
        .Aggregate(result, (soFar, note) => soFar.Warn(AnalysisFaults.InputsChanged, note.Text, note.Variables));

    // Cached, because every hospital of a simulation needs the same object.
    private FeatureMoments GetMoments(AnalysisState state) => _momentsCache.GetValue(state.Find<PreparedInputs>()!,
        _ => new FeatureMoments(ChooseTerms(state)));

    private ModelDesign ChooseTerms(AnalysisState state) =>
        formula is null ? plan.Model.Design : plan.Model.Design.Restrict(formula, cohort.Read(state).ListLevels);
}
