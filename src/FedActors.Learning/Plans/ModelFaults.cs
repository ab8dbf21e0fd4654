using FedActors.Protocol.Faults;

namespace FedActors.Learning.Plans;

/// <summary>The faults of a model that does not fit its target or its metric.</summary>
internal static class ModelFaults
{
    /// <summary>The evaluation metric does not apply to this kind of model. For example, a yes/no model has no
    /// C-index.</summary>
    /// <remedy>Choose one of the metrics in the message, or remove <c>evaluation.metric</c>. The default, <c>auto</c>,
    /// uses the first one.</remedy>
    public static readonly FaultNumber MetricNotOfModel = new(1040, ExitCode.BadInput);

    /// <summary>The model cannot learn this kind of target. For example, logistic regression cannot learn survival
    /// times, and linear regression cannot learn classes.</summary>
    /// <remedy>Choose another model or another target. <c>mlp</c> learns yes/no outcomes, classes and numbers.</remedy>
    public static readonly FaultNumber OutcomeNotOfModel = new(1041, ExitCode.BadInput);
}
