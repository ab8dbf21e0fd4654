using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// The one exception to the rule that a job runs once: a job without differential privacy starts again if an update has
/// raised its revision while it was running. Only a hospital's own update allows this, so the hub cannot repeat a job
/// at will, and a job whose result has left the hospital stays finished.
/// </summary>
internal static class JobRestart
{
    /// <summary>What the hospital has released in the run with this revision.</summary>
    /// <param name="revision">Null for the signed one. It is never newer than the hospital's own.</param>
    public static LastRelease ReadLastRelease(int? revision, AggregationContext context)
    {
        var last = ReadRecord(context);
        return StartsAgain(last, revision, context) ? last.AfterVector(round: 0, state: null, revision) : last;
    }

    /// <summary>Deletes a result of the interrupted run that still lacks signatures, so that the hospital can sign the
    /// result of the new run.</summary>
    /// <inheritdoc cref="ReadLastRelease" path="/param"/>
    public static void DiscardHeldResult(int? revision, AggregationContext context)
    {
        if (!StartsAgain(ReadRecord(context), revision, context)
            || StoredResult.Read(context.JobName, context) is not { Hold: not null })
            return;
        context.UseDisk(() =>
        {
            context.Site.Store.Delete(context.JobName, JobFileKind.Result);
            return true;
        });
    }

    private static bool StartsAgain(LastRelease last, int? revision, AggregationContext context) =>
        !context.SignedJob.Outline.HasNoise && revision == context.Authorization.Revision && last.IsBefore(revision);

    private static LastRelease ReadRecord(AggregationContext context) =>
        context.UseDisk(() => context.Site.ReleaseRecord?.FindLast(context.JobName)) ?? LastRelease.None;
}
