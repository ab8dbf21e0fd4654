using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;

namespace FedActors.Consoles;

/// <summary>The open sessions of a console. A cookie only names one, so a logout also ends every copy of the cookie.
/// </summary>
internal sealed class Sessions(TimeProvider clock) : ITicketStore
{
    private readonly ConcurrentDictionary<string, AuthenticationTicket> _open = [];

    public Task<string> StoreAsync(AuthenticationTicket ticket)
    {
        foreach (var ended in _open.Where(session => session.Value.Properties.ExpiresUtc < clock.GetUtcNow()))
            _open.TryRemove(ended);
        var key = RandomNumberGenerator.GetHexString(32);
        _open[key] = ticket;
        return Task.FromResult(key);
    }

    public Task RenewAsync(string key, AuthenticationTicket ticket)
    {
        _open[key] = ticket;
        return Task.CompletedTask;
    }

    public Task<AuthenticationTicket?> RetrieveAsync(string key) => Task.FromResult(_open.GetValueOrDefault(key));

    public Task RemoveAsync(string key)
    {
        _open.TryRemove(key, out _);
        return Task.CompletedTask;
    }
}
