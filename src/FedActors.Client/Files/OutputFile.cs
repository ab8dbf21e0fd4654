using FedActors.Protocol.Faults;

namespace FedActors.Client.Files;

/// <summary>Writes the files that a person has asked for, and explains a failure.</summary>
public static class OutputFile
{
    /// <exception cref="FaultException">FA-3001: the file exists.</exception>
    public static void RequireNew(string path)
    {
        if (File.Exists(path))
            throw new FaultException(new Fault(FileFaults.OutputUnwritable, "The file already exists.", path,
                "Choose a different name, or delete the file."));
    }

    /// <exception cref="FaultException">FA-3001: the file cannot be written.</exception>
    public static StreamWriter Create(string path)
    {
        try
        {
            return new StreamWriter(path);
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
}
