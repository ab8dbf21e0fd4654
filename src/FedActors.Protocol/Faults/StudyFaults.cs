namespace FedActors.Protocol.Faults;

/// <summary>Refusals of studies and jobs, and faults of signed results.</summary>
public static class StudyFaults
{
    /// <summary>The privacy ledger could not be written. The disk is full, missing or read-only. The hospital did not
    /// train, because it releases nothing that it cannot record.</summary>
    /// <remedy>Fix the disk, then start the hospital's node again. No data is lost.</remedy>
    public static readonly FaultNumber LedgerUnavailable = new(6022, ExitCode.Refused);

    /// <summary>A data officer has refused the study or the job, or the hospital has withdrawn. The message holds the
    /// officer's reason.</summary>
    /// <remedy>Talk to the officer. To go on without this hospital or a column, run <c>fedactors study amend</c>.
    /// </remedy>
    public static readonly FaultNumber ApprovalRefused = new(8107, ExitCode.Refused);

    /// <summary>The study's last day is over, or its researchers have retracted it. Nothing more leaves a hospital for
    /// it. Its results can still be exported.</summary>
    /// <remedy>Propose a new study.</remedy>
    public static readonly FaultNumber StudyEnded = new(8108, ExitCode.Refused);

    /// <summary>A job of this name has begun with other settings, another start or other patients. Two answers under
    /// one approval could reveal their difference. Or the hub has closed the job, and offers a round without a new
    /// submission.</summary>
    /// <remedy>After a renewal, run a planned job again with the same command. Submit a closed job again. Give any
    /// other job another name.</remedy>
    public static readonly FaultNumber JobRunsOnce = new(8110, ExitCode.Refused);

    /// <summary>An amendment changes something that a study must keep: its dataset, or the meaning of a name. Or it
    /// changes nothing.</summary>
    /// <remedy>Give a changed variable or population a new name. For another dataset, propose a new study.</remedy>
    public static readonly FaultNumber AmendmentImpossible = new(8130, ExitCode.BadInput);

    /// <summary>A warning. A hospital has replaced its data since this result, or a hospital that is away may have.
    /// </summary>
    /// <remedy>Do not mix this result with newer ones. <c>job run</c> and <c>study run</c> repeat a planned job without
    /// differential privacy by themselves. Give any other job a new name.</remedy>
    public static readonly FaultNumber ResultOutdated = new(8131, ExitCode.Done);

    /// <summary>A hospital computed another result from the job's sums than the hub did, and has signed that.</summary>
    /// <remedy>Do not use the result. Check that the hub and the hospital run the same version of FedActors. If they
    /// do, tell the federation's office: one of the two machines is faulty or dishonest.</remedy>
    public static readonly FaultNumber ResultDisputed = new(8210, ExitCode.VerificationFailed);

    /// <summary>No hospital confirms this result. A simulation and an unfinished job have no signatures. A hospital
    /// does not sign if it is away or was restarted when the job ends.</summary>
    /// <remedy>Export the job when it is done. If no hospital has signed, run the job again under another
    /// name.</remedy>
    public static readonly FaultNumber ResultNotSigned = new(8211, ExitCode.VerificationFailed);

    /// <summary>The study, its amendment or a job needs a higher access level than a hospital's policy allows. Jobs
    /// with differential privacy need <c>private</c>. A job without differential privacy needs <c>planned</c>. Five
    /// features need <c>trusted</c>: <c>explore</c>, training by gradient steps without differential privacy, a sum
    /// without differential privacy that may lack a hospital, a <c>minimum-count</c> below the policy's, and a custom
    /// analysis, unless it is a <c>SumAnalysis</c> with differential privacy. No officer can approve above the policy's
    /// level.
    /// </summary>
    /// <remedy>Remove what the message names, and run <c>fedactors study amend</c>. Or ask the data officer to raise
    /// <c>maximum-access</c> in the policy. A hospital without a policy file has <c>node.hospital.maximum-access</c>.
    /// </remedy>
    public static readonly FaultNumber AccessAbovePolicy = new(8132, ExitCode.Refused);

    /// <summary>A job names the revision of its analysis that the researcher's program had. A hospital has another
    /// revision, so its sums would not fit those of the others. It declines this job, and serves all jobs of other
    /// analyses. A job that was running when the hospital was updated loses that hospital.</summary>
    /// <remedy>Whoever has the lower revision must update FedActors, or the class of a custom analysis. Then submit
    /// the job again. After an update of the researcher's program, a planned job still has its old revision, so run
    /// <c>fedactors study amend</c> first. Any other job needs a new name then, and so does a job that has begun.
    /// </remedy>
    public static readonly FaultNumber OtherRevision = new(8133, ExitCode.Refused);

    /// <summary>A job uses a [custom analysis](../govern/approval.md#custom-analyses) that is installed in this
    /// hospital's node, and the program <c>fedactors</c> cannot describe the job. The analysis is not a
    /// <c>SumAnalysis</c>, or the node could not write down the job's plan. You can still list, refuse and leave the
    /// study with <c>fedactors</c>.</summary>
    /// <remedy>Read and approve the study in the node's console. <c>fedactors console --config NODE.conf</c> gives the
    /// link.</remedy>
    public static readonly FaultNumber OnlyNodeCanRead = new(8135, ExitCode.Refused);

    /// <summary>A study or a job exceeds the [limit on reading](../research/studies.md#the-limit-on-reading): it needs
    /// too much time or memory, or an expression is nested too deeply. All planned jobs of a study share one limit. A
    /// hospital records this refusal, and never reads the same request again. Its other studies go on.</summary>
    /// <remedy>Use fewer interactions, levels or nested variables, or divide the jobs among several studies. Then run
    /// <c>fedactors study amend</c>, or submit the job under a new name. If one person keeps sending such requests,
    /// tell the federation's office.</remedy>
    public static readonly FaultNumber TooCostly = new(8134, ExitCode.BadInput);

    /// <summary><c>signatures.json</c> is damaged, or it holds a study, a job or a signature that is forged or belongs
    /// to another result. Or a reply of the hub has failed its check: a study, a job, a hospital's answer, a dictionary
    /// or a result lacks its signature, or the reply is about something else than you have asked for.</summary>
    /// <remedy>Do not use the result. Run the command again, and tell the federation's office if the fault stays.
    /// </remedy>
    public static readonly FaultNumber SignatureWrong = new(8213, ExitCode.VerificationFailed);
}
