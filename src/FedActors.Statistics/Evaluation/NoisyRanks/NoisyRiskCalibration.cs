//  Predicted against observed risks, with differential privacy
//      The observed risk is the life-table estimate of a RankTable, whose intervals end at the model's times. A
//      censored patient is at risk for the part of the interval that their position gives.
//  Sensitivity:  a row adds one number for each of the T times, and only in its own tertile: where its risk lies in the
//      tertile's range, from -1 to 1, divided by sqrt(T). So its vector is at most as long as its weight.
//  Source:   Cutler, Ederer, J. Chronic Dis. 1958;8:699.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Evaluation.NoisyRanks;

/// <summary>Gives the table of <see cref="RiskCalibration"/> from noisy sums.</summary>
internal sealed class NoisyRiskCalibration
{
    /// <summary>The largest <see cref="Length"/>.</summary>
    public const int MaxLength = Tertiles * BaselineHazard.MaxTimes;

    private const int Tertiles = 3;
    private const double MinSignalToNoise = 3;

    private readonly BaselineHazard _baseline;
    private readonly RankTable _table;

    // For each tertile and then for the upper end: the lowest risk until each time.
    private readonly ImmutableArray<double> _limits;

    public NoisyRiskCalibration(BaselineHazard baseline, RankTable table)
    {
        _baseline = baseline;
        _table = table;
        var ends = Enumerable.Range(1, Tertiles - 1).Select(tertile => table.Scores.Ends[tertile * Bins - 1]);
        _limits = [.. new double[Times], .. ends.SelectMany(baseline.PredictRisks), .. Enumerable.Repeat(1.0, Times)];
    }

    public int Length => Tertiles * Times;

    private int Times => _baseline.Times.Length;

    // Of one tertile.
    private int Bins => _table.Scores.Count / Tertiles;

    public void Add(double score, double weight, Span<double> vector)
    {
        var first = _table.Scores.FindBin(score) / Bins * Times;
        var risks = _baseline.PredictRisks(score);
        for (var k = 0; k < Times; k++)
        {
            var position = (risks[k] - _limits[first + k]) / GetHalfRange(first + k) - 1;
            vector[first + k] += weight * Math.Clamp(position, -1, 1) / Math.Sqrt(Times);
        }
    }

    /// <summary>Adds the rows that stand out from the noise.</summary>
    /// <param name="table">The totals of the <see cref="RankTable"/>.</param>
    /// <param name="risks">The totals of <see cref="Add"/>.</param>
    public JobResult Publish(NoisyTotals table, double[] risks, JobResult result)
    {
        var sums = _table.Read(table.Values);
        int[] all = [.. Enumerable.Range(0, Tertiles)];
        int[][] groups = [all, .. all.Select(tertile => (int[])[tertile])];
        string[] names = [RiskCalibrationRow.Everybody, .. SurvivalEvaluator.TertileNames];
        var lives = Array.ConvertAll(groups, tertiles => Tabulate(sums, table.Noise, tertiles));
        var rows = new List<RiskCalibrationRow>();
        foreach (var (k, time) in _baseline.Times.Index())
        {
            var last = _table.Times!.FindBin(time);
            foreach (var (group, life) in lives.Index().Where(life => lives[0].Reaches(last) && life.Item.Covers(last)))
            {
                var predicted = Math.Clamp(groups[group].Sum(tertile => AddRisks(tertile, k)) / life.Patients, 0, 1);
                var (observed, low, high) = life.EstimateRisk(last).ClampInterval(ValueRange.YesOrNo);
                rows.Add(new RiskCalibrationRow(names[group], time, PublishedCount.Unrounded(Math.Round(life.Patients)),
                    predicted, observed, low, high, predicted > 0 ? observed / predicted : double.NaN));
            }
        }
        return Report(rows, groups.Length, result);

        double AddRisks(int tertile, int time)
        {
            var (cell, patients) = (tertile * Times + time, lives[1 + tertile].Patients);
            return patients * _limits[cell] + (patients + risks[cell] * Math.Sqrt(Times)) * GetHalfRange(cell);
        }
    }

