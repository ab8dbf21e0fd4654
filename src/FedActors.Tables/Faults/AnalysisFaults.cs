using FedActors.Protocol.Faults;

namespace FedActors.Tables.Faults;

/// <summary>The faults and warnings that several analyses share.</summary>
public static class AnalysisFaults
{
    /// <summary>The query lacks a column that it needs: <c>hospital</c> in a simulation, or any column that can be an
    /// input.</summary>
    /// <remedy>Add the column to the query. [data.md](../research/data.md#columns-with-a-special-meaning) lists the
    /// columns with a special meaning.</remedy>
    public static readonly FaultNumber MissingColumn = new(2002, ExitCode.BadInput);

    /// <summary>A value is infinite, or larger than any measurement of a patient. Or a target that should be a number
    /// is none.</summary>
    /// <remedy>Correct the value in the table, or let the query treat it as missing.</remedy>
    public static readonly FaultNumber NotANumber = new(2004, ExitCode.BadInput);

    /// <summary>A column holds values that its use does not allow. For example, the target has other values than true
    /// and false, a column is a date, or ids of patients are numbers with decimals, which could make two patients
    /// one.</summary>
    /// <remedy>Convert the column in the query, as the message says.</remedy>
    public static readonly FaultNumber ValueNotAllowed = new(2005, ExitCode.BadInput);

    /// <summary>The query returns no row, no patient is left to train on, or no patient is left to test the
    /// models.</summary>
    /// <remedy>Check the conditions of the query, and its columns <c>hospital</c> and <c>held_out</c>.</remedy>
    public static readonly FaultNumber EmptyHospital = new(2006, ExitCode.BadInput);

    /// <summary>The target has the same value for all patients of all hospitals, or no patient has the event of a
    /// survival model. There is nothing to learn.</summary>
    /// <remedy>Check the condition in the query that makes the target.</remedy>
    public static readonly FaultNumber OneClassOnly = new(2007, ExitCode.BadInput);

    /// <summary>A row has a value that the dictionary does not allow, or the query lacks a declared column. No snapshot
    /// is taken. Other datasets and running jobs continue.</summary>
    /// <remedy>Correct the data or the query, or declare the code for a missing value. <c>fedactors data check</c>
    /// shows the first such row. If a value only looks like an allowed one, the message names the character that
    /// differs, and the <c>replace</c> that repairs it.</remedy>
    public static readonly FaultNumber DictionaryBroken = new(2070, ExitCode.BadInput);

    /// <summary>The job lists a column that cannot be an input: it is empty or constant, or holds dates, names or
    /// files.</summary>
    /// <remedy>Remove the column from <c>inputs</c>, or convert it in the query.</remedy>
    public static readonly FaultNumber InputUnusable = new(2075, ExitCode.BadInput);

    /// <summary>Too few patients are left for the study's <c>minimum-count</c>. That ends a job in two cases: all its
    /// patients are fewer, or a class of its outcome is. The exit code is 2.
    /// [disclosure-control.md](../concepts/disclosure-control.md#small-counts) says what happens to other small
    /// groups.</summary>
    /// <remedy>Select more patients, or join the outcome's levels in the formula. If the patients' consent allows small
    /// counts, amend the study to <c>minimum-count = 1</c>.</remedy>
    public static readonly FaultNumber GroupTooSmall = new(2076, ExitCode.Refused);

    /// <summary>A hospital does not meet the job's requirements. Its inputs or target have another meaning, or it
    /// lacks the job's program or the memory for its inputs.
    /// The round continues without this hospital and records the reason. The job ends if too few hospitals are left.
    /// The last committed model is kept.</summary>
    /// <remedy>Check the key that the message names. Each hospital's query must return the inputs and the target that
    /// the job names, with the same kind of values.</remedy>
    public static readonly FaultNumber HospitalUnfit = new(4010, ExitCode.BadInput);

    /// <summary>A warning in a result. A sum showed that a column, a value or some patients cannot be used, most often
    /// because they are fewer than the study's <c>minimum-count</c>. The job has left them out.
    /// The text says how the model or the table has changed.</summary>
    /// <remedy>Check that the result still answers your question, and report the change in your paper.</remedy>
    public static readonly FaultNumber InputsChanged = new(4034, ExitCode.Done);

    /// <summary>A script ended or stalled before it called <c>fa.init</c>. It first starts in a folder without
    /// patients, so its author gets its traceback. The same number appears if a command cannot apply a model that only
    /// a script or PyTorch can apply.</summary>
    /// <remedy>Correct the script, and amend the study. List each file that it needs in <c>job.model.files</c>. If a
    /// package is missing, ask the hospital's operator to install it in the environment.</remedy>
    public static readonly FaultNumber ScriptCannotStart = new(4050, ExitCode.BadInput);

    /// <summary>After scaling, the squares of an input or of the target add up to more than 2e39 or less than 4e-21. An
    /// exact sum cannot hold such a number, so the job ends.</summary>
    /// <remedy>Use other units for the column. Remove <c>centre</c> and <c>scale</c> from the target.</remedy>
    public static readonly FaultNumber ScaleUnusable = new(4063, ExitCode.BadInput);

