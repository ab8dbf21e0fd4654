using FedActors.Client.Connection;
using FedActors.Infrastructure.Membership;

namespace FedActors.Cli.Commands.Notebooks;

/// <summary>The terminal of one call that <see cref="NotebookServer"/> runs.</summary>
internal sealed record NotebookTerminal : Terminal
{
    public NotebookTerminal(Terminal streams, byte[] request, UserConnection connection, KeyFiles keys)
        : base(streams)
    {
        Request = request;
        Connection = connection;
        Keys = keys;
    }

    /// <summary>Takes the place of standard input.</summary>
    public byte[] Request { get; }

    /// <summary>A call gets it from earlier calls.</summary>
    public UserConnection Connection { get; }

    /// <summary>Knows the keys that earlier calls have decrypted. A passphrase is slow on purpose.</summary>
    public KeyFiles Keys { get; }
}
