using FedActors.Client.Sealed;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Numerics;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;

namespace FedActors.Client.Connection;

/// <summary>Adds to the hub's replies what only a job's researchers can read: losses, tests, models, warnings, and the
/// reasons that follow from sums. Thread-safe.</summary>
internal sealed class ReplyOpener(HubEndpoint hub)
{
    // A console stays open for days, and each job may hold a result.
    private const int MostJobs = 256;

    private readonly LimitedCache<string, (SealedJob Job, SemaphoreSlim Turn)> _jobs = new(MostJobs);

    /// <summary>The reply as a researcher sees it.</summary>
    public async Task<CheckedReply> CompleteAsync(CheckedReply reply, CancellationToken cancel)
    {
        if (NameJob(reply) is not { } name)
            return reply;
        var (job, turn) = _jobs.GetOrAdd(name, () => (new SealedJob(hub, name), new SemaphoreSlim(1)));
        await turn.WaitAsync(cancel);
        try
        {
            // A stream has many lines for each letter.
            if (reply.Document is not CommittedRound round || round.Round > job.Letters.Newest && !IsPast(round, job))
                await job.RefreshAsync(cancel);
            var completed = Complete(reply, job);
            var text = PeerText.RemoveControlsInLines(job.Letters.Reveal(completed.Text));
            return reply with { Document = completed.Document, Text = text };
        }
        finally
        {
            turn.Release();
        }
    }

    /// <summary>The result that an earlier reply has needed; null if none has.</summary>
    public OpenResult? FindResult(string job) =>
        _jobs.TryGet(job, out var known) && known.Job.Result is { Outcome.IsFinal: true } result ? result : null;

    // The last refresh came after a later round. So this one gets no letter.
    private static bool IsPast(CommittedRound round, SealedJob job) => round.Round < job.Committed - JobNews.MostRounds;

    private static string? NameJob(CheckedReply reply) => reply.Document switch
    {
        CommittedRound round => round.Job,
        FailedAttempt attempt when reply.Text.Contains(RoundWords.SealedReason, StringComparison.Ordinal) =>
            attempt.Job,
        RoundListing listing => listing.Job,
        RoundGrid grid => grid.Job,
        RoundExplanation explanation => explanation.Job,
        JobStatus status => status.Name,
        _ => null,
    };

    private static CheckedReply Complete(CheckedReply reply, SealedJob job) => reply.Document switch
    {
        CommittedRound round => Complete(reply.Text, round, job.Letters),
        FailedAttempt attempt => reply with { Document = attempt with { Reason = job.Letters.Reveal(attempt.Reason) } },
        RoundListing listing => Complete(reply.Text, listing, job.Letters),
        RoundGrid grid => reply with { Document = grid with { Curves = RoundFigures.ListCurves(job.Letters.Rounds) } },
        RoundExplanation explanation => Complete(reply.Text, explanation, job),
        JobDetails details => AddModel(RevealEnd(reply.Text, details, job), job),
        JobStatus status => AddWarnings(RevealEnd(reply.Text, status, job), job),
        _ => reply,
    };

    private static CheckedReply Complete(string text, CommittedRound blind, LetterBox letters)
    {
        var round = RoundFigures.Complete(blind, letters);
        text = text.Replace(RoundText.WriteLine(blind), RoundText.WriteLine(round), StringComparison.Ordinal);
        text = text.Replace(RoundText.WritePage(blind), RoundText.WritePage(round), StringComparison.Ordinal);
        return new CheckedReply(round, text);
    }

    private static CheckedReply Complete(string text, RoundListing blind, LetterBox letters)
    {
        var listing = blind with { Rounds = [.. blind.Rounds.Select(round => RoundFigures.Complete(round, letters))] };
        text = text.Replace(RoundText.WriteTable(blind), RoundText.WriteTable(listing), StringComparison.Ordinal);
        return new CheckedReply(listing, text);
    }

    private static CheckedReply Complete(string text, RoundExplanation blind, SealedJob job)
    {
        var explanation = blind with { Warning = JoinWarnings(blind.Warning, job) };
        List<string> lines = [text];
        if (blind.Committed is { } round && job.Letters.Find(round.Round, round.Attempt) is { } record)
        {
            explanation = explanation with { Committed = RoundFigures.Complete(round, job.Letters) };
            lines.AddRange(RoundFigures.Explain(explanation.Committed, record));
        }
        if (job.Result?.Outcome.Fault is { } fault)
            lines.Add($"The reason: {fault}");
        return AddWarnings(new CheckedReply(explanation, string.Join('\n', lines)), job);
    }

    private static CheckedReply RevealEnd(string text, JobStatus blind, SealedJob job)
    {
        var known = blind.Fault?.ToFault();
        var isBySum = known?.Number == SumFaults.EndedBySum;
        var fault = isBySum ? job.Result?.Outcome.Fault : known is null ? null : job.Letters.Reveal(known);
        if (fault is null || fault == known)
            return new CheckedReply(blind with { Reason = job.Letters.Reveal(blind.Reason) }, text);

        var status = blind with
        {
            Reason = $"{fault}",
            Code = fault.Code,
            Refused = fault.Number.IsRefusal(),
            Fault = FailureReply.Reason.From(fault),
        };
        if (blind.Reason.Length == 0)
            return new CheckedReply(status, $"{text}\n{status.Reason}");
        return new CheckedReply(status, text.Replace(blind.Reason, status.Reason, StringComparison.Ordinal));
    }

    private static CheckedReply AddModel(CheckedReply reply, SealedJob job)
    {
        var details = (JobDetails)reply.Document;
        var rounds = job.Letters.Rounds.ToList();
        var trained = rounds.Where(round => round.Iteration > 0).ToList();
        List<string> lines = [reply.Text];
        if (trained.Count > 0)
        {
            details = details with { WeightsSha256 = $"{rounds[^1].Model}" };
            // Progress comes at most once a second. So an export can have a later model.
            lines.Add($"Newest model: {details.WeightsSha256}, reported after training round {trained[^1].Iteration}");
        }

        var weights = job.Result?.Result?.WeightsSha256;
        if (trained.FindLast(round => $"{round.Model}" == weights) is { } kept && kept != trained[^1])
        {
            details = details with { ModelRound = kept.Iteration };
            lines.Add($"The job keeps the model of round {kept.Iteration}.");
        }

        // A round tests the model that it starts from.
        var tests =
            rounds.Where(round => round.Iteration <= details.ModelRound + 1).Select(RoundFigures.DescribeEvaluation);
        if (tests.LastOrDefault(test => test is not null) is { } tested)
            lines.Add($"Tested by the hospitals: {tested}");

        details = details with { Warning = JoinWarnings(details.Warning, job) };
        return AddWarnings(new CheckedReply(details, string.Join('\n', lines)), job);
    }

    private static CheckedReply AddWarnings(CheckedReply reply, SealedJob job) =>
        JoinWarnings(first: null, job) is { } warnings ? reply with { Text = $"{reply.Text}\n{warnings}" } : reply;

    private static string? JoinWarnings(string? first, SealedJob job)
    {
        var own = job.Result?.Result?.Warnings.Select(warning => $"{warning}") ?? [];
        var text = string.Join('\n', first is null ? own : own.Prepend(first));
        return text.Length > 0 ? text : null;
    }
}
