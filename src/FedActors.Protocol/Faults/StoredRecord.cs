using System.Text.Json;

namespace FedActors.Protocol.Faults;

/// <summary>The rule for a node's records: one that exists but cannot be read never counts as absent.</summary>
public static class StoredRecord
{
    /// <summary>Reads a record. Null only if its file does not exist.</summary>
    /// <param name="read">Reads the file. Returns null, or throws, if its content is not such a record.</param>
    /// <param name="ifMoved">What happens if the file is moved away, as a sentence.</param>
    /// <exception cref="FaultException">FA-3020: the record cannot be read.</exception>
    public static T? Read<T>(string file, Func<string, T?> read, string ifMoved) where T : class
    {
        try
        {
            return read(file) ?? throw CreateUnreadableException(file, ifMoved);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or FormatException)
        {
            throw CreateUnreadableException(file, ifMoved);
        }
    }

    /// <inheritdoc cref="Read" path="/param[@name='ifMoved']"/>
    public static FaultException CreateUnreadableException(string file, string ifMoved) => new(new Fault(
        FileFaults.RecordUnreadable,
        "A stored record is damaged, comes from a later version, or is not readable by this user.", file,
        $"Check the file's owner and the node's version. If it is damaged, move it out of its folder. {ifMoved}"));
}
