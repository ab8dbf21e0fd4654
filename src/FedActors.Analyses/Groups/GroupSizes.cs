using System.Collections.Immutable;
using FedActors.Core.Jobs;

namespace FedActors.Analyses.Groups;

/// <summary>The totals of a job's first sum. All count patients, except <paramref name="Rows"/>.</summary>
/// <param name="Selected">Those that the filter keeps.</param>
/// <param name="Excluded">Those that the filter excludes.</param>
/// <param name="Cohort">Those that a model learns from, or that a table describes.</param>
/// <param name="Rows">The rows of the cohort.</param>
internal sealed record GroupSizes(long Selected, long Excluded, long Cohort, long Rows)
{
    /// <summary>Those that only test a model.</summary>
    public long HeldOut { get; init; }

    /// <summary>Those with a value in the target that the model cannot learn.</summary>
    public long Unlearnable { get; init; }

    /// <summary>The columns of the target in the cohort, without its times.</summary>
    public ImmutableArray<ColumnSizes> Outcomes { get; init; } = [];

    /// <summary>The same columns among the held-out patients.</summary>
    public ImmutableArray<ColumnSizes> HeldOutOutcomes { get; init; } = [];

    /// <summary>The inputs in the cohort. Empty if a program prepares its inputs itself.</summary>
    public ImmutableArray<ColumnSizes> Inputs { get; init; } = [];
}

/// <summary>The groups that one column makes. A patient with several rows can be in several groups.</summary>
/// <param name="Gaps">Patients without a value in a row. With <c>missing = drop</c>, these rows are left out.</param>
/// <param name="Others">Patients with another number than 0 and 1.</param>
/// <param name="Levels">The patients of each value of a category. A number has two levels: not 1, and not 0. For yes
/// and no, these are its two sides. For other numbers, they show if only a few patients have a value, or differ from 0.
/// </param>
internal sealed record ColumnSizes(InputPlan Input, long Gaps, long Others, ImmutableArray<long> Levels)
{
    public const int No = 0, Yes = 1;

    public bool IsCategory => Input.Kind == ColumnKind.Category;
}
