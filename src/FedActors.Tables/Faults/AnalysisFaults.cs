using FedActors.Protocol.Faults;

namespace FedActors.Tables.Faults;

/// <summary>Errors and warnings shared by several analyses.</summary>
public static class AnalysisFaults
{
    /// <summary>The query does not return the <c>hospital</c> column that a simulation requires, or returns no column
    /// that can be used as an input.</summary>
    /// <remedy>Add the column to the query. For the columns that have a special meaning, see
    /// [data.md](../research/data.md#columns-with-a-special-meaning).</remedy>
    public static readonly FaultNumber MissingColumn = new(2002, ExitCode.BadInput);

    /// <summary>A value is infinite or too large to be a patient measurement, or a numeric target contains something
    /// other than a number.</summary>
    /// <remedy>Correct the value in the table, or treat it as missing in the query.</remedy>
    public static readonly FaultNumber NotANumber = new(2004, ExitCode.BadInput);

    /// <summary>A column contains values that are not valid for its role. For example, the target has values other than
    /// true and false, a column contains dates, or patient IDs are decimal numbers, which could merge two patients into
    /// one.</summary>
    /// <remedy>Convert the column in the query as described in the message.</remedy>
    public static readonly FaultNumber ValueNotAllowed = new(2005, ExitCode.BadInput);

    /// <summary>The query returns no rows, or no patients are left for training or for evaluation.</summary>
    /// <remedy>Check the query's conditions and its <c>hospital</c> and <c>held_out</c> columns.</remedy>
    public static readonly FaultNumber EmptyHospital = new(2006, ExitCode.BadInput);

    /// <summary>There is nothing to learn, because the target has the same value for every patient at every hospital
    /// or, in a survival model, no patient has the event.</summary>
    /// <remedy>Check the condition that defines the target in the query.</remedy>
    public static readonly FaultNumber OneClassOnly = new(2007, ExitCode.BadInput);

    /// <summary>No snapshot was taken, because a row contains a value that the dictionary does not allow or the query
    /// does not return a declared column. Other datasets and running jobs are unaffected.</summary>
    /// <remedy>Fix the data or the query, or declare the value as a missing-value code. <c>fedactors data check</c>
    /// shows the first offending row. If a value merely looks like an allowed one, the message shows the character that
    /// differs and the <c>replace</c> call that fixes it.</remedy>
    public static readonly FaultNumber DictionaryBroken = new(2070, ExitCode.BadInput);

    /// <summary>The job lists a column that cannot be used as an input because it is empty, is constant, or contains
    /// dates, names or files.</summary>
    /// <remedy>Remove the column from <c>inputs</c>, or convert it in the query.</remedy>
    public static readonly FaultNumber InputUnusable = new(2075, ExitCode.BadInput);

    /// <summary>The job ended because its total number of patients, or the number in one outcome class, is below the
    /// study's <c>minimum-count</c>. For how other small groups are handled, see
    /// [disclosure-control.md](../concepts/disclosure-control.md#small-counts).</summary>
    /// <remedy>Select more patients, or merge outcome levels in the formula. If the patients' consent permits small
    /// counts, amend the study to set <c>minimum-count = 1</c>.</remedy>
    public static readonly FaultNumber GroupTooSmall = new(2076, ExitCode.Refused);

    /// <summary>A hospital does not meet the job's requirements: its inputs or target have a different meaning, it
    /// lacks the job's program, or it has too little memory for the inputs. The round records the reason and continues
    /// without this hospital. If too few hospitals remain, the job ends and keeps the last committed model.</summary>
    /// <remedy>Check the key identified in the message. Every hospital's query must return the job's inputs and target,
    /// with the same types of values.</remedy>
    public static readonly FaultNumber HospitalUnfit = new(4010, ExitCode.BadInput);

    /// <summary>An aggregate showed that a column, a value or some patients cannot be used, usually because their count
    /// is below the study's <c>minimum-count</c>, so the job left them out. The warning in the result describes how the
    /// model or table changed.</summary>
    /// <remedy>Check that the result still answers your question, and report the change in your paper.</remedy>
    public static readonly FaultNumber InputsChanged = new(4034, ExitCode.Done);

    /// <summary>A script exited or stalled before calling <c>fa.init</c>. Scripts are first started in a folder without
    /// patient data, so the author receives the traceback. This error also occurs if a command is asked to apply a
    /// model that only a script or PyTorch can run.</summary>
    /// <remedy>Fix the script and amend the study, listing every file that the script needs in <c>job.model.files</c>.
    /// If a package is missing, ask the hospital's operator to install it in the environment.</remedy>
    public static readonly FaultNumber ScriptCannotStart = new(4050, ExitCode.BadInput);

    /// <summary>After scaling, the sum of squares of an input or the target is above 2e39 or below 4e-21. An exact
    /// aggregate cannot represent such a number, so the job ends.</summary>
    /// <remedy>Express the column in different units. For the target, remove <c>centre</c> and <c>scale</c>.</remedy>
    public static readonly FaultNumber ScaleUnusable = new(4063, ExitCode.BadInput);

