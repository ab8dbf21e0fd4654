using FedActors.Statistics.Inference;

//  Kaplan-Meier and Aalen-Johansen
//      As in R, a patient who is censored at the time of an event is at risk of it.
//  Error:    the infinitesimal jackknife of R's survfit, which is robust for weights. For one cause and no weights,
//            it equals Greenwood's formula. Patients who leave together have one influence per unit of weight.
//  Source:   Kaplan, Meier, JASA 1958;53:457; Aalen, Johansen, Scand. J. Stat. 1978;5:141; R's survmean.

namespace FedActors.Statistics.Survival;

/// <summary>A share of patients from a time on, with its standard error.</summary>
internal readonly record struct CurveValue(double Time, double Probability, double StandardError)
{
    /// <summary>The 95% interval on the logarithmic scale, as R's survfit gives it.</summary>
    public Interval GetConfidenceInterval()
    {
        var factor = Math.Exp(Interval.Z975 * StandardError / Probability);
        return new Interval(Probability / factor, Math.Min(1, Probability * factor));
    }
}

/// <summary>The area under a survival curve up to some time.</summary>
internal readonly record struct CurveArea(double Value, double Variance);

/// <summary>The estimates that follow from the steps of one group.</summary>
internal sealed class LifeTable
{
    // R's tolerance for a curve that stays at one half.
    private const double Rounding = 1.4901161193847656e-8;

    private readonly List<Moment> _moments = [];

    public LifeTable(GroupSteps group, int causes)
    {
        var later = new Moment(Time: 0, Leaving: [], Squares: [], AtRisk: 0, LaterSquares: 0);
        foreach (var steps in group.Steps.GroupBy(step => step.Time).Reverse())
        {
            var leaving = new double[1 + causes];
            var squares = new double[1 + causes];
            foreach (var step in steps)
            {
                leaving[step.Cause] += step.Weight;
                squares[step.Cause] += step.Squares;
            }
            later = new Moment(
                steps.Key, leaving, squares, later.AtRisk + leaving.Sum(), later.LaterSquares + later.Squares.Sum());
            if (later.AtRisk > 0)
                _moments.Add(later);
        }
        _moments.Reverse();
    }

    /// <summary>The first time at which a curve reaches one half; NaN if it never does. If it stays at one half, this
    /// is the middle until it falls again.</summary>
    public static double FindMedian(IEnumerable<CurveValue> curve, Func<CurveValue, double> read)
    {
        var reached = curve.Where(value => read(value) < 0.5 + Rounding).ToList();
        if (reached is not [var first, ..])
            return double.NaN;
        var next = reached.FindIndex(value => read(value) < read(first));
        var isHalf = Math.Abs(read(first) - 0.5) < Rounding;
        return isHalf && next > 0 ? (first.Time + reached[next].Time) / 2 : first.Time;
    }

    /// <summary>The share without any event: before the first event, and after each.</summary>
    public IEnumerable<CurveValue> TraceSurvival()
    {
        yield return new CurveValue(double.NegativeInfinity, Probability: 1, StandardError: 0);
        var walk = new Walk();
        foreach (var moment in _moments)
        {
            walk.Leave(moment, cause: 0);
            var error = walk.Survival > 0 ? Math.Sqrt(walk.SurvivalVariance) : double.NaN;
            if (moment.Hazard > 0)
                yield return new CurveValue(moment.Time, walk.Survival, error);
        }
    }

    /// <summary>The share with an event of this cause: before the first event of any cause, and after each.</summary>
    public IEnumerable<CurveValue> TraceIncidence(int cause)
    {
        yield return new CurveValue(double.NegativeInfinity, Probability: 0, StandardError: 0);
        var walk = new Walk();
        foreach (var moment in _moments)
        {
            walk.Leave(moment, cause);
            if (moment.Hazard > 0)
                yield return new CurveValue(moment.Time, walk.Total, Math.Sqrt(walk.TotalVariance));
        }
    }

    /// <summary>As in R, a curve that ends earlier keeps its last value.</summary>
    public CurveArea Integrate(double end)
    {
        var walk = new Walk();
        var time = 0.0;
        foreach (var moment in _moments.TakeWhile(moment => moment.Time <= end))
        {
            walk.AddSurvival(moment.Time - time);
            walk.Leave(moment, cause: 0);
            time = moment.Time;
        }
        walk.AddSurvival(end - time);
        return new CurveArea(walk.Total, walk.TotalVariance);
    }

    /// <param name="Leaving">The weight of the censored patients, and then that of each cause.</param>
    /// <param name="Squares">The same for the squared weights.</param>
    /// <param name="LaterSquares">The squared weights of the patients who stay.</param>
    private sealed record Moment(double Time, double[] Leaving, double[] Squares, double AtRisk, double LaterSquares)
    {
        public double Hazard { get; } = Leaving.Skip(1).Sum() / AtRisk;
    }

    // Follows the survival through time, and a total to which it adds: an incidence, or an area.
    private sealed class Walk
    {
        // The influences of a patient who is still at risk, and the squared weights of those patients.
        private double _onSurvival, _onTotal, _squares;

        // The sums of the products of the influences of those who have left.
        private double _leftSurvival, _leftBoth, _leftTotal;

        public double Survival { get; private set; } = 1;

        public double Total { get; private set; }

        public double SurvivalVariance => _leftSurvival + _squares * _onSurvival * _onSurvival;

        public double TotalVariance => Math.Max(0, _leftTotal + _squares * _onTotal * _onTotal);

        public void AddSurvival(double factor)
        {
            Total += factor * Survival;
            _onTotal += factor * _onSurvival;
            _leftTotal += factor * (2 * _leftBoth + factor * _leftSurvival);
            _leftBoth += factor * _leftSurvival;
        }

        /// <param name="cause">The one whose incidence is the total; 0 for none.</param>
        public void Leave(Moment moment, int cause)
        {
            var own = cause > 0 ? moment.Leaving[cause] / moment.AtRisk : 0;
            var stays = 1 - moment.Hazard;
            var ofOne = Survival / moment.AtRisk;
            AddSurvival(own);
            Survival *= stays;
            _leftSurvival *= stays * stays;
            _leftBoth *= stays;
            _onSurvival = stays * _onSurvival + ofOne * moment.Hazard;
            _onTotal -= ofOne * own;
            _squares = moment.LaterSquares;
            foreach (var (ending, squares) in moment.Squares.Index())
            {
                var onSurvival = ending > 0 ? _onSurvival - ofOne : _onSurvival;
                var onTotal = ending > 0 && ending == cause ? _onTotal + ofOne : _onTotal;
                _leftSurvival += squares * onSurvival * onSurvival;
                _leftBoth += squares * onSurvival * onTotal;
                _leftTotal += squares * onTotal * onTotal;
            }
        }
    }
}
