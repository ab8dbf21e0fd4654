using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>Writes a hospital's progress reports for the researchers of a running job.</summary>
internal sealed class ProgressReporter : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private ProgressEncryptor? _writer;
    private Roster? _roster;
    private DateTimeOffset _reportedAt;

    /// <summary>Whether this hospital reports now. The first invited hospital does, at most once a second.</summary>
    public bool IsDue(RoundProtocol.Offered offered, JobHistory history, AggregationContext context) =>
        offered.Offer.Invited is [var first, ..] && first == context.Hospital
        && offered.Reported >= 0 && offered.Reported < history.Rounds.Count
        && (context.Now - _reportedAt).Duration() >= Interval;

    /// <summary>The rounds that no progress report at the hub describes yet.</summary>
    public EncryptedProgress Report(RoundProtocol.Offered offered, JobHistory history, AggregationContext context)
    {
        _reportedAt = context.Now;
        var news =
            JobProgressReport.Of(history.Rounds.GetRange(offered.Reported, history.Rounds.Count - offered.Reported));
        return Write(news, offered.Reported + news.Rounds.Length, context);
    }

    /// <summary>A refusal that the hub must not read.</summary>
    public EncryptedProgress Explain(RoundRefusal refusal, AggregationContext context)
    {
        var fault = new Fault(
            refusal.Number ?? JobFaults.JobFailed, UntrustedText.Sanitize(refusal.Detail), Where: "", Fix: "");
        return Write(new JobProgressReport([], fault), round: 0, context);
    }

    public void Dispose() => _writer?.Dispose();

    private EncryptedProgress Write(JobProgressReport news, int round, AggregationContext context)
    {
        // A revoked person has the old key.
        if (_writer is null || !ReferenceEquals(_roster, context.Roster))
        {
            _writer?.Dispose();
            _writer =
                new ProgressEncryptor(context.SignedJob.Hash, context.Hospital, context.ListReaders(), context.Random);
            _roster = context.Roster;
        }
        return _writer.Write(round, news.ToBytes(), news.GetPaddedLength(), context.Site.Security.Key);
    }
}
