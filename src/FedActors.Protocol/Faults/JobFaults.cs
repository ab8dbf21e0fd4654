namespace FedActors.Protocol.Faults;

/// <summary>Faults that any job can have.</summary>
public static class JobFaults
{
    /// <summary>The job names an analysis that this program or this node does not have.</summary>
    /// <remedy>Check <c>job.analysis</c>. If a hospital declines the job, it needs the version of FedActors that has
    /// the analysis. For a [custom analysis](../govern/approval.md#custom-analyses), its operator must call
    /// <c>AddFedActorsAnalysis</c> in the node's host and restart the node. Then submit the job again. The hospital
    /// still serves all other jobs.</remedy>
    public static readonly FaultNumber UnknownAnalysis = new(1011, ExitCode.BadInput);

    /// <summary>The job names a hospital that has no patients.</summary>
    /// <remedy>Choose one of the hospitals in the message.</remedy>
    public static readonly FaultNumber UnknownHospital = new(2009, ExitCode.BadInput);

    /// <summary>The job uses a column that its own dictionary, or that of a hospital, does not declare.</summary>
    /// <remedy>Correct the name, or agree with the hospitals on an entry.</remedy>
    public static readonly FaultNumber ColumnNotDeclared = new(2071, ExitCode.BadInput);

    /// <summary>The job reads the column <c>hospital</c>. Its values are the hospitals of the job's study, or those of
    /// a simulation's table, and this command has neither.</summary>
    /// <remedy>Give the command the study, or the data of a simulation.</remedy>
    public static readonly FaultNumber HospitalsUnknown = new(2078, ExitCode.BadInput);

    /// <summary>The job and a hospital declare a column differently. Only labels may differ. Or the job gives a column
    /// another type, unit or list of values than the model in <c>model.from</c> had.</summary>
    /// <remedy>Use the same dictionary everywhere. To select patients, write <c>where</c> instead of a narrower
    /// range.</remedy>
    public static readonly FaultNumber DeclarationDiffers = new(2072, ExitCode.BadInput);

    /// <summary>A hospital has no dataset of this name, or cannot take a snapshot of it. The hub does not learn the
    /// cause.</summary>
    /// <remedy>Check <c>job.dataset</c>. The hospital finds the cause in its log, or with <c>fedactors data
    /// check</c>.</remedy>
    public static readonly FaultNumber DatasetUnavailable = new(2073, ExitCode.BadInput);

    /// <summary>The job ended for a reason that has no number of its own. The message gives the reason.</summary>
    /// <remedy>Follow the message. Committed rounds are kept.</remedy>
    public static readonly FaultNumber JobFailed = new(4003, ExitCode.Failed);

    /// <summary>The code of an analysis that is not part of FedActors threw an exception. Only this job is affected.
    /// The exception's message is left out, because it could quote totals that were not meant to be published.
    /// </summary>
    /// <remedy>Check the job's settings. Otherwise the analysis's author can reproduce the error in a simulation, with
    /// a debugger that stops at thrown exceptions. The corrected analysis needs a higher <c>Revision</c>, at each
    /// hospital and in the researcher's program.</remedy>
    public static readonly FaultNumber CustomAnalysisFailed = new(4097, ExitCode.Failed);

    /// <summary>Training diverged. A weight or a loss became infinite or NaN at a hospital or in the next model, or the
    /// next model has weights beyond 1,000,000,000. A hospital whose training diverges sends its last finite update.
    /// The round's record counts these hospitals but cannot name them. The job ends if training diverges at all
    /// hospitals or if the next model is over the limit. The last committed model is kept. A simulation does not commit
    /// a model whose predictions are not numbers. A hospital whose network diverges leaves the round.</summary>
    /// <remedy>Check the units of the features at every hospital. The log of a hospital names the problem if its
    /// training diverges. If all inputs are scaled, lower <c>job.training.learning-rate</c> or
    /// <c>job.training.local-steps</c>, or set <c>job.training.l2</c> above 0. If a simulation ended in round 40, run
    /// the same command with <c>--rounds 39 --fresh</c> to get the results of the last good model.</remedy>
    public static readonly FaultNumber NotFinite = new(4004, ExitCode.Failed);

