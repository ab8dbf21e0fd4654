using System.Text.Json.Serialization;
using FedActors.Core.Jobs;

namespace FedActors.Cli.Consoles;

/// <summary>The parts of the commands' JSON documents that the federation's console shows.</summary>
public static class HubAnswers
{
    public sealed record Proposal(
        [property: JsonPropertyName("study")] string Name, string Author, string Purpose,
        string[] People, string Dataset, string Ends, DateTimeOffset ProposedAt, Approval[] Hospitals)
    {
        /// <summary>The hospitals that have given this answer.</summary>
        public string[] List(params string[] answers) =>
            [.. Hospitals.Where(one => answers.Contains(one.Answer)).Select(one => one.Hospital)];
    }

    public sealed record Approval(string Hospital, string Answer, string? Reason, bool Away);

    /// <param name="Rounds">The most rounds of training.</param>
    /// <param name="Committed">The committed rounds of training.</param>
    /// <param name="Since">When the last round was committed.</param>
    public sealed record Job(
        [property: JsonPropertyName("job")] string Name, string SubmittedBy, string Stage,
        string Reason, DateTimeOffset SubmittedAt, int? Rounds, int? Committed, DateTimeOffset? Since)
    {
        public string Study => Name.Split('.')[0];

        public bool IsOver => Stage is "done" or "failed" or "aborted";

        /// <summary>The reason, without the words that only repeat the job's name.</summary>
        public string Explain() => Reason.Replace($"Job {Name} waits: ", "", StringComparison.Ordinal);

        /// <summary>When the job last made progress.</summary>
        public DateTimeOffset MovedAt => Committed > 0 && Since > SubmittedAt ? Since.Value : SubmittedAt;
    }

    /// <param name="Suspended">The reason; null if the hospital is not suspended.</param>
    public sealed record Hospital(
        [property: JsonPropertyName("hospital")] string Name, bool Attached,
        string? Suspended, DateTimeOffset? LastHeard, string Version)
    {
        public string State => Suspended is not null ? "suspended" : Attached ? "connected" : "away";
    }

    public sealed record Catalogue(Dataset[] Datasets, string[] NotHeard);

    public sealed record Dataset(string Name, string[] Columns, string[] Hospitals);

    /// <param name="Dictionary">The text of the dictionary's file.</param>
    public sealed record DatasetDetails(
        string Name, string[] Hospitals, string Dictionary, DeclaredColumn[] Columns, string[] Differences);

    public sealed record Membership(
        string Fingerprint, int Version, DateTimeOffset Expires, Member[] Members, Revocation[] Revoked);

    public sealed record Member(string Name, string Role, DateTimeOffset Until);

    public sealed record Revocation(string Name, DateTimeOffset At);

    /// <summary>A request to join or to renew.</summary>
    public sealed record Applicant(string Name);

    public sealed record Node(string Address, string Status, bool Leads, string Version);
}
