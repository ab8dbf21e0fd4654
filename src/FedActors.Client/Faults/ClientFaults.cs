using FedActors.Protocol.Faults;

namespace FedActors.Client.Faults;

/// <summary>Errors in job files, results folders and communication with the hub.</summary>
public static class ClientFaults
{
    /// <summary>The job or study file given on the command line does not exist or cannot be read.</summary>
    /// <remedy>Check the path. Relative paths are resolved from the current folder.</remedy>
    public static readonly FaultNumber JobFileMissing = new(1001, ExitCode.BadInput);

    /// <summary>The output folder contains another job's result, files that this command did not write, or a simulated
    /// training whose settings or patients differ.</summary>
    /// <remedy>Choose another folder with <c>--out</c>. To replace an earlier simulated training, add <c>--fresh</c>,
    /// and to replace anything else, add <c>--force</c>.</remedy>
    public static readonly FaultNumber OutputHoldsAnotherJob = new(3003, ExitCode.BadInput);

    /// <summary>A result file is missing or does not match what the hospitals signed.</summary>
    /// <remedy>Export the job again. The signed figures are in <c>result.json</c>, so if the error names another
    /// file, you can also remove that file and verify the rest.</remedy>
    public static readonly FaultNumber ResultChanged = new(8212, ExitCode.VerificationFailed);

    /// <summary>One of the hospitals that contributed to the result has not signed it. The hospital may have been
    /// offline when the job ended, its update may have ended a private training, or it may have computed a different
    /// result that someone then deleted from <c>signatures.json</c>.</summary>
    /// <remedy>Check with that hospital, or export the job yourself. To rely on the remaining signatures, add
    /// <c>--accept-missing-signers</c>.</remedy>
    public static readonly FaultNumber SignerMissing = new(8215, ExitCode.VerificationFailed);

    /// <summary>The hub's copy of a study lacks a version that this machine has already seen. Either the hub was
    /// restored from a backup, or it is trying to make you sign jobs under an older version. Your identity folder keeps
    /// a record of each study in <c>studies/NAME</c>, and a damaged file there causes the same error.</summary>
    /// <remedy>Ask the hub operator whether the hub was restored. If it was, the author of each lost version must
    /// resend it, oldest first, with <c>fedactors study propose IDENTITY/studies/NAME/version-2.signed</c>. Do not
    /// amend the study until then, because the hospitals still hold those versions. If there was no restore, notify the
    /// federation office.</remedy>
    public static readonly FaultNumber StudyGoesBack = new(8216, ExitCode.VerificationFailed);
}
