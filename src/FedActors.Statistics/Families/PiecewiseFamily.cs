using System.Collections.Immutable;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisyFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary><c>family = piecewise-exponential</c>: a Poisson regression of the rows of <see cref="TimeIntervals"/>.
/// </summary>
internal sealed class PiecewiseFamily : RegressionFamily, IProvenWithNoise
{
    public override string Name => "piecewise-exponential";

    public override ModelSpec Bind(Formula formula, FamilyKeys keys)
    {
        var outcome = CoxFamily.BindOneEvent(formula);
        return new Spec(formula, outcome, new TimeIntervals(keys.Times, outcome, formula));
    }

    public void SelectOutcome(FormulaModel model, Selection selection) => model.Spec.AddTo(selection);

    public INoisyFamily CreateNoisy(FormulaModel model) =>
        new NoisyHazards(((Spec)model.Spec).Grid.Times, EndsFollowUp: true);

    public string AdviseOnNoise(FormulaModel model) =>
        "Each interval needs many events, so list fewer or earlier times.";

    private sealed class Spec(Formula formula, SurvivalOutcome outcome, TimeIntervals intervals) : ModelSpec(formula)
    {
        public TimeGrid Grid => intervals.Grid;
        public override SurvivalOutcome Survival => outcome;
        public override Expression Outcome => outcome.Event;
        public override Expression Event => intervals.Event;

        public override string Title => "a piecewise-exponential proportional-hazards model";
        public override string Ratio => "hazard ratio";
        public override StandardErrors RobustErrors => StandardErrors.Cluster;

        public override ModelOptions Options =>
            ModelOptions.Usual | ModelOptions.HospitalStrata | ModelOptions.ByHospital | ModelOptions.Times;

        public override Likelihood CreateLikelihood(Design design) =>
            new GlmLikelihood(new PoissonDistribution(), design.Columns.Length, Intercept);

        public override void AddTo(Selection selection)
        {
            base.AddTo(selection);
            intervals.AddTo(selection);
        }

        public override Design CreateDesign(Formula terms, Func<Variable, ImmutableArray<int>> levelsOf)
        {
            var interval = intervals.Variable;
            var whole = terms with { Terms = terms.Terms.Insert(0, new FormulaTerm([interval])) };
            return base.CreateDesign(
                whole, variable => variable == interval ? FormulaModel.ListAllLevels(variable) : levelsOf(variable));
        }

        public override PatientTable Expand(
            PatientTable rows, PatientRecords records, Design design, bool mayBeRobust) =>
            intervals.Split(rows, design, mayBeRobust ? records.Patients : null);

        public override IEnumerable<string> DescribeOutcome()
        {
            var ends = string.Join(", ", Grid.Times.Select(time => NumberText.Of(time)));
            yield return $"The baseline hazard is constant in intervals that end at {ends}. Follow-up was censored at "
                + "the last of these times.";
        }

        // The likelihood of split rows depends on how they are split.
        protected override IEnumerable<StatisticRow> ListStatistics(FinishedFit finished) => [];
    }
}
