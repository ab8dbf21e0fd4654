using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Faults;

/// <summary>Errors in a hospital's policy, records, approvals and hub connection.</summary>
public static class HospitalFaults
{
    /// <summary>The file contains a section or key that is meant for another kind of node and would be ignored.
    /// Examples are a hospital section in a hub's file, or a cluster section for a hospital outside the
    /// cluster.</summary>
    /// <remedy>Remove the section or key, or set the role or attachment that it applies to.</remedy>
    public static readonly FaultNumber SettingOfAnotherRole = new(1086, ExitCode.BadInput);

    /// <summary>The key that selects the hospital's test set is missing, unreadable or has changed since the last
    /// start. The node does not start, because with a different key it would train on patients who were used to
    /// evaluate earlier models.</summary>
    /// <remedy>Restore the key from the ledger backup. If it is permanently lost, run the command shown in the
    /// message.</remedy>
    public static readonly FaultNumber HoldoutKeyMissing = new(2041, ExitCode.BadInput);

    /// <summary>The job adds less noise than the policy requires. This minimum applies regardless of epsilon.</summary>
    /// <remedy>Choose a smaller epsilon, or set <c>job.privacy.noise-multiplier</c> to at least the policy's
    /// minimum.</remedy>
    public static readonly FaultNumber NoiseBelowPolicy = new(6012, ExitCode.Refused);

    /// <summary>The job samples a larger fraction of the patients per step than the policy allows.</summary>
    /// <remedy>Lower <c>job.privacy.sampling-rate</c>.</remedy>
    public static readonly FaultNumber SamplingAbovePolicy = new(6013, ExitCode.Refused);

    /// <summary>The job's noise calculation assumes fewer surviving hospitals, or fewer colluding hospitals, than the
    /// policy requires.</summary>
    /// <remedy>Increase <c>job.privacy.minimum-survivors</c> or <c>job.privacy.assumed-colluders</c>. Both values are
    /// public. The more colluders you assume, the more noise each hospital adds.</remedy>
    public static readonly FaultNumber SurvivorsBelowPolicy = new(6014, ExitCode.Refused);

    /// <summary>The job could release more noisy aggregates than the policy allows.</summary>
    /// <remedy>Reduce the number of rounds or spare rounds (<c>job.privacy.spare</c>).</remedy>
    public static readonly FaultNumber RoundsAbovePolicy = new(6015, ExitCode.Refused);

    /// <summary>The total number of training patients across all hospitals is below the policy's minimum.</summary>
    /// <remedy>Add hospitals to the job, or talk to the data officer.</remedy>
    public static readonly FaultNumber PatientsBelowPolicy = new(6017, ExitCode.Refused);

    /// <summary>The job's epsilon or delta exceeds the policy's per-job limit. Epsilon is calculated by the
    /// <c>rdp-integer</c> accountant for the whole job, including all spare rounds.</summary>
    /// <remedy>Choose a smaller epsilon or delta.</remedy>
    public static readonly FaultNumber JobBudgetAbovePolicy = new(6020, ExitCode.Refused);

    /// <summary>Two rules in the policy contradict each other.</summary>
    /// <remedy>Change the rule identified in the message.</remedy>
    public static readonly FaultNumber PolicyContradicts = new(6035, ExitCode.BadInput);

    /// <summary>The hospital will not take part in any more attempts for this job. Each job is limited to 1,000 entries
    /// in the hospital's disclosure log, plus two per round, so that a hub cannot fill the disk by repeating its
    /// offers.</summary>
    /// <remedy>Run <c>fedactors rounds explain</c> to find out why the round keeps failing. Then resubmit the job under
    /// a new name, using <c>start-from</c> to continue from the last committed model.</remedy>
    public static readonly FaultNumber TooManyAttempts = new(6042, ExitCode.Failed);

