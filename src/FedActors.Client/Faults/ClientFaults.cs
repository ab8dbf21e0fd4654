using FedActors.Protocol.Faults;

namespace FedActors.Client.Faults;

/// <summary>The faults of job files, of the folders of results, and of the way to a hub.</summary>
public static class ClientFaults
{
    /// <summary>The job file or study file named on the command line does not exist or cannot be read.</summary>
    /// <remedy>Check the path. A relative path starts at the current folder.</remedy>
    public static readonly FaultNumber JobFileMissing = new(1001, ExitCode.BadInput);

    /// <summary>The results folder contains a run with another job, other settings or other patients. FedActors does
    /// not mix two runs.</summary>
    /// <remedy>Choose another folder with <c>--out</c>, or replace the old run with <c>--fresh</c>.</remedy>
    public static readonly FaultNumber OutputHoldsAnotherJob = new(3003, ExitCode.BadInput);

    /// <summary>A file of a result is missing, or it is not the file that follows from the hospitals'
    /// signatures.</summary>
    /// <remedy>Export the job again. Another version of FedActors may write the report and the tables differently. Then
    /// verify with the version that exported them, or remove these files: the signed figures are in
    /// <c>result.json</c>.</remedy>
    public static readonly FaultNumber ResultChanged = new(8212, ExitCode.VerificationFailed);

    /// <summary>A hospital of the result has not signed it. It may have been away when the job ended. It may also have
    /// computed another result, and somebody has deleted that answer from <c>signatures.json</c>.</summary>
    /// <remedy>Ask that hospital, or export the job yourself. To rely on the other hospitals alone, add
    /// <c>--accept-missing-signers</c>.</remedy>
    public static readonly FaultNumber SignerMissing = new(8215, ExitCode.VerificationFailed);

    /// <summary>The hub shows a study without a version that this machine has seen. Either the hub was restored from a
    /// backup, or it wants you to sign jobs of an older version. The identity folder remembers each study in
    /// <c>studies/NAME</c>. A damaged file there gives this fault too.</summary>
    /// <remedy>Ask the hub's operator. After a restore, the author of each lost version sends it again, oldest first:
    /// <c>fedactors study propose IDENTITY/studies/NAME/version-2.signed</c>. Do not amend the study before that,
    /// because the hospitals still have those versions. Without a restore, tell the federation's office.</remedy>
    public static readonly FaultNumber StudyGoesBack = new(8216, ExitCode.VerificationFailed);
}
