using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Tables.Inputs;

namespace FedActors.Client.JobFiles;

/// <summary>Reads <c>job.target</c>, which can be a name, a list or a section.</summary>
internal sealed class TargetSection(SettingReader records)
{
    /// <summary>A name is one column, and a list has several labels. A section says more.</summary>
    public TargetSettings ReadTarget(HoconReader job, string key)
    {
        if (!job.Has(key))
            return new TargetSettings();
        if (job.HasList(key))
            return ReadLabels(job.Texts(key));
        if (job.HasSection(key))
            return ReadTargetSection(job.Section(key));
        return new TargetSettings { Column = ReadColumn(job, key) };
    }

    private static TargetSettings ReadLabels(IReadOnlyList<string> columns) => columns switch
    {
        [] => new TargetSettings(),
        [var column] => new TargetSettings { Column = column },
        _ => new TargetSettings { Labels = [.. columns] },
    };

    // Text reports a missing key.
    private static string ReadColumn(HoconReader section, string key) => section.Has(key)
        ? section.NonEmptyText(key, "The column name is empty.", "Specify a column that the query returns.")
        : section.Text(key);

    private TargetSettings ReadTargetSection(HoconReader section)
    {
        var isSurvival = section.Has("time") || section.Has("event");
        var target = records.Read<TargetSettings>(section, isSurvival ? TargetSettings.OfSurvival : "");
        string[] required = isSurvival ? ["time", "event"] : ["column"];
        foreach (var key in required.Where(key => !section.IsFaulty(key)))
            ReadColumn(section, key);
        if (!isSurvival)
            return target;
        foreach (var key in section.Keys.Intersect(["column", "classes", "centre", "scale"]))
            section.Report(InputFaults.UnknownKey, $"A survival time has no '{key}'.", key, "Remove it.");
        return target;
    }
}
