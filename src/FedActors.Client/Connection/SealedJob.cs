using FedActors.Client.Sealed;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Client.Connection;

/// <summary>All that a researcher has decrypted of one job so far. It asks the hub only for what is new. Its owner
/// makes one call at a time.</summary>
/// <param name="name">STUDY.JOB.</param>
internal sealed class SealedJob(HubEndpoint hub, string name)
{
    private Digest _signed;

    public LetterBox Letters { get; private set; } = new(default);

    /// <summary>Null unless the hospitals had released a result at the last refresh.</summary>
    public OpenResult? Result { get; private set; }

    /// <summary>The number of committed rounds at the last refresh.</summary>
    public int Committed { get; private set; }

    /// <exception cref="FaultException">The hub cannot be reached, or has sent a forged result.</exception>
    public async Task RefreshAsync(CancellationToken cancel)
    {
        var person = hub.RequirePerson();
        var news = await OperatorClient.FetchLettersAsync(hub, name, Letters.Newest, cancel);
        if (news.Job.Hash != _signed)
            Letters = new LetterBox(_signed = news.Job.Hash);

        // A letter's signature covers the job's hash, and that covers its name.
        using var reader = person.ReadReaderKey();
        Letters.Open(news.Letters, reader, person.Roster);

        if (!news.HasResult || news.Committed != Committed)
            Result = null;
        Committed = news.Committed;
        if (news.HasResult && Result is null)
            await TryOpenResultAsync(cancel);
    }

    // The hub's own answer is still worth showing to a person whose new key waits for a hospital.
    private async Task TryOpenResultAsync(CancellationToken cancel)
    {
        try
        {
            Result = await OperatorClient.FetchResultAsync(hub, name, cancel);
            Letters.Add(Result.Outcome.Rounds);
        }
        catch (FaultException e) when (e.Faults[0].Number == JobFaults.KeyNotApproved)
        {
            Result = null;
        }
    }
}
