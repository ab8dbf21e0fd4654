using FedActors.Core.Steps;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>A model with its progress, and the public numbers that follow from both.</summary>
internal sealed class CurrentFit(NoisyModel model, AnalysisState state, FitProgress progress)
{
    /// <summary>Nearly all values of an ordinary column are within this many standard deviations of its mean.</summary>
    public const double UsualReach = 2.5;

    /// <summary>A longer tail counts as this long. The interval allows for the rest.</summary>
    public const double MaxReach = 14;

    // Few readers need the intercept, so it takes more noise and leaves room for the slopes.
    private const double InterceptWeight = 0.5;

    // Of the typical linear predictor, and of the slope of an indicator, which is half its coefficient.
    private const double MaxStep = 1.5;
    private const double MaxIndicatorStep = 1;

    // An event of an ordinary patient has a score of at most this multiple of the typical event's.
    private const double EventReach = 1.5;

    private readonly ColumnLocationScales _located = state.Find<ColumnLocationScales>()!;

    public NoisyModel Model => model;

    public FitProgress Progress => progress;

    public FirstCount Count => _located.Count;

    public double Patients => Count.Patients;

    /// <summary>The information of a typical patient about the intercept.</summary>
    public double Variance => progress.Shape.Rows[0][0];

    /// <summary>The model's family, with the intervals that this fit has.</summary>
    public INoisyFamily Family =>
        model.Family is NoisyHazards hazards ? hazards with { Ends = [.. progress.Ends] } : model.Family;

    /// <summary>Of each of the model's columns.</summary>
    public ColumnScale[] Scales => field ??= [.. model.Columns.Select(column => _located.Scales[column])];

    public ColumnScale OutcomeScale => _located.Scales[^1];

    /// <summary>Null if the rows have no offset.</summary>
    public ColumnScale? OffsetScale =>
        model.Table.Offset is null || model.PredictsTreatment ? null : _located.Scales[^2];

    public Coordinates Coordinates => field ??= new Coordinates(progress.Shape);

    /// <summary>The finished propensity model; null if the rows have no weights.</summary>
    public CurrentFit? Propensity => field ??= model.Propensity?.Model.Read(state);

    /// <summary>The parameters of the numbers that seem to have a long tail.</summary>
    public int[] LongTails => field ??= [.. Enumerable.Range(1, model.Columns.Length).Where(HasLongTail)];

    /// <summary>Whether the outcome's declared range leaves room for a long tail.</summary>
    public bool HasLopsidedOutcome => Family.OutcomeRange is { } range && OutcomeScale.IsLopsidedIn(range);

    /// <summary>The factor of each coordinate before a score is clipped. A rare level or a long tail gives a few
    /// patients long scores in one direction. Shrinking that direction spares them, and adds noise only there.
    /// </summary>
    public double[] Weights => field ??= [InterceptWeight, .. Enumerable.Range(1, model.Columns.Length).Select(Weigh)];

    /// <summary>The root mean square of the weighted scores' lengths.</summary>
    public double TypicalScore => progress.Deviation * Math.Sqrt(Weights.SquaredLength);

    /// <summary>No clipping norm may be smaller than the score of an ordinary event. Rare events can hide in the noise
    /// of a histogram, and a fit that clips them all finds none.</summary>
    public double MinScoreLimit =>
        EventReach * HeavyWeight * EstimateNullModel(model, state).OutcomeStep
        * Math.Sqrt(Weights.SquaredLength / Variance);

    /// <inheritdoc cref="RowWeighting.EstimateHeavyWeight"/>
    public double HeavyWeight => RowWeighting.EstimateHeavyWeight(model, state);

    public static NullModelEstimate EstimateNullModel(NoisyModel model, AnalysisState state)
    {
        var (count, scales) = state.Find<ColumnLocationScales>()!;
        var events = model.PredictsTreatment ? count.Patients / 2 : count.Events;
        return model.Family.EstimateNullModel(count.Patients, events, scales[^1]);
    }

    /// <summary>How much longer than usual the scores may be, if values reach so many standard deviations. The power
    /// 3/4 is a compromise between clipping and noise.</summary>
    public static double ComputeStretch(double reach)
    {
        var root = Math.Sqrt(Math.Max(1, reach / UsualReach));
        return root * Math.Sqrt(root);
    }

    /// <summary>The point after a step in whitened coordinates. The step is shortened. Otherwise Newton's method
    /// overshoots a rare level with a large effect, and does not come back in time.</summary>
    public double[] TakeStep(double[] from, double[] step)
    {
        var change = Coordinates.ToChange(step);
        if (!model.Family.IsLinear)
            change = LimitChange(change.Times(1 / Math.Max(1, Math.Sqrt(MeasureMove(step)) / MaxStep)));
        return [.. from.Select((value, k) => model.Free.Contains(k) ? value + change[k] : 0)];
    }

    /// <summary>How many standard deviations a column's range reaches from its mean.</summary>
    public double MeasureReach(int parameter)
    {
        var (low, high) = model.Table.Ranges[model.Columns[parameter - 1]] ?? ValueRange.YesOrNo;
        var scale = Scales[parameter - 1];
        var mean = Coordinates.Means[parameter];
        return Math.Max(mean - scale.Standardise(low), scale.Standardise(high) - mean) / Coordinates.Spreads[parameter];
    }

    /// <summary>The mean square by which a step changes the linear predictor.</summary>
    public double MeasureMove(double[] step) => step.SquaredLength / Variance;

    /// <summary>A sum in which a query knows the place of its hospital.</summary>
    public SumStep CreateSumStep(string name, int length, int parts, Func<int, IPatientQuery> query) =>
        model.Cohort.CreateSumStep(name, parts, Count.Hospitals.CreateQuestion(model.Cohort, length, query));

    private bool HasLongTail(int parameter) =>
        model.Table.Ranges[model.Columns[parameter - 1]] is { } range && Scales[parameter - 1].IsLopsidedIn(range);

    private double Weigh(int parameter)
    {
        var isOrdinary = model.Table.Ranges[model.Columns[parameter - 1]] is not null && !HasLongTail(parameter);
        var ofColumn = isOrdinary ? 1 : ComputeStretch(Math.Min(MaxReach, MeasureReach(parameter)));
        return 1 / (progress.Stretches is [] ? ofColumn : ofColumn * progress.Stretches[parameter]);
    }

    private double[] LimitChange(double[] change)
    {
        foreach (var indicator in model.Indicators)
        {
            var excess = change[indicator] - Math.Clamp(change[indicator], -MaxIndicatorStep, MaxIndicatorStep);
            change[indicator] -= excess;

            // The patients without this level keep their step.
            change[0] -= excess;
        }
        return change;
    }
}
