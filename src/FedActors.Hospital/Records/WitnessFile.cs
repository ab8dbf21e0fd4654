using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Records;

/// <summary>
/// Stores the other hospitals' record heads in a hospital's data folder. They are kept out of the journal because a
/// failed journal write stops the agent, and an update from a partner must not be able to stop this hospital.
/// </summary>
/// <param name="warn">Gets a sentence when the file can no longer be written.</param>
public sealed class WitnessFile(string data, Action<string> warn)
{
    private readonly string _path = Path.Combine(data, "witnessed-heads.json");
    private bool _hasFailed;

    /// <summary>Empty if the file is missing.</summary>
    /// <exception cref="FaultException">FA-3020: the file cannot be read.</exception>
    public ImmutableArray<RecordHead> Read()
    {
        var heads = StoredRecord.Read(
            _path, file => JsonSerializer.Deserialize<RecordHead?[]>(File.ReadAllBytes(file), StudyJson.Options),
            "Until the hub shows the other hospitals' heads again, this node cannot notice their rollbacks.");
        return [.. (heads ?? []).OfType<RecordHead>()];
    }

    /// <summary>False if the file cannot be written.</summary>
    public bool TryWrite(ImmutableArray<RecordHead> heads)
    {
        try
        {
            var bytes = JsonSerializer.SerializeToUtf8Bytes(heads, StudyJson.Options);
            PrivateFile.WriteAllBytes(_path, bytes, isFlushed: true);
            _hasFailed = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!_hasFailed)
                warn($"The file {_path} cannot be written, so a restart loses the other hospitals' newest heads.");
            _hasFailed = true;
        }
        return !_hasFailed;
    }
}
