//  One baseline hazard from the strata of a Cox model
//      Each hospital estimates its own cumulative hazard, as R's survfit does for a stratum. The model's baseline is
//      their mean, weighted by patients. A hospital counts only for those intervals between the job's times that its
//      follow-up covers from end to end. So the mean is taken of the increases, and never falls.
//  Source:   Breslow, Biometrics 1974;30:89; Therneau, Grambsch, "Modeling Survival Data", 2000, 10.2.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.Fits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Regression;

/// <summary>The sums of one hospital or of all. Each list has one number for the interval before each time.</summary>
/// <param name="Fitted">All patients of the fit.</param>
/// <param name="Patients">Those of the hospitals whose follow-up covers the interval.</param>
/// <param name="Weights">The same patients, with the weights of their first rows.</param>
/// <param name="Increases">Of each such hospital's cumulative hazard, times its weight.</param>
[StatePart("baseline")]
public sealed record BaselineSums(double Fitted, double[] Patients, double[] Weights, double[] Increases)
{
    /// <summary>The length of <see cref="ToNumbers"/>.</summary>
    public static int GetLength(int times) => 1 + 3 * times;

    /// <summary>Reads a sum of <see cref="ToNumbers"/>.</summary>
    public static BaselineSums Read(double[] numbers)
    {
        var lists = numbers[1..].Chunk(numbers.Length / 3).ToList();
        return new BaselineSums(numbers[0], lists[0], lists[1], lists[2]);
    }

    /// <summary>The sums of one hospital.</summary>
    /// <param name="rows">Of one stratum. There may be none.</param>
    /// <param name="scores">The linear predictor of each row, minus the baseline's centre.</param>
    /// <param name="isBreslow">Whether tied times follow Breslow's method instead of Efron's.</param>
    public static BaselineSums Compute(PatientTable rows, double[] scores, ImmutableArray<double> times, bool isBreslow)
    {
        var sums = Read(new double[GetLength(times.Length)]) with { Fitted = rows.Units };
        var outcomes = rows.Outcomes;
        if (RiskSets.Split(outcomes, isBreslow).SingleOrDefault() is not { } sets)
            return sums;

        var totals = sets.SumRowsAtRisk([.. sets.Rows.Select(row => rows.GetWeight(row) * Math.Exp(scores[row]))]);
        var weight = Enumerable.Range(0, rows.Units).Sum(patient => rows.GetWeight(rows.GetRowRange(patient).First));
        var followUp = outcomes.Times[sets.Rows[^1]];
        var firstEntry = sets.Rows.Min(row => Concordance.GetEntry(outcomes, row));
        foreach (var k in Enumerable.Range(0, times.Count(time => time <= followUp)))
        {
            var start = k == 0 ? 0 : times[k - 1];
            if (firstEntry > start)
                continue;
            var events = sets.AverageTiedRows(Array.ConvertAll(
                sets.Rows, row => TimeGrid.Find(times, outcomes.Times[row]) == k ? rows.GetWeight(row) : 0));
            sums.Patients[k] = rows.Units;
            sums.Weights[k] = weight;
            sums.Increases[k] = weight * events.Zip(totals, (count, total) => count / total).Sum();
        }
        return sums;
    }

    /// <summary>The numbers that a hospital sends.</summary>
    public double[] ToNumbers() => [Fitted, .. Patients, .. Weights, .. Increases];

    /// <summary>The baseline at the times that more than a small group's hospitals reach; null if there is no such
    /// time. It has the same bits on every platform.</summary>
    public BaselineHazard? Estimate(ImmutableArray<double> times, double centre, SmallCounts small)
    {
        var hazards = new List<double>();
        for (var k = 0; k < times.Length && Weights[k] > 0 && !small.IsSmall(Patients[k]); k++)
            hazards.Add(hazards.LastOrDefault() + Math.Max(0, Increases[k] / Weights[k]));
        return hazards.Count == 0 ? null : new BaselineHazard(times[..hazards.Count], [.. hazards], centre);
    }
}
