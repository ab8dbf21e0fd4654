using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Files;

/// <summary>The hospitals' profiles in a file beside a dictionary, where commands that run offline find them.</summary>
public static class ProfileFile
{
    public static string Locate(string dictionary) => Path.ChangeExtension(dictionary, ".profile.json");

    /// <summary>The profiles beside a dictionary; empty if there are none.</summary>
    /// <param name="dictionary">Its path; null if it has no file.</param>
    /// <exception cref="FaultException">The file cannot be read.</exception>
    public static ImmutableArray<DatasetProfile> ReadBeside(string? dictionary)
    {
        if (dictionary is null || !File.Exists(Locate(dictionary)))
            return [];
        return TryRead(Locate(dictionary)) ?? throw new FaultException(new Fault(InputFaults.WrongType,
            "The file does not contain the profiles of a dataset.", Locate(dictionary),
            "Delete it, and fetch it again with 'fedactors datasets show NAME --write FILE'."));
    }

    /// <summary>Reads the text of such a file; null if it is none.</summary>
    public static ImmutableArray<DatasetProfile>? Parse(string json)
    {
        try
        {
            var profiles = JsonSerializer.Deserialize<List<DatasetProfile?>>(json, StudyJson.Options);
            return profiles?.TrueForAll(profile => profile?.IsWellFormed() == true) == true
                ? [.. profiles.OfType<DatasetProfile>()]
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <exception cref="FaultException">FA-3001: another file has the name, or it cannot be written.</exception>
    public static void WriteBeside(string dictionary, ImmutableArray<DatasetProfile> profiles, bool force)
    {
        var path = Locate(dictionary);
        OutputFile.RequireOwn(path, force, () => TryRead(path) is not null);
        OutputFile.Write(path, JsonSerializer.SerializeToUtf8Bytes(profiles, StudyJson.Options));
    }

    private static ImmutableArray<DatasetProfile>? TryRead(string path)
    {
        try
        {
            return Parse(File.ReadAllText(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
