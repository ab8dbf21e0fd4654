using FedActors.Client.Connection;

namespace FedActors.Cli;

/// <summary>The terminal of one call that <see cref="NotebookServer"/> runs.</summary>
internal sealed record NotebookTerminal : Terminal
{
    public NotebookTerminal(Terminal streams, Stream request, PersonConnection connection) : base(streams)
    {
        Request = request;
        Connection = connection;
    }

    /// <summary>Takes the place of standard input.</summary>
    public Stream Request { get; }

    /// <summary>The only thing that a call gets from earlier calls.</summary>
    public PersonConnection Connection { get; }
}
