using System.Collections.Immutable;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;

namespace FedActors.Client.JobFiles;

/// <summary>Reads <c>job.model.settings</c>.</summary>
internal static class ScriptSettingsSection
{
    private static readonly string NameRule =
        $"begins with a letter, and has at most {ScriptSetting.MaxLength} letters, digits, '-', '_' or '.'.";

    /// <param name="reader">The section. Receives the faults.</param>
    /// <returns>The texts of the settings, sorted by key.</returns>
    public static ImmutableArray<string> Read(HoconReader reader)
    {
        if (reader.Keys.Count > ScriptSetting.MaxSettings)
        {
            reader.Report(InputFaults.ValueOutOfRange, $"There are {reader.Keys.Count} settings.", "",
                $"Use at most {ScriptSetting.MaxSettings}.");
            return [];
        }
        return [.. reader.Keys.Select(key => $"{ReadSetting(reader, key)}")];
    }

    private static ScriptSetting ReadSetting(HoconReader reader, string key)
    {
        var setting = new ScriptSetting(key, reader.Text(key, ""));
        if (!setting.HasValidKey)
            reader.Report(InputFaults.ValueOutOfRange, "The key is not a short name.", key, $"A key {NameRule}");
        else if (!setting.HasValidValue && !reader.IsFaulty(key))
            reader.Report(InputFaults.WrongType, "The value is not a number, a boolean or a short name.", key,
                $"Write, for example, 0.005, 16, true or adam. A name {NameRule}");
        return setting;
    }
}