    /// <summary>The job named in <c>job.start-from</c> has no model, or its model has other inputs or layers. A
    /// simulation also refuses another seed, <c>--folds</c> and <c>--repeat</c>, because it would then test the model
    /// on patients that the earlier job trained on. Or the job names weights only by their SHA-256, and its author may
    /// not read a job that has ended with them. Then name the model's folder or file. No job accepts a model from
    /// <c>fedactors adapt</c>, because it contains one hospital's patient data.</summary>
    /// <remedy>Submit the job when the earlier one trains or has ended. At a hub, the job waits until the earlier one
    /// has ended. If that job fails or is aborted meanwhile, this one fails too. Submit it again to start from the
    /// unfinished model. Use the same <c>job.model</c> and <c>job.target</c> in both jobs. In a simulation, put the
    /// result folders of both runs in the same parent folder.</remedy>
    public static readonly FaultNumber NoModelToStartFrom = new(4008, ExitCode.BadInput);

    /// <summary>The job has no noise, so each of its sums must hold all hospitals of the study. Otherwise the
    /// difference between two sums would be one hospital's own. One of them is away, or has not approved. The job
    /// waits. If that hospital has refused or withdrawn, the job fails.</summary>
    /// <remedy>Wait for the hospital that the message names. To go on without it, remove it from the study with
    /// <c>fedactors study amend</c>. The other hospitals' officers must approve that.</remedy>
    public static readonly FaultNumber SameHospitalsOnly = new(4020, ExitCode.Refused);

    /// <summary>A warning in a result. A hospital is missing from some sums. If it missed <c>prepare</c>, the scales
    /// ignore its patients. If it missed <c>patients</c> or <c>evaluate</c>, the counts or the metrics do.</summary>
    /// <remedy>Read <c>steps</c> in <c>result.json</c>. <c>rounds explain</c> says why the hospital was absent. Submit
    /// the job again under another name.</remedy>
    public static readonly FaultNumber HospitalsAbsent = new(4080, ExitCode.Done);

    /// <summary>A warning in a result with differential privacy. Many selected patients added nothing to its sums. They
    /// can differ from the others, so the result may be biased.</summary>
    /// <remedy>Leave out a column with many missing values, and write <c>log(x + 1)</c> for a number that can be 0. For
    /// patients with several rows, raise <c>privacy.rows-per-patient</c>. Or exclude these patients with <c>where</c>.
    /// </remedy>
    public static readonly FaultNumber PatientsDropped = new(4140, ExitCode.Done);

    /// <summary>A job with differential privacy needs too much work for one row. For formulas and built-in models, the
    /// limit keeps one patient's influence on the duration of a round small.</summary>
    /// <remedy>Use fewer or shorter expressions, or a smaller model.</remedy>
    public static readonly FaultNumber RowTooCostly = new(4141, ExitCode.BadInput);

    /// <summary>The job lacks something that a simulation finds in its table: the dataset, the dictionary, or the
    /// columns of a pattern. Or the job has noise, and no hospital gives a public number of patients.</summary>
    /// <remedy>Add the key that the message names.</remedy>
    public static readonly FaultNumber JobNotForFederation = new(7028, ExitCode.BadInput);

    /// <summary>The hub has no job with this name, or no jobs at all.</summary>
    /// <remedy>Choose a job from the list in the message, or submit one.</remedy>
    public static readonly FaultNumber UnknownJob = new(7093, ExitCode.BadInput);

    /// <summary>The hub's management endpoint answers, but its job scheduler does not. The hub is starting, its machine
    /// is overloaded, or its database fails. If the database fails, the message gives the reason. The exit code is 3.
    /// The path <c>/readyz</c> also shows this number if the hub's port for hospitals is closed.</summary>
    /// <remedy>Follow the message, or try again in a moment.</remedy>
    public static readonly FaultNumber HubNotReady = new(7098, ExitCode.NotReady);

