using FedActors.Protocol.Studies;

namespace FedActors.Tables.Inputs;

/// <summary>A variable of a study or a job. Each hospital computes it from its columns.</summary>
internal abstract record VariableColumn(Definition Definition, ColumnType Type) : DeclaredColumn(Definition.Name, Type)
{
    public abstract bool IsSpline { get; }
}
