using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Fits;
using FedActors.Tables.Checks;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Training;

/// <summary>The first secure sums of a training without differential privacy. As in a regression, they count the
/// patients, remove small groups from the formula, and check the data. Later stages get the completed job from
/// <see cref="GetCompletedJob"/>.</summary>
/// <param name="patientsPerCoefficient">For the <see cref="EventsPerVariableRule"/>; null if it does not apply.</param>
internal sealed class InputPreparationStage(TrainingPlan plan, int? patientsPerCoefficient = null)
{
    // Counts cannot tell whether all patients share a number such as 2020. A later sum leaves such an input out.
    private const int MaxHiddenConstants = 10;

    private readonly ConditionalWeakTable<PreparedInputs, TrainingPlan> _completed = [];

    private ModelDesign RequestedDesign => plan.Model.Design;

    /// <summary>Returns the job with its completed design. The result is cached for each set of prepared
    /// inputs.</summary>
    public TrainingPlan GetCompletedJob(AnalysisState state) =>
        _completed.GetValue(state.Find<PreparedInputs>()!, Complete);

    /// <param name="checksData">Whether the hospitals also compare their data.</param>
    public IAnalysis CreateAnalysis(bool checksData = true) => new SmallGroupReplanning(changes =>
    {
        var formula = BindTerms()?.Change(changes);
        var isExact = plan.Algorithm.IsExact;
        var cohort = new CohortCountStage(plan.Context, SelectRows(formula), ListCheckedColumns(), isExact)
        {
            ImputesValues = RequestedDesign.FillsMissing,
            AdditionalColumns = plan.Model.IsScript
                ? RequestedDesign.Target.Columns
                : [.. RequestedDesign.ListColumns()],
            Check = counts => CheckCoefficients(formula, counts),
        };
        var scaling = new FeatureScalingStage(plan, cohort, formula);
        return new CountedJob(cohort, checksData ? [new DataCheckStage(plan.Context, cohort), scaling] : [scaling]);
    });

    // Ends a job that is clearly too wide at its first sum. The fit checks the exact number of coefficients again.
    private void CheckCoefficients(Formula? formula, CohortCounts counts)
    {
        if (patientsPerCoefficient is not { } minimum || formula is null || plan.IsDecided)
            return;
        var target = RequestedDesign.Target;
        var design = new Design(formula, hasOtherIntercept: target.Kind == OutcomeKind.Survival, counts.ListLevels);
        var columns = design.Columns.Count(column => !column.Factors.Any(IsConstant));
        var equations = target.Kind == OutcomeKind.Class ? target.Classes.Length - 1 : 1;
        if ((double)(columns - MaxHiddenConstants) * equations * minimum > counts.Used)
            EventsPerVariableRule.Check(columns * equations, counts.Used, minimum, "job.inputs");

        bool IsConstant(DesignFactor factor) =>
            RequestedDesign.FillsMissing && counts.Read(factor.Variable).Count(patients => patients > 0) < 2;
    }

    // Returns the terms to check for small groups. Null for a script, which has no terms, and for a network, whose
    // inputs are fixed. The terms of an earlier model include its missing-value indicators.
    private Formula? BindTerms()
    {
        var dictionary = plan.Context.Columns;
        if (!plan.Model.IsBuiltIn)
            return null;
        if (!plan.IsDecided)
            return RequestedDesign.Bind(dictionary);
        // The groups of a number follow from its range, which a model need not keep.
        var columns = RequestedDesign.Columns.Select(
            column => column.Type == ColumnType.Number ? dictionary.Find(column.Name)! : column);
        return (RequestedDesign with { Columns = [.. columns] }).Matrix.Formula;
    }

    private Selection SelectRows(Formula? formula)
    {
        var target = RequestedDesign.Target;
        var dictionary = plan.Context.Columns;
        // No limit is needed: the design has limited the groups of a formula, and plain inputs have only declared
        // levels.
        var selection = target.SelectRows(new Selection { MaxCells = int.MaxValue }, dictionary);
        selection.Images = plan.Model.Network?.ListWatchedImages() ?? [];
        foreach (var name in target.Time.Length > 0 ? [target.Event] : target.Columns)
        {
            var outcome = new Variable(Expression.FromColumn(dictionary.Find(name)!));
            selection.Count(new Grouping("target", outcome) { Role = GroupRole.Outcome });
        }
        // A script may understand any value.
        if (!plan.Model.IsScript && !target.Columns.IsEmpty)
        {
            var fault = InputValues.DescribeUnlearnable(target.Kind!.Value, target.Name, "");
            selection.AddValueRule(
                target.TestLearnable().ToCondition(isLearnable => isLearnable == 0), "target", fault.What, fault.Fix);
        }
        if (plan.IsDecided || plan.Model.IsNetwork)
            RequestedDesign.Matrix.SelectRows(selection);
        else if (!RequestedDesign.FillsMissing)
            selection.Require(formula!.Key, formula.Inputs);
        if (formula is not null)
            selection.CountTerms(formula);
        return selection;
    }

    // The warnings about a model's data name its columns in the order of a regression: filter, outcome, inputs.
    private ImmutableArray<string> ListCheckedColumns()
    {
        if (plan.Model.IsScript)
            return plan.AccessedData.Columns;
        string?[] outcome = [RequestedDesign.Target.Start, RequestedDesign.Target.Time, RequestedDesign.Target.Name];
        var names = outcome.OfType<string>().Where(name => name.Length > 0).Concat(RequestedDesign.ListColumns());
        return AccessedColumns.DescribeLimits(plan.Context, names).Columns;
    }

    private TrainingPlan Complete(PreparedInputs prepared) => plan.With(prepared.Design ?? RequestedDesign) with
    {
        Patients = plan.Patients > 0 ? plan.Patients : prepared.Rows,
        DistinctPatients = prepared.Patients < prepared.Rows ? prepared.Patients : 0,
        HasSmallEvaluationGroup = plan.Evaluation.Selects ? prepared.HasSmallValidation : prepared.HasSmallTest,
    };
}
