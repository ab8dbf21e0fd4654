namespace FedActors.TestKit;

/// <summary>
/// A simulated disk that keeps flushed data, and possibly some unflushed data. It fails at a given byte, either once (a
/// full disk) or permanently (a killed process).
/// </summary>
public sealed class FaultyDisk : MemoryStream
{
    private long _written;
    private bool _isDead;

    public FaultyDisk(byte[]? content = null)
    {
        if (content is not null)
            base.Write(content, 0, content.Length);
        Flushed = content ?? [];
    }

    /// <summary>The first byte that fails, counted over all writes. A flush counts as one byte.</summary>
    public long FailsAt { get; set; } = long.MaxValue;

    /// <summary>Whether all operations after the failure also fail.</summary>
    public bool IsKilled { get; set; }

    /// <summary>Whether flushing fails.</summary>
    public bool FlushFails { get; set; }

    /// <summary>Whether truncating fails.</summary>
    public bool CutFails { get; set; }

    /// <summary>The bytes that survive a power failure.</summary>
    public byte[] Flushed { get; private set; }

    /// <summary>Bytes written so far.</summary>
    public long Written => _written;

    public void FlushToDisk()
    {
        Step(1);
        if (FlushFails)
            throw new IOException("I/O error");
        Flushed = ToArray();
    }

    // MemoryStream's own span overload also calls the array overload.
    public override void Write(ReadOnlySpan<byte> buffer) => Write(buffer.ToArray(), 0, buffer.Length);

    public override void Write(byte[] buffer, int offset, int count)
    {
        if (!_isDead)
            base.Write(buffer, offset, (int)Math.Clamp(FailsAt - _written, 0, count));
        Step(count);
    }

    public override void SetLength(long value)
    {
        Step(0);
        if (CutFails)
            throw new IOException("I/O error");
        base.SetLength(value);
    }

    private void Step(long bytes)
    {
        var before = _written;
        _written += bytes;
        if (_isDead || (before < FailsAt && _written >= FailsAt && bytes > 0))
        {
            _isDead = IsKilled;
            throw new IOException("No space left on device");
        }
    }
}