    private JobResult Report(List<RiskCalibrationRow> rows, int groups, JobResult result)
    {
        var missing = _baseline.Times.Where(time => rows.Count(row => row.Time == time) < groups)
            .Select(time => NumberText.Of(time)).ToList();
        if (missing.Count > 0)
            result = result.Warn(NoiseFaults.HiddenByNoise, "The calibration leaves out some or all groups at these "
                + $"times: {string.Join(", ", missing)}. Too few patients were followed for so long, given the noise.");
        if (rows.Count == 0)
            return result;
        return result.Add(RiskCalibrationRow.Table.Write(rows)).Explain(
            "The observed risk is a life-table estimate from noisy counts, overall and in approximate tertiles of "
            + "predicted risk. Its interval accounts for the noise. The mean predicted risk has noise too.");
    }

    private double GetHalfRange(int cell) => Math.Max(1e-12, _limits[cell + Times] - _limits[cell]) / 2;

    private NoisyLifeTable Tabulate(double[] sums, double noise, int[] tertiles)
    {
        var ofGroup = noise * Math.Sqrt(Bins * tertiles.Length);
        return new NoisyLifeTable(
            ListTotals(RankSum.Patients, isEvent: true), ListTotals(RankSum.Patients, isEvent: false),
            ListTotals(RankSum.TimePositions, isEvent: false),
            ofGroup / _table.GetWeight(RankSum.Patients), ofGroup / _table.GetWeight(RankSum.TimePositions));

        double[] ListTotals(RankSum sum, bool isEvent) =>
        [
            .. Enumerable.Range(0, _table.Times!.Count).Select(interval => _table.Total(sums, sum, entry =>
                entry.Interval == interval && entry.IsEvent == isEvent && tertiles.Contains(entry.Bin / Bins))),
        ];
    }

    /// <summary>The totals of one group, for each interval.</summary>
    /// <param name="Positions">Of the censored patients.</param>
    private sealed record NoisyLifeTable(
        double[] Events, double[] Censored, double[] Positions, double CountNoise, double PositionNoise)
    {
        public double Patients => CountFrom(0);

        /// <summary>Whether the patients at risk stand out from the noise in each interval up to this one.</summary>
        public bool Covers(int last) => Enumerable.Range(0, last + 1)
            .All(interval => CountAtRisk(interval) >= MinSignalToNoise * Math.Max(1, GetNoiseFrom(interval)));

        /// <summary>Whether patients were followed to the interval's end. They may all be censored there.</summary>
        public bool Reaches(int last) =>
            CountFrom(last + 1) >= MinSignalToNoise * GetNoiseFrom(last + 1)
            || Positions[last] - Censored[last] / 2 >= MinSignalToNoise * PositionNoise;

        /// <summary>With Greenwood's variance, and that of the noise by the delta method.</summary>
        public NoisyEstimate EstimateRisk(int last)
        {
            double survival = 1, greenwood = 0, countSlopes = 0, positionSlopes = 0;

            // How much the logarithm of survival gains from one more patient who outlives the intervals so far.
            var gain = 0.0;
            for (var interval = 0; interval <= last; interval++)
            {
                var atRisk = CountAtRisk(interval);
                var survivors = Math.Max(1, atRisk - Events[interval]);
                var own = 1 / survivors - 1 / atRisk;
                survival *= survivors / atRisk;
                greenwood += Math.Max(0, own);
                countSlopes += Square(gain - 1 / atRisk) + Square(gain + own / 2);
                positionSlopes += Square(own / 2);
                gain += own;
            }
            countSlopes += 2 * (Events.Length - last - 1) * Square(gain);
            var noiseVariance = countSlopes * Square(CountNoise) + positionSlopes * Square(PositionNoise);
            return new NoisyEstimate(1 - survival, Square(survival) * greenwood, Square(survival) * noiseVariance);
        }

        private static double Square(double value) => value * value;

        private double CountFrom(int interval) => Events[interval..].Sum() + Censored[interval..].Sum();

        private double GetNoiseFrom(int interval) => CountNoise * Math.Sqrt(2 * (Events.Length - interval));

        private double CountAtRisk(int interval) =>
            CountFrom(interval) - (Censored[interval] - Positions[interval]) / 2;
    }
}
