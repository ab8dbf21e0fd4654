using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Studies;

/// <summary>What a data officer approves: who may ask what, of which patients, and until when.</summary>
/// <param name="Name">Letters, digits, '-' and '_'. A changed study needs another name.</param>
/// <param name="Ethics">The reference of the ethics vote, as the researcher gives it.</param>
/// <param name="Ends">The last day on which anything may leave a hospital, in UTC.</param>
/// <param name="People">The researchers who may run jobs and read their results, sorted.</param>
/// <param name="Hospitals">Sorted.</param>
/// <param name="Columns">The columns that jobs may read.
/// A name that ends with * stands for all names that begin so.</param>
/// <param name="Jobs">The planned jobs, each within this study.</param>
/// <param name="Budget">What all jobs with noise may cost together; null if the study has no such jobs.</param>
public sealed record StudyPlan(
    string Name, string Purpose, string Ethics, DateOnly Ends, ImmutableArray<string> People,
    ImmutableArray<HospitalId> Hospitals, string Dataset, ImmutableArray<string> Columns,
    ImmutableArray<CompiledJob> Jobs, PrivacyBudget? Budget = null)
{
    /// <summary>Whether jobs of the study may read this column, or all columns of this pattern.</summary>
    public bool Covers(string column) =>
        Columns.Any(own => own.EndsWith('*')
            ? column.AsSpan().StartsWith(own.AsSpan(..^1), StringComparison.OrdinalIgnoreCase)
            : column.Equals(own, StringComparison.OrdinalIgnoreCase));

    /// <summary>The characters in all texts that have no limit of their own.</summary>
    public int Length =>
        Jobs.Sum(job => job.Length) + Columns.Concat(People).Append(Ethics).Sum(text => text.Length);

    public bool HasEnded(DateTimeOffset now) => DateOnly.FromDateTime(now.UtcDateTime) > Ends;
}
