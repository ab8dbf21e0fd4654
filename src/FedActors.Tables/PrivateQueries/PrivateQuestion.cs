using FedActors.Core.Steps;

namespace FedActors.Tables.PrivateQueries;

/// <summary>A question with differential privacy: which rows and columns it reads, and what a patient adds.</summary>
/// <param name="Columns">Questions that share this object also share its computed values.</param>
/// <param name="Length">The numbers in a patient's vector.</param>
/// <param name="CreateQuery">Is called once for each sum, at a hospital.</param>
public record PrivateQuestion(QueryColumns Columns, int Length, Func<IPatientQuery> CreateQuery) : IQuestion
{
    /// <inheritdoc/>
    public virtual ValueTask<Readiness> PrepareAsync(IJobData data) => new(data.CheckReadiness(this));
}
