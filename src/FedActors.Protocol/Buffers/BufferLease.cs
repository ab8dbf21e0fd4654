namespace FedActors.Protocol.Buffers;

/// <summary>
/// Lends the transport a buffer that its owner will reuse. A hospital decrypts the next sum into the memory of its last
/// upload, and a hub that delays that upload must not receive the decrypted sum instead. Every read therefore registers
/// itself, and none can start after the lease has ended. Thread-safe.
/// </summary>
public sealed class BufferLease
{
    private readonly Lock _lock = new();
    private int _readers;
    private bool _hasBegun;
    private bool _isOver;

    /// <summary>Runs code that reads the bytes. The code must keep no reference to them.</summary>
    /// <exception cref="OperationCanceledException">The loan has ended.</exception>
    public T Read<T>(Func<T> read)
    {
        lock (_lock)
        {
            if (_isOver)
                throw new OperationCanceledException("The owner has taken its bytes back.");
            _hasBegun = true;
            _readers++;
        }
        try
        {
            return read();
        }
        finally
        {
            lock (_lock)
                _readers--;
        }
    }

    /// <summary>Returns whether the owner may change the bytes from now on. It may not during a read, or if the bytes
    /// went to a receiver that does not announce its reads.</summary>
    public bool TryEnd()
    {
        lock (_lock)
        {
            _isOver = _hasBegun;
            return _isOver && _readers == 0;
        }
    }
}
