using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.DpAuto;

/// <summary>dp-auto's preprocessing. Differentially private sums estimate the centre and scale of the inputs, and then
/// of a numeric target.</summary>
internal sealed class InputScalingStage(TrainingPlan plan) : IAnalysis
{
    private const double MaxScaledValue = DataIndependentDefaults.MaxScaledValue;

    // A few table inputs would drown among many features. So they start larger, as if there were only so many.
    private const int MaxFeaturesPerTerm = 32;

    // Features can lie far from 0, and each widening needs another pass.
    private const int MaxPasses = 2 * LocationScale.UsualPasses;

    // For each kind of sum: the length of the noise that it aims at, and the largest share of the budget.
    private static readonly BudgetAllocation Mean = new(Precision: 0.3, TrainingBudget.MaxShare) { MinShare = 0.02 };
    private static readonly BudgetAllocation Radius = new(Precision: 0.04, LargestShare: 0.02);
    private static readonly BudgetAllocation ScaleBudget = new(Precision: 0.05, LargestShare: 0.05);

    // Even rough spreads help, so they are measured as long as their share reaches this precision.
    private static readonly BudgetAllocation RoughScaleBudget = ScaleBudget with { Precision = 0.15 };

    public AnalysisLimits Limits => field ??= new(LocationScale.CountMaxSums(MaxPasses) + MaxSumsOfTarget)
    {
        Sums = ["means and spreads of the columns, with differential privacy"],
        Noise = [plan.Budget!.PlanNoise(plan.Budget.ToParts(Mean.LargestShare))],
    };

    public MaxVectorLengths MaxVectorLengths => new(plan.Model.Features.Length + (Probe?.Features ?? 0));

    private int MaxSumsOfTarget => HasNumericTarget(plan.Model) ? 2 * LocationScale.UsualPasses : 0;

    private LinearProbe? Probe => plan.Model.IsProbe ? plan.Model.Network!.Probe : null;

    /// <summary>Whether the model learns a number that needs a centre and a scale.</summary>
    public static bool HasNumericTarget(ModelPlan model) =>
        model is { IsGeneralNetwork: false, Outcome: OutcomeKind.Real };

    /// <summary>Whether the job has a table to prepare. A general network that continues an earlier one keeps its
    /// scales.</summary>
    public static bool AppliesTo(TrainingPlan plan) =>
        !plan.Model.IsGeneralNetwork || !plan.Model.Network!.Terms.IsEmpty && plan.Context.Terms.StartFrom is null;

    public AnalysisState Start(AnalysisState before)
    {
        var design = EstimatedFeatures.Complete(plan, before).Model.AsTableModel().Design;
        var columns = design.Matrix.Design.Columns;
        var unused = new UnusedIndicators(plan, before).ListTerms();
        var isUsed = columns.Select(column => !unused.Contains(column.Term!.Name)).ToList();
        var usedColumns = isUsed.Count(used => used);
        var canWiden = RoughScaleBudget.IsAffordable(plan, before, usedColumns) && usedColumns > 1;
        // Repeated widening harms real features of a similar size, because many of them are sparse.
        var hasSimilarFeatures = FeatureSizeStage.AppliesTo(plan) && !FeatureSizeStage.AreUneven(before);
        ImmutableArray<bool> mayWiden = [.. columns.Select(column => canWiden && !column.IsIndicator)];
        var inputs = LocationScale.Begin(Math.Sqrt(DataIndependentDefaults.GetMaxSquaredNorm(design)), mayWiden);
        inputs = inputs with
        {
            Gains = [.. inputs.Gains.Zip(isUsed, (gain, used) => used ? gain : 0)],
            Origins = [.. design.Features.Select(RangeNarrowingStage.FindOrigin)],
            Widenings = hasSimilarFeatures ? 1 : LocationScale.MaxWidenings,
            // If the spreads are affordable, each pass takes only a small share of the budget.
            MaxPasses = canWiden ? MaxPasses : LocationScale.UsualPasses,
            WidensIndicators = FeatureSizeStage.AppliesTo(plan),
            Known = [.. columns.Select(column =>
                MissingValueCountStage.ReadObservedFraction(before, column.Factors[0].Variable))],
        };
        var target = HasNumericTarget(plan.Model) ? BeginTarget(RangeNarrowingStage.ReadTargetRange(before)) : null;
        if (plan.Model.IsProbe)
            return before.With(ScaleProbe(inputs, target, before));
        return before.With(new InputLocationScales(inputs, target));
    }

