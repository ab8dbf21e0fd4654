using FedActors.Infrastructure.Hocon;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// One request or stream, together with the node that <see cref="LeaderLocator"/> chose for it. Dispose it when the
/// request ends.
/// </summary>
public sealed class LeaderCall : IDisposable
{
    private readonly ITimer? _watch;
    private readonly CancellationToken _replaced;
    private readonly CancellationTokenSource _end;

    internal LeaderCall(
        HostPort address, NodeStatus status, ITimer? watch, CancellationToken replaced, CancellationToken cancelled)
    {
        Address = address;
        Status = status;
        _watch = watch;
        _replaced = replaced;
        _end = CancellationTokenSource.CreateLinkedTokenSource(replaced, cancelled);
        Token = _end.Token;
    }

    public HostPort Address { get; }

    public NodeStatus Status { get; }

    /// <summary>False if no node leads at the moment.</summary>
    public bool HasLeader => Status.Term is not null;

    /// <summary>Whether another node has become the leader during this call.</summary>
    public bool IsReplaced => _replaced.IsCancellationRequested;

    /// <summary>Is cancelled by the caller, by <see cref="CancelAfter"/>, or when another node leads.</summary>
    public CancellationToken Token { get; }

    /// <summary>Sets the call's timeout, from now on.</summary>
    public void CancelAfter(TimeSpan timeout) => _end.CancelAfter(timeout);

    public void Dispose()
    {
        _watch?.Dispose();
        _end.Dispose();
    }
}
