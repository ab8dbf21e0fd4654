using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Api;

/// <summary>A study, and each hospital's decision.</summary>
public record StudyStatus : HubReply
{
    [JsonPropertyName("study")]
    public required string Name { get; init; }

    /// <summary>The number of the newest version. The answers are about this one.</summary>
    public int Version { get; init; } = 1;

    public required string Author { get; init; }

    public required string Purpose { get; init; }

    public required ImmutableArray<string> People { get; init; }

    public required string Dataset { get; init; }

    /// <summary>The last day, such as 2027-01-31.</summary>
    public required string Ends { get; init; }

    public required DateTimeOffset ProposedAt { get; init; }

    public required ImmutableArray<Approval> Hospitals { get; init; }

    /// <param name="Away">Whether the hospital is away or suspended. Its answer may then be old.</param>
    public sealed record Approval(string Hospital, string Answer, string? Reason, bool Away)
    {
        /// <summary>Null if the hospital has never approved the study.</summary>
        public StudyProtocol.StudyUse? Use { get; init; }

        /// <summary>Null if the study has no privacy budget, or the hospital has stated none.</summary>
        public BudgetStatement? Budget { get; init; }
    }

    /// <summary>Describes a study by its newest version and the hospitals' answers about it.</summary>
    /// <param name="away">The hospitals that could not be asked now.</param>
    public static StudyStatus Describe(
        SignedStudy study, ImmutableArray<StudyEvidence.Entry> answers, DateTimeOffset proposedAt,
        IEnumerable<string> away)
    {
        var plan = study.Plan;
        return new StudyStatus
        {
            Name = plan.Name,
            Author = study.Author,
            Purpose = plan.Purpose,
            People = plan.People,
            Dataset = plan.Dataset,
            Ends = Invariant($"{plan.Ends:yyyy-MM-dd}"),
            Version = plan.Version,
            ProposedAt = proposedAt,
            Hospitals = [.. plan.Hospitals.Select(DescribeAnswer)],
        };

        Approval DescribeAnswer(HospitalId hospital)
        {
            var answer = answers.FirstOrDefault(entry => entry.Hospital == hospital)?.Answer;
            var word = answer is null ? "not-heard" : plan.FormatVerdict(answer.Verdict);
            var name = $"{hospital}";
            return new Approval(name, word, answer?.Reason, away.Contains(name))
            {
                Use = answer?.Use,
                Budget = answer?.Budget,
            };
        }
    }

    /// <summary>The privacy budgets that the hospitals have stated.</summary>
    public ImmutableArray<BudgetStatement> ListBudgets() =>
        [.. Hospitals.Select(approval => approval.Budget).OfType<BudgetStatement>()];

    /// <summary>The hospitals that have replaced the data of this job, each with its present snapshot.</summary>
    /// <param name="job">STUDY.JOB.</param>
    public string[] ListRenewals(string job) =>
    [
        .. Hospitals.Where(approval => approval.Use?.Outdated.Contains(job) == true)
            .Select(approval => $"{approval.Hospital} ({approval.Use!.Snapshot.Name})"),
    ];

    /// <inheritdoc cref="ListRenewals" path="/param"/>
    public ResultState FindResultState(string job)
    {
        var reviewers = Hospitals.Where(approval => approval.Use?.Held.Contains(job) == true)
            .Select(approval => approval.Hospital);
        return new ResultState([.. ListRenewals(job)], [.. reviewers]);
    }

    /// <summary>Says that the newest version is an amendment which some hospitals have not approved; otherwise null.
    /// </summary>
    public string? DescribeAmendment()
    {
        string[] undecided = [.. List("pending"), .. List("refused")];
        return Version == 1 || undecided.Length == 0
            ? null
            : $"These terms and budgets are those of version {Version}, which is not approved at "
                + $"{string.Join(", ", undecided)}. An earlier version stays in force wherever it was approved.";
    }

    /// <summary>The hospitals that have given this answer.</summary>
    public string[] List(string answer) =>
        [.. Hospitals.Where(approval => approval.Answer == answer).Select(approval => approval.Hospital)];
}
