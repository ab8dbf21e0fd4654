using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Evaluation;

/// <summary>The faults and warnings of the folder Evaluation.</summary>
public static class EvaluationFaults
{
    /// <summary>A warning in a result. Some patients have no value for an input, or a value without a logarithm. The
    /// model took the mean of a number, or the reference of a category. The table of patients counts the empty
    /// values.</summary>
    /// <remedy>For a study of effects, compare with a job whose inputs have <c>missing = drop</c>.</remedy>
    public static readonly FaultNumber ValuesFilledIn = new(4094, ExitCode.Done);
}
