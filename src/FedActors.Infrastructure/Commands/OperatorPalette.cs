using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Infrastructure.Commands;

/// <summary>All operator commands of a hub.</summary>
public static class OperatorPalette
{
    private static readonly OperatorArgument Job =
        new("job", "NAME",
            "The job's name. Default: the oldest running job, or failing that the first unfinished job or the last "
                + "job.", ArgumentKind.Option);

    private static readonly OperatorArgument NameOfJob =
        new("name", "NAME", "The job's name. If two studies have a job of that name, use STUDY.JOB.",
            ArgumentKind.Word, IsRequired: true);

    private static readonly OperatorArgument NameOfHospital = NameArgument("hospital");

    private static readonly OperatorArgument Reason =
        new("reason", "TEXT", "The reason, which is written to the hub's journal.", ArgumentKind.Option);

    /// <summary>The roles that work with jobs.</summary>
    public static ImmutableArray<Role> JobRoles { get; } = [Role.Researcher, Role.Operator];

    /// <summary>The roles of all people.</summary>
    public static ImmutableArray<Role> Everybody { get; } = [Role.Researcher, Role.Operator, Role.Auditor];

    public static ImmutableArray<OperatorCommand> All { get; } =
    [
        Query<ListDatasets>("datasets", "list", "Lists the hospitals' datasets.",
            "datasets list", []).For(JobRoles),
        Query<ShowDataset>("datasets", "show", "Shows the dictionary of a dataset.",
            "datasets show stroke",
            [NameArgument("dataset"), new("hospitals", "A,B,C", "Consider only these hospitals.", ArgumentKind.Option)])
            .For(JobRoles),
        Change<ProposeStudy>("study", "propose", "Signs a study and sends it to the data officers of its hospitals.",
            "study propose study.conf", []).For(Role.Researcher),
        Query<ListStudies>("study", "list", "Lists the studies, with each hospital's decision.",
            "study list", []).For(Everybody),
        Query<ShowStudy>("study", "show", "Shows a study, each hospital's decision, and the study's jobs.",
            "study show heparin", [NameArgument("study")]).For(Everybody),
        Change<SubmitJob>("job", "submit",
            "Signs and submits a job. Submitting the same file again resumes a failed job, and otherwise has no "
                + "effect.",
            "job submit table-1.conf --study heparin", []).For(Role.Researcher),
        Query<ListJobs>("job", "list", "Lists the hub's jobs and the stage of each, in the order of submission.",
            "job list", []).For(Everybody),
        Query<ShowJob>("job", "show", "Shows a job's stage, plan and committed aggregations.",
            "job show breast-tumour", [NameOfJob]).For(JobRoles),
        Watch<WatchJob>("job", "watch", "Shows a job's progress live until the job ends.",
            "job watch breast-tumour", NameOfJob).For(JobRoles),
        Change<AbortJob>("job", "abort",
            "Ends a job, keeping its committed aggregations and discarding the open one.",
            "job abort breast-tumour --reason \"wrong scaling\"", [NameOfJob, Reason])
            .For(JobRoles),
        Change<PauseJob>("job", "pause",
            "Pauses a job, keeping its committed aggregations and discarding the open one. Other jobs continue.",
            "job pause breast-tumour --reason \"maintenance on Sunday\"", [NameOfJob, Reason]),
        Change<ResumeJob>("job", "resume", "Resumes a paused job from its last committed aggregation.",
            "job resume breast-tumour", [NameOfJob]),
        Query<ExportJob>("job", "export",
            "Prints a job's result as JSON, without the model's weights. For a failed or aborted training job, it "
                + "exports the latest model. Without differential privacy, that job cannot be submitted again "
                + "afterwards.",
            "job export breast-tumour",
            [NameOfJob, new("signatures", "", "Print the hospitals' signatures instead.", ArgumentKind.Switch)])
                .AsExport().For(Role.Researcher),
        // The commands of a researcher use this one by themselves.
        Query<ListLetters>("letters", "list", "Gets the hospitals' encrypted progress reports about a job.",
            "letters list breast-tumour",
            [NameOfJob, new("after", "N", "Only the reports about later aggregations.", ArgumentKind.Number)])
            .For(Role.Researcher),

        Query<ListRounds>("rounds", "list", "Lists a job's committed aggregations and its failed attempts.",
            "rounds list --job breast-tumour", [Job]).For(Everybody),
        Query<ShowGrid>(
            "rounds", "grid", "Shows which hospitals were in each of 40 aggregations, and why the others were not.",
            "rounds grid --job breast-tumour",
            [new("round", "N", "The last aggregation to show. Default: the newest.", ArgumentKind.Number), Job])
                .For(Everybody),
        Watch<WatchRounds>("rounds", "watch", "Shows a job's aggregations live until the job ends.",
            "rounds watch", Job).For(JobRoles),
        Query<ShowRound>("rounds", "show",
            "Shows a committed aggregation: its hospitals, loss, traffic, duration and model.",
            "rounds show 12",
            [new("round", "N", "The aggregation's number.", ArgumentKind.Number, IsRequired: true), Job]).For(JobRoles),
        Query<ExplainRound>("rounds", "explain",
            "Explains an aggregation: which hospitals took part, which dropped out, when and why, and what to do.",
            "rounds explain 12",
            [
                new("round", "N",
                    "The aggregation's number. Default: the open one, or else the last one.", ArgumentKind.Number),
                Job,
                new("last", "", "Show only the last failed attempt.", ArgumentKind.Switch),
            ]).For(JobRoles),
        Query<ListHospitals>("hospitals", "list",
            "Lists the federation's hospitals, their state, and when the hub last heard from each.",
            "hospitals list", []).For(Everybody),
        Query<ShowHospital>("hospitals", "show", "Shows a hospital's state and its part in a job's aggregations.",
            "hospitals show berlin", [NameOfHospital, Job]),
        Change<SuspendHospital>("hospitals", "suspend",
            "Suspends a hospital: no aggregation invites it until it is resumed.",
            "hospitals suspend berlin --reason \"new scanner\"", [NameOfHospital, Reason]),
        Change<ResumeHospital>("hospitals", "resume", "Resumes a suspended hospital: aggregations invite it again.",
            "hospitals resume berlin", [NameOfHospital]),
        Query<ShowCluster>("cluster", "show", "Lists the cluster's nodes and its leader, and why a node is not ready.",
            "cluster show", []),
        Query<ShowPrivacy>("privacy", "status",
            "Shows the privacy guarantee of each job. The amount that a hospital has spent is in the "
                + "hospital's own ledger.",
            "privacy status", []),
        Query<VerifyAudit>("audit", "verify", "Checks the jobs' journals and results for changes.",
            "audit verify --job breast-tumour",
            [
                Job with { Description = "The name of the job. Default: all jobs." },
                new("link", "HASH", "Check that the journal still has a link that 'audit verify' printed earlier.",
                    ArgumentKind.Option),
            ]).For(Role.Operator, Role.Auditor),
        Query<ListTrail>("audit", "list", "Lists the hub's audit trail: every change, export and refusal.",
            "audit list --since 2027-01-31 --identity auditor",
            [
                new("since", "DAY", "The first day, in UTC. Default: the beginning.", ArgumentKind.Option),
                new("person", "NAME", "Only the commands of this person, in any letter case.", ArgumentKind.Option),
            ]).For(Role.Auditor),
        Query<ListMembers>("members", "list", "Lists the members in the newest members file, and the fingerprint.",
            "members list", []).For(Everybody),
        Query<ListApplicants>("members", "waiting", "Names the join requests that are waiting, without fetching them.",
            "members waiting", []),
        Query<PullRequests>("members", "pull", "Fetches the join requests that are waiting for the office.",
            "members pull", []).AsExport(),
        Change<PushMembers>("members", "push", "Sends a new members file from the office to the hub.",
            "members push members.json",
            [new("file", "FILE", "The members file.", ArgumentKind.File, IsRequired: true)]),
    ];

    /// <summary>The command that a request belongs to.</summary>
    public static OperatorCommand Find(OperatorRequest request) =>
        All.Single(command => command.RequestType == request.GetType());

    private static OperatorArgument NameArgument(string thing) =>
        new("name", "NAME", $"The {thing}'s name.", ArgumentKind.Word, IsRequired: true);

    private static OperatorCommand<T> Query<T>(
        string group, string name, string description, string example, ImmutableArray<OperatorArgument> arguments)
        where T : OperatorRequest => new(group, name, description, example, arguments);

    private static OperatorCommand<T> Change<T>(
        string group, string name, string description, string example, ImmutableArray<OperatorArgument> arguments)
        where T : OperatorRequest => new(group, name, description, example, arguments) { IsChange = true };

    private static OperatorCommand<T> Watch<T>(
        string group, string name, string description, string example, OperatorArgument argument)
        where T : OperatorRequest => new(group, name, description, example, [argument]) { IsStream = true };
}
