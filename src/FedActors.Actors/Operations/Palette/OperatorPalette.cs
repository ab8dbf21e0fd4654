using System.Collections.Immutable;
using System.Globalization;

namespace FedActors.Actors.Operations.Palette;

/// <summary>All operator commands of a hub.</summary>
public static partial class OperatorPalette
{
    private static readonly OperatorArgument Job =
        new("job", "NAME",
            "The name of the job. Default: the job that trains, else the first job that has not ended, else the last "
                + "job.", ArgumentKind.Option);

    private static readonly OperatorArgument NameOfJob =
        new("name", "NAME", "The job's name.", ArgumentKind.Word, IsRequired: true);

    private static readonly OperatorArgument NameOfHospital =
        new("name", "NAME", "The hospital's name.", ArgumentKind.Word, IsRequired: true);

    private static readonly OperatorArgument Reason =
        new("reason", "TEXT", "The reason, which is written to the hub's journal.", ArgumentKind.Option);

    public static ImmutableArray<OperatorCommand> All { get; } =
    [
        Change("job", "submit",
            "Submits a job to the hub. If the job has failed, submitting the same file again resumes it. Otherwise a "
                + "second submission changes nothing.",
            "job submit samples/breast-tumour/job.conf",
            [new("file", "JOB.conf", "The job's HOCON file.", ArgumentKind.File, IsRequired: true)], SubmitAsync),
        Query("job", "list", "Lists the hub's jobs and the stage of each, in the order of submission.",
            "job list", [], ListAsync),
        Query("job", "show", "Shows a job's stage, plan and committed rounds.",
            "job show breast-tumour", [NameOfJob], ShowAsync),
        Watch("job", "watch", "Shows a job's rounds live until the job ends.",
            "job watch breast-tumour", NameOfJob),
        Change("job", "abort", "Ends a job. Committed rounds are kept. The open round is discarded.",
            "job abort breast-tumour --reason \"wrong scaling\"", [NameOfJob, Reason], Asking(
                request => new JobScheduler.Abort(request.Get("name")!, ReasonOf(request)),
                job => $"Job '{job}' will end. If a round is open, the hub closes this round first.",
                job => $"Job '{job}' has already ended or is about to end. Nothing was changed.")),
        Change("job", "pause",
            "Pauses a job. Committed rounds are kept. The open round is discarded. The job keeps "
                + "its place in the queue.",
            "job pause breast-tumour --reason \"maintenance on Sunday\"", [NameOfJob, Reason], Asking(
                request => new JobScheduler.Pause(request.Get("name")!, ReasonOf(request)),
                job => $"Job '{job}' will pause. If a round is open, the hub closes this round first.",
                job => $"Job '{job}' is already paused. Nothing was changed.")),
        Change("job", "resume", "Resumes a paused job from its last committed round.",
            "job resume breast-tumour", [NameOfJob], Asking(
                request => new JobScheduler.Resume(request.Get("name")!),
                job => $"Job '{job}' is resumed.", job => $"Job '{job}' is not paused. Nothing was changed.")),
        Query("job", "export",
            "Prints a job's model as JSON. If the job has not ended, prints the newest committed model.",
            "job export breast-tumour", [NameOfJob], ExportAsync),
        Query("rounds", "list", "Lists a job's committed rounds and its failed attempts.",
            "rounds list --job breast-tumour", [Job], RoundsAsync),
        Watch("rounds", "watch", "Shows a job's rounds live until the job ends.",
            "rounds watch", Job),
        Query("rounds", "show", "Shows a committed round: its hospitals, loss, traffic, duration and model.",
            "rounds show 12",
            [new("round", "N", "The number of the round.", ArgumentKind.Word, IsRequired: true), Job], RoundAsync),
        Query("rounds", "explain",
            "Explains a round: which hospitals took part, which dropped out, when and why, and what to do.",
            "rounds explain 12",
            [
                new("round", "N",
                    "The number of the round. Default: the open round, else the last one.", ArgumentKind.Word),
                Job,
                new("last", "", "Show only the last failed attempt.", ArgumentKind.Switch),
            ], ExplainAsync),
        Query("hospitals", "list",
            "Lists the federation's hospitals, their state, and when the hub last heard from each.",
            "hospitals list", [], HospitalsAsync),
        Query("hospitals", "show", "Shows a hospital's state and its part in a job's rounds.",
            "hospitals show berlin", [NameOfHospital, Job], HospitalAsync),
        Change("hospitals", "suspend", "Suspends a hospital: no round invites it until it is resumed.",
            "hospitals suspend berlin --reason \"new scanner\"", [NameOfHospital, Reason], Asking(
                request => new JobScheduler.Suspend(request.Get("name")!, ReasonOf(request)),
                hospital => $"'{hospital}' is suspended. No round will invite it.",
                hospital => $"'{hospital}' is already suspended. Nothing was changed.")),
        Change("hospitals", "resume", "Resumes a suspended hospital: rounds invite it again.",
            "hospitals resume berlin", [NameOfHospital], Asking(
                request => new JobScheduler.Suspend(request.Get("name")!, null),
                hospital => $"'{hospital}' is resumed. The next round can invite it.",
                hospital => $"'{hospital}' is not suspended. Nothing was changed.")),
        Query("cluster", "show", "Lists the hub's nodes, their roles, and the leading node.",
            "cluster show", [], (request, _) => Task.FromResult(Cluster(request))),
        Query("privacy", "status",
            "Shows the privacy guarantee of each job. The amount that a hospital has spent is in the "
                + "hospital's own ledger.",
            "privacy status", [], PrivacyAsync),
        Query("audit", "verify", "Checks a job's journal and its newest model for changes.",
            "audit verify --job breast-tumour",
            [
                Job,
                new("link", "HASH", "Check that the journal still has a link that 'audit verify' printed earlier.",
                    ArgumentKind.Option),
            ], AuditAsync),
    ];

    public static OperatorCommand? Find(string group, string name) =>
        All.FirstOrDefault(command => command.Group == group && command.Name == name);

    private delegate Task<OperatorReply> Answer(OperatorRequest request, CancellationToken cancel);

    private static OperatorCommand Query(string group, string name, string description, string example,
        ImmutableArray<OperatorArgument> arguments, Answer answer) =>
        new(group, name, description, example, arguments, (request, cancel) => Once(answer(request, cancel)));

    private static OperatorCommand Change(string group, string name, string description, string example,
        ImmutableArray<OperatorArgument> arguments, Answer answer) =>
        Query(group, name, description, example, arguments, answer) with { IsChange = true };

    private static OperatorCommand Watch(
        string group, string name, string description, string example, OperatorArgument job) =>
        new(group, name, description, example, [job],
            (request, cancel) => WatchAsync(request.Hub, request.Get(job.Name), cancel), IsStream: true);

    private static async IAsyncEnumerable<OperatorReply> Once(Task<OperatorReply> reply)
    {
        yield return await reply;
    }

    private static string Time(DateTimeOffset at) => at.ToUniversalTime().ToString("u", CultureInfo.InvariantCulture);
}
