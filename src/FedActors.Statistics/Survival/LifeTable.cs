using FedActors.Statistics.Inference;

//  Kaplan-Meier and Aalen-Johansen
//      As in R, a patient who is censored at the time of an event is at risk of it.
//  Error:    the delta method for each time's multinomial counts. For one cause, this is Greenwood's formula. It
//            equals the infinitesimal jackknife of R's survfit.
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
        var atRisk = group.Patients;
        var survival = 1.0;
        foreach (var steps in group.Steps.GroupBy(step => step.Time))
        {
            var leaving = new double[1 + causes];
            foreach (var step in steps)
                leaving[step.Cause] += step.Patients;
            var moment = new Moment(steps.Key, leaving, atRisk, survival);
            if (moment.Hazard > 0)
                _moments.Add(moment);
            atRisk -= leaving.Sum();
            survival *= 1 - moment.Hazard;
        }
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
        var greenwood = 0.0;
        foreach (var moment in _moments)
        {
            greenwood += moment.Greenwood;
            var share = moment.SurvivalBefore * (1 - moment.Hazard);
            yield return new CurveValue(moment.Time, share, share > 0 ? share * Math.Sqrt(greenwood) : double.NaN);
        }
    }

    /// <summary>The share with an event of this cause: before the first event of any cause, and after each.</summary>
    public IEnumerable<CurveValue> TraceIncidence(int cause)
    {
        yield return new CurveValue(double.NegativeInfinity, Probability: 0, StandardError: 0);

        // An event of any cause prevents later ones. So the variance is a polynomial of the later incidence.
        double share = 0, constant = 0, linear = 0, square = 0;
        foreach (var moment in _moments)
        {
            var own = moment.Leaving[cause] / moment.AtRisk;
            var rise = moment.SurvivalBefore * own;
            constant += rise * (linear + rise * square) + moment.SurvivalBefore * rise * (1 - own) / moment.AtRisk;
            linear += 2 * rise * (square - 1 / moment.AtRisk);
            square += moment.Greenwood;
            share += rise;
            yield return new CurveValue(moment.Time, share, Math.Sqrt(Math.Max(0, constant)));
        }
    }

    /// <summary>As in R, a curve that ends earlier keeps its last value.</summary>
    public CurveArea Integrate(double end)
    {
        var moments = _moments.FindAll(moment => moment.Time <= end);
        double area = 0, variance = 0, until = end;
        foreach (var moment in Enumerable.Reverse(moments))
        {
            area += moment.SurvivalBefore * (1 - moment.Hazard) * (until - moment.Time);
            variance += moment.Greenwood * area * area;
            until = moment.Time;
        }
        return new CurveArea(area + until, variance);
    }

    /// <param name="Leaving">The censored patients, and then those of each cause.</param>
    /// <param name="SurvivalBefore">The share without any event before this time.</param>
    private sealed record Moment(double Time, double[] Leaving, double AtRisk, double SurvivalBefore)
    {
        public double Hazard { get; } = Leaving.Skip(1).Sum() / AtRisk;

        public double Greenwood => Hazard < 1 ? Hazard / (AtRisk * (1 - Hazard)) : 0;
    }
}
