using FedActors.Hospital.Site;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// Tracks the submissions of a job that the hub has closed, for which a hospital answers no further rounds. Each
/// submission has a new signature from the job's author, and is identified by the first half of it, because anyone can
/// create a second valid signature by negating the other half. The hub therefore can neither invent a submission nor
/// fill up the file.
/// </summary>
internal static class ClosedSubmissions
{
    // Stands for all submissions.
    private static readonly byte[] All = [];

    /// <summary>Whether the hub has closed this submission, or has the job's last result.</summary>
    /// <param name="submission">If the author has not made this signature, the approved job's own one counts.</param>
    public static bool Contains(Signature submission, AggregationContext context)
    {
        if (context.Read(context.JobName, JobFileKind.Closed) is not { } closed)
            return false;
        return Contains(
            closed, Name(HasValidSignature(submission, context) ? submission : context.SignedJob.Signature));
    }

    /// <summary>Returns when the end is on the disk.</summary>
    public static void Add(RoundProtocol.JobClosed end, AggregationContext context)
    {
        var submission = end.Submission == default ? context.SignedJob.Signature : end.Submission;
        if (!end.IsFinal && !HasValidSignature(submission, context))
            return;
        var name = end.IsFinal ? All : Name(submission);
        var closed = context.Read(context.JobName, JobFileKind.Closed) ?? [];
        if (!Contains(closed, name))
            context.Write(context.JobName, JobFileKind.Closed, [.. closed.Select(known => known.AsMemory()), name]);
    }

    private static bool Contains(IReadOnlyList<byte[]> closed, byte[] name) =>
        closed.Any(known => known.SequenceEqual(All) || known.SequenceEqual(name));

    private static bool HasValidSignature(Signature submission, AggregationContext context) =>
        (context.SignedJob with { Signature = submission }).HasValidSignature(context.Roster);

    private static byte[] Name(Signature submission) => submission.Span[..(Signature.Size / 2)].ToArray();
}
