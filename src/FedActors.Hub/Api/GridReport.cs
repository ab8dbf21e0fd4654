using System.Collections.Immutable;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using static FedActors.Runtime.Api.RoundGrid;

namespace FedActors.Hub.Api;

/// <summary>The hub's side of <c>rounds grid</c>.</summary>
public static class GridReport
{
    private const int MostPoints = 200;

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
        var attempts = committed.Concat(failed).OrderBy(one => one.Id.Round).ThenBy(one => one.Id.Attempt);
        return new RoundGrid(job, [.. hospitals.Select(hospital => $"{hospital}")], records.Committed.Length,
            [.. attempts.TakeLast(Width).Select(one => one.Column)],
            [.. ListCurves(RoundRecord.ListIterations(records.Committed)).Where(curve => curve.Points.Length > 0)]);
    }

    internal static async Task<OperatorReply> AnswerAsync(
        OperatorHub hub, OperatorRequest.ShowGrid request, CancellationToken cancel)
    {
        var job = (await hub.JobAsync(request.Job, cancel)).Job;
        var study = (await hub.ViewAsync(cancel)).Studies.First(one => one.Hash == job.Signed.Study);
        var grid = Describe(job.Name, study.Plan.Hospitals, await hub.RecordsAsync(job.Name, cancel), request.Round);
        return new OperatorReply(grid, WriteText(grid));
    }

    private static Column Describe(RoundRecord record, ImmutableArray<HospitalId> hospitals)
    {
        const string NotInvited = "The round did not invite it. It was away or suspended, or it was not drawn.";
        var missing = hospitals.Except(record.Included).ToImmutableDictionary(
            hospital => $"{hospital}",
            hospital => record.Dropped.FirstOrDefault(drop => drop.Hospital == hospital) is { } drop
                ? Explain(drop)
                : NotInvited);
        return new Column(record.Id.Round, Failure: null, missing);
    }

    private static Column Describe(FederationEvent.AttemptFailed failure) => new(
        failure.Id.Round, failure.Reason,
        failure.Dropped.DistinctBy(drop => drop.Hospital).ToImmutableDictionary(drop => $"{drop.Hospital}", Explain));

    private static string Explain(Dropout drop) => $"{RoundWords.Describe(drop.Reason).What} {drop.Detail}".TrimEnd();

    // A round tests the model that it starts from.
    private static IEnumerable<Curve> ListCurves(ImmutableArray<RoundRecord> rounds)
    {
        var sound = rounds.Where(round => round.Failed == 0);
        yield return Thin("Training loss", sound.Select(round => (double[])[round.Iteration, round.Loss]));
        var tested = rounds.Where(round => FindTest(round) is not null).ToList();
        if (tested.Count == 0)
            yield break;
        yield return Thin($"{FindTest(tested[0])!.Name} at the hospitals",
            tested.Select(round => (double[])[round.Iteration - 1, FindTest(round)!.Value]));
    }

    private static RoundFigure? FindTest(RoundRecord round) => round.FindFigure(RoundFigure.ByHospitals);

    private static Curve Thin(string name, IEnumerable<double[]> points)
    {
        var known = points.Where(point => double.IsFinite(point[1])).ToList();
        var every = known.Count / MostPoints + 1;
        return new Curve(name, [.. known.Where((_, place) => place % every == 0 || place == known.Count - 1)]);
    }

    private static string WriteText(RoundGrid grid)
    {
        var columns = grid.Columns;
        if (columns.IsEmpty)
            return $"Job {grid.Job} has no round yet.";
        var rows = grid.Hospitals.Select(hospital => (string[])
        [
            hospital,
            string.Concat(columns.Select(column => Mark(column, hospital))),
            columns.Select(column => column.Missing.GetValueOrDefault(hospital)).LastOrDefault(why => why is not null)
                ?? "",
        ]);
        return $"Job {grid.Job}. #: in the sum. x: missing. -: the attempt gave no sum.\n"
            + TextTable.Of(["HOSPITAL", $"ROUNDS {columns[0].Round} TO {columns[^1].Round}", "LAST REASON"], rows);
    }

    private static char Mark(Column column, string hospital)
    {
        if (column.Missing.ContainsKey(hospital))
            return 'x';
        return column.Failure is null ? '#' : '-';
    }
}
