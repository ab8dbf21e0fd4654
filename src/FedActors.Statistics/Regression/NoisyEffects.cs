//  Risks, their differences and their ratios from noisy counts
//      A patient adds 1 to the cell of their arm and their outcome. Negative counts stay, so the noise has the mean 0.
//  Source:   Fieller, J. R. Stat. Soc. B 1954;16:175. Its interval stays valid where Wald's fails, but can lack an end.

using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Families;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Regression;

/// <summary>The regression <c>died ~ arm</c> with <c>effects = arm</c> and differential privacy. Each arm is compared
/// with the first.</summary>
internal sealed class NoisyEffects
{
    // An arm needs this many times the noise of one count. So does each cell of an odds ratio.
    private const double PatientsPerNoise = 10;
    private const double CellPerNoise = 5;

    private readonly RegressionPlan _plan;
    private readonly Expression _arm;
    private readonly NoisyCohort _cohort;

    /// <exception cref="FaultException">The formula has another form.</exception>
    public NoisyEffects(RegressionPlan plan, IProvenWithNoise family, string treatment, JobContext job)
    {
        var formula = plan.Model.Formula;
        if (family is not BinomialFamily
            || formula is not { Terms: [{ Variables: [var only] }], Offsets: [] })
            throw NoiseFaults.RefuseUnproven("effects", "the effects of an adjusted model, or of another family",
                "Write family = binomial, and only the arm after the ~. Without effects, a job gives adjusted ratios.");
        if (only.Name != treatment && only.Name != Syntax.QuoteName(treatment))
            throw SettingFault.Forbid("effects", $"the formula's term is '{only.Name}'");
        if (only.Value.Kind == ValueKind.Number)
            throw SettingFault.Forbid("effects", $"'{only.Name}' is a number, not a category");
        _plan = plan;
        _arm = formula.Binder.MakeCategory(only.Value, only.At);
        var selection = NoisyRegression.SelectRows(plan.Model, family);
        _cohort = new NoisyCohort(job, selection, RepeatedSum.PlanBudget(job), GetRequiredSampleSize)
        {
            Columns = new(job) { Outcome = Model.Outcome, Values = [_arm] },
        };
    }

    private FormulaModel Model => _plan.Model;

    private int Arms => _arm.Levels.Length;

    public AnalysisSequence CreateAnalysis()
    {
        var cells = _cohort.CreateQuestion(2 * Arms, () => new CellsQuery());
        var counts = new RepeatedSum(_cohort, "count", "counts of patients by arm and outcome", _ => cells)
        {
            MaxVectorLengths = new(cells.Length),
        };
        return new AnalysisSequence(_cohort, counts, new PublicationStage(_plan.DescribeLimits(), Publish));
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

    // The variance of a count is that count plus the noise's.
    private RequiredSampleSize GetRequiredSampleSize(double noise) => new(
        "for the noise to be smaller than the sampling error",
        Arms * Math.Max(PatientsPerNoise * noise, 2 * noise * noise), Arms * noise * noise);

    private JobResult Publish(AnalysisState state, JobResult result)
    {
        var (totals, noise) = RepeatedSum.Read(state)!;
        var arms = totals.Chunk(2).ToArray();
        result = _cohort.AddPatients(result, totals.Sum(), arms.Sum(arm => arm[1]), noise * Math.Sqrt(totals.Length));
        result = Treatment.AddNames(Model.WithLabels(result, Model.WidestDesign), _arm, Model.Labels);
        result = result.Explain($"We compared the risk of {Model.Outcome.Name} between the values of {_arm.Name}, from "
            + "noisy counts. Differences and odds ratios have 95% Wald intervals, and risk ratios have Fieller's "
            + "intervals. All intervals and two-sided p-values account for the noise.");
        result = result with { Methods = [.. result.Methods, .. Model.DescribeTerms(FormulaModel.ListAllLevels)] };

        var minPatients = Math.Max(result.MinimumCount, PatientsPerNoise * noise);
        var risks = Array.ConvertAll(
            arms, arm =>
                arm.Sum() < minPatients ? null : (NoisyEstimate?)NoisyEstimate.EstimateProportion(arm, 1, noise));
        result = AddOddsRatios(AddEffects(result, risks), arms, noise);
        foreach (var level in _arm.Levels.Where((_, arm) => risks[arm] is null))
            result = result.Warn(NoiseFaults.HiddenByNoise, $"The noise hides the risk of {_arm.Name} = {level}, which "
                + Invariant(
                    $"needs about {minPatients:#,0} patients. Include more patients, or raise privacy.epsilon."),
                _arm.Name);
        return result;
    }

    private JobResult AddEffects(JobResult result, NoisyEstimate?[] risks)
    {
        var publishedEstimates = new List<NamedEstimate>();
        var effects = new List<JobResult.Term>();
        foreach (var (level, risk) in _arm.Levels.Zip(risks))
            Add($"mean:{level}", risk, PublishRisk);
        foreach (var (level, risk) in _arm.Levels.Zip(risks).Skip(1))
        {
            var isShown = risk is not null && risks[0] is not null;
            Add($"difference:{level}", isShown ? Subtract(risk!.Value, risks[0]!.Value) : null, namedEstimate =>
                namedEstimate.Publish());
            var name = $"logRatio:{level}";
            effects.Add(isShown ? ComputeLogRiskRatio(name, risk!.Value, risks[0]!.Value) : JobResult.Term.Hide(name));
            if (isShown && effects[^1] is { Low: null } or { High: null })
                result = result.Warn(NoiseFaults.HiddenByNoise, $"The interval of the risk ratio of {_arm.Name} = "
                    + $"{level} is unbounded, because the noise could explain all events of an arm. Report the "
                    + "difference.", _arm.Name);
        }
        return NoisyEstimate.AddNoiseTable(result with { Effects = [.. effects] }, publishedEstimates);

        void Add(string name, NoisyEstimate? estimate, Func<NamedEstimate, JobResult.Term> publish)
        {
            if (estimate is { } known)
                publishedEstimates.Add(new NamedEstimate(name, known));
            effects.Add(estimate is null ? JobResult.Term.Hide(name) : publish(publishedEstimates[^1]));
        }
    }

    private JobResult AddOddsRatios(JobResult result, double[][] arms, double noise)
    {
        var odds = Array.ConvertAll(arms, arm => EstimateLogOdds(arm, noise, result.MinimumCount));
        var terms = Model.WidestDesign.Columns.Select((column, arm) => (odds[0], odds[arm]) switch
        {
            ({ } first, _) when arm == 0 => first.Publish(column.Name),
            ({ } first, { } armOdds) => Subtract(armOdds, first).Publish(column.Name),
            _ => JobResult.Term.Hide(column.Name),
        });
        result = result with { Terms = [.. terms] };
        return odds.Contains(null)
            ? result.Warn(NoiseFaults.HiddenByNoise, "The noise hides an odds ratio. Each arm needs about "
                + Invariant(
                    $"{CellPerNoise * noise:#,0} patients with the outcome, and as many without it. An arm has fewer."))
            : result;
    }

    private sealed class CellsQuery : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var arm = (int)row.Values[0];
                vector[2 * arm] += row.Weight * (1 - row.Outcome);
                vector[2 * arm + 1] += row.Weight * row.Outcome;
            }
        }
    }
}
