//  Whether the groups differ between hospitals, from noisy counts
//      Pearson's chi-square, in which each residual's variance includes the noise. Hospitals with the same mix of
//      groups cannot confound them, however much their outcomes differ.
//  Sensitivity: a row adds its weight, times a factor of at most 1, to the count of its hospital and group.

using FedActors.Core.Steps;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Survival;

/// <summary>How the groups are spread over the hospitals. Every platform gives the same answers.</summary>
/// <param name="Distance">The largest share of a group that would have to move to make all hospitals alike.</param>
internal sealed record NoisyHospitalMix(double ChiSquare, double DegreesOfFreedom, double Distance)
{
    public const int Parts = 60;

    // A group takes part if its count is this many times its noise.
    private const double MinSignalToNoise = 3;

    public bool MayDiffer => Chance.IsUnlikely(ChiSquare, DegreesOfFreedom);

    public bool ClearlyDiffers => Chance.IsRuledOut(ChiSquare, DegreesOfFreedom);

    /// <summary>The sum that counts each hospital's groups. The job skips it if the hospitals have no places.</summary>
    /// <param name="weigh">Gives the weights at a hospital; null if each row counts as 1.</param>
    public static NoisyCurveSum CreateSum(
        NoisyCohort cohort, string name, int groups, Func<AnalysisState, int, CappedWeights?> weigh) =>
        new(cohort, name, "counts of patients by hospital and group", HospitalSlots.MaxCount * groups)
        {
            CountParts = state => CountHospitals(state) > 1 ? Parts : 0,
            CountCells = state => CountHospitals(state) * groups,
            CreateQuery = (state, hospital) => new Query(hospital * groups, weigh(state, hospital)),
        };

    public static int CountHospitals(AnalysisState state) => NoisyCurveSum.ReadFirstCount(state).Hospitals.Count;

    /// <param name="totals">Null if the job has not counted, which shows no difference.</param>
    public static NoisyHospitalMix Read(NoisyTotals? totals, int groups)
    {
        if (totals is null)
            return new NoisyHospitalMix(ChiSquare: 0, DegreesOfFreedom: 0, Distance: 0);
        double[][] hospitals = [.. totals.Values.Chunk(groups)];
        double[][] clear =
        [
            .. Enumerable.Range(0, groups).Select(group => Array.ConvertAll(hospitals, counts => counts[group]))
                .Where(counts => counts.Sum() > MinSignalToNoise * totals.Noise * Math.Sqrt(hospitals.Length)),
        ];
        return clear.Length < 2 ? Read(totals: null, groups) : Compare(clear, totals.Noise);
    }

    private static NoisyHospitalMix Compare(double[][] groups, double noise)
    {
        var hospitals = groups[0].Length;
        var all = groups.Sum(counts => counts.Sum());
        double squares = 0, distance = 0;
        foreach (var counts in groups)
        {
            var ofGroup = counts.Sum() / all;
            var moved = 0.0;
            foreach (var (hospital, count) in counts.Index())
            {
                var ofHospital = groups.Sum(other => other[hospital]) / all;
                var residual = count - all * ofGroup * ofHospital;
                var sampling = all * ofGroup * (1 - ofGroup) * Math.Max(0, ofHospital * (1 - ofHospital));
                var slopes = SumSquaredSlopes(ofGroup, groups.Length) * SumSquaredSlopes(ofHospital, hospitals);
                squares += residual * residual / (sampling + noise * noise * slopes);
                moved += Math.Max(0, residual);
            }
            distance = Math.Max(distance, moved / counts.Sum());
        }
        var degrees = (groups.Length - 1) * (hospitals - 1);
        return new NoisyHospitalMix(degrees * squares / (groups.Length * hospitals), degrees, distance);
    }

    // Of one count less its share of all counts.
    private static double SumSquaredSlopes(double share, int counts) =>
        (1 - share) * (1 - share) + (counts - 1) * share * share;

    private sealed record Query(int First, CappedWeights? Weights) : IPatientQuery
    {
        public int ScratchLength => Weights?.ScratchLength ?? 0;

        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
                vector[First + NoisyCells.ReadGroup(row)] += row.Weight * (Weights?.Weigh(row, patient.Scratch) ?? 1);
        }
    }
}
