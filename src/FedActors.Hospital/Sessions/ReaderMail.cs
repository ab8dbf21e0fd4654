using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Sessions;

/// <summary>Writes what a hospital tells the researchers of a running job.</summary>
internal sealed class ReaderMail : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private LetterWriter? _writer;
    private Roster? _roster;
    private DateTimeOffset _reportedAt;

    /// <summary>Whether this hospital reports now. The first invited hospital does, at most once a second.</summary>
    public bool IsDue(RoundProtocol.Offered offered, JobHistory history, SessionCall call) =>
        offered.Offer.Invited is [var first, ..] && first == call.Hospital
        && offered.Reported >= 0 && offered.Reported < history.Rounds.Count
        && (call.Now - _reportedAt).Duration() >= Interval;

    /// <summary>The rounds that no letter at the hub describes yet.</summary>
    public Letter Report(RoundProtocol.Offered offered, JobHistory history, SessionCall call)
    {
        _reportedAt = call.Now;
        var news = JobNews.Of(history.Rounds.GetRange(offered.Reported, history.Rounds.Count - offered.Reported));
        return Write(news, offered.Reported + news.Rounds.Length, call);
    }

    /// <summary>An objection that the hub must not read.</summary>
    public Letter Explain(Objection objection, SessionCall call)
    {
        var fault = new Fault(
            objection.Number ?? JobFaults.JobFailed, PeerText.Safe(objection.Detail), Where: "", Fix: "");
        return Write(new JobNews([], fault), round: 0, call);
    }

    public void Dispose() => _writer?.Dispose();

    private Letter Write(JobNews news, int round, SessionCall call)
    {
        // A revoked person has the old key.
        if (_writer is null || !ReferenceEquals(_roster, call.Roster))
        {
            _writer?.Dispose();
            _writer = new LetterWriter(call.Job.Hash, call.Hospital, call.ListReaders(), call.Random);
            _roster = call.Roster;
        }
        return _writer.Write(round, news.ToBytes(), news.MeasureRoom(), call.Site.Security.Key);
    }
}