    /// <summary>Some patients have several rows in a Cox regression, but the job specifies no entry time. If the rows
    /// are intervals of a single follow-up, a treatment that starts late will appear to prolong life. An exact fit
    /// stops if no patient has more than one event, since that is typical of such intervals. In all other cases, the
    /// result only carries a warning. Descriptive statistics carry the same warning if the job does specify entry
    /// times, because their survival curve ignores them.</summary>
    /// <remedy>Set <c>target { start = tstart, time = tstop, event = died }</c>. If every row really does start at time
    /// 0, specify a column of zeros.</remedy>
    public static readonly FaultNumber EntryTimesMissing = new(4064, ExitCode.BadInput);

    /// <summary>The result uses robust standard errors, which are far too small for a coefficient that rests on a group
    /// of fewer than 10 patients. It therefore has no interval and no p-value, unless the job sets <c>errors</c>.
    /// </summary>
    /// <remedy>Merge rare values, leave out the input, or select more patients.</remedy>
    public static readonly FaultNumber FewClusters = new(4065, ExitCode.Done);

    /// <summary>The model in this result was evaluated on the same patients that it was trained on.</summary>
    /// <remedy>No action is needed for odds ratios. To assess predictions, set aside a test set with
    /// <c>evaluation.held-out</c>.</remedy>
    public static readonly FaultNumber MetricsTooGood = new(4081, ExitCode.Done);

    /// <summary>The model was trained, but the result has no metrics. The message explains why.</summary>
    /// <remedy>Hold out more patients. If a hospital could not apply the model, check that hospital's log.</remedy>
    public static readonly FaultNumber NotEvaluated = new(4082, ExitCode.Done);

    /// <summary>The model in this result is questionable for one of these reasons: its predicted risks are too high or
    /// too low on average, they refer to an earlier time than the job requested, a program sent outcomes that differ
    /// from the target, or no trained model outperformed the initial one. The warning also appears if the entire AUROC
    /// interval is below 0.5, which suggests a swapped outcome or sign.</summary>
    /// <remedy>Follow the advice in the warning. For biased risks or a model that did not improve, train for more
    /// rounds or increase <c>privacy.epsilon</c>. In the other cases, check how the outcome is coded.</remedy>
    public static readonly FaultNumber ModelDoubtful = new(4083, ExitCode.Done);

    /// <summary>Differential privacy limits this result: there are too few patients for the noise level, the noise
    /// may have drowned some of a linear probe's features, or the private evaluation has a limitation that the warning
    /// describes.</summary>
    /// <remedy>Follow the advice in the warning, or compare settings with <c>fedactors privacy plan</c>. See
    /// [differential-privacy.md](../concepts/differential-privacy.md).</remedy>
    public static readonly FaultNumber NoiseCaveat = new(4084, ExitCode.Done);

    /// <summary>The result omits some rows because they have no target, no value for a term in the formula, or an
    /// invalid time (negative, or not after the start time). The patients concerned have other rows, so they are not
    /// counted as excluded.</summary>
    /// <remedy>Fix these rows in the query. If an event occurs on the start day, add half a day to its time.</remedy>
    public static readonly FaultNumber RowsLeftOut = new(4093, ExitCode.Done);

    /// <summary>More than a fifth of the rows selected for a network have an unusable image or mask, so the job stopped
    /// before any training or evaluation. With differential privacy, this is based on a noisy count that exceeded the
    /// limit by more than chance would explain. That count weights every patient equally and includes patients without
    /// an outcome.</summary>
    /// <remedy>Each hospital's log explains why files were skipped. Have the files fixed, declare the mask's
    /// <c>labels</c>, or exclude the rows with <c>where</c>. Then resubmit the job under a new name.</remedy>
    public static readonly FaultNumber TooManyLost = new(4154, ExitCode.Failed);

    /// <summary>The hospitals' program reported a declared metric for only part of the test set, in which case the mean
    /// excludes the other patients, or as a single mean for a whole hospital, in which case the mean has no interval.
    /// The result also carries this warning if a metric's range is too wide for its values, or if evaluations could not
    /// be used for model selection because patients were missing.</summary>
    /// <remedy>Send one value for each patient in the test set. If a metric is undefined for some patients, say so when
    /// you publish it.</remedy>
    public static readonly FaultNumber MetricIncomplete = new(4095, ExitCode.Done);

    /// <summary>The figures in this result match those from R, but the data violates one of the method's assumptions:
    /// independent rows, proportional hazards, Poisson variance, balanced arms, a sufficiently fine grid, or enough
    /// patients per cell.</summary>
    /// <remedy>Follow the advice in the warning, or report the limitation in your paper.</remedy>
    public static readonly FaultNumber AssumptionDoubtful = new(4102, ExitCode.Done);

    /// <summary>Part of the requested result, such as the per-hospital figures, is not available. The other figures
    /// remain valid.</summary>
    /// <remedy>See the warning for the cause, and state in your paper what is missing.</remedy>
    public static readonly FaultNumber EstimateMissing = new(4103, ExitCode.Done);

    /// <summary>Some hospitals took part but contributed no patients that the job could use. The warning in the result
    /// identifies the column or filter responsible.</summary>
    /// <remedy>Report the reduced number of hospitals. To include the others, leave out the column or ask them to fix
    /// their data.</remedy>
    public static readonly FaultNumber HospitalWithoutPatients = new(4116, ExitCode.Done);
}
