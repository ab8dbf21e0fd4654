using FedActors.Core.Results;

namespace FedActors.Core.Steps;

/// <summary>
/// Computes the length to which a job's outcome is padded. The true length varies with warnings, hidden rows and the
/// digits of numbers, so the padded length depends only on the job and its rounds, which the hub already knows.
/// </summary>
public static class OutcomePadding
{
    private const int Min = 8 << 10;
    private const int PerSettingCharacter = 4;
    private const int PerCell = 128;
    private const int PerNumber = 48;
    private const int MaxForNumbers = 2 << 20;
    private const int PerRound = 2 << 10;
    private const int PerIncluded = 8;
    private const int PerDropped = 192;

    /// <summary>The room in bytes. It is generous, but no proof covers it. A longer outcome doubles it until it fits.
    /// </summary>
    /// <param name="length">Of <see cref="JobOutcome.ToBytes"/>.</param>
    public static int Measure(JobHistory history, int length)
    {
        var run = history.Run;
        var paddedLength = Min + (long)PerSettingCharacter * run.Compiled.Length + PerCell * run.Limits.MaxCells;
        var hospitals = history.Rounds.Select(CountHospitals).DefaultIfEmpty().Max();
        var numbers = Math.Max(run.MaxVectorLengths.Numbers, run.MaxVectorLengths.AboutFit)
            + hospitals * run.MaxVectorLengths.PerHospital;
        paddedLength += Math.Min(PerNumber * numbers, MaxForNumbers);
        paddedLength += history.Rounds.Sum(MeasureRound);
        while (paddedLength < length)
            paddedLength *= 2;
        return checked((int)paddedLength);
    }

    private static long MeasureRound(RoundRecord round) =>
        PerRound + round.Included.Sum(hospital => PerIncluded + $"{hospital}".Length)
            + PerDropped * round.Dropped.Length;

    private static int CountHospitals(RoundRecord round) => round.Included.Length + round.Dropped.Length;
}