    /// <summary>The hub lacks a file of a job, or does not expect it. It takes a file only with the size and the
    /// SHA-256 that a proposed study or a submitted job names.</summary>
    /// <remedy>On the machine that has the file, repeat the command that sent the job: <c>fedactors study propose</c>,
    /// <c>study amend</c> or <c>job run</c>. It uploads the files that the hub lacks.</remedy>
    public static readonly FaultNumber FileNotAtHub = new(8129, ExitCode.BadInput);

    /// <summary>A hospital is still receiving or checking the files of a job. The job waits, and costs nothing.
    /// </summary>
    /// <remedy>Wait. If the upload was interrupted, repeat the command that sent the study or the job. If the hospital
    /// cannot store the files, its log says why.</remedy>
    public static readonly FaultNumber FilesInTransit = new(8143, ExitCode.NotReady);

    /// <summary>The files of one author's unapproved jobs exceed <c>maximum-unapproved-files</c> in a hospital's
    /// policy. The hospital does not fetch the files of this job yet.</summary>
    /// <remedy>Ask the data officer to decide about this request or an earlier one, or to raise the limit. Or retract
    /// a study, or abort a job.</remedy>
    public static readonly FaultNumber FilesAboveLimit = new(8144, ExitCode.NotReady);

    /// <summary>A hospital cannot run a network or a script. It lacks the job's Python environment, PyTorch or a
    /// sandbox. Or the network's file is not what the signed job describes. Nothing is charged.</summary>
    /// <remedy>The hospital's operator declares the environment in <c>node.hospital.environments</c>, checks it with
    /// <c>fedactors doctor</c>, and restarts the node. Then submit the job again. If the file is at fault, export the
    /// network again.</remedy>
    public static readonly FaultNumber CannotRunNetwork = new(8145, ExitCode.Refused);

    /// <summary>No study has this name, or you are not one of its people. At a hospital, the study has not arrived
    /// yet.</summary>
    /// <remedy>Run <c>fedactors study list</c>. A study reaches a hospital only while its node runs and reaches the
    /// hub.</remedy>
    public static readonly FaultNumber UnknownStudy = new(8101, ExitCode.BadInput);

    /// <summary>The hub or a hospital knows another study with this name. Nobody can change a proposed study, because
    /// officers may have read it.</summary>
    /// <remedy>To change your own study, run <c>fedactors study amend</c>. Otherwise choose another name.</remedy>
    public static readonly FaultNumber StudyNameTaken = new(8102, ExitCode.BadInput);

    /// <summary>No current researcher in the members file has signed this study or job. The person is revoked or has a
    /// new key, the node's members file is old, or somebody altered the request.</summary>
    /// <remedy>After a new key, submit the job again when the officers have approved the key. If a hospital keeps
    /// saying this about a current member, tell the federation's office.</remedy>
    public static readonly FaultNumber SignerUnknown = new(8103, ExitCode.Refused);

    /// <summary>The study does not name this person or this hospital, or it names one that is no member.</summary>
    /// <remedy>Check <c>people</c> and <c>hospitals</c>. <c>fedactors members list</c> shows the members.</remedy>
    public static readonly FaultNumber NotInStudy = new(8104, ExitCode.Refused);

    /// <summary>The job reads another dataset or other columns than its study lists, or it has noise and the study has
    /// no budget, or it gives one of the study's names another meaning. Or it has another <c>minimum-count</c> than the
    /// study, or the name of a planned job. No officer can approve such a job.</summary>
    /// <remedy>Change the job, or widen the study with <c>fedactors study amend</c>.</remedy>
    public static readonly FaultNumber JobBeyondStudy = new(8105, ExitCode.Refused);

    /// <summary>The study, an amendment, or a job that is not planned waits for a hospital's data officer. An
    /// approved study waits again if one of its people or hospitals has a new key. The job begins by itself after the
    /// decision.</summary>
    /// <remedy>Ask the officers that <c>fedactors study show</c> or <c>fedactors job show</c> names. They run
    /// <c>fedactors study show NAME --config NODE.conf</c>.</remedy>
    public static readonly FaultNumber ApprovalPending = new(8106, ExitCode.Refused);

