using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;

namespace FedActors.Runtime.Commands;

/// <summary>Describes studies and dictionaries for people. A person's program writes these texts itself, from what it
/// has checked. The hub's own machine gets them from the hub.</summary>
public static class StudyText
{
    /// <summary>The text of <c>study show</c>.</summary>
    public static string Write(StudyDetails study) => string.Join('\n', ListLines(study));

    /// <summary>The text of <c>study propose</c>, <c>amend</c> and <c>retract</c>.</summary>
    /// <param name="sent">The version that the person has sent.</param>
    public static string WriteProposal(StudyPlan sent, StudyDetails study)
    {
        var news = sent switch
        {
            _ when study.New != true => "was already proposed. Nothing was changed",
            { IsRetracted: true } => "is retracted. Each hospital deletes its snapshot",
            { Version: > 1 } => "is amended",
            _ => "is proposed",
        };
        return $"Study '{sent.Name}' {news}.\n\n{Write(study)}";
    }

    /// <summary>The text of <c>datasets show</c>.</summary>
    public static string Write(DatasetDetails dataset)
    {
        var heading = $"Dataset {dataset.Name} at {string.Join(", ", dataset.Hospitals)}";
        var lines = dataset.Dictionary.TrimEnd().Split('\n').Select(PeerText.Safe).Concat(dataset.Differences);
        return string.Join('\n', lines.Prepend(heading));
    }

    private static IEnumerable<string> ListLines(StudyDetails study)
    {
        var plan = study.Signed.Plan;
        yield return $"Study {plan.Name}, version {plan.Version}, {(plan.IsRetracted ? "retracted" : "proposed")} by "
            + $"{study.Author}";
        yield return $"Purpose:      {PeerText.Safe(plan.Purpose)}";
        yield return $"People:       {string.Join(", ", plan.People)}";
        yield return $"Dataset:      {PeerText.Safe($"{plan.Dataset}, with {string.Join(", ", plan.Columns)}")}";
        yield return $"Variables:    {ListNames(plan.Variables)}";
        yield return $"Populations:  {ListNames(plan.Populations)}";
        yield return $"Planned:      {plan.Jobs.Length} {(plan.Jobs.Length == 1 ? "job" : "jobs")}";
        yield return plan.Explore.Jobs == 0
            ? "Explore:      none"
            : $"Explore:      {plan.Explore.Jobs} jobs of {string.Join(", ", plan.Explore.Analyses)}";
        yield return $"Small counts: below {plan.MinimumCount}";
        yield return $"Budget:       {plan.Budget?.ToString() ?? "none, so no job has noise"}";
        if (plan.Budget is not null)
            yield return $"Unplanned:    {plan.UnplannedJobs} with differential privacy may run without a decision";
        yield return $"Ends:         {plan.Ends:yyyy-MM-dd}";
        foreach (var version in study.Versions.Skip(1))
            yield return $"Version {version.Number}:    {PeerText.Safe(version.Reason)} ({version.Author}, "
                + $"{version.ProposedAt:yyyy-MM-dd})";
        var answers = study.Hospitals.Select(string[] (own) =>
            [own.Hospital, own.Answer, $"{own.Use?.Snapshot.Name}", $"{own.Use?.JobsLeft}", Explain(own)]);
        yield return $"\n{TerminalTable.Of(["HOSPITAL", "ANSWER", "DATA", "LEFT TO EXPLORE", ""], answers)}";
        var stages =
            study.Jobs.Select(string[] (job) => [job.Name, job.Stage, job.SubmittedBy, study.DescribeResult(job.Name)]);
        if (!study.Jobs.IsEmpty)
            yield return $"\n{TerminalTable.Of(["JOB", "STAGE", "BY", ""], stages)}";
    }

    private static string ListNames(ImmutableArray<Definition> definitions) =>
        PeerText.Safe(string.Join(", ", definitions.Select(one => one.Name).DefaultIfEmpty("none")));

    private static string Explain(StudyStatus.Approval approval)
    {
        if (!approval.Away)
            return approval.Reason ?? "It has not answered yet.";
        if (approval.Reason is null)
            return "It is away or suspended.";
        return $"{approval.Reason} It is away or suspended, so this may be old.".Trim();
    }
}
