namespace FedActors.Protocol.Faults;

/// <summary>Errors and warnings that can occur in any job.</summary>
public static class JobFaults
{
    /// <summary>The job requests an analysis that is not available in this program or on this node.</summary>
    /// <remedy>Check <c>job.analysis</c>. If a hospital declines the job, it needs a version of FedActors that includes
    /// the analysis. For a [custom analysis](../govern/approval.md#custom-analyses), its operator must call
    /// <c>AddFedActorsAnalysis</c> in the node's host and restart the node. Then resubmit the job. The hospital
    /// continues to serve all other jobs in the meantime.</remedy>
    public static readonly FaultNumber UnknownAnalysis = new(1011, ExitCode.BadInput);

    /// <summary>The job refers to a hospital that has no patients.</summary>
    /// <remedy>Choose one of the hospitals listed in the message.</remedy>
    public static readonly FaultNumber UnknownHospital = new(2009, ExitCode.BadInput);

    /// <summary>The job uses a column that is not declared in its own dictionary or in a hospital's.</summary>
    /// <remedy>Correct the column name, or agree on a dictionary entry with the hospitals.</remedy>
    public static readonly FaultNumber ColumnNotDeclared = new(2071, ExitCode.BadInput);

    /// <summary>The job uses the <c>hospital</c> column, whose values come from the job's study or from a simulation's
    /// table, but this command was given neither.</summary>
    /// <remedy>Pass the study or the simulation data to the command.</remedy>
    public static readonly FaultNumber HospitalsUnknown = new(2078, ExitCode.BadInput);

    /// <summary>The job and a hospital declare a column differently, although only labels are allowed to differ. This
    /// error also occurs if a column's type, unit or list of values differs from that of the model in
    /// <c>model.from</c>.</summary>
    /// <remedy>Use the same dictionary everywhere. To select patients, use <c>where</c> rather than narrowing a
    /// column's range.</remedy>
    public static readonly FaultNumber DeclarationDiffers = new(2072, ExitCode.BadInput);

    /// <summary>A hospital has no dataset with this name or cannot take a snapshot of it. The hub is not told the
    /// cause.</summary>
    /// <remedy>Check <c>job.dataset</c>. The hospital can find the cause in its log or by running
    /// <c>fedactors data check</c>.</remedy>
    public static readonly FaultNumber DatasetUnavailable = new(2073, ExitCode.BadInput);

    /// <summary>The job ended for a reason that has no error number of its own. The message explains why.</summary>
    /// <remedy>Follow the advice in the message. Committed rounds are kept.</remedy>
    public static readonly FaultNumber JobFailed = new(4003, ExitCode.Failed);

    /// <summary>The code of a custom analysis threw an exception. Only this job is affected. The exception message is
    /// withheld because it could contain totals that were not meant to be published.</summary>
    /// <remedy>Check the job's settings. If they are correct, the author of the analysis can reproduce the error in a
    /// simulation, with a debugger set to break on thrown exceptions. The fixed analysis needs a higher <c>Revision</c>
    /// at every hospital and in the researcher's program.</remedy>
    public static readonly FaultNumber CustomAnalysisFailed = new(4097, ExitCode.Failed);

    /// <summary>Training diverged: a weight or loss became infinite or NaN at a hospital or in the next model, or the
    /// next model has weights above 1,000,000,000. A hospital whose training diverges sends its last finite update, and
    /// the round record counts such hospitals but cannot identify them. A hospital whose network diverges leaves the
    /// round. The job ends if training diverges at every hospital or the next model exceeds the limit, and the last
    /// committed model is kept. A simulation does not commit a model whose predictions are not numbers.</summary>
    /// <remedy>Check the feature units at every hospital. Where training diverged, the hospital's log describes the
    /// problem. If all inputs are scaled, lower <c>job.training.learning-rate</c> or <c>job.training.local-steps</c>,
    /// or set <c>job.training.l2</c> above 0. To get the results for the last good model of a simulation that ended in
    /// round 40, for example, run the same command with <c>--rounds 39 --fresh</c>.</remedy>
    public static readonly FaultNumber NotFinite = new(4004, ExitCode.Failed);

