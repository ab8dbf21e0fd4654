using System.Collections.Immutable;
using FedActors.Hub.Coordinators;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using static FedActors.Infrastructure.Api.RoundGrid;

namespace FedActors.Hub.Api;

/// <summary>The hub's side of <c>rounds grid</c>.</summary>
internal static class GridReport
{
    /// <param name="hospitals">Those of the job's study.</param>
    /// <param name="last">The last round to show; null for the newest.</param>
    public static RoundGrid Describe(
        string job, ImmutableArray<HospitalId> hospitals, JobProtocol.JobRecords records, int? last)
    {
        var until = last ?? int.MaxValue;
        var committed = records.Committed.Where(record => record.Id.Round <= until).TakeLast(Width)
            .Select(record => (record.Id, Column: Describe(record, hospitals)));
        var failed = records.Failures.Where(failure => failure.Id.Round <= until).TakeLast(Width)
            .Select(failure => (failure.Id, Column: Describe(failure)));
        var attempts = committed.Concat(failed).OrderBy(item => item.Id.Round).ThenBy(item => item.Id.Attempt);
        return new RoundGrid(job, [.. hospitals.Select(hospital => $"{hospital}")], records.Committed.Length,
            [.. attempts.TakeLast(Width).Select(item => item.Column)],
            Curves: []);
    }

    internal static async Task<HubReply> AnswerAsync(
        OperatorHub hub, OperatorRequest.ShowGrid request, CancellationToken cancellationToken)
    {
        var view = await hub.GetJobAsync(request.Job, cancellationToken);
        var job = view.Scheduled;
        var study = (await hub.GetViewAsync(cancellationToken))
            .Studies.First(signedStudy => signedStudy.Hash == job.Signed.Study);
        var grid =
            Describe(job.Name, study.Plan.Hospitals, await hub.GetRecordsAsync(view, cancellationToken), request.Round);
        return grid with { Hidden = view.HidesRounds };
    }

    private static Attempt Describe(CommittedSum record, ImmutableArray<HospitalId> hospitals)
    {
        const string NotInvited = "The aggregation did not invite it. It was offline, suspended or not sampled.";
        var missing = hospitals.Except(record.Included).ToImmutableDictionary(
            hospital => $"{hospital}",
            hospital => record.Dropped.FirstOrDefault(drop => drop.Hospital == hospital) is { } drop
                ? Explain(drop)
                : NotInvited);
        return new Attempt(record.Id.Round, Failure: null, missing);
    }

    private static Attempt Describe(FederationEvent.AttemptFailed failure) => new(
        failure.Id.Round, failure.Reason,
        failure.Dropped.DistinctBy(drop => drop.Hospital).ToImmutableDictionary(drop => $"{drop.Hospital}", Explain));

    private static string Explain(Dropout drop) =>
        drop.WasRestarted ? $"{drop.Hospital} was restarted." : drop.Describe();
}