    /// <summary>The policy file was edited while the node was running, and it now contains an error or a different
    /// <c>scope</c>. The hospital releases nothing, with or without differential privacy. The details are available
    /// from its own log, <c>/readyz</c> and <c>fedactors doctor</c>, while the hub sees only this error
    /// number.</summary>
    /// <remedy>Fix the file. The node rejoins from the next round without a restart, and any job that needs this
    /// hospital waits until then.</remedy>
    public static readonly FaultNumber PolicyUnusable = new(6062, ExitCode.BadInput);

    /// <summary>The <c>nominal-patients</c> value in the hospital's policy differs from the real number of patients by
    /// more than a factor of 16. If it is too large, noise drowns out the result and the data officer receives a
    /// warning. If it is too small, rounding is not accounted for, so no study with differential privacy can be
    /// approved. Lowering the value after an approval puts the study's differentially private jobs on hold until it is
    /// approved again. The hub never learns the real number.</summary>
    /// <remedy>Set <c>nominal-patients</c> to a round number closer to the real one, bearing in mind that it is public.
    /// Then approve the study.</remedy>
    public static readonly FaultNumber NominalPatientsFarOff = new(6090, ExitCode.Refused);

    /// <summary>An incident has halted all differentially private jobs at a hospital. Either such a job failed while
    /// reading patient data, or a study crashed or missed a deadline at that stage for the third time. A single
    /// patient's rows can cause this kind of failure, and epsilon does not cover what it reveals. Jobs without
    /// differential privacy continue to run. Restarting the node does not clear the incident.</summary>
    /// <remedy>If you are a researcher, contact the hospital's data officer. A job that needs this hospital waits and
    /// resumes automatically, while a job that allows dropouts continues without it unless you pause it. If you are the
    /// data officer, check the console inbox or run <c>fedactors incidents list</c>. Refuse the job or withdraw from
    /// its study if you cannot explain the failure or if a script needs fixing. Then run
    /// <c>fedactors incidents acknowledge</c>.</remedy>
    public static readonly FaultNumber IncidentOpen = new(6091, ExitCode.Refused);

    /// <summary>An exact fit requested aggregates at coefficient values that this hospital's data clearly contradicts.
    /// Another hospital may be steering the fit in order to read individual rows. The hospital sent random numbers
    /// instead, which makes the fit halve its step or stop. The incident itself does not halt any jobs, and the check
    /// is a tripwire rather than proof of an attack.</summary>
    /// <remedy>If you are the data officer, check the console inbox or run <c>fedactors incidents list</c>, and look
    /// for a column whose unit or coding differs from the other hospitals'. If you cannot explain the incident, refuse
    /// the job or withdraw from its study, and notify the federation office. Then run
    /// <c>fedactors incidents acknowledge</c>. A simulation has no dishonest hospitals, so check the data of the
    /// hospital in the message.</remedy>
    public static readonly FaultNumber FitSteered = new(6096, ExitCode.Refused);

    /// <summary>Another process is using the node's data folder.</summary>
    /// <remedy>Give each node its own folder, or stop the other process.</remedy>
    public static readonly FaultNumber NodeFolderInUse = new(7029, ExitCode.Failed);

    /// <summary><c>doctor</c> found that the hub's members file is older than the hospital's.</summary>
    /// <remedy>Send the latest file to the hub with <c>fedactors members push</c>. No restart is needed.</remedy>
    public static readonly FaultNumber MembersDiffer = new(7040, ExitCode.BadInput);

    /// <summary>This machine's clock, which certificate checks depend on, is wrong or may drift.
    /// <c>fedactors doctor</c> reports this error if the clock is earlier than the members file's creation time, if it
    /// differs from the hub or database clock by more than five minutes, or if no time service is found. A difference
    /// of up to one hour is only a warning. A hospital that is more than one hour off the hub's time logs the error and
    /// rejoins once the clocks agree. Until then, it does not delete the snapshots of ended studies, and
    /// <c>study close</c> refuses to run. That command also rejects a date more than one day away from the
    /// node's.</summary>
    /// <remedy>Find out which machine has the wrong time and correct its clock. Run chrony or systemd-timesyncd to keep
    /// it synchronised.</remedy>
    public static readonly FaultNumber ClockOff = new(7099, ExitCode.Refused);

