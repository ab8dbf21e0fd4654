namespace FedActors.Protocol.Faults;

/// <summary>Refusals of studies and jobs, and errors in signed results.</summary>
public static class StudyFaults
{
    /// <summary>The privacy ledger could not be written because the disk is full, missing or read-only. The hospital
    /// did not train, since it never releases anything that it cannot record.</summary>
    /// <remedy>Fix the disk and restart the hospital's node. No data has been lost.</remedy>
    public static readonly FaultNumber LedgerUnavailable = new(6022, ExitCode.Refused);

    /// <summary>A data officer has refused the study or job, or the hospital has withdrawn. The message includes the
    /// officer's reason.</summary>
    /// <remedy>Talk to the data officer. To continue without this hospital or without a particular column, run
    /// <c>fedactors study amend</c>.</remedy>
    public static readonly FaultNumber ApprovalRefused = new(8107, ExitCode.Refused);

    /// <summary>The study has passed its end date or was retracted by its researchers. Hospitals release nothing
    /// further for it, but its results can still be exported.</summary>
    /// <remedy>Propose a new study.</remedy>
    public static readonly FaultNumber StudyEnded = new(8108, ExitCode.Refused);

    /// <summary>A job with this name has already started with different settings, a different starting point or
    /// different patients, and two answers under one approval could reveal the difference between them. This error also
    /// occurs if the hub offers a round for a closed job that has not been resubmitted.</summary>
    /// <remedy>After a renewal, rerun a planned job with the same command. If the job was closed, resubmit it. In all
    /// other cases, give the job a new name.</remedy>
    public static readonly FaultNumber JobRunsOnce = new(8110, ExitCode.Refused);

    /// <summary>The amendment either changes nothing or changes something that is fixed for the life of a study: its
    /// dataset or the meaning of a name.</summary>
    /// <remedy>Give a modified variable or population a new name. To use a different dataset, propose a new
    /// study.</remedy>
    public static readonly FaultNumber AmendmentImpossible = new(8130, ExitCode.BadInput);

    /// <summary>A hospital has replaced its data since this result was computed, or an offline hospital may have done
    /// so.</summary>
    /// <remedy>Do not combine this result with newer ones. <c>job run</c> and <c>study run</c> automatically rerun
    /// planned jobs that do not use differential privacy. To rerun any other job, give it a new name.</remedy>
    public static readonly FaultNumber ResultOutdated = new(8131, ExitCode.Done);

    /// <summary>From the job's aggregates, a hospital computed and signed a result that differs from the
    /// hub's.</summary>
    /// <remedy>Do not use the result. Check that the hub and the hospital run the same version of FedActors. If they
    /// do, notify the federation office, because one of the two machines is faulty or dishonest.</remedy>
    public static readonly FaultNumber ResultDisputed = new(8210, ExitCode.VerificationFailed);

    /// <summary>No hospital has signed this result. Simulations and unfinished jobs have no signatures, and a hospital
    /// does not sign if it is offline or has been restarted when the job ends.</summary>
    /// <remedy>Export the job once it has finished. If there are still no signatures, run it again under a new
    /// name.</remedy>
    public static readonly FaultNumber ResultNotSigned = new(8211, ExitCode.VerificationFailed);

    /// <summary>The study, an amendment or a job requires a higher access level than a hospital's policy allows, and
    /// data officers cannot approve anything above that level. Jobs with differential privacy require <c>private</c>,
    /// and jobs without it require <c>planned</c>. Five features require <c>trusted</c>: <c>explore</c>, gradient-based
    /// training without differential privacy, an aggregate without differential privacy that may omit a hospital, a
    /// <c>minimum-count</c> below the policy's, and any custom analysis other than a <c>SumAnalysis</c> with
    /// differential privacy.</summary>
    /// <remedy>Remove the feature identified in the message and run <c>fedactors study amend</c>, or ask the data
    /// officer to raise <c>maximum-access</c> in the policy, which starts as <c>private</c>. A hospital without a
    /// policy file sets this in <c>node.hospital.maximum-access</c>.</remedy>
    public static readonly FaultNumber AccessAbovePolicy = new(8132, ExitCode.Refused);

    /// <summary>A hospital's version of FedActors cannot run the job, because it has an older revision of the analysis
    /// than the researcher or another hospital, or lacks one of the job's settings. The job waits, no privacy budget is
    /// spent, and other jobs continue. A custom analysis must have exactly the revision that the researcher signed, so
    /// its job fails instead.</summary>
    /// <remedy>Ask the hospital's operator to [update the node](../deploy/update.md), after which the job starts by
    /// itself. For a custom analysis, whoever has the older revision must update the class. Then resubmit the job. If
    /// the researcher's class was the older one, run <c>fedactors study amend</c> first, and give unplanned jobs and
    /// jobs that have already started a new name.</remedy>
    public static readonly FaultNumber OtherRevision = new(8133, ExitCode.Refused);

    /// <summary>An update has raised the revision of an analysis while a job that uses it was running. A job without
    /// differential privacy starts again by itself. A job with differential privacy cannot, because it has spent its
    /// budget: a training ends with its last model, and any other analysis ends without a result.</summary>
    /// <remedy>Let such jobs finish before you [update a hospital](../deploy/update.md). Afterwards, you can get a
    /// training's last model with <c>fedactors job export</c>. To repeat a job, give it a new name.</remedy>
    public static readonly FaultNumber JobInterrupted = new(8136, ExitCode.Failed);

    /// <summary>The <c>fedactors</c> command cannot describe a job that uses a [custom
    /// analysis](../govern/approval.md#custom-analyses) installed on this hospital's node, because the analysis is not
    /// a <c>SumAnalysis</c> or the node could not save the job's plan. You can still use <c>fedactors</c> to list,
    /// refuse or withdraw from the study.</summary>
    /// <remedy>Review and approve the study in the node's console. To get the link, run
    /// <c>fedactors console --config NODE.conf</c>.</remedy>
    public static readonly FaultNumber OnlyNodeCanRead = new(8135, ExitCode.Refused);

    /// <summary>A study or job exceeds the [parsing limit](../research/studies.md#parsing-limits), because it
    /// needs too much time or memory or contains an expression that is nested too deeply. All of a study's planned jobs
    /// share a single limit. The hospital records the refusal and never reads the same request again, and its other
    /// studies are unaffected.</summary>
    /// <remedy>Use fewer interactions, levels or nested variables, or split the jobs across several studies. Then run
    /// <c>fedactors study amend</c>, or submit the job under a new name. If one person keeps sending such requests,
    /// notify the federation office.</remedy>
    public static readonly FaultNumber TooCostly = new(8134, ExitCode.BadInput);

    /// <summary><c>signatures.json</c> is damaged, or contains a study, job or signature that is forged or belongs to
    /// another result. This error also occurs when a reply from the hub fails verification, either because a study,
    /// job, hospital response, dictionary or result lacks its signature or because the reply does not match your
    /// request.</summary>
    /// <remedy>Do not use the result. Run the command again, and notify the federation office if the error
    /// persists.</remedy>
    public static readonly FaultNumber SignatureWrong = new(8213, ExitCode.VerificationFailed);
}