    /// <summary>The job specified in <c>job.start-from</c> has no model, or its model has different inputs or layers. A
    /// simulation also rejects a different seed, <c>--folds</c> and <c>--repeat</c>, because it would then evaluate the
    /// model on patients that the earlier job trained on. If the job identifies weights only by their SHA-256, its
    /// author must be allowed to read a job that ended with those weights; otherwise, specify the model's folder or
    /// file. Models from <c>fedactors adapt</c> are never accepted, because they contain one hospital's patient
    /// data.</summary>
    /// <remedy>Submit the job once the earlier one is training or has ended, and use the same <c>job.model</c> and
    /// <c>job.target</c> in both. On a hub, the new job waits for the earlier one to end, and fails if that job fails
    /// or is aborted. You can then resubmit it to start from the unfinished model. In a simulation, keep both results
    /// folders in the same parent folder.</remedy>
    public static readonly FaultNumber NoModelToStartFrom = new(4008, ExitCode.BadInput);

    /// <summary>One of the study's hospitals is offline or has not given its approval. A job without noise needs all of
    /// them in every aggregate, because the difference between two aggregates would otherwise expose one hospital's
    /// contribution. The job waits, or fails if that hospital has refused or withdrawn.</summary>
    /// <remedy>Wait for the hospital given in the message. To continue without it, remove it from the study with
    /// <c>fedactors study amend</c>, which the other hospitals' data officers must approve.</remedy>
    public static readonly FaultNumber SameHospitalsOnly = new(4020, ExitCode.Refused);

    /// <summary>A hospital is missing from some of the aggregates behind this result. If it missed <c>prepare</c>, the
    /// scaling ignores its patients. If it missed <c>patients</c> or <c>evaluate</c>, they are left out of the counts
    /// or the metrics, respectively.</summary>
    /// <remedy>Check <c>steps</c> in <c>result.json</c>, and run <c>rounds explain</c> to see why the hospital was
    /// absent. Then resubmit the job under a new name.</remedy>
    public static readonly FaultNumber HospitalsAbsent = new(4080, ExitCode.Done);

    /// <summary>Many of the selected patients contributed nothing to this differentially private result. They may
    /// differ from the other patients, so the result could be biased.</summary>
    /// <remedy>Leave out columns with many missing values, and use <c>log(x + 1)</c> for values that can be 0. If
    /// patients have several rows, increase <c>privacy.rows-per-patient</c>. Alternatively, exclude these patients with
    /// <c>where</c>.</remedy>
    public static readonly FaultNumber PatientsDropped = new(4140, ExitCode.Done);

    /// <summary>A job with differential privacy needs too much computation per row. For formulas and built-in models,
    /// this limit keeps any one patient from having much effect on how long a round takes.</summary>
    /// <remedy>Use fewer or shorter expressions, or a smaller model.</remedy>
    public static readonly FaultNumber RowTooCostly = new(4141, ExitCode.BadInput);

    /// <summary>Most of the selected patients can contribute nothing to this differentially private job, so its result
    /// would not describe them. The job stops after its first count.</summary>
    /// <remedy>If patients have several rows, set <c>privacy.rows-per-patient</c>, or select one row with <c>where</c>.
    /// Otherwise, leave out the column that most patients lack, or select those who have it, as in
    /// <c>where = "!is.na(crp)"</c>.</remedy>
    public static readonly FaultNumber MostPatientsDropped = new(4142, ExitCode.BadInput);

    /// <summary>The job is missing something that a simulation would infer from its table: the dataset, the dictionary
    /// or the columns that match a pattern. This error also occurs if the job adds noise but no hospital provides a
    /// public patient count.</summary>
    /// <remedy>Add the key identified in the message.</remedy>
    public static readonly FaultNumber JobNotForFederation = new(7028, ExitCode.BadInput);

    /// <summary>The hub has no job with this name, or has no jobs at all.</summary>
    /// <remedy>Choose one of the jobs listed in the message, or submit a new one.</remedy>
    public static readonly FaultNumber UnknownJob = new(7093, ExitCode.BadInput);

    /// <summary>The hub's management endpoint is responding, but its job scheduler is not. The hub is still starting,
    /// its machine is overloaded, or its database is failing, in which case the message gives the reason.
    /// <c>/readyz</c> also reports this error if the hub's port for hospitals is closed.</summary>
    /// <remedy>Follow the advice in the message, or try again shortly.</remedy>
    public static readonly FaultNumber HubNotReady = new(7098, ExitCode.NotReady);

