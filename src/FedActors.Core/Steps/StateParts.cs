using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Protocol.Cryptography;

namespace FedActors.Core.Steps;

/// <summary>
/// The findings of a job's analyses, with at most one record of each type. Later analyses read the records of earlier
/// ones. Immutable.
/// </summary>
/// <remarks>The bytes hold one line for each record: its <see cref="StatePartAttribute"/> key, a space, and JSON.
/// JSON keeps every bit of a double. A record must not contain a collection without a fixed order.</remarks>
public sealed class StateParts
{
    // No record has this key.
    private const string KeptModelName = "kept-model";

    private static readonly JsonSerializerOptions Options = new()
    {
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        IgnoreReadOnlyProperties = true,
    };

    private readonly ImmutableSortedDictionary<string, Entry> _entries;
    private readonly Lazy<(ImmutableArray<byte> Bytes, Digest Hash)> _encoded;

    private StateParts(ImmutableSortedDictionary<string, Entry> entries)
    {
        _entries = entries;
        _encoded = new(Encode);
    }

    /// <summary>Nothing was found yet. Its hash is the default digest, and nobody stores or sends its bytes.</summary>
    public static StateParts None { get; } =
        new(ImmutableSortedDictionary.Create<string, Entry>(StringComparer.Ordinal));

    /// <summary>SHA-256 of <see cref="Bytes"/>.</summary>
    public Digest Hash => _entries.IsEmpty ? default : _encoded.Value.Hash;

    public ImmutableArray<byte> Bytes => _encoded.Value.Bytes;

    /// <summary>SHA-256 of <see cref="AnalysisState.Kept"/>; default if the job keeps no earlier model.</summary>
    public Digest KeptModel =>
        _entries.TryGetValue(KeptModelName, out var entry)
        && Digest.TryParse(Encoding.UTF8.GetString(entry.Json).Trim('"'), out var hash)
            ? hash
            : default;

    /// <summary>Reads <see cref="Bytes"/>. Other bytes give findings with another hash than their own.</summary>
    public static StateParts Parse(ReadOnlySpan<byte> bytes)
    {
        var entries = None._entries.ToBuilder();
        foreach (var range in bytes.Split((byte)'\n'))
        {
            var line = bytes[range];
            if (line.IndexOf((byte)' ') is >= 0 and var space)
                entries[Encoding.UTF8.GetString(line[..space])] = new Entry(line[(space + 1)..].ToArray());
        }
        return new StateParts(entries.ToImmutable());
    }

    /// <summary>The record of this type; null if there is none. Repeated calls return the same object.</summary>
    /// <exception cref="JsonException">The bytes are not such a record.</exception>
    public T? Find<T>() where T : class => _entries.GetValueOrDefault(Declared<T>.Key)?.Read<T>();

    /// <summary>The findings with this record. It replaces an earlier one of its type.</summary>
    public StateParts With<T>(T finding) where T : class =>
        new(_entries.SetItem(Declared<T>.Key, new Entry(JsonSerializer.SerializeToUtf8Bytes(finding, Options))));

    /// <summary>The findings without the record of this type.</summary>
    public StateParts Without<T>() where T : class => new(_entries.Remove(Declared<T>.Key));

    /// <summary>The findings with another <see cref="KeptModel"/>.</summary>
    internal StateParts WithKeptModel(Digest hash) => hash == default
        ? new(_entries.Remove(KeptModelName))
        : new(_entries.SetItem(KeptModelName, new Entry(Encoding.UTF8.GetBytes($"\"{hash}\""))));

    private (ImmutableArray<byte>, Digest) Encode()
    {
        var parts = _entries
            .SelectMany(entry => (byte[][])[Encoding.UTF8.GetBytes($"{entry.Key} "), entry.Value.Json, [(byte)'\n']])
            .ToList();
        var bytes = new byte[parts.Sum(part => part.Length)];
        using var writer = new MemoryStream(bytes);
        parts.ForEach(part => writer.Write(part));
        return (ImmutableCollectionsMarshal.AsImmutableArray(bytes), Digest.Of(bytes));
    }

    private static class Declared<T>
    {
        private static readonly string? DeclaredKey = typeof(T).GetCustomAttribute<StatePartAttribute>()?.Key;

        public static string Key => DeclaredKey
            ?? throw new InvalidOperationException($"Declare a key for {typeof(T).Name} with [StatePart].");
    }

    // Every reader gets the record from its text. So a node that has restarted sees exactly what the others see.
    private sealed class Entry(byte[] json)
    {
        private object? _record;

        public byte[] Json => json;

        public T? Read<T>() where T : class => (T?)(_record ??= JsonSerializer.Deserialize<T>(json, Options));
    }
}
