using System.Security.Cryptography;

namespace FedActors.Protocol.Cryptography;

//  Secret buffer
//      Secret bytes that must be erased after use. They are pinned, so that the garbage collector makes no copies, and
//      zeroed on disposal.
//  Holds:    seeds, private scalars, derived keys and shares. Never write them to a message, journal, log or exception.
//  Limit:    the platform's key objects and arrays are wiped only where the platform allows it. The operator must
//            protect swap files and core dumps (a hospital node disables both).

/// <summary>
/// Holds secret bytes in pinned memory and zeroes them on disposal. It deliberately has no text or serialized form.
/// </summary>
public sealed class SecretBuffer : IDisposable
{
    private readonly byte[] _bytes;
    private bool _wiped;

    public SecretBuffer(int length) => _bytes = GC.AllocateArray<byte>(length, pinned: true);

    /// <summary>Number of bytes.</summary>
    public int Length => _bytes.Length;

    /// <exception cref="ObjectDisposedException">The bytes were already wiped.</exception>
    public Span<byte> Span
    {
        get
        {
            ObjectDisposedException.ThrowIf(_wiped, this);
            return _bytes;
        }
    }

    public Span<byte> this[Range range] => Span[range];

    /// <summary>Zeroes the bytes. A second call does nothing.</summary>
    public void Dispose()
    {
        _wiped = true;
        CryptographicOperations.ZeroMemory(_bytes);
    }

    /// <summary>Does not show the content.</summary>
    public override string ToString() => "secret";
}
