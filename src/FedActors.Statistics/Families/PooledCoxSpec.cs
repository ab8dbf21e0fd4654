using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Fits.Times;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary>A Cox model with <c>hospitals-alike</c>. All hospitals share its baseline hazard.</summary>
internal sealed class PooledCoxSpec : CoxSpec
{
    private const int MaxStrata = 200;

    private readonly int _strata;

    /// <exception cref="FaultException">FA-1070: the formula has too many strata.</exception>
    public PooledCoxSpec(Formula formula, SurvivalOutcome outcome, bool isBreslow)
        : base(formula, outcome, isBreslow)
    {
        var strata = new Grouping(formula.Key, [.. formula.Strata]).Cells;
        if (strata > MaxStrata)
            throw formula.Refuse($"With hospitals-alike, a Cox model has at most {MaxStrata} strata.", "Use fewer.");
        _strata = (int)strata;
    }

    public override InterceptKind Intercept => InterceptKind.SharedBaseline;

    // Imputation would give each hospital its own intercept and hazard.
    public override ModelOptions Options => base.Options & ~(ModelOptions.Imputation | ModelOptions.ByHospital);

    public override Likelihood CreateLikelihood(Design design) =>
        new PooledCoxLikelihood(design.Columns.Length, IsBreslow, _strata) { Intercept = Intercept };

    public override IEnumerable<IAnalysis> ListStagesBeforeFit(FormulaFit main)
    {
        var limits = new AnalysisLimits(MaxRounds: 0)
        {
            Sums =
            [
                "the exact time of each event",
                "sums of the inputs and weights of those at risk at each event, which can show a single patient's",
            ],
        };
        return [new PublicationStage(limits, (_, result) => result)];
    }

    // All hospitals must give a stratum the same number.
    public override PatientTable Expand(PatientTable rows, PatientRecords records, Design design, bool mayBeRobust)
    {
        if (Formula.Strata.IsEmpty)
            return rows;
        var strata = new int[rows.Rows];
        foreach (var category in Formula.Strata.Select(variable => variable.Value))
            strata = [.. strata.Zip(
                category.Evaluate(records), (stratum, level) => stratum * category.Levels.Length + (int)level)];
        var outcomes = Outcomes.Survival(
            [.. rows.Outcomes.Times], [.. rows.Labels], strata, Survival.Start?.Evaluate(records));
        var patients = rows.HasSeveralRows ? records.Patients : null;
        return new PatientTable(rows.FeatureNames, [.. rows.Values], outcomes, patients)
        {
            Weights = rows.Weights,
            Offsets = rows.Offsets,
        };
    }
}

/// <summary>The likelihood of <see cref="PooledRiskSets"/>. The fit first finds the times of the events. Each of its
/// steps then follows the sums over their risk sets.</summary>
internal sealed record PooledCoxLikelihood(int Columns, bool IsBreslow, int Strata) : CoxLikelihood(Columns, IsBreslow)
{
    // The risk sets of one point take at most so many sums of this length.
    private const int MaxParts = 32, PartLength = 1 << 13;

    private const int MaxSearches = 150;

    private RiskPool? Pool { get; init; }

    public override IFitStep PlanSearch(FitMethod method, Fit fit) =>
        PlanPool(method, fit, fit.Search!.Propose()) ?? base.PlanSearch(Inform(method, fit), fit);

    public override IFitStep PlanErrors(FitMethod method, Fit fit) =>
        PlanPool(method, fit, fit.Search!.Point) ?? base.PlanErrors(Inform(method, fit), fit);

    public override Fit Continue(Fit finished) => finished with { Pool = null };

    public override int CountMaxSums(int maxInSearch) => MaxSearches + (1 + MaxParts) * base.CountMaxSums(maxInSearch);

    public override int GetSearchVectorLength() => Math.Max(PartLength, base.GetSearchVectorLength());

    private protected override IPartialLikelihood Open(PatientTable rows) => new PooledRiskSets(rows, Pool!, IsBreslow);

    private FitMethod Inform(FitMethod method, Fit fit) => method with { Likelihood = this with { Pool = fit.Pool } };

    private IFitStep? PlanPool(FitMethod method, Fit fit, double[] point)
    {
        var spans = Enumerable.Range(0, Strata).Select(stratum => TimeRanges.Span(stratum, TimeRanges.MaxParts));
        var pool = fit.Pool ?? new RiskPool(new TimeRanges([.. spans]), Searches: 0);
        var length = (long)pool.Times.All.Length * PooledRiskSets.GetWidth(Columns);
        if (length > MaxParts * PartLength || pool.Searches == MaxSearches)
            throw SettingFault.Refuse(JobFaults.TableTooLarge, "formula",
                "With hospitals-alike, the events have too many different times for a Cox model of this size.",
                "Round the times in the dataset, for example to days, or use fewer terms.");
        if (pool.Times.Divide(PartLength) is { } division)
            return new TimesStep(fit, pool, division);
        if (!pool.Point.SequenceEqual(point))
            pool = pool with { Point = point, Totals = [] };
        var open = (int)Math.Min(PartLength, length - pool.Totals.Length);
        return open == 0 ? null : new RisksStep(method, fit, pool, open, IsBreslow);
    }

    private sealed class TimesStep(Fit fit, RiskPool pool, TimeRanges.Division division) : IFitStep
    {
        public int Length => division.Length;

        public double[] Sum(PatientTable rows) => division.Count(
            from row in Enumerable.Range(0, rows.Rows)
            where rows.Labels[row] == 1
            select new TimedPatient(rows.Outcomes.Strata[row], TimedPatient.ToTick(rows.Outcomes.Times[row])));

        public Fit Update(double[]? totals) => fit with
        {
            Pool = new RiskPool(division.Apply(totals ?? throw Minimiser.CreateScaleFault("large")), pool.Searches + 1),
        };
    }

    private sealed class RisksStep(FitMethod method, Fit fit, RiskPool pool, int length, bool isBreslow) : IFitStep
    {
        public int Length => length;

        public double[] Sum(PatientTable rows)
        {
            var sums = new PooledRiskSets(method.Prepare(rows, fit, pool.Point), pool, isBreslow).Sum(pool.Point);
            return sums[pool.Totals.Length..(pool.Totals.Length + length)];
        }

        public Fit Update(double[]? totals)
        {
            if (totals is not null)
                return fit with { Pool = pool with { Totals = [.. pool.Totals, .. totals] } };
            if (fit.Stage != FitStage.Search)
                throw Minimiser.CreateScaleFault("large");
            return method.Advance(fit, sums: null);
        }
    }
}
