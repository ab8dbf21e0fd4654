using FedActors.Core.Results;

namespace FedActors.Statistics.Describe;

/// <summary>What a reader of a description must know. Each caveat is a warning, so it travels with the result.
/// </summary>
internal static class Caveats
{
    private const string SeveralRecords =
        "Some patients have several records. In a numeric column, each patient counts once, with the mean of their "
        + "records. In other columns, a patient counts once for each value that they have, so percentages can add up "
        + "to more than 100%.";

    public static JobResult AddTo(JobResult result, PatientStatistics statistics)
    {
        if (statistics.Records != statistics.Patients)
            result = result.Warn(DescribeFaults.DescriptionCaveat, SeveralRecords);
        if (statistics.GroupsOverlap)
            result = result.Warn(DescribeFaults.DescriptionCaveat,
                $"'{statistics.Target}' changes between the records of a "
                + "patient, so a patient can be in several groups. A group with more records per patient gets "
                + "higher percentages. To compare the groups, use one record per patient.", statistics.Target);
        if (statistics.LeftOut != 0)
            result = result.Warn(DescribeFaults.DescriptionCaveat,
                "Some patients are not counted, because they have no usable value in "
                + $"'{string.Join("' or '", statistics.Needed)}'.", statistics.Needed);
        return result;
    }
}
