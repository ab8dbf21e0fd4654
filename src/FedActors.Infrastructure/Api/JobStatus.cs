using System.Text.Json.Serialization;

namespace FedActors.Infrastructure.Api;

/// <summary>A job and its stage. It is also the last reply of <c>job watch</c>.</summary>
public record JobStatus : HubReply
{
    /// <summary>STUDY.JOB.</summary>
    [JsonPropertyName("job")]
    public required string Name { get; init; }

    public required string SubmittedBy { get; init; }

    /// <summary>One of waiting, running, paused, done, failed and aborted.</summary>
    public required string Stage { get; init; }

    /// <summary>Whether someone has aborted the job, and the hub is still closing it.</summary>
    [JsonPropertyName("aborting")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsAborting { get; init; }

    /// <summary>Why the job waits, or how it ended.</summary>
    public required string Reason { get; init; }

    /// <summary>The code of the job's fault; null if it has none.</summary>
    public required string? Code { get; init; }

    /// <summary>Whether a policy or a privacy budget has refused the job.</summary>
    public required bool Refused { get; init; }

    /// <summary>Why the job has failed or was aborted, with the remedy and the exit code. Otherwise null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public FailureReply.Reason? Fault { get; init; }

    public required DateTimeOffset SubmittedAt { get; init; }

    /// <summary>How often the job has ended. A failed or aborted job can resume, and end again.</summary>
    public int Ends { get; init; }

    /// <summary>The most rounds of training.</summary>
    public required int? Rounds { get; init; }

    /// <summary>The committed rounds of training.</summary>
    public required int? Committed { get; init; }

    /// <summary>When the last round was committed.</summary>
    public required DateTimeOffset? Since { get; init; }

    public required double? SecondsPerRound { get; init; }

    public required string? PlanHash { get; init; }

    /// <summary>Whether the job is an exact fit. It stops at convergence, far below <see cref="Rounds"/>.</summary>
    public bool Exact { get; init; }

    /// <summary>The failed or aborted job from whose model this one starts. Otherwise null, and in a list.</summary>
    public string? UnfinishedStart { get; init; }

    /// <summary>The result's warnings, one on each line. Only a researcher's own program can add them.</summary>
    public string? Warning { get; init; }

    [JsonIgnore]
    public string Study => Name.Split('.')[0];

    /// <summary>The word that every page and command shows for the job.</summary>
    [JsonIgnore]
    public string State => IsAborting && !IsOver ? "aborting" : Stage;

    [JsonIgnore]
    public bool IsDone => Stage == "done";

    [JsonIgnore]
    public bool HasFailed => Stage == "failed";

    [JsonIgnore]
    public bool IsOver => IsDone || HasFailed || Stage == "aborted";

    /// <summary>When the job last made progress.</summary>
    [JsonIgnore]
    public DateTimeOffset MovedAt => Committed > 0 && Since > SubmittedAt ? Since.Value : SubmittedAt;
}