    /// <summary>The hub is missing one of a job's files, or received a file that it did not expect. It accepts only
    /// files whose size and SHA-256 checksum are listed in a proposed study or a submitted job.</summary>
    /// <remedy>On the machine that has the file, repeat the command that sent the job (<c>fedactors study propose</c>,
    /// <c>study amend</c> or <c>job run</c>) to upload the missing files.</remedy>
    public static readonly FaultNumber FileNotAtHub = new(8129, ExitCode.BadInput);

    /// <summary>A hospital is still receiving or verifying the job's files. The job waits at no cost.</summary>
    /// <remedy>Wait for the transfer to finish. If the upload was interrupted, repeat the command that sent the study
    /// or job. If the hospital cannot store the files, its log explains why.</remedy>
    public static readonly FaultNumber FilesInTransit = new(8143, ExitCode.NotReady);

    /// <summary>The files for one author's unapproved jobs exceed <c>maximum-unapproved-files</c> in a hospital's
    /// policy, so the hospital is not downloading this job's files yet.</summary>
    /// <remedy>Ask the data officer to decide on this request or an earlier one, or to raise the limit. Alternatively,
    /// retract a study or abort a job.</remedy>
    public static readonly FaultNumber FilesAboveLimit = new(8144, ExitCode.NotReady);

    /// <summary>A hospital cannot run a network or script because it lacks the job's Python environment, PyTorch or a
    /// sandbox, or because the network file does not match the signed job. No budget is spent.</summary>
    /// <remedy>Ask the hospital's operator to declare the environment in <c>node.hospital.environments</c>, check it
    /// with <c>fedactors doctor</c> and restart the node. Then resubmit the job. If the file is the problem, export the
    /// network again.</remedy>
    public static readonly FaultNumber CannotRunNetwork = new(8145, ExitCode.Refused);

    /// <summary>There is no study with this name, or you are not listed in it. At a hospital, this means that the study
    /// has not arrived yet.</summary>
    /// <remedy>Run <c>fedactors study list</c>. A hospital receives studies only while its node is running and
    /// connected to the hub.</remedy>
    public static readonly FaultNumber UnknownStudy = new(8101, ExitCode.BadInput);

    /// <summary>The hub or a hospital already has a different study with this name. A proposed study cannot be
    /// overwritten, because data officers may already have read it.</summary>
    /// <remedy>To change your own study, run <c>fedactors study amend</c>. Otherwise, choose another name.</remedy>
    public static readonly FaultNumber StudyNameTaken = new(8102, ExitCode.BadInput);

    /// <summary>The study or job was not signed by a researcher currently in the members file. The signer has been
    /// revoked or has a new key, the node's members file is out of date, or someone altered the request.</summary>
    /// <remedy>If you have a new key, resubmit the job once the data officers have approved it. If a hospital keeps
    /// reporting this error for a current member, notify the federation office.</remedy>
    public static readonly FaultNumber SignerUnknown = new(8103, ExitCode.Refused);

    /// <summary>This person or hospital is not listed in the study, or the study lists one that is not a federation
    /// member.</summary>
    /// <remedy>Check <c>people</c> and <c>hospitals</c> against the output of <c>fedactors members list</c>.</remedy>
    public static readonly FaultNumber NotInStudy = new(8104, ExitCode.Refused);

    /// <summary>The job goes beyond its study, so no data officer can approve it. It reads a dataset or columns that
    /// the study does not list, adds noise when the study has no privacy budget, redefines one of the study's names,
    /// uses a different <c>minimum-count</c>, or has the same name as a planned job.</summary>
    /// <remedy>Change the job, or extend the study with <c>fedactors study amend</c>.</remedy>
    public static readonly FaultNumber JobBeyondStudy = new(8105, ExitCode.Refused);

    /// <summary>A study, amendment or unplanned job is awaiting approval from a hospital's data officer. An approved
    /// study needs approval again if one of its people or hospitals has a new key. The job starts automatically after
    /// the decision.</summary>
    /// <remedy>Contact the data officers listed by <c>fedactors study show</c> or <c>fedactors job show</c>. They can
    /// review the request with <c>fedactors study show NAME --config NODE.conf</c>.</remedy>
    public static readonly FaultNumber ApprovalPending = new(8106, ExitCode.Refused);

