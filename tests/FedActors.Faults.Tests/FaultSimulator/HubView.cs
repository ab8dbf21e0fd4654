using System.Buffers;
using System.Text;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>Everything that the hub has seen in its traffic, its database and its log, and the secrets that must not be
/// among it.</summary>
internal sealed class HubView
{
    private const int PatternBytes = 16;

    private readonly ArrayBufferWriter<byte> _seen = new();
    private readonly Dictionary<ByteString, string> _secrets = [];

    public int CountSecrets() => _secrets.Count;

    // The beginning of a large payload is enough to recognise it.
    public void Note(ReadOnlySpan<byte> bytes) => _seen.Write(bytes[..Math.Min(bytes.Length, 1 << 14)]);

    public void NoteKeys(ReadOnlySpan<byte> keys)
    {
        for (; !keys.IsEmpty; keys = keys[JobKeys.EntrySize..])
            _secrets[new ByteString(keys[..SecretKey.Size])] = "a job key";
    }

    /// <summary>Neither these bytes nor their hash may reach the hub.</summary>
    public void NoteSecret(string what, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < PatternBytes)
            return;
        NoteHash(what, Digest.Of(bytes));

        // A few small numbers could appear by chance.
        if (bytes[..PatternBytes].ToArray().Distinct().Count() >= PatternBytes / 2)
            _secrets[new ByteString(bytes[..PatternBytes])] = what;
    }

    public void NoteHash(string what, Digest hash)
    {
        _secrets[new ByteString(hash.ToBytes())] = $"the hash of {what}";
        _secrets[new ByteString(Encoding.ASCII.GetBytes($"{hash}"[..PatternBytes]))] = $"the hash of {what}";
    }

    public void CheckBlindness()
    {
        foreach (var (secret, what) in _secrets)
            Invariants.Require(_seen.WrittenSpan.IndexOf(secret.Span) < 0, $"The hub has seen {what}.");
    }
}
