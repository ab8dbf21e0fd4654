//  Predicted against observed risks, with censored patients
//      Each hospital gives each patient a pseudo-value of its own Kaplan-Meier estimate. Without censoring, that is 1
//      if they have had the event, and otherwise 0. The mean of a hospital's pseudo-values is its Kaplan-Meier
//      estimate, with Greenwood's variance. The mean in a group estimates the group's risk. So no event time leaves the
//      hospital.
//  Assumes:  within a hospital, censoring depends neither on the outcome nor on the predicted risk.
//  Source:   Gerds, Andersen, Kattan, Stat. Med. 2014;33:3191; Parner, Andersen, Overgaard, Lifetime Data Anal.
//            2023;29:654 (the infinitesimal jackknife, as in R's survival::pseudo).

using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Evaluation.TimeToEvent;

/// <summary>The part of a <see cref="SurvivalEvaluator"/> that tests a model's risks.</summary>
/// <param name="groups">The names of the groups of similar risks.</param>
/// <param name="first">The place of its first ratio in the sum vector.</param>
internal sealed class RiskCalibration(BaselineHazard baseline, string[] groups, int first)
{
    private readonly string[] _groups = [RiskCalibrationRow.Everybody, .. groups];

    /// <summary>The predicted and the observed risk, for each time and group.</summary>
    public int Ratios => 2 * baseline.Times.Length * _groups.Length;

    /// <summary>Adds one hospital's patients, at the times that its follow-up reaches.</summary>
    /// <param name="groupOf">Gives the group of a row, from 0.</param>
    public void Accumulate(Predictions rows, Func<int, int> groupOf, SumVector vector)
    {
        var truth = rows.Truth;
        if (truth.Entries.ToArray().Any(entry => entry > 0) || rows.CountPatients(truth.Rows) < truth.Rows)
            return;
        var risks = Array.ConvertAll(rows.Values.ToArray(), baseline.PredictRisks);
        foreach (var (k, time) in baseline.Times.Index())
        {
            if (ListPseudoValues(truth, time) is not { } observed)
                continue;
            foreach (var group in Enumerable.Range(0, _groups.Length))
            {
                RatioSums.Add(vector, Locate(k, group), rows, row => Count(row) * risks[row][k], Count);
                RatioSums.Add(vector, Locate(k, group) + 1, rows, row => Count(row) * observed[row], Count);

                double Count(int row) => group == 0 || group == 1 + groupOf(row) ? 1 : 0;
            }
        }
    }

    /// <summary>Adds the table. A small group has no row.</summary>
    /// <param name="patients">All tested ones.</param>
    public JobResult Publish(SumVector vector, double patients, JobResult result)
    {
        var missing = baseline.Times.Where((_, k) => RatioSums.Read(vector, Locate(k, 0)).Patients < patients)
            .Select(time => NumberText.Of(time)).ToList();
        if (missing.Count > 0)
            result = result.Warn(AnalysisFaults.EstimateMissing, "The calibration leaves out some or all hospitals at "
                + $"these times: {string.Join(", ", missing)}. A hospital counts only if its follow-up reaches the "
                + "time, and if each of its patients has one row that begins at time 0.");
        if (ListRows(vector, result.SmallCounts).ToList() is not [_, ..] rows)
            return result;
        return result.Add(RiskCalibrationRow.Table.Write(rows)).Explain(
            "The observed risk is the mean of the hospitals' Kaplan-Meier estimates, weighted by patient count. In "
                + "each tertile of predicted risk, it is the mean of the pseudo-values of these estimates.");
    }

    // Null if nobody knows the risk until that time: the last patient was censored before it.
    private static double[]? ListPseudoValues(Outcomes truth, double time)
    {
        var influence = new double[truth.Rows];
        var survival = 1.0;
        var greenwood = 0.0;
        double atRisk = truth.Rows;
        foreach (var tied in Enumerable.Range(0, truth.Rows).GroupBy(row => truth.Times[row]).OrderBy(tie => tie.Key))
        {
            var events = tied.Count(HasEvent);
            var survivors = atRisk - events;
            if (survivors == 0)
                return [.. Enumerable.Repeat(1.0, truth.Rows)];
            survival *= survivors / atRisk;
            greenwood += events / (atRisk * survivors);
            foreach (var row in tied)
                influence[row] = (HasEvent(row) ? 1 / survivors : 0) - greenwood;
            atRisk -= tied.Count();
        }
        if (truth.Times.ToArray().Max() < time)
            return null;
        return Array.ConvertAll(influence, own => 1 - survival + truth.Rows * survival * own);

        bool HasEvent(int row) => truth.Labels[row] == 1 && truth.Times[row] <= time;
    }

    private IEnumerable<RiskCalibrationRow> ListRows(SumVector vector, SmallCounts small)
    {
        foreach (var (k, time) in baseline.Times.Index())
        {
            foreach (var (group, name) in _groups.Index())
            {
                var predicted = RatioSums.Read(vector, Locate(k, group));
                if (predicted.Patients == 0 || small.IsSmall(predicted.Patients))
                    continue;
                var observed = RatioSums.Read(vector, Locate(k, group) + 1);
                // A mean of pseudo-values can lie a little outside the range of a risk.
                if (observed.Value is <= 0 or >= 1)
                    observed = observed with { Value = Math.Clamp(observed.Value, 0, 1), StandardError = 0 };
                var (low, high) = observed.GetWilsonInterval();
                yield return new RiskCalibrationRow(name, time, small.Round(predicted.Patients), predicted.Value,
                    observed.Value, low, high, predicted.Value > 0 ? observed.Value / predicted.Value : double.NaN);
            }
        }
    }

    private int Locate(int time, int group) => first + 2 * (time * _groups.Length + group);
}
