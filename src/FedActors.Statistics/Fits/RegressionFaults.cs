using FedActors.Protocol.Faults;

namespace FedActors.Statistics.Fits;

/// <summary>Warnings about regression fits.</summary>
public static class RegressionFaults
{
    /// <summary>The model did not converge, so the result carries this warning, <c>"converged": false</c> and no
    /// p-values. Either an exact fit ran out of rounds and has no estimates, or training with local steps ended away
    /// from the optimum. The model's predictions may still be good.</summary>
    /// <remedy>Do not publish the coefficients. Set <c>training.algorithm = newton</c> or increase
    /// <c>training.rounds</c>, as the message advises.</remedy>
    public static readonly FaultNumber NotConverged = new(4033, ExitCode.Failed);

    /// <summary>The inputs predict the outcome perfectly for some patients, for example because every patient with a
    /// particular sign has cancer. The best-fitting coefficient is then infinite, so the result carries this warning
    /// and gives no estimate for that coefficient and no p-values at all. A simulation may also show this code next
    /// to a hospital whose local model cannot be fitted, which does not affect the federated model.</summary>
    /// <remedy>Leave out the input, merge rare values, or set <c>training.l2</c> above 0. In a regression, this key is
    /// called <c>l2</c>.</remedy>
    public static readonly FaultNumber Separation = new(4060, ExitCode.Failed);

    /// <summary>An input in this result is constant or is fully determined by earlier ones, such as <c>female</c>
    /// alongside <c>sex</c>. Cox regression also cannot estimate hospital-level properties, because it compares
    /// patients within each hospital. An unpenalised exact fit drops the term, as R does, whereas a penalised fit
    /// splits the effect between the inputs.</summary>
    /// <remedy>Remove the input from the job.</remedy>
    public static readonly FaultNumber Aliased = new(4061, ExitCode.Done);

    /// <summary>Some coefficients in this result depend heavily on the penalty and would be very different, or
    /// infinite, without it. The cause is separation, a small sample or highly correlated inputs.</summary>
    /// <remedy>You can use the predictions, but do not publish these coefficients as effects. To check for separation,
    /// set <c>training.l2 = 0</c>. In a regression, this key is called <c>l2</c>.</remedy>
    public static readonly FaultNumber PenaltyDecides = new(4062, ExitCode.Done);

    /// <summary>The model in this result has more than 500 parameters, so it was fitted without its Hessian. Without a
    /// penalty, the optimum may be infinite or not unique, and the fit detects this only when a single input is the
    /// cause.</summary>
    /// <remedy>Use fewer inputs, or set <c>training.l2</c> above 0.</remedy>
    public static readonly FaultNumber TooWideToCheck = new(4066, ExitCode.Done);

    /// <summary>The aggregates could not confirm that the coefficients in this result have converged, because the job
    /// adds noise or has too many parameters.</summary>
    /// <remedy>Judge the model by its predictions. More rounds bring it closer to the optimum. To publish effect
    /// estimates, use <c>training.algorithm = newton</c> without differential privacy.</remedy>
    public static readonly FaultNumber ConvergenceUnknown = new(4088, ExitCode.Done);

    /// <summary>The hospitals differ both in a term and in the outcome, so pooling their patients would confound its
    /// effect. If that changes the conclusion, a regression or a survival analysis compares patients only within their
    /// hospital, and an exact training or Firth's regression hides the coefficient. A smaller shift only gets this
    /// warning, as does a job that has chosen how it treats hospitals.</summary>
    /// <remedy>Publish the estimate within hospitals, which <c>strata(hospital)</c> in the formula and the propensity
    /// formula always gives. If patients of different hospitals can be compared directly, write
    /// <c>hospitals-alike = true</c>.</remedy>
    public static readonly FaultNumber HospitalConfounds = new(4120, ExitCode.Done);
}
