using FedActors.Tables.Patients;

namespace FedActors.Tables.Groups;

/// <summary>A column of images or masks that the node decodes, so that the checks can cover it.</summary>
public sealed record WatchedImages(string Name, bool IsMask)
{
    /// <summary>The <see cref="ImageSummary.Mean"/> of each record; NaN if its file was not decoded.</summary>
    internal double[] ReadMeans(PatientRecords records)
    {
        var summaries = records.Table.FindImages(Name);
        return records.Map(row => summaries?.Rows.GetValueOrDefault(row)?.Mean ?? double.NaN);
    }

    /// <summary>The patients with an image that is not black, or a mask that is not empty.</summary>
    internal double CountPatientsWithContent(PatientRecords records) =>
        records.Keep(Array.ConvertAll(ReadMeans(records), mean => mean > 0)).Count;
}
