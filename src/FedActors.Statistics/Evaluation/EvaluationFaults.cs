using FedActors.Protocol.Faults;

namespace FedActors.Statistics.Evaluation;

/// <summary>The faults and warnings of the folder Evaluation.</summary>
public static class EvaluationFaults
{
    /// <summary>A warning in a result. Some patients have no value for an input, or a value without a logarithm. The
    /// model took the mean of a number, or the reference of a category. The table of patients counts the empty
    /// values.</summary>
    /// <remedy>For a study of effects, compare with a job whose inputs have <c>missing = drop</c>.</remedy>
    public static readonly FaultNumber ValuesFilledIn = new(4094, ExitCode.Done);

    /// <summary>A warning in the result of a training with noise. The test on the held-out patients cannot tell the
    /// model from chance, or the model gives nearly all patients the same class.</summary>
    /// <remedy>Do not use the model. <c>fedactors privacy plan</c> says how many patients the noise needs. Include more
    /// patients, choose fewer inputs, or raise <c>privacy.epsilon</c>. Each new job costs budget.</remedy>
    public static readonly FaultNumber ModelUseless = new(4089, ExitCode.Done);
}
