using FedActors.Analyses.Faults;
using FedActors.Analyses.Fits;
using FedActors.Analyses.FormulaFits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Models;
using FedActors.Analyses.Questions;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Mixed;

/// <summary>The term <c>(1 | hospital)</c>. See Mixed.md.</summary>
/// <param name="points">Of the quadrature, for binomial and Poisson outcomes.</param>
/// <param name="isRestricted">Whether a linear model uses REML.</param>
internal sealed class RandomIntercept(Family family, int points, bool isRestricted) : ModelForm
{
    public const int UsualPoints = 11;

    // In the unit of the linear predictor, or of the errors.
    private const double Boundary = 1e-4;

    private bool IsLinear => family is Family.Gaussian;

    public override ILikelihood? CreateLikelihood(Design design) =>
        IsLinear ? null : new Quadrature(family, design.Columns.Length, points);

    public override IEnumerable<string> Describe(Design design)
    {
        yield return "Each hospital has a random intercept from a normal distribution.";
        if (IsLinear)
            yield return $"The variances were estimated by {(isRestricted ? "restricted " : "")}maximum likelihood. "
                + "The degrees of freedom count patients, so they are too many for a term that describes hospitals.";
        else
            yield return $"The likelihood was integrated by adaptive Gauss-Hermite quadrature with nAGQ = {points}. "
                + "A ratio compares patients of the same hospital.";
    }

    /// <summary>The part that follows the count of the patients.</summary>
    public static IAnalysis CheckHospitals(FormulaFit main) => new CountSmallHospitals(main);

    /// <summary>The parts that follow the fit.</summary>
    public IEnumerable<IAnalysis> Refine(FormulaFit main) => IsLinear ? [new VarianceSearch(main, isRestricted)] : [];

    /// <summary>Adds the table <c>fit</c>.</summary>
    public JobResult AddTo(JobResult result, FormulaFit main, State state)
    {
        var estimates = main.Estimate(state);
        if (!estimates.IsConverged)
            return result;
        var found = VarianceSearch.Read(state);
        var unit = Math.Sqrt(estimates.Dispersion);
        var deviation = found is null ? Math.Abs(estimates.Search.Point[^1]) : unit * Math.Sqrt(found.Ratio);
        var likelihood = found?.LogLikelihood ?? estimates.LogLikelihood;
        List<StatisticRow> rows =
        [
            new(StatisticRow.HospitalSd, deviation),
            .. IsLinear ? [new("residualSd", unit)] : Array.Empty<StatisticRow>(),
            new("logLikelihood", likelihood),
            new("aic", 2 * (estimates.Rank + (IsLinear ? 2 : 0) - likelihood)),
        ];
        result = result.Add(StatisticRow.Fit.Write(rows));
        return deviation >= Boundary * unit ? result : result.Warn(AnalysisFaults.AssumptionDoubtful,
            "The variance between hospitals is estimated as 0, so the result is that of a model without a random "
            + "intercept. With few hospitals, this does not show that they are alike.");
    }

    private sealed class CountSmallHospitals(FormulaFit main) : IAnalysis
    {
        public Disclosure Limits { get; } = new(MostRounds: 1)
        {
            Sums = ["whether this hospital has too few patients for an intercept of its own"],
            Work = ["estimates how the hospitals differ, which can reveal each one's means"],
            ShowsHospitals = true,
        };

        public Step? NextStep(State state) => state.Sums > 0
            ? null
            : new SumStep("withhold", main.Job, TableQuestion.AskForCounts(1, patients => [IsSmall(patients) ? 1 : 0]));

        public State Update(State state, OpenSum sum) => sum.Totals[0] == 0
            ? state
            : throw SmallGroupRule.Refuse(new Fault(AnalysisFaults.GroupTooSmall,
                $"A hospital has fewer than {main.Job.MinimumCount} usable patients, and a random intercept would "
                    + "reveal their mean. The job drops no hospital.", "job.formula",
                $"Replace {Formula.RandomIntercept} with strata(hospital). Or select more patients, or amend the "
                    + "study's hospitals."));

        public JobResult Finish(State state, JobResult result) => result;

        // A hospital without any selected patient is no part of the question. The first sum has warned of it.
        private bool IsSmall(JobPatients patients) =>
            patients.Train.Count > 0 && main.Cohort.Selection.Apply(patients).Count < main.Job.MinimumCount;
    }
}
