using FedActors.Protocol.Faults;

namespace FedActors.Statistics.Fits;

/// <summary>The faults and warnings of the folder Regression.</summary>
public static class RegressionFaults
{
    /// <summary>A warning in a result. The model is not the best fit, so the result has <c>"converged": false</c> and
    /// no p-values. Either an exact fit has used up its rounds and has no estimates, or a training with local steps has
    /// ended beside the best fit. Its predictions may still be good.</summary>
    /// <remedy>Do not publish the coefficients. Set <c>training.algorithm = newton</c>, or raise
    /// <c>training.rounds</c>, as the message says.</remedy>
    public static readonly FaultNumber NotConverged = new(4033, ExitCode.Failed);

    /// <summary>A warning in a result. The inputs predict the outcome of some patients perfectly. For example, every
    /// patient with a sign has cancer. The best coefficient is then infinite. The result gives no estimate for it, and
    /// no p-values at all. A simulation can also show this number beside a hospital that cannot fit a model alone. The
    /// federated model is then not affected.</summary>
    /// <remedy>Leave the input out, join rare values, or set <c>training.l2</c> above 0. A regression calls
    /// this key <c>l2</c>.</remedy>
    public static readonly FaultNumber Separation = new(4060, ExitCode.Failed);

    /// <summary>A warning in a result. An input follows from earlier ones, such as <c>female</c> beside <c>sex</c>, or
    /// it never varies. Cox regression compares patients within a hospital, so it cannot estimate a property of
    /// hospitals either. An exact fit without a penalty leaves the term out, as R does. With a penalty, the inputs
    /// share their effect.</summary>
    /// <remedy>Remove the input from the job.</remedy>
    public static readonly FaultNumber Aliased = new(4061, ExitCode.Done);

    /// <summary>A warning in a result. Without the penalty, these coefficients would be far from their values, or
    /// infinite. The causes are separation, few patients, or inputs that resemble each other.</summary>
    /// <remedy>The predictions can be used. Do not publish these coefficients as effects. <c>training.l2 = 0</c> shows
    /// whether it is separation. A regression calls this key <c>l2</c>.</remedy>
    public static readonly FaultNumber PenaltyDecides = new(4062, ExitCode.Done);

    /// <summary>A warning in a result. A model with more than 500 parameters is fitted without its Hessian. Without a
    /// penalty, its best fit may be infinite or not unique. The fit notices this only if a single input is the
    /// cause.</summary>
    /// <remedy>Use fewer inputs, or set <c>training.l2</c> above 0.</remedy>
    public static readonly FaultNumber TooWideToCheck = new(4066, ExitCode.Done);

    /// <summary>A warning in a result. No sum has shown that the coefficients are those of the best fit: the job has
    /// noise, or too many parameters.</summary>
    /// <remedy>Judge the model by its predictions. More rounds bring it nearer to the best fit. To publish effects, use
    /// <c>training.algorithm = newton</c> without differential privacy.</remedy>
    public static readonly FaultNumber ConvergenceUnknown = new(4088, ExitCode.Done);

    /// <summary>A warning in a regression or an exact training. Own intercepts for the hospitals would move an estimate
    /// by more than its standard error. Or the arms still differ by hospital after propensity weights. The estimate
    /// then mixes the effect with differences between hospitals.</summary>
    /// <remedy>Add <c>strata(hospital)</c> to the formula, and to the propensity formula. A training has no formula, so
    /// publish the effects of a regression. Odds ratios also move if hospitals only differ in their risk.</remedy>
    public static readonly FaultNumber HospitalConfounds = new(4120, ExitCode.Done);
}
