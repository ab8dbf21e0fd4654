//  Risks, their differences and their ratios from noisy counts
//      A patient adds 1 to the cell of their arm and their outcome, which is the sensitivity. Negative counts stay, so
//      the noise has the mean 0.
//  Source:   Fieller, J. R. Stat. Soc. B 1954;16:175. Its interval stays valid where Wald's fails, but can lack an end.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Regression;

/// <summary>The regression <c>died ~ arm</c> with <c>effects = arm</c> and differential privacy. Counts need fewer
/// patients than a fit, so the job continues the fit only if its warm-up finds that the hospital is a confounder.
/// </summary>
/// <param name="fit">Its columns are the indicators of all arms but the first.</param>
/// <param name="names">Of the arms.</param>
/// <param name="design">The coefficients of the result.</param>
internal sealed class NoisyArmCounts(
    FormulaModel model, Treatment treatment, NoisyModel fit, ImmutableArray<string> names, Design design)
{
    private const int Repeats = 8;

    // An arm needs this many times the noise of one count. So does each cell of an odds ratio.
    private const double PatientsPerNoise = 10;
    private const double CellPerNoise = 5;

    private string Arm => treatment.Arms.Name;

    /// <summary>All stages after the first count.</summary>
    /// <param name="afterFit">Those that follow the fit, if it is needed.</param>
    public IEnumerable<IAnalysis> ListStages(
        IEnumerable<IAnalysis> afterFit, Contrasts contrasts, AnalysisLimits limits)
    {
        var cells = fit.Cohort.CreateQuestion(2 * names.Length, () => new CellsQuery(fit.Columns));
        var counts = new RepeatedSum(() => new(Repeats)
        {
            Sums = ["counts of patients by arm and outcome, with differential privacy"],
            Noise = [fit.Cohort.PlanNoise(FinalNewtonSteps.MaxParts, Repeats)],
        }, state => fit.Cohort.CreateSumStep("count", CountParts(state), cells));
        var own = fit.Hospitals == HospitalRule.Pooled ? limits : new AnalysisLimits(MaxRounds: 0);
        IAnalysis[] counting =
            [counts, new PublicationStage(own, (state, result) => Publish(state, result, contrasts))];
        if (fit.Hospitals == HospitalRule.Pooled)
            return counting;
        return
        [
            new WarmUpNewtonSteps(fit), .. OptionalStage.Wrap(counting, state => !IsConfounded(state)),
            .. OptionalStage.Wrap([.. fit.ListMeasuringStages(), .. afterFit], IsConfounded),
        ];
    }

    /// <summary>The logarithm of a ratio of two independent risks, with Fieller's interval. A missing end is 0 or
    /// infinite on the scale of the ratio.</summary>
    public static JobResult.Term ComputeLogRiskRatio(string name, NoisyEstimate risk, NoisyEstimate reference)
    {
        const double ZSquared = Interval.Z975 * Interval.Z975;
        var numerator = Math.Max(0, risk.Value);
        var denominator = Math.Max(0, reference.Value);
        var numeratorTerm = numerator * numerator - ZSquared * risk.Variance;
        var denominatorTerm = denominator * denominator - ZSquared * reference.Variance;
        // Fieller's limits solve denominatorTerm r² - 2 numerator denominator r + numeratorTerm = 0.
        var rootSum = numerator * denominator
            + Math.Sqrt(numerator * numerator * denominator * denominator - numeratorTerm * denominatorTerm);
        double? low = numeratorTerm > 0 ? Math.Log(numeratorTerm / rootSum) : null;
        double? high = denominatorTerm > 0 ? Math.Log(rootSum / denominatorTerm) : null;
        var p = Subtract(risk, reference).Publish(name).P;
        if (numerator == 0 || denominator == 0)
            return new JobResult.Term(name, null, null, low, high, p);
        var error =
            Math.Sqrt(risk.Variance / (numerator * numerator) + reference.Variance / (denominator * denominator));
        return new JobResult.Term(name, Math.Log(numerator / denominator), error, low, high, p);
    }

    private static NoisyEstimate Subtract(NoisyEstimate estimate, NoisyEstimate other) =>
        new(estimate.Value - other.Value, estimate.SamplingVariance + other.SamplingVariance,
            estimate.NoiseVariance + other.NoiseVariance);

    private static JobResult.Term PublishRisk(NamedEstimate risk)
    {
        var (value, low, high) = risk.Estimate.ClampInterval(ValueRange.YesOrNo);
        return new JobResult.Term(risk.Name, value, risk.Estimate.StandardError, low, high, null);
    }

    // Null if a cell is too small for the delta method.
    private static NoisyEstimate? EstimateLogOdds(double[] cells, double noise, int minimum)
    {
        if (cells.Min() < Math.Max(minimum, CellPerNoise * noise))
            return null;
        var noiseVariance = cells.Sum(count => noise * noise / (count * count));
        return new NoisyEstimate(Math.Log(cells[1] / cells[0]), cells.Sum(count => 1 / count), noiseVariance);
    }

    private static int CountParts(AnalysisState state) =>
        Math.Min(FinalNewtonSteps.MaxParts, FitBudget.CountLeft(state) / (Repeats - state.Sums));

    private bool IsConfounded(AnalysisState state) =>
        fit.FindProgress(state) is { IsWithinHospitals: true } or { HasTermOfHospitals: true };

    private JobResult Publish(AnalysisState state, JobResult result, Contrasts contrasts)
    {
        var (totals, noise) = RepeatedSum.Read(state)!;
        var arms = totals.Chunk(2).ToArray();
        result = fit.Cohort.AddPatients(
            result, totals.Sum(), arms.Sum(arm => arm[1]), noise * Math.Sqrt(totals.Length));
        result = treatment.WithLabels(model.WithLabels(result, design));
        result = result.Explain($"We compared the risk of {model.Outcome.Name} between the values of {Arm}, from "
            + "noisy counts. Differences and odds ratios have 95% Wald intervals, and risk ratios have Fieller's "
            + "intervals. All intervals and two-sided p-values account for the noise.");
        result = result with { Methods = [.. result.Methods, .. model.DescribeTerms(design.ListLevels)] };
        result = NoisyHospitalText.AddTo(result, model, fit.FindProgress(state) is null ? null : fit.Read(state));

        var minPatients = Math.Max(result.MinimumCount, PatientsPerNoise * noise);
        var risks = Array.ConvertAll(
            arms, arm =>
                arm.Sum() < minPatients ? null : (NoisyEstimate?)NoisyEstimate.EstimateProportion(arm, 1, noise));
        result = AddOddsRatios(AddEffects(result, risks), arms, noise, contrasts);
        foreach (var level in names.Where((_, arm) => risks[arm] is null))
            result = result.Warn(NoiseFaults.HiddenByNoise, $"The noise hides the risk of {Arm} = {level}, which "
                + Invariant(
                    $"needs about {minPatients:#,0} patients. Include more patients, or raise privacy.epsilon."),
                Arm);
        return result;
    }

    private JobResult AddEffects(JobResult result, NoisyEstimate?[] risks)
    {
        var publishedEstimates = new List<NamedEstimate>();
        var effects = new List<JobResult.Term>();
        foreach (var (level, risk) in names.Zip(risks))
            Add($"mean:{level}", risk, PublishRisk);
        foreach (var (level, risk) in names.Zip(risks).Skip(1))
        {
            var isShown = risk is not null && risks[0] is not null;
            Add($"difference:{level}", isShown ? Subtract(risk!.Value, risks[0]!.Value) : null, namedEstimate =>
                namedEstimate.Publish());
            var name = $"logRatio:{level}";
            effects.Add(isShown ? ComputeLogRiskRatio(name, risk!.Value, risks[0]!.Value) : JobResult.Term.Hide(name));
            if (isShown && effects[^1] is { Low: null } or { High: null })
                result = result.Warn(NoiseFaults.HiddenByNoise, $"The interval of the risk ratio of {Arm} = "
                    + $"{level} is unbounded, because the noise could explain all events of an arm. Report the "
                    + "difference.", Arm);
        }
        return NoisyEstimate.AddNoiseTable(result with { Effects = [.. effects] }, publishedEstimates);

        void Add(string name, NoisyEstimate? estimate, Func<NamedEstimate, JobResult.Term> publish)
        {
            if (estimate is { } known)
                publishedEstimates.Add(new NamedEstimate(name, known));
            effects.Add(estimate is null ? JobResult.Term.Hide(name) : publish(publishedEstimates[^1]));
        }
    }

    private JobResult AddOddsRatios(JobResult result, double[][] arms, double noise, Contrasts contrasts)
    {
        var odds = Array.ConvertAll(arms, arm => EstimateLogOdds(arm, noise, result.MinimumCount));
        var terms = design.Columns.Select((column, arm) => (odds[0], odds[arm]) switch
        {
            ({ } first, _) when arm == 0 => first.Publish(column.Name),
            ({ } first, { } armOdds) => Subtract(armOdds, first).Publish(column.Name),
            _ => JobResult.Term.Hide(column.Name),
        });
        result = result with { Terms = [.. terms] };
        double[] values = [.. result.Terms.Select(term => term.Estimate ?? double.NaN)];
        result = contrasts.AddTo(result, new Coefficients(values, (i, j) => ReadCovariance(odds, i, j), _ => null));
        return odds.Contains(null)
            ? result.Warn(NoiseFaults.HiddenByNoise, "The noise hides an odds ratio. Each arm needs about "
                + Invariant(
                    $"{CellPerNoise * noise:#,0} patients with the outcome, and as many without it. An arm has fewer."))
            : result;
    }

    // The intercept is the first arm's log odds, and each other coefficient subtracts it.
    private static double ReadCovariance(NoisyEstimate?[] odds, int i, int j)
    {
        var shared = (odds[0]?.Variance ?? double.NaN) * (i == 0 == (j == 0) ? 1 : -1);
        return shared + (i == j && i > 0 ? odds[i]?.Variance ?? double.NaN : 0);
    }

    private sealed record CellsQuery(ImmutableArray<int> Columns) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var arm = 0;
                for (var k = 0; k < Columns.Length; k++)
                    arm += (k + 1) * (int)row.Terms[Columns[k]];
                vector[2 * arm] += row.Weight * (1 - row.Outcome);
                vector[2 * arm + 1] += row.Weight * row.Outcome;
            }
        }
    }
}
