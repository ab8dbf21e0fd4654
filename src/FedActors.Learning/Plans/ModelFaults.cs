using FedActors.Protocol.Faults;

namespace FedActors.Learning.Plans;

/// <summary>Errors for a model that does not match its target or metric.</summary>
internal static class ModelFaults
{
    /// <summary>The evaluation metric does not apply to this type of model. For example, a binary classifier has no
    /// C-index.</summary>
    /// <remedy>Choose one of the metrics listed in the message, or remove <c>evaluation.metric</c>. The default,
    /// <c>auto</c>, uses the first one in the list.</remedy>
    public static readonly FaultNumber MetricNotOfModel = new(1040, ExitCode.BadInput);

    /// <summary>The model does not support this type of target. For example, logistic regression cannot predict
    /// survival times, and linear regression cannot predict classes.</summary>
    /// <remedy>Choose a different model or target. <c>mlp</c> supports binary, multiclass and numeric targets.</remedy>
    public static readonly FaultNumber OutcomeNotOfModel = new(1041, ExitCode.BadInput);
}
