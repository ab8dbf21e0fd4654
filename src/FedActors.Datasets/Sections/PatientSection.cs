using System.Collections.Immutable;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Sections;

/// <summary>
/// Reads the query that presents the patients: <c>job.data</c> of a simulation, or a hospital's dataset.
/// </summary>
public static class PatientSection
{
    private const int MinMegabytes = 64, MaxMegabytes = 1 << 20, DefaultMegabytes = 4096;

    /// <param name="data">The section. Receives the faults.</param>
    /// <param name="folder">The folder to look for the query's files in before the folder of this file; or
    /// null.</param>
    public static PatientSource Read(ISectionReader data, string? folder = null)
    {
        var sectionFolder = data.Folder;
        var (query, where) = ReadQuery(data, sectionFolder);
        var database = data.Text("source", PatientSource.Files);
        var connection = data.Text("connection-file", "");
        if (database != PatientSource.Files && connection.Length == 0)
            data.Report(InputFaults.MissingKey, $"The database '{database}' needs a connection.", "connection-file",
                "Specify a file that contains the connection string, for example: "
                    + "Host=db;Database=omop;Username=reader.");
        var nouns = data.Section("words");
        var description = new DataDescription(
            data.Text("title", ""), nouns.Text("positive", ""), nouns.Text("plural", ""), nouns.Text("case", ""),
            data.Text("attribution", ""), data.Text("files-from", ""));
        nouns.ReportUnknownKeys();
        var source = new PatientSource(query, where)
        {
            Database = database,
            Connection = connection.Length == 0
                ? ""
                : ReadFile(data, "connection-file", Path.Combine(sectionFolder, connection)),
            Folders = folder is null ? [sectionFolder] : [folder, sectionFolder],
            Sha256 = ReadChecksums(data.Section("sha256")),
            HasOneRowPerPatient = data.Switch(PatientSource.OneRowPerPatientKey, otherwise: false),
            TimeZone = ReadTimeZone(data),
            Story = description,
            MemoryMegabytes = (int)data.Integer("memory", MinMegabytes, MaxMegabytes, DefaultMegabytes),
            TimeLimit = data.Duration("time-limit", TimeSpan.FromSeconds(1), TimeSpan.FromDays(1),
                TimeSpan.FromMinutes(10)),
        };
        data.ReportUnknownKeys();
        return source;
    }

    private static (string Query, string Where) ReadQuery(ISectionReader data, string folder)
    {
        if (data.Has("query") == data.Has("query-file"))
        {
            data.Report(data.Has("query") ? InputFaults.NotAllowedTogether : InputFaults.MissingKey,
                data.Has("query")
                    ? "Both query and query-file are set."
                    : "There is no query to select the patients.",
                "query", "Write query = \"SELECT * FROM 'patients.csv'\", or specify a file with query-file.");
            return ("", "");
        }
        if (data.Has("query"))
            return (data.Text("query"), $"{data.File}: {data.GetPath("query")}");
        var file = data.Text("query-file");
        return (ReadFile(data, "query-file", Path.Combine(folder, file)), file);
    }

    // Databases disagree about the sign of an offset such as UTC+2, and an offset knows no summer time.
    private static string? ReadTimeZone(ISectionReader data)
    {
        var zone = data.Has(PatientSource.TimeZoneKey) ? data.Text(PatientSource.TimeZoneKey) : null;
        if (zone is not null && !zone.Contains('/', StringComparison.Ordinal) && zone != "UTC")
            data.Report(InputFaults.UnknownName, $"'{zone}' is not the name of a time zone.", PatientSource.TimeZoneKey,
                "Write an IANA name, such as \"Europe/Berlin\" or \"America/Chicago\", or UTC.");
        return zone;
    }

    private static string ReadFile(ISectionReader data, string key, string path)
    {
        try
        {
            return TypedText.Decode(File.OpenRead(path), path);
        }
        catch (FaultException e)
        {
            data.Report(e.Faults[0].Number, $"{path} is not in UTF-8.", key, e.Faults[0].Fix);
            return "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            data.Report(InputFaults.DataFileMissing, $"The file cannot be read: {path}.",
                key, "Check the file name. Relative paths are resolved against this file's folder.");
            return "";
        }
    }

    private static ImmutableSortedDictionary<string, Digest> ReadChecksums(ISectionReader section)
    {
        var checksums = ImmutableSortedDictionary.CreateBuilder<string, Digest>(StringComparer.Ordinal);
        foreach (var file in section.Keys)
        {
            var text = section.Text(file);
            if (Digest.TryParse(text, out var checksum))
                checksums[file] = checksum;
            else
                section.Report(InputFaults.WrongType, "The value is not a SHA-256.", file, "Write 64 hex digits.");
        }
        section.ReportUnknownKeys();
        return checksums.ToImmutable();
    }
}
