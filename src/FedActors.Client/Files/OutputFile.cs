using System.Text;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Files;

/// <summary>Writes the files that a person has asked for, protects their other files, and explains a failure.</summary>
public static class OutputFile
{
    /// <summary>What to do if an output would replace something else.</summary>
    public const string ForceAdvice =
        "Choose a different name. To replace it, add --force, or set force to true in Python, R or C#.";

    /// <summary>Refuses to replace a file, unless the same command wrote it or the user insists.</summary>
    /// <param name="isOwn">Reads the existing file, and says whether it is the command's earlier output.</param>
    /// <exception cref="FaultException">FA-3001: the path holds another file.</exception>
    public static void RequireOwn(string path, bool force, Func<bool> isOwn)
    {
        if (!force && File.Exists(path) && !IsReplaceable(path, isOwn))
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                "The file already exists, and is not this command's unchanged output.", path, ForceAdvice));
    }

    /// <summary>For a file that people edit afterwards. Only the same content shows that nothing would be lost.
    /// </summary>
    /// <inheritdoc cref="RequireOwn" path="/exception"/>
    public static void RequireUnchanged(string path, bool force, string text) =>
        RequireOwn(path, force, () => File.ReadAllText(path) == text);

    /// <summary>Writes a file that people edit afterwards. See <see cref="RequireUnchanged"/>.</summary>
    /// <exception cref="FaultException">FA-3001: the path holds another file, or cannot be written.</exception>
    public static void WriteDraft(string path, bool force, string text)
    {
        RequireUnchanged(path, force, text);
        using var file = Create(path);
        file.Write(text);
    }

    /// <param name="hasPatientData">If so, only its owner can read a new file.</param>
    /// <exception cref="FaultException">FA-3001: the file cannot be written.</exception>
    public static StreamWriter Create(string path, bool hasPatientData = false)
    {
        try
        {
            return hasPatientData ? new StreamWriter(PrivateFile.Overwrite(path)) : new StreamWriter(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"Could not write the file: {e.Message.TrimEnd('.')}.", path,
                "Specify a file in a different folder."));
        }
    }

    /// <summary>Runs code that writes files at this place.</summary>
    /// <exception cref="FaultException">FA-3001: a file cannot be written.</exception>
    public static void Write(string where, Action write)
    {
        try
        {
            write();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"Could not write a file: {e.Message.TrimEnd('.')}.", where,
                "Choose a location that this user can write to, and run the command again."));
        }
    }

    /// <exception cref="FaultException">FA-3001: the file cannot be written.</exception>
    public static void Write(string path, byte[] content) => Write(path, () => File.WriteAllBytes(path, content));

    /// <summary>Writes patient data into a file that only its owner can read.</summary>
    /// <exception cref="FaultException">FA-3001: the file cannot be written.</exception>
    public static void WritePrivate(string path, string text) =>
        Write(path, () => PrivateFile.ReplaceShared(path, Encoding.UTF8.GetBytes(text)));

    private static bool IsReplaceable(string path, Func<bool> isOwn)
    {
        try
        {
            // An empty file has nothing to lose, and neither has a device or a pipe, such as /dev/stdout.
            var file = File.ResolveLinkTarget(path, returnFinalTarget: true) as FileInfo ?? new FileInfo(path);
            return !file.Exists || file.Length == 0 || isOwn();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FaultException)
        {
            return false;
        }
    }
}
