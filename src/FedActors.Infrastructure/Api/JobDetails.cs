using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>job show</c>.</summary>
public sealed record JobDetails : JobStatus
{
    [JsonConstructor]
    private JobDetails()
    {
    }

    [SetsRequiredMembers]
    public JobDetails(JobStatus job) : base(job)
    {
    }

    /// <summary>The committed rounds of all steps. Null for a researcher, while the result is under review.</summary>
    public int? CommittedRounds { get; init; }

    /// <summary>Null if <see cref="CommittedRounds"/> is.</summary>
    public int? FailedAttempts { get; init; }

    /// <summary>The hash of the newest model. Null before the first round, and for all but researchers.</summary>
    public string? WeightsSha256 { get; init; }

    /// <summary>The round of training whose model the job keeps.</summary>
    public int ModelRound { get; init; }

    public string Method { get; init; } = "";

    /// <summary>The fewest hospitals in a round; null if each round needs all of them.</summary>
    public int? MinimumHospitals { get; init; }

    public string Privacy { get; init; } = "";

    public ResultState? Result { get; init; }

    /// <summary>The training round of <see cref="WeightsSha256"/>. This and all further values come from the hospitals'
    /// letters, and never from the hub.</summary>
    [JsonIgnore]
    public int ReportedRound { get; init; }

    [JsonIgnore]
    public bool KeepsEarlierModel { get; init; }

    /// <inheritdoc cref="CommittedRound.Tested"/>
    [JsonIgnore]
    public string? Tested { get; init; }
}
