using System.Collections.Immutable;

namespace FedActors.Tables.Groups;

/// <summary>The totals of a job's first sum. All count patients, except <paramref name="Rows"/>.</summary>
/// <param name="Selected">Those that the filter keeps.</param>
/// <param name="Excluded">Those that the filter excludes.</param>
/// <param name="Cohort">Those that a model learns from, or that a table describes.</param>
/// <param name="Rows">The rows of the cohort.</param>
public sealed record GroupSizes(long Selected, long Excluded, long Cohort, long Rows)
{
    /// <summary>Those that only test a model.</summary>
    public long HeldOut { get; init; }

    /// <summary>Those that only guide a training.</summary>
    public long Validation { get; init; }

    /// <summary>Those with a value in the target that the model cannot learn.</summary>
    public long Unlearnable { get; init; }

    /// <summary>The columns of the target in the cohort, without its times.</summary>
    public ImmutableArray<ColumnSizes> Outcomes { get; init; } = [];

    /// <summary>The inputs in the cohort. Empty if a program prepares its inputs itself.</summary>
    public ImmutableArray<ColumnSizes> Inputs { get; init; } = [];
}
