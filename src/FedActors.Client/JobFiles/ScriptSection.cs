using System.Text.Json.Nodes;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Client.JobFiles;

/// <summary>Reads the files that <c>run</c> and <c>files</c> name in <c>job.model</c>. It reads nothing outside their
/// folder, so a job file from a stranger cannot send other files of this machine.</summary>
/// <param name="section">Receives the faults.</param>
public sealed class ScriptSection(HoconReader section)
{
    internal const string RunKey = "run";

    private const string FilesKey = "files", FolderKey = "folder";

    private readonly List<AttachedFile> _files = [];

    /// <summary>The folder of the script's files and of its initial weights.</summary>
    public string Folder { get; } = Path.GetFullPath(Path.Combine(section.Folder, section.Text(FolderKey, ".")));

    /// <summary>The file that starts, as a path in <see cref="Folder"/>, and all files with their contents.</summary>
    public (string Run, List<AttachedFile> Files) Read()
    {
        var run = section.Text(RunKey);
        if (!section.IsFaulty(RunKey))
            Add(run, RunKey);
        foreach (var name in section.Texts(FilesKey))
            Add(name, FilesKey);
        return (string.Join('/', Split(run)), _files);
    }

    /// <summary>Gives a section with a script the full path of its folder, so that its job can move.</summary>
    /// <param name="job">The path of the job file.</param>
    public static void FixFolder(JsonNode? model, string job)
    {
        if (model is JsonObject keys && keys.ContainsKey(RunKey))
            keys[FolderKey] = Path.Combine(Path.GetDirectoryName(Path.GetFullPath(job))!, $"{keys[FolderKey]}");
    }

    private static string[] Split(string name) => [.. name.Split('/').Where(part => part is not ("" or "."))];

    private void Add(string name, string key)
    {
        try
        {
            var parts = Split(name);
            if (Path.IsPathRooted(name) || parts.Contains(".."))
                throw new FormatException($"'{name}' is not a relative path within the script's folder.");
            for (var length = 1; length < parts.Length; length++)
                RequireNoLink(string.Join('/', parts[..length]));
            AddBelow(string.Join('/', parts));
        }
        catch (FormatException e)
        {
            section.Report(InputFaults.ValueOutOfRange, UntrustedText.Sanitize(e.Message), key,
                "Copy the files below the job file's folder, or specify another folder in model.folder. Use only ASCII "
                + "letters, digits, '.', '-' and '_' in their names. If the files are too many or too large, list only "
                + "those that the script needs.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            section.Report(
                InputFaults.DataFileMissing, $"'{UntrustedText.Sanitize(name)}' cannot be read in {Folder}.", key,
                "Check the name. It is relative to the job file's folder, or to model.folder.");
        }
    }

    private void AddBelow(string path)
    {
        // The folder of a job often has patients in it too.
        if (path.Length == 0)
            throw new FormatException("The script's whole folder cannot be sent. List its files and subfolders.");
        RequireNoLink(path);
        var full = Path.Combine(Folder, path);
        if (!Directory.Exists(full))
        {
            AddFile(path, new FileInfo(full));
            return;
        }
        var names = Directory.GetFileSystemEntries(full).Select(entry => Path.GetFileName(entry));
        foreach (var name in names.Where(name => name != "__pycache__" && !name.StartsWith('.')))
            AddBelow($"{path}/{name}");
    }

    private void AddFile(string path, FileInfo source)
    {
        var name = ScriptFiles.NameInJob(path);
        if (_files.Exists(file => file.Name == name))
            return;
        if (AttachedFile.FindMistake([.. _files, new AttachedFile(name, default, source.Length)]) is { } mistake)
            throw new FormatException(mistake);
        if (AnalysisSettingsReader.ReportPatientData(section, FilesKey, source.FullName))
            return;
        var content = File.ReadAllBytes(source.FullName);
        var file = AttachedFile.Of(name, content);
        if (ScriptFiles.IsSource(name) && ScriptFiles.ReadLines(file, content) is null)
            section.Report(InputFaults.WrongType, $"A data officer would not be able to read '{path}'.",
                FilesKey, ScriptFiles.SourceRule);
        _files.Add(file);
    }

    private void RequireNoLink(string path)
    {
        if (new FileInfo(Path.Combine(Folder, path)).LinkTarget is not null)
            throw new FormatException($"'{path}' is a link, which could lead out of the script's folder.");
    }
}
