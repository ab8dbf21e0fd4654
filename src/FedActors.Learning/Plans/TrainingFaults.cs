using FedActors.Protocol.Faults;

namespace FedActors.Learning.Plans;

/// <summary>The faults and warnings of a training.</summary>
public static class TrainingFaults
{
    /// <summary>The job finished, but its training loss rose or training diverged at a hospital. The model is probably
    /// not useful. The console, the report, <c>job show</c> and <c>rounds explain</c> show this warning. In jobs with
    /// differential privacy, hospitals do not report their loss, so this warning does not appear. For a script, the
    /// warning says that the script's own loss rose, unless the hospitals' evaluations show a healthy training.
    /// </summary>
    /// <remedy>Check that all inputs are scaled. In a federation, ask each hospital to look for "should check its data"
    /// in its log: a unit may differ. Then look for placeholder values such as 999999. Lower the learning rate only if
    /// both are correct: otherwise the warning disappears, but the model stays bad. Do not raise
    /// <c>job.secure-aggregation.range</c>; a larger range makes the problem worse.</remedy>
    public static readonly FaultNumber TrainingRanAway = new(4030, ExitCode.Done);

    /// <summary>A hospital counts for at most <c>job.secure-aggregation.weight-cap</c> patients, 4,096 by default. The
    /// rounds of this job counted fewer patients than the job has, although no hospital dropped out. So a large
    /// hospital probably has too little weight, and the model differs from that of pooled data. The same warning
    /// appears if a hospital has left the federation, or if <c>job.patients</c> is too large. A simulation raises the
    /// cap by itself, but no real node knows the size of another hospital. <c>newton</c> has no cap.</summary>
    /// <remedy>Submit the job under another name, with <c>secure-aggregation { ring-bits = 64, weight-cap = N }</c>. N
    /// must be at least the number of training records at the largest hospital.</remedy>
    public static readonly FaultNumber WeightCapped = new(4032, ExitCode.Done);

    /// <summary>A warning in a result. A running statistic, such as a variance of BatchNorm, was beyond 1e9 at a
    /// hospital. The hospital sent 1e9 instead, so the model's predictions can be wrong.</summary>
    /// <remedy>Scale the network's inputs in the script, for example to a deviation of 1.</remedy>
    public static readonly FaultNumber StatisticsBeyondRange = new(4035, ExitCode.Done);

    /// <summary>A warning in a result. The sums of a script rounded the updates to steps above 1e-6. Smaller changes
    /// were lost. Either the job sets <c>ring-bits = 32</c> for many hospitals, or the scripts name far fewer
    /// <c>patients</c> than they have rows.</summary>
    /// <remedy>Nothing, if the training takes longer steps. Otherwise set <c>job.secure-aggregation.ring-bits = 64</c>.
    /// This doubles the traffic.</remedy>
    public static readonly FaultNumber UpdatesRounded = new(4036, ExitCode.Done);

    /// <summary>A warning in a result. A node restarts a script after a crash, to make room for another job, and when
    /// another program needs its GPU. The script then loses its variables. On real nodes, the warning says that this
    /// has happened. In a simulation, it says that a new process gives another update for the same round, and names the
    /// cause.</summary>
    /// <remedy>Create optimizer, scheduler and random generators inside the loop, from <c>task.round</c> and
    /// <c>task.seed</c>. Or save their state in <c>task.folder</c>. Then simulate the job again.</remedy>
    public static readonly FaultNumber ScriptRemembers = new(4037, ExitCode.Done);

    /// <summary>A warning in a result. In some rounds, the scripts of all hospitals sent back the weights that they had
    /// received, or changed them by less than the rounding of the sum.</summary>
    /// <remedy>Check that the script calls its optimizer, that its learning rate is above 0, and that it sends the
    /// weights of the model that it has trained.</remedy>
    public static readonly FaultNumber NoWeightChanged = new(4038, ExitCode.Done);

    /// <summary>A warning in a simulation's result. The federated model is clearly worse than the same model trained
    /// on the pooled data. If the hospitals take several local steps in each round, the usual cause is
    /// [client drift](../research/training.md#client-drift).</summary>
    /// <remedy>For a network, use <c>fedsgd</c> if the hospitals can afford its traffic. Otherwise take fewer local
    /// steps in each round, and run more rounds.</remedy>
    public static readonly FaultNumber WorseThanPooled = new(4039, ExitCode.Done);

    /// <summary>The job asks for differential privacy, but FedActors cannot limit what one patient adds with this model
    /// or algorithm. The job is refused.</summary>
    /// <remedy>Choose another model or algorithm, or remove the privacy settings. Without differential privacy,
    /// single patients have no guarantee.</remedy>
    public static readonly FaultNumber PrivacyNotTrained = new(6030, ExitCode.BadInput);

    /// <summary>A training setting is outside the hospital's limits. The limits cover algorithm, range, learning rate,
    /// local steps, l2, batch size and model size. Extreme settings can make an update reveal more about the patients
    /// than training needs.</summary>
    /// <remedy>Change the setting that the message names. If training needs it, ask the hospital's data officer to
    /// change the limit in the policy. A hospital without a policy file uses the defaults in
    /// <c>hocon/policy.conf</c>.</remedy>
    public static readonly FaultNumber UpdateAgainstPolicy = new(6040, ExitCode.Refused);

    /// <summary>The model has weights that are not finite or are beyond 1,000,000,000. The hospital did not train on
    /// it.</summary>
    /// <remedy>Check the weights that the job starts from.</remedy>
    public static readonly FaultNumber ModelOutOfBounds = new(6041, ExitCode.Failed);
}