    /// <summary>Together, the study's differentially private jobs would exceed the budget in its <c>privacy</c>
    /// section. The share for planned jobs is reserved even before they run.</summary>
    /// <remedy>Lower the job's epsilon or delta, or amend the study.</remedy>
    public static readonly FaultNumber StudyBudgetSpent = new(8109, ExitCode.Refused);

    /// <summary>The hub offered a round that differs from what the researcher signed, with either a different plan or
    /// hospitals outside the study. The hospital sent nothing.</summary>
    /// <remedy>Check that the hub and the hospital run the same version of FedActors. If they do, notify the federation
    /// office, because the hub may have been tampered with.</remedy>
    public static readonly FaultNumber OfferNotSigned = new(8116, ExitCode.Refused);

    /// <summary>A person or hospital in the study has a new key, and an approval covers only the keys that the data
    /// officer has seen. At a hospital, this error means that <c>study approve</c> did not specify the new keys or that
    /// a key has changed again. At the hub, it means that a person's key is newer than the job and has not yet been
    /// approved by every officer who approved the study.</summary>
    /// <remedy>If you are a data officer, confirm the key with its owner, then run the command that <c>study show</c>
    /// prints. If you are a researcher, contact the officers listed by <c>study show</c>. If a hospital has left the
    /// study or the study has ended, ask another study member for the result.</remedy>
    public static readonly FaultNumber KeyNotApproved = new(8121, ExitCode.Refused);

    /// <summary>The exported model comes from an unfinished job, or from a job that started from such a model. The
    /// export carries this as a warning.</summary>
    /// <remedy>Export again once the job has finished. Only then does the result include counts, intervals and
    /// metrics.</remedy>
    public static readonly FaultNumber JobNotDone = new(4085, ExitCode.NotReady);

    /// <summary>The model in this result was trained by gradient descent or by a program, without differential privacy.
    /// A few such training steps can be enough to encode every patient's row.</summary>
    /// <remedy>Protect the model as you would the patient records. If you want to publish a model, train it with
    /// differential privacy.</remedy>
    public static readonly FaultNumber ModelHoldsRows = new(4104, ExitCode.Done);

    /// <summary>Every attempt at a round ended with fewer hospitals or patients than the job requires. The message
    /// lists the hospitals that dropped out and why. The hub also shows this error while a job is waiting for
    /// hospitals, but waiting does not count as an attempt.</summary>
    /// <remedy>Fix the problem at the hospitals listed in the message, and resubmit the same job file if the job has
    /// failed. Lower <c>job.participation.minimum</c> or increase <c>job.participation.deadline</c> only if all the
    /// job's hospitals agree.</remedy>
    public static readonly FaultNumber TooFewHospitals = new(4001, ExitCode.Failed);

    /// <summary>A hospital had to scale down its update to fit <c>job.secure-aggregation.range</c> in more than half of
    /// the rounds, although the training loss did not increase. For a script, a single such round triggers the warning,
    /// which lists the affected tensors. In a job with differential privacy, the warning appears only in the hospital's
    /// own log.</summary>
    /// <remedy>First check the inputs, placeholder values and learning rate as for FA-4030, and increase
    /// <c>job.secure-aggregation.range</c> only if all three are correct. If the tensor is a statistic that a script
    /// measures rather than trains, add its name to <c>job.model.statistics</c>. Note that a hospital with far more
    /// patients than the others has a [smaller range](../research/scripts.md#numbers).</remedy>
    public static readonly FaultNumber UpdatesShortened = new(4031, ExitCode.Done);

    /// <summary>The job's table could have more cells than a hospital's <c>maximum-cells</c> allows (a simulation uses
    /// the default of 10,000), or an exact fit has fewer patients per coefficient than <c>patients-per-coefficient</c>
    /// requires.</summary>
    /// <remedy>Use fewer inputs, terms or time points, or leave out categorical columns with many levels.</remedy>
    public static readonly FaultNumber TableTooLarge = new(4100, ExitCode.Refused);
}
