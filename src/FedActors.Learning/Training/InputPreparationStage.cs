using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Studies;
using FedActors.Tables.Checks;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Training;

/// <summary>
/// The first sums of a training without differential privacy. As in a regression, they count the patients, keep small
/// groups out of the formula, and check the data. Later parts get the completed job from <see cref="JobIn"/>.
/// </summary>
internal sealed class InputPreparationStage(TrainingJob job)
{
    private readonly ConditionalWeakTable<PreparedInputs, TrainingJob> _completed = [];

    private ModelDesign Asked => job.Model.Design;

    /// <summary>The job with its inputs decided. The same findings give the same object.</summary>
    public TrainingJob JobIn(AnalysisState state) => _completed.GetValue(state.Find<PreparedInputs>()!, Complete);

    /// <param name="checksData">Whether the hospitals also compare their data.</param>
    public IAnalysis Compose(bool checksData = true) => new SmallGroupReplanning(changes =>
    {
        var formula = BindTerms()?.Change(changes);
        var cohort = new CohortCountStage(job.Job, SelectRows(formula), ListChecked(), job.IsExactFit)
        {
            ImputesValues = Asked.FillsMissing,
            FurtherColumns = job.Model.IsScript ? Asked.Target.Columns : [.. Asked.ListColumns()],
        };
        var scaling = new FeatureScalingStage(job, cohort, formula);
        return new CountedJob(cohort, checksData ? [new DataCheckStage(job.Job, cohort), scaling] : [scaling]);
    });

    // A script has no terms, and a network can lose none. Those of an earlier model include its markers.
    private Formula? BindTerms()
    {
        var dictionary = job.Job.Columns;
        if (!job.Model.IsBuiltIn)
            return null;
        if (!job.IsDecided)
            return Asked.Bind(dictionary);
        // The groups of a number follow from its range, which a model need not keep.
        var columns = Asked.Columns.Select(own => own.Type == ColumnType.Number ? dictionary.Find(own.Name)! : own);
        return (Asked with { Columns = [.. columns] }).Matrix.Formula;
    }

    private Selection SelectRows(Formula? formula)
    {
        var target = Asked.Target;
        var dictionary = job.Job.Columns;
        // The design has limited the groups of a formula. Those of inputs are no more than their declarations.
        var selection = target.SelectRows(new Selection { MaxCells = int.MaxValue }, dictionary);
        foreach (var name in target.Time.Length > 0 ? [target.Event] : target.Columns)
        {
            var outcome = new Variable(Expression.Read(dictionary.Find(name)!));
            selection.Count(new Grouping("target", outcome) { Role = GroupRole.Outcome });
        }
        // A script may understand any value.
        if (!job.Model.IsScript && !target.Columns.IsEmpty)
        {
            var fault = InputValues.DescribeUnlearnable(target.Kind!.Value, target.Name, "");
            selection.Refuse(target.TestLearnable().Test(holds => holds == 0), "target", fault.What, fault.Fix);
        }
        if (job.IsDecided || job.Model.IsNetwork)
            Asked.Matrix.SelectRows(selection);
        else if (!Asked.FillsMissing)
            selection.Need(formula!.Key, formula.Inputs);
        if (formula is not null)
            selection.CountTerms(formula);
        return selection;
    }

    // The warnings about a model's data name its columns in the order of a regression: filter, outcome, inputs.
    private ImmutableArray<string> ListChecked()
    {
        if (job.Model.IsScript)
            return job.Reached.Columns;
        string?[] outcome = [Asked.Target.Start, Asked.Target.Time, Asked.Target.Name];
        var names = outcome.OfType<string>().Where(name => name.Length > 0).Concat(Asked.ListColumns());
        return AccessedColumns.Disclose(job.Job, names).Columns;
    }

    private TrainingJob Complete(PreparedInputs found) => job.With(found.Design ?? Asked) with
    {
        Patients = job.Patients > 0 ? job.Patients : found.Rows,
        DistinctPatients = found.Patients < found.Rows ? found.Patients : 0,
        HasSmallRoundTest = job.Evaluation.Selects ? found.HasSmallValidation : found.HasSmallTest,
    };
}