    /// <summary>The study's jobs with differential privacy would together cost more than its <c>privacy</c> section
    /// allows. Planned jobs keep their share, even before they run.</summary>
    /// <remedy>Lower the job's epsilon or delta, or amend the study.</remedy>
    public static readonly FaultNumber StudyBudgetSpent = new(8109, ExitCode.Refused);

    /// <summary>The hub offered a round that differs from what the researcher signed: another plan, or hospitals
    /// outside the study. The hospital sent nothing.</summary>
    /// <remedy>Check that hub and hospital run the same version of FedActors. If they do, tell the federation's office:
    /// the hub may be tampered with.</remedy>
    public static readonly FaultNumber OfferNotSigned = new(8116, ExitCode.Refused);

    /// <summary>A person or a hospital of a study has a new key. An approval holds only for the keys that the officer
    /// has seen. At a hospital, <c>study approve</c> did not name the new keys, or a key has changed again. At the hub,
    /// a person's key is newer than the job, and not every officer who has approved the study has approved this
    /// key.</summary>
    /// <remedy>Officers: ask the owner whether the key is theirs, then run the command that <c>study show</c> prints.
    /// Researchers: ask the officers that <c>study show</c> names. If a hospital has left the study, or the study has
    /// ended, ask another person of the study for the result.</remedy>
    public static readonly FaultNumber KeyNotApproved = new(8121, ExitCode.Refused);

    /// <summary>A warning in an export. The model comes from a job that is not done, or started from such a
    /// model.</summary>
    /// <remedy>Export again when the job is done. Only then does the result have counts, intervals and
    /// metrics.</remedy>
    public static readonly FaultNumber JobNotDone = new(4085, ExitCode.NotReady);

    /// <summary>A warning in a result. The model was trained by gradient steps, or by a program, without differential
    /// privacy. A few such steps can carry every row of the patients.</summary>
    /// <remedy>Protect the model like the patients' records. To publish a model, train it with noise.</remedy>
    public static readonly FaultNumber ModelHoldsRows = new(4104, ExitCode.Done);

    /// <summary>In every attempt at a round, fewer hospitals or patients were left than the job requires. The message
    /// names the hospitals that dropped out and the reasons. The hub also shows this number for a job that is waiting
    /// for hospitals. Waiting does not count as an attempt.</summary>
    /// <remedy>Fix the problem at the hospitals in the message. If the job has failed, submit the same job file again.
    /// Lower <c>job.participation.minimum</c> or raise <c>job.participation.deadline</c> only if all hospitals in the
    /// job agree.</remedy>
    public static readonly FaultNumber TooFewHospitals = new(4001, ExitCode.Failed);

    /// <summary>In more than half of the rounds, a hospital's update was longer than
    /// <c>job.secure-aggregation.range</c>, and the hospital shortened it. The training loss did not rise. For a
    /// script, one such round is enough. The warning names the tensors. In a job with differential privacy, only the
    /// hospital's own log has it.</summary>
    /// <remedy>First check the inputs, placeholder values and learning rate as for FA-4030. Raise
    /// <c>job.secure-aggregation.range</c> only if all three are correct. If a script measures the tensor instead of
    /// training it, add its name to <c>job.model.statistics</c>. A hospital with far more patients than the others has
    /// a [smaller range](../research/scripts.md#numbers).</remedy>
    public static readonly FaultNumber UpdatesShortened = new(4031, ExitCode.Done);

    /// <summary>The job's table can have more cells than a hospital's <c>maximum-cells</c> allows. A simulation uses
    /// the default, 10,000. Or an exact fit has fewer patients for each coefficient than
    /// <c>patients-per-coefficient</c>. The exit code is 2.</summary>
    /// <remedy>List fewer inputs, terms or times, or leave out categories with many values.</remedy>
    public static readonly FaultNumber TableTooLarge = new(4100, ExitCode.Refused);
}