    /// <summary>Patients have several rows in a Cox regression, but the job names no entry time. If the rows are
    /// periods of one follow-up, a treatment that begins late seems to prolong life. An exact fit ends if no patient
    /// has several events, because that is typical of such periods. In all other cases, this is a warning in the
    /// result. A description of the patients has this warning too if the job names entry times, because its survival
    /// curve does not use them.</summary>
    /// <remedy>Write <c>target { start = tstart, time = tstop, event = died }</c>. If each row really begins at time 0,
    /// name a column of zeros.</remedy>
    public static readonly FaultNumber EntryTimesMissing = new(4064, ExitCode.BadInput);

    /// <summary>A warning in a result. Patients have several rows, so the standard errors are cluster-robust. Such
    /// errors can be far too small for an input that fewer than 10 patients have, or lack.</summary>
    /// <remedy>Leave the input out, or do not publish its interval.</remedy>
    public static readonly FaultNumber FewClusters = new(4065, ExitCode.Done);

    /// <summary>A warning in a result. The patients who tested the model also trained it.</summary>
    /// <remedy>For odds ratios, nothing. To judge predictions, hold patients out with
    /// <c>evaluation.held-out</c>.</remedy>
    public static readonly FaultNumber MetricsTooGood = new(4081, ExitCode.Done);

    /// <summary>A warning in a result. The model is trained, but the result has no metrics. The message gives the
    /// cause.</summary>
    /// <remedy>Hold out more patients. If a hospital could not apply the model, read that hospital's log.</remedy>
    public static readonly FaultNumber NotEvaluated = new(4082, ExitCode.Done);

    /// <summary>A warning in a result. The predicted risks are too high or too low on average, or they are for an
    /// earlier time than the job asks for. Or a program sent other outcomes than the target has, or no trained model
    /// was better than the first one. Or the whole interval of the AUROC lies below 0.5, which points to a swapped
    /// outcome or sign.</summary>
    /// <remedy>Train more rounds, and check whether the held-out patients differ from the others. With differential
    /// privacy, raise <c>privacy.epsilon</c>.</remedy>
    public static readonly FaultNumber ModelDoubtful = new(4083, ExitCode.Done);

    /// <summary>A warning in a result. The patients are too few for the noise, or it keeps running statistics at
    /// the hospitals. Or a test with differential privacy has a limit that the warning names.</summary>
    /// <remedy>Compare other settings with <c>fedactors privacy plan</c>. See
    /// [differential-privacy.md](../concepts/differential-privacy.md).</remedy>
    public static readonly FaultNumber NoiseCaveat = new(4084, ExitCode.Done);

    /// <summary>A warning in a result. Some rows have no target, no value for a term of the formula, or
    /// no valid time: it is below 0, or not after its start. Their patients have other rows, so they do not count as
    /// left out.</summary>
    /// <remedy>Correct the rows in the query. For an event on the day of the start, add half a day to the
    /// time.</remedy>
    public static readonly FaultNumber RowsLeftOut = new(4093, ExitCode.Done);

    /// <summary>More than a fifth of a network's selected rows have an image or mask that cannot be used, so the job
    /// stopped before it trained or evaluated anything. With differential privacy, a noisy count showed this beyond
    /// chance. It weights every patient equally, and includes patients without an outcome.</summary>
    /// <remedy>Each hospital's log says why it skipped files. Have the files corrected, declare the mask's
    /// <c>labels</c>, or exclude the rows with <c>where</c>. Then submit the job under another name.</remedy>
    public static readonly FaultNumber TooManyLost = new(4154, ExitCode.Failed);

    /// <summary>A warning in a result. The hospitals' program gave a declared metric for only some held-out patients,
    /// or it gave one mean for a whole hospital. In the first case, the mean leaves the other patients out. In the
    /// second case, the mean has no interval. The warning also names a range that is too wide for its values, and
    /// evaluations that could not choose the model because they lacked patients.</summary>
    /// <remedy>Send one value for each held-out patient. If a metric is undefined for some patients, say so when you
    /// publish it.</remedy>
    public static readonly FaultNumber MetricIncomplete = new(4095, ExitCode.Done);

    /// <summary>A warning in a result. The figures are those that R gives, but the patients do not fit an assumption of
    /// the method: independent rows, proportional hazards, Poisson's variance, balanced arms, a fine grid, or enough
    /// patients in each cell.</summary>
    /// <remedy>Follow the advice of the warning, or report the limit in your paper.</remedy>
    public static readonly FaultNumber AssumptionDoubtful = new(4102, ExitCode.Done);

    /// <summary>A warning in a result. A part that the job asked for does not exist, such as the figures of single
    /// hospitals. The other figures hold.</summary>
    /// <remedy>The warning names the cause. Say in your paper what is missing.</remedy>
    public static readonly FaultNumber EstimateMissing = new(4103, ExitCode.Done);

    /// <summary>A warning in a result. Some hospitals took part, but gave no patient that the job could use. The
    /// warning names the column or the filter.</summary>
    /// <remedy>Report the smaller number of hospitals. To include the others, leave the column out, or let them correct
    /// their data.</remedy>
    public static readonly FaultNumber HospitalWithoutPatients = new(4116, ExitCode.Done);
}
