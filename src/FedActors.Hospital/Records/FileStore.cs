using System.Security.Cryptography;
using System.Text.Json;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Records;

/// <summary>
/// Stores the files attached to jobs as <c>files/STUDY/SHA256</c>. A file receives this name only once its hash is
/// verified, and file names chosen by researchers never reach the disk. Each study downloads its own copy, so a job
/// cannot use another study's file by quoting its hash.
/// </summary>
/// <param name="data">The node's data folder.</param>
public sealed class FileStore(string data)
{
    private readonly string _folder = Path.Combine(data, "files");

    private string ObstaclesPath => Path.Combine(_folder, "obstacles.json");

    /// <summary>Where a file lies once it has arrived.</summary>
    public string Locate(string study, AttachedFile file) => Path.Combine(_folder, study, $"{file.Sha256}");

    /// <summary>Whether the whole file has arrived.</summary>
    public bool Has(string study, AttachedFile file) =>
        new FileInfo(Locate(study, file)) is { Exists: true } found && found.Length == file.Bytes;

    /// <summary>Null if the file is missing or damaged. A damaged one is deleted, so that it is fetched again.
    /// </summary>
    public byte[]? Read(string study, AttachedFile file)
    {
        if (!Has(study, file))
            return null;
        var bytes = File.ReadAllBytes(Locate(study, file));
        if (Digest.Of(bytes) == file.Sha256)
            return bytes;
        File.Delete(Locate(study, file));
        return null;
    }

    /// <summary>Fetches the parts that are not on the disk yet, also after a crash.</summary>
    /// <param name="fetchPart">Gives a part by its number, or null if the hub lacks the file.</param>
    /// <returns>False if the hub lacks the file.</returns>
    /// <exception cref="IOException">The disk has failed, or the bytes are not the named ones.</exception>
    public async Task<bool> ReceiveAsync(string study, AttachedFile file, Func<int, Task<byte[]?>> fetchPart)
    {
        var draft = $"{Locate(study, file)}.part";
        PrivateFile.EnsureFolder(_folder);
        PrivateFile.EnsureFolder(Path.Combine(_folder, study));
        await using (var stream = new FileStream(draft, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.Delete))
        {
            stream.Position = stream.Length - stream.Length % AttachedFile.PartBytes;
            while (stream.Position < file.Bytes)
            {
                if (await fetchPart((int)(stream.Position / AttachedFile.PartBytes)) is not { } part)
                    return false;
                await stream.WriteAsync(part);
            }
            stream.Flush(flushToDisk: true);
            stream.Position = 0;
            if (stream.Length != file.Bytes || new Digest(await SHA256.HashDataAsync(stream)) != file.Sha256)
            {
                stream.SetLength(0);
                throw new IOException("The data do not match the size and SHA-256 that the job specifies.");
            }
        }
        File.Move(draft, Locate(study, file), overwrite: true);
        return true;
    }

    /// <summary>Deletes all files but those of these jobs.</summary>
    public void KeepOnly(IEnumerable<JobTerms> jobs)
    {
        var kept = jobs.SelectMany(job => job.Files.Select(file => Locate(job.Study, file))).ToHashSet();
        foreach (var path in ListFolders().SelectMany(Directory.GetFiles))
        {
            if (!kept.Contains(Path.ChangeExtension(path, null)))
                File.Delete(path);
        }
    }

    /// <summary>Why the node cannot run a job, by <see cref="CompiledJob.Hash"/>. The officer's commands run in other
    /// processes, and read this.</summary>
    public Dictionary<string, string> ReadObstacles()
    {
        try
        {
            return JsonSerializer.Deserialize<Dictionary<string, string>>(File.ReadAllText(ObstaclesPath)) ?? [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            return [];
        }
    }

    /// <summary>Replaces what <see cref="ReadObstacles"/> gives.</summary>
    public void WriteObstacles(Dictionary<string, string> obstacles)
    {
        if (ReadObstacles().ToHashSet().SetEquals(obstacles))
            return;
        PrivateFile.EnsureFolder(_folder);
        PrivateFile.WriteAllText(ObstaclesPath, JsonSerializer.Serialize(obstacles));
    }

    private string[] ListFolders() => Directory.Exists(_folder) ? Directory.GetDirectories(_folder) : [];
}
