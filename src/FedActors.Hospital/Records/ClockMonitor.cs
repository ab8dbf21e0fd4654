using System.Text.Json;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Records;

/// <summary>
/// Maintains the <see cref="ClockRecord"/> in a hospital's data folder, which only the running node writes. A crash
/// loses the uptime since the last <see cref="Save"/>, which merely delays deletions. Thread-safe.
/// </summary>
/// <param name="data">The node's data folder.</param>
public sealed class ClockMonitor(string data, TimeProvider clock)
{
    private const string FileName = "clock.json";

    /// <summary>Two clocks agree if they differ by less.</summary>
    public static readonly TimeSpan Slack = Certificates.ClockSkewTolerance;

    private readonly Lock _gate = new();
    private ClockRecord _record = Read(data);
    private long _savedAt = clock.GetTimestamp();

    /// <summary>The hub has confirmed a new date, or has contradicted the clock. Time to <see cref="Save"/>.</summary>
    public event Action? Changed;

    /// <summary>The record as it was saved last. A missing file confirms nothing.</summary>
    /// <param name="data">The node's data folder.</param>
    /// <exception cref="FaultException">FA-3020: the file cannot be read.</exception>
    public static ClockRecord Read(string data)
    {
        var saved = StoredRecord.Read(
            Path.Combine(data, FileName), file => JsonSerializer.Deserialize<ClockRecord>(File.ReadAllBytes(file)),
            "The node then deletes no snapshot until the hub has confirmed its clock again.");
        return saved ?? new ClockRecord();
    }

    /// <summary>Compares the node's clock with the hub's time. Writes nothing.</summary>
    public void Compare(DateTimeOffset hub)
    {
        lock (_gate)
        {
            var before = _record;
            _record = before.Compare(clock.GetUtcNow(), hub, Slack);
            if (_record.IsWrong == before.IsWrong && _record.Agreed.UtcDateTime.Date == before.Agreed.UtcDateTime.Date)
                return;
        }
        Changed?.Invoke();
    }

    /// <summary>Adds the running time since the last call, and writes the record.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public void Save()
    {
        lock (_gate)
        {
            var timestamp = clock.GetTimestamp();
            _record = _record.Run(clock.GetUtcNow(), clock.GetElapsedTime(_savedAt, timestamp));
            _savedAt = timestamp;
            var bytes = JsonSerializer.SerializeToUtf8Bytes(_record);
            PrivateFile.WriteAllBytes(Path.Combine(data, FileName), bytes, isFlushed: true);
        }
    }
}