    /// <summary>A hospital requested a file that the hub had not recently offered, sent an update that the hub was not
    /// expecting, or no longer has an update that the hub asked for. Nothing was transferred.</summary>
    /// <remedy>A single occurrence needs no action: the round has ended or a node has restarted. If the error recurs,
    /// someone else may have this hospital's key, so revoke its certificate.</remedy>
    public static readonly FaultNumber FileNotOffered = new(7163, ExitCode.BadInput);

    /// <summary>The server that answered does not have the hub's certificate or signature, so the hospital sent
    /// nothing. The usual cause is a proxy or firewall that decrypts TLS, and the message shows who issued the
    /// certificate. If the message instead says that the certificate does not match the members file, the hub's key has
    /// been replaced or its certificate has expired.</summary>
    /// <remedy>If the certificate does not match, give the hub the latest members file, which the hospital then
    /// downloads. Otherwise, ask the proxy or firewall administrator to exempt the hub's address from decryption. The
    /// connection uses mutual TLS, so it cannot pass through a device that decrypts it.</remedy>
    public static readonly FaultNumber HubNotGenuine = new(7171, ExitCode.CannotConnect);

    /// <summary>The hub no longer accepts this hospital's certificate because it has been revoked or replaced, or has
    /// expired.</summary>
    /// <remedy>Ask the federation office for the reason.</remedy>
    public static readonly FaultNumber HospitalNotAdmitted = new(7172, ExitCode.CannotConnect);

    /// <summary>The hospital is configured with <c>attachment = member</c>, but the hub does not list it in
    /// <c>node.hub.cluster.hospitals</c>. Its node waits and joins as soon as it is listed.</summary>
    /// <remedy>Add the hospital to that list and restart the hub nodes one at a time, leaving the leader until last.
    /// Alternatively, remove <c>attachment</c> and <c>cluster</c> from the hospital's node file so that it connects
    /// from outside the cluster.</remedy>
    public static readonly FaultNumber NotInClusterList = new(7173, ExitCode.CannotConnect);

    /// <summary>A file or line in the study log is missing, damaged or cannot be written. The log records studies and
    /// the data officer's decisions in <c>book.jsonl</c> and <c>book.head</c>, in the <c>studies</c> subfolder of the
    /// node's data folder. Because a missing line could be a withdrawal, the hospital releases nothing.</summary>
    /// <remedy>Run the data officer's commands as the node's user, and restore any damaged file from a backup. No
    /// restart is needed.</remedy>
    public static readonly FaultNumber StudyLogUnusable = new(8111, ExitCode.Failed);

    /// <summary>Compared with an earlier snapshot, between 1 and 19 patients have been added, removed or changed (each
    /// count is checked separately), or most patients are gone. Comparing two results without differential privacy
    /// could reveal these patients' values, so nothing was approved.</summary>
    /// <remedy>Wait until more patients differ. If you accept the risk, repeat the command with
    /// <c>--accept-difference</c>, which is recorded in the study log.</remedy>
    public static readonly FaultNumber SnapshotsDiffer = new(8112, ExitCode.Refused);

    /// <summary>The node is using a different privacy ledger from before. Because a new ledger starts with nothing
    /// spent, the node runs no jobs with differential privacy.</summary>
    /// <remedy>Put the previous ledger back. If the patients really are a different population, the data officer should
    /// run <c>fedactors privacy new-population --config NODE.conf --reason TEXT</c>.</remedy>
    public static readonly FaultNumber ScopeChanged = new(8113, ExitCode.Refused);

    /// <summary>The decision could not be applied, and nothing was changed. A colleague has decided or a new version
    /// has arrived since you read the study, the command does not specify the pending version, the study or job is in a
    /// state that rules the decision out, or the specified incident or finding does not exist.</summary>
    /// <remedy>Reload the page or run <c>fedactors study show NAME --config NODE.conf</c>, and make your decision
    /// again. The commands that it prints name what you have read, with <c>--study-version</c> and
    /// <c>--seen</c>.</remedy>
    public static readonly FaultNumber DecisionImpossible = new(8114, ExitCode.BadInput);

