using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Hocon;
using FedActors.Tables.Inputs;

namespace FedActors.Client.JobFiles;

/// <summary>Reads <c>job.inputs</c> and <c>job.target</c>: what a job says about the columns of the patients'
/// table.</summary>
internal sealed class InputSection(SettingReader records)
{
    /// <summary>A list names the inputs. A section also says how to prepare them. A list of sections does so in its
    /// order.</summary>
    public ImmutableArray<InputSettings> ReadInputs(HoconReader job, string key)
    {
        if (job.Entries(key) is [_, ..] entries)
            return [.. entries.Select(entry => ReadInput(entry, ReadColumn(entry, "column")))];
        if (job.Has(key) && !job.HasSection(key))
            return [.. job.Texts(key).Select(column => new InputSettings(column))];
        var inputs = job.Section(key);
        return [.. inputs.Keys.Select(column => ReadInput(inputs.Section(column), column))];
    }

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
        ? section.Filled(key, "The name of the column is empty.", "Name a column of the query.")
        : section.Text(key);

    private InputSettings ReadInput(HoconReader section, string column)
    {
        var input = records.Read<InputSettings>(section) with { Column = column };
        foreach (var key in section.Keys.Intersect(["unit", "minimum", "maximum", "values"]).Where(section.Has))
            section.Report(InputFaults.UnknownKey, $"'{key}' belongs in the dictionary, not in a job.", key,
                "Declare it in the file that job.dictionary names. To select patients, write job.where.");
        return input;
    }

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
            section.Report(InputFaults.UnknownKey, $"A time of survival has no '{key}'.", key, "Remove it.");
        return target;
    }
}
