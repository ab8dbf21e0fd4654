using FedActors.Protocol.Faults;

namespace FedActors.Learning.Plans;

/// <summary>Errors and warnings for training jobs.</summary>
public static class TrainingFaults
{
    /// <summary>The job finished, but its training loss increased or training diverged at a hospital, so the model is
    /// probably not useful. The warning appears in the console, the report, <c>job show</c> and <c>rounds explain</c>,
    /// except in differentially private jobs, where hospitals do not report their loss. For a script, it means that the
    /// script's own loss increased, and it is omitted if the hospitals' evaluations show that training went
    /// well.</summary>
    /// <remedy>Check that all inputs are scaled. In a federation, ask each hospital to search its log for "should check
    /// its data", which may point to a different unit. Then look for placeholder values such as 999999. Lower the
    /// learning rate only after ruling out both causes, or the warning will disappear while the model stays poor. Do
    /// not increase <c>job.secure-aggregation.range</c>, as a larger range makes the problem worse.</remedy>
    public static readonly FaultNumber TrainingRanAway = new(4030, ExitCode.Done);

    /// <summary>The job stopped after a round in which a large hospital counted for fewer patients than it has, so the
    /// model would have differed from one trained on pooled data. By default, a hospital's weight is limited only if it
    /// is about 64 times the average or more. A <c>job.secure-aggregation.weight-cap</c> below 4,096 limits large
    /// hospitals on purpose, and does not cause this error.</summary>
    /// <remedy>Remove <c>weight-cap</c>, set <c>job.secure-aggregation.ring-bits = 64</c>, and submit the job under a
    /// new name.</remedy>
    public static readonly FaultNumber WeightCapped = new(4032, ExitCode.Failed);

    /// <summary>The job stopped because a running statistic, such as a BatchNorm variance, exceeded 1e9 at a hospital.
    /// Secure aggregation cannot carry such a number, so the model's predictions would have been wrong.</summary>
    /// <remedy>Scale the network's inputs in the script, for example to a standard deviation of 1.</remedy>
    public static readonly FaultNumber StatisticsBeyondRange = new(4035, ExitCode.Failed);

    /// <summary>Secure aggregation would round the updates of a script or a network in steps larger than 1e-6. A job
    /// that sets <c>ring-bits = 32</c> for too many hospitals or too large a <c>range</c> is refused before it starts.
    /// If a script reports far fewer <c>patients</c> than it has rows, the following rounds use a finer scale, so the
    /// job fails only if that happens in its last round.</summary>
    /// <remedy>Set <c>job.secure-aggregation.ring-bits = 64</c>, which doubles the network traffic.</remedy>
    public static readonly FaultNumber UpdatesRounded = new(4036, ExitCode.BadInput);

    /// <summary>A script loses its variables when the node restarts it, which happens after a crash, to make room for
    /// another job, or when another program needs its GPU. In a result from real nodes, this warning means that such a
    /// restart occurred. In a simulation, it means that a new process produces a different update for the same round,
    /// and it identifies the cause.</summary>
    /// <remedy>Create the optimiser, scheduler and random number generators inside the loop, based on <c>task.round</c>
    /// and <c>task.seed</c>, or save their state in <c>task.folder</c>. Then simulate the job again.</remedy>
    public static readonly FaultNumber ScriptRemembers = new(4037, ExitCode.Done);

    /// <summary>The result includes rounds in which every hospital's script returned the weights unchanged, or changed
    /// them by less than the aggregate's rounding precision.</summary>
    /// <remedy>Check that the script calls its optimiser, uses a learning rate above 0 and sends the weights of the
    /// model that it actually trained.</remedy>
    public static readonly FaultNumber NoWeightChanged = new(4038, ExitCode.Done);

    /// <summary>In this simulation, the federated model is clearly worse than the same model trained on the pooled
    /// data. If hospitals take several local steps per round, the usual cause is [client
    /// drift](../research/training.md#client-drift).</summary>
    /// <remedy>For a network, use <c>fedsgd</c> if the hospitals can afford the traffic. Otherwise, run more rounds
    /// with fewer local steps each.</remedy>
    public static readonly FaultNumber WorseThanPooled = new(4039, ExitCode.Done);

    /// <summary>The job was refused because it requests differential privacy, but FedActors cannot bound a single
    /// patient's contribution with this model or algorithm.</summary>
    /// <remedy>Choose a different model or algorithm, or remove the privacy settings. Without differential privacy,
    /// individual patients have no privacy guarantee.</remedy>
    public static readonly FaultNumber PrivacyNotTrained = new(6030, ExitCode.BadInput);

    /// <summary>A training setting is outside the hospital's limits, which cover the algorithm, range, learning rate,
    /// local steps, l2, batch size and model size. Extreme settings can make an update reveal more about patients than
    /// training requires.</summary>
    /// <remedy>Change the setting identified in the message or, if you need it, ask the hospital's data officer to
    /// adjust the limit in the policy. A hospital without a policy file uses the defaults in
    /// <c>hocon/policy.conf</c>.</remedy>
    public static readonly FaultNumber UpdateAgainstPolicy = new(6040, ExitCode.Refused);

    /// <summary>The hospital did not train the model because some of its weights are not finite or exceed
    /// 1,000,000,000.</summary>
    /// <remedy>Check the job's initial weights.</remedy>
    public static readonly FaultNumber ModelOutOfBounds = new(6041, ExitCode.Failed);
}
