//  A hazard from a few moments
//      The times of each ending count as a Weibull distribution with their mean and deviation of logarithms. Together,
//      these distributions give the patients at risk at each time, and so the hazard. No sum counts the patients of an
//      interval of time, which could be a small group.
//  Error:    the distributions are rough. But both sides of a comparison use them, so equal data give equal figures.

namespace FedActors.Tables.Checks;

/// <param name="Time">At risk, from 0 on.</param>
/// <param name="Ending">0 if they are censored, and otherwise the number of their cause.</param>
internal readonly record struct FollowedPatient(double Time, int Ending);

/// <summary>One hospital's patients with an ending, up to the others' median time of a cause.</summary>
/// <param name="Expected">What the others' hazard of that cause predicts.</param>
/// <param name="OfOthers">The events on which that hazard rests.</param>
internal readonly record struct EarlyEvents(double Observed, double Expected, double OfOthers)
{
    // Keeps the ratio of a few events near 1.
    private const double SafetyMargin = 2;

    /// <summary>The size of the logarithm of observed over expected.</summary>
    public double Mismatch => Math.Abs(Math.Log((Observed + SafetyMargin) / (Expected + SafetyMargin)));

    /// <summary>Whether chance cannot explain the difference. The root of a count has an error of one half.</summary>
    public bool IsSignificant(SignificanceLevel chance) =>
        Math.Abs(Math.Sqrt(Observed) - Math.Sqrt(Expected)) > chance.CriticalZ * Math.Sqrt(1 + Expected / OfOthers) / 2;
}

/// <summary>The sums of the times of survival, at one hospital or at several.</summary>
/// <param name="Endings">For each ending, the sums of the logarithms of its times.</param>
/// <param name="Time">The sum of all times.</param>
/// <param name="Order">The correlation of having an event with the time.</param>
internal sealed record FollowUp(PowerSums[] Endings, double Time, Correlation Order)
{
    private const int EndingsAt = 1 + Correlation.Length;

    // The early half of the others' events is divided into so many equal parts.
    private const int Parts = 32;

    private const double EulerGamma = 0.5772156649;

    // Times that are all equal get this deviation of their logarithms.
    private const double MinDeviation = 0.01;

    /// <summary>NaN without patients.</summary>
    public double MeanTime => Time / Patients;

    /// <summary>The share of the patients who are not censored. NaN without patients.</summary>
    public double EventShare => 1 - Endings[0].Patients / Patients;

    private double Patients => Endings.Sum(ending => ending.Patients);

    /// <summary>The length of <see cref="ToNumbers"/>.</summary>
    public static int GetLength(int endings) => EndingsAt + endings * PowerSums.Length;

    public static FollowUp FromPatients(List<FollowedPatient> patients, int endings)
    {
        double[] times = [.. patients.Select(patient => patient.Time)];
        double[] events = [.. patients.Select(patient => patient.Ending > 0 ? 1.0 : 0)];
        // A time of 0 has no logarithm. It counts as half of the shortest other time.
        var shortest = times.Where(time => time > 0).DefaultIfEmpty(1).Min() / 2;
        var logarithms = patients.ToLookup(followedPatient => followedPatient.Ending, followedPatient =>
            Math.Log(Math.Max(shortest, followedPatient.Time)));
        var sums = Enumerable.Range(0, endings).Select(ending => PowerSums.Add([.. logarithms[ending]]));
        return new FollowUp([.. sums], times.Sum(), Correlation.Measure(events, times, patients.Count));
    }

    public static FollowUp Read(double[] numbers) => new(
        [.. numbers.Skip(EndingsAt).Chunk(PowerSums.Length).Select(sums => PowerSums.Read(sums))],
        numbers[0], new Correlation(numbers[1], numbers[2]));

    public double[] ToNumbers() => [Time, .. Order.ToNumbers(), .. Endings.SelectMany(sums => sums.ToNumbers())];

    /// <summary>Compares this hospital's patients of one ending with the others' hazard of one cause.</summary>
    /// <param name="others">Some of their patients have that cause.</param>
    public EarlyEvents CountEarly(FollowUp others, int cause, int ending)
    {
        var events = others.Endings[cause];
        var early = events.Patients / 2;
        var times = Enumerable.Range(0, Parts).Select(part => FindQuantile(events, (part + 0.5) / Parts / 2));
        var expected = early * times.Average(time => CountAtRisk(time) / others.CountAtRisk(time));
        var observed = Endings[ending].Patients - CountLater(Endings[ending], FindQuantile(events, 0.5));
        return new EarlyEvents(observed, expected, early);
    }

    // The logarithm of a Weibull time has a Gumbel distribution. All times below are logarithms.
    private static double FindScale(PowerSums times) =>
        Math.Max(MinDeviation, times.Deviation) * Math.Sqrt(6) / Math.PI;

    private static double FindQuantile(PowerSums times, double share) =>
        times.Mean + FindScale(times) * (EulerGamma + Math.Log(-Math.Log(1 - share)));

    private static double CountLater(PowerSums times, double time) =>
        times.Patients * Math.Exp(-Math.Exp((time - times.Mean) / FindScale(times) - EulerGamma));

    private double CountAtRisk(double time) => Endings.Sum(ending => CountLater(ending, time));
}