    public Step? NextStep(AnalysisState state)
    {
        var scales = state.Find<InputLocationScales>()!;
        if (scales.Open is not { } location)
            return null;
        var allocation = location.Stage switch
        {
            LocationStage.Mean => Mean,
            LocationStage.Radius => Radius,
            _ => ScaleBudget,
        };
        var question = plan.CreateQuestion(state, location.Length, () => new LocationQuery(location, scales.HasInputs));
        var parts = allocation.ChooseParts(plan, state, Math.Min(location.Length, location.UsedColumns));
        return plan.Ask(state, "prepare", parts, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var counts = state.Find<NoisyCounts>()!;
        var scales = state.Find<InputLocationScales>()!;
        var next = scales.Open!.Update(counts.ToMeans(sum), counts.Noise / counts.Patients);
        if (!scales.HasInputs)
            return WithEstimatedFeatures(state, next).With(scales with { Inputs = next });
        var scale = new TargetScale(next.Centre[0], next.Radius / next.Gains[0]);
        return state.With(scales with { Target = next }).With(scale);
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private static LocationScale BeginTarget(ScaledRange range) =>
        LocationScale.Begin(MaxScaledValue * range.Width, [false]) with { Centre = [range.Centre] };

    // A probe's regression leaves its features and its target unscaled, so their first scales go into the gains.
    private InputLocationScales ScaleProbe(LocationScale inputs, LocationScale? target, AnalysisState state)
    {
        var terms = plan.Model.Network!.Terms.Length;
        var termUnit = Math.Min(1, Math.Sqrt((double)MaxFeaturesPerTerm * terms / Math.Max(1, Probe!.Features)));
        var sizes = Enumerable.Range(0, Probe.Features).Select(feature => FeatureSizeStage.ReadSize(state, feature));
        var units = Probe.Arrange(sizes, Enumerable.Repeat(termUnit, terms));
        inputs = inputs with { Gains = [.. inputs.Gains.Zip(units, (gain, unit) => gain / unit)] };
        if (target is null)
            return new InputLocationScales(inputs, Target: null);
        var centre = plan.Model.Design.Target.Centre!.Value + plan.Model.Unit * target.Centre[0];
        return new(inputs, target with { Centre = [centre], Gains = [target.Gains[0] / plan.Model.Unit] });
    }

    // Updates each imputation value to the new centre. A general network's weights cannot absorb centres and scales,
    // so its features store them once they are final.
    private AnalysisState WithEstimatedFeatures(AnalysisState state, LocationScale inputs)
    {
        var design = EstimatedFeatures.Complete(plan, state).Model.Design;
        if (plan.Model.Network is { Terms.IsEmpty: true })
            return state;
        var firstTerm = Probe?.TermsAt ?? 0;
        var layerGains = inputs.FindLayerGains();
        var appliesScaling = plan.Model.IsGeneralNetwork && inputs.Stage == LocationStage.Done;
        var hasNewCentre = design.FillsMissing && inputs.Stage == LocationStage.Radius;
        return appliesScaling || hasNewCentre
            ? state.With(new EstimatedFeatures([.. design.Features.Select(UpdateFeature)]))
            : state;

        // Noise can move a mean out of the declared range.
        Feature UpdateFeature(Feature feature, int k)
        {
            var isIndicator = design.Matrix.Design.Columns[k].IsIndicator;
            var mean = isIndicator
                ? Math.Clamp(inputs.Centre[firstTerm + k], 0, 1)
                : feature.Centre
                    + feature.Scale * Math.Clamp(inputs.Centre[firstTerm + k], -MaxScaledValue, MaxScaledValue);
            if (design.FillsMissing)
                feature = feature with { Fill = mean };
            if (!appliesScaling || isIndicator)
                return feature;
            return feature with { Centre = mean, Scale = feature.Scale / layerGains[k] };
        }
    }

    // A patient counts with the mean of their rows.
    private sealed record LocationQuery(LocationScale Location, bool IsForTarget) : IPatientQuery
    {
        public int ScratchLength => Location.Centre.Length;

        public void Write(PatientRows patient, Span<double> vector)
        {
            var mean = patient.Scratch;
            foreach (var row in patient)
                TensorPrimitives.MultiplyAdd(IsForTarget ? [row.Outcome] : row.Terms, row.Weight, mean, mean);
            Location.WriteContribution(mean, vector);
        }
    }
}

/// <summary>The state part that is written by <see cref="InputScalingStage"/>.</summary>
/// <param name="Target">Null unless the target is a number.</param>
[StatePart("locations")]
internal sealed record InputLocationScales(LocationScale Inputs, LocationScale? Target)
{
    public bool HasInputs => Inputs.Stage == LocationStage.Done;

    /// <summary>The location that the next sum improves; null if both are done.</summary>
    public LocationScale? Open
    {
        get
        {
            if (!HasInputs)
                return Inputs;
            return Target?.Stage == LocationStage.Done ? null : Target;
        }
    }
}
