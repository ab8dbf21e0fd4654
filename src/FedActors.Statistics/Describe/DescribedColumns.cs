using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Studies;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Describe;

/// <summary>The columns and variables of a description, as its job declares them.</summary>
/// <param name="Target">Divides the patients. It has no column if the table has no groups.</param>
public sealed record DescribedColumns(JobContext Context, ImmutableArray<DeclaredColumn> Inputs, TargetPlan Target)
{
    /// <summary>Those of the inputs and of the target.</summary>
    public ImmutableArray<string> Names => [.. Inputs.Select(input => input.Name).Union(Target.Columns)];

    /// <inheritdoc cref="AccessedColumns.DescribeLimits"/>
    public AnalysisLimits Limits => AccessedColumns.DescribeLimits(Context, Names);

    /// <summary>The rows that have a group. Held-out patients count like all others.</summary>
    public Selection SelectRows() => Target.SelectRows(new Selection { UsesHeldOut = true }, Context.Columns);
}
