using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>Whether a job's result is outdated or awaiting release.</summary>
/// <param name="Renewals">As <see cref="StudyStatus.ListRenewals"/>.</param>
/// <param name="Reviewers">The hospitals whose data officers hold the result.</param>
public sealed record ResultState(ImmutableArray<string> Renewals, ImmutableArray<string> Reviewers)
{
    /// <summary>Empty if the result is neither outdated nor held.</summary>
    /// <param name="isOver">Whether the job has ended. No officer then holds its result.</param>
    public string Describe(bool isOver = false)
    {
        if (!Renewals.IsEmpty)
            return $"OUTDATED: {string.Join(", ", Renewals)} replaced its data.";
        return Reviewers.IsEmpty || isOver ? "" : "The result is waiting for the data officer at "
            + $"{string.Join(", ", Reviewers)}.";
    }
}
