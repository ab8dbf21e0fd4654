using FedActors.Client.Verification;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Connection;

/// <summary>All that a researcher has decrypted of one job so far. It asks the hub only for what is new. Its owner
/// makes one call at a time.</summary>
/// <param name="name">STUDY.JOB.</param>
internal sealed class DecryptedJob(HubEndpoint hub, string name)
{
    private Digest _signed;

    public ProgressInbox Inbox { get; private set; } = new(default);

    /// <summary>Null unless the hospitals had released a result at the last refresh.</summary>
    public DecryptedResult? Result { get; private set; }

    /// <summary>The number of committed rounds at the last refresh.</summary>
    public int Committed { get; private set; }

    /// <exception cref="FaultException">The hub cannot be reached, or has sent a forged result.</exception>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        var person = hub.RequirePerson();
        var news = await OperatorClient.FetchProgressAsync(hub, name, Inbox.Newest, cancellationToken);
        if (news.Job.Hash != _signed)
            Inbox = new ProgressInbox(_signed = news.Job.Hash);

        // A progress report's signature covers the job's hash, and that covers its name.
        using var reader = person.ReadReaderKey();
        Inbox.Open(news.Letters, reader, person.Roster);

        if (!news.HasResult || news.Committed != Committed)
            Result = null;
        Committed = news.Committed;
        if (news.HasResult && Result is null)
            await TryOpenResultAsync(cancellationToken);
    }

    // The hub's own answer is still worth showing to a person whose new key waits for a hospital.
    private async Task TryOpenResultAsync(CancellationToken cancellationToken)
    {
        try
        {
            Result = await OperatorClient.FetchResultAsync(hub, name, cancellationToken);
            Inbox.Add(Result.Outcome.Rounds);
        }
        catch (FaultException e) when (e.Faults[0].Number == JobFaults.KeyNotApproved)
        {
            Result = null;
        }
    }
}