    /// <summary>A hospital cannot read or write its [disclosure log](../research/results.md#the-disclosure-log), for
    /// example because the disk is full. It declines the round, since nothing may leave the hospital without being
    /// recorded.</summary>
    /// <remedy>Free up disk space and check that the node's user owns the data folder. No restart is needed.</remedy>
    public static readonly FaultNumber ReleaseNotRecorded = new(8200, ExitCode.Failed);

    /// <summary>An entry in a hospital's [disclosure log](../research/results.md#the-disclosure-log) has been modified,
    /// removed or moved, or the record is missing its end or a chain link that someone noted earlier. If the end is
    /// damaged, the hospital releases nothing.</summary>
    /// <remedy>Notify the data officer and compare the record with a backup. To start a new record, move
    /// <c>releases.jsonl</c> and <c>releases.head</c> from the data folder to an archive. No restart is needed, but the
    /// node then reports FA-8140 and the data officer must approve each study again.</remedy>
    public static readonly FaultNumber ReleaseRecordDamaged = new(8201, ExitCode.VerificationFailed);

    /// <summary>A hospital cannot read or write the <c>jobs</c> subfolder of its data folder, where it stores each
    /// job's keys, state and result. It releases nothing for the affected job.</summary>
    /// <remedy>Free up disk space and check that the node's user has access to the folder. No restart is
    /// needed.</remedy>
    public static readonly FaultNumber JobFilesUnusable = new(8202, ExitCode.Failed);

    /// <summary>The hub or another hospital presented a log head that this node signed but that is missing from its
    /// study log or disclosure log. The node must therefore be running from an [old
    /// copy](../deploy/backup.md#disk-rollbacks) of its disk. A withdrawal, an opt-out or a stricter policy may
    /// have been lost, so all earlier approvals are void.</summary>
    /// <remedy>Follow [the recovery steps](../deploy/backup.md#after-restoring-a-virtual-machine).
    /// The node becomes ready again once the data officer has approved or withdrawn from every pending study.</remedy>
    public static readonly FaultNumber OldCopy = new(8140, ExitCode.Refused);

    /// <summary>Each time a hospital node starts, it compares its records with the log heads held by the hub and the
    /// other hospitals. The hub has not sent these yet, so the node does not respond to any jobs.</summary>
    /// <remedy>Ask the hub operator whether this hospital is suspended and whether the hub can write to its
    /// database.</remedy>
    public static readonly FaultNumber WitnessesUnheard = new(8141, ExitCode.NotReady);

    /// <summary>Other programs occupied a hospital's GPU for the first half of the time allowed for a differentially
    /// private round. Because missing the deadline would count towards an incident, the hospital skipped the round
    /// without spending any budget.</summary>
    /// <remedy>Increase <c>job.participation.deadline</c>, or wait for the other jobs on that GPU to finish.</remedy>
    public static readonly FaultNumber GpuTooLate = new(4159, ExitCode.NotReady);

    /// <summary>The hospital was restored from a backup and its ledger may be missing charges, so it releases
    /// nothing.</summary>
    /// <remedy>Stop the node, reconcile the ledger as described in [backup.md](../deploy/backup.md), and start the node
    /// again.</remedy>
    public static readonly FaultNumber LedgerNotReconciled = new(8404, ExitCode.Refused);

    /// <summary>A hospital's node file specifies a privacy policy without a ledger, or a ledger without a policy. The
    /// two go together: the policy sets the limits and the ledger tracks spending.</summary>
    /// <remedy>Specify both files or neither. Without them, the hospital declines all jobs with differential
    /// privacy.</remedy>
    public static readonly FaultNumber PolicyWithoutLedger = new(1087, ExitCode.BadInput);
}
