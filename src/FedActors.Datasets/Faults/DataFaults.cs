using FedActors.Protocol.Faults;

namespace FedActors.Datasets.Faults;

/// <summary>Errors in datasets, queries and training scripts.</summary>
public static class DataFaults
{
    /// <summary>The job's target or inputs refer to a column that the query does not return.</summary>
    /// <remedy>Correct the column name in the job, or add the column to the query.</remedy>
    public static readonly FaultNumber UnknownColumn = new(2003, ExitCode.BadInput);

    /// <summary>The job's data file is not included with the job, and <c>--data</c> does not point to a folder that
    /// contains it.</summary>
    /// <remedy>Obtain the file from the source given in the message, then pass its folder with
    /// <c>--data DIR</c>.</remedy>
    public static readonly FaultNumber DataNotGiven = new(2010, ExitCode.BadInput);

    /// <summary>A data file's SHA-256 checksum does not match the one in the job file.</summary>
    /// <remedy>Obtain the correct file. To use this file anyway, put its checksum in <c>job.data.sha256</c> or remove
    /// that key.</remedy>
    public static readonly FaultNumber ChecksumDiffers = new(2011, ExitCode.BadInput);

    /// <summary>The hospital keeps a privacy ledger, but its query allows one patient's data to affect another
    /// patient's row. Epsilon bounds the effect of a single patient on an aggregate, so the ledger would undercharge.
    /// New jobs cannot use the dataset.</summary>
    /// <remedy>Rewrite the query so that each row depends on only one patient. Window functions, <c>LIMIT</c>,
    /// sampling, subqueries inside expressions and aggregates across patients are rejected, but aggregates with
    /// <c>GROUP BY patient</c> are allowed. See [datasets.md](../deploy/datasets.md) for alternatives. If the message
    /// mentions a column, a few of its values determine how the rest are parsed, so declare its type as shown in the
    /// message.</remedy>
    public static readonly FaultNumber PatientsDependOnOthers = new(2040, ExitCode.BadInput);

    /// <summary>Nothing says which rows belong to one person, so epsilon, standard errors and patient counts could
    /// refer to rows instead of people. A hospital serves a dataset only if it has a <c>patient</c> column or declares
    /// one row per patient, and a simulation asks for the same when a column looks like a repeating ID. If a study's
    /// snapshot has neither, its new jobs wait and spend no budget.</summary>
    /// <remedy>Return the ID column under the name <c>patient</c>, as in <c>SELECT patient_id AS patient</c>. If each
    /// row is a different person, you can instead add <c>one-row-per-patient = true</c> beside the query. Waiting jobs
    /// start once the hospital adds that line to the unchanged query, or its data officer runs
    /// <c>fedactors study renew</c> after the query has changed. See
    /// [datasets.md](../deploy/datasets.md#say-who-the-patients-are).</remedy>
    public static readonly FaultNumber PatientsUnidentified = new(2042, ExitCode.BadInput);

    /// <summary>The rows contradict what the dataset says about its patients. Either <c>one-row-per-patient</c> is set
    /// although the <c>patient</c> column repeats, or rows that would count as different patients of one hospital share
    /// a value in a column such as <c>patient_id</c>.</summary>
    /// <remedy>Return the column that identifies a person under the name <c>patient</c>, and remove
    /// <c>one-row-per-patient</c>. If the column in the message does not identify a person, leave it out of the query
    /// or rename it.</remedy>
    public static readonly FaultNumber PatientIdRepeats = new(2043, ExitCode.BadInput);

    /// <summary>The database rejected the query, and the message comes from the database itself. Because it may quote a
    /// patient's row, a node logs only the safe part, but <c>fedactors doctor</c> displays it in full at the hospital.
    /// This error also occurs when a CSV file or a workbook [cannot be read as a
    /// table](../research/data.md#files), in which case the message gives the file, the cause and the repair.</summary>
    /// <remedy>Follow the advice in the message. To list a file's columns, run
    /// <c>fedactors data describe FILE</c>.</remedy>
    public static readonly FaultNumber QueryFailed = new(2050, ExitCode.BadInput);

    /// <summary>The query uses times that have an offset from UTC, such as <c>2024-03-01T23:30:00-06:00</c> or a
    /// <c>timestamptz</c> column. Their hour and day depend on a time zone, which FedActors never takes from the
    /// machine or the database server.</summary>
    /// <remedy>Add the hospital's zone beside the query, as in <c>time-zone = "America/Chicago"</c>. With
    /// <c>--query</c>, pass <c>--time-zone</c>.</remedy>
    public static readonly FaultNumber TimeZoneMissing = new(2051, ExitCode.BadInput);

    /// <summary>The snapshot that a hospital took when it approved the study has been deleted or damaged.</summary>
    /// <remedy>The data officer should restore the <c>snapshots</c> folder or run <c>fedactors study renew</c>. If the
    /// renewal changes the patients, jobs need new names.</remedy>
    public static readonly FaultNumber SnapshotLost = new(2074, ExitCode.BadInput);

    /// <summary><c>data describe --write</c> needs to know which column is the outcome and which value is the event. It
    /// never guesses.</summary>
    /// <remedy>Pass <c>--target COLUMN</c> or <c>--target COLUMN=VALUE</c>. For survival data, also pass
    /// <c>--time COLUMN</c>.</remedy>
    public static readonly FaultNumber OutcomeNotChosen = new(2077, ExitCode.BadInput);

    /// <summary>Another process is using the same results folder.</summary>
    /// <remedy>Wait for that process to finish, stop it, or choose another folder with <c>--out</c>.</remedy>
    public static readonly FaultNumber OutputInUse = new(3002, ExitCode.Failed);

    /// <summary>A script exited without producing a result. The task is retried in a new process, and if that also
    /// fails, the hospital leaves the round. The researcher is told only the hospital and the round; the details stay
    /// in the hospital's log.</summary>
    /// <remedy>At the hospital, open the script output file mentioned in the log. The script's own error is at the end.
    /// The output may contain patient data, so pass only the cause on to the researcher.</remedy>
    public static readonly FaultNumber TrainerFailed = new(4052, ExitCode.Failed);

    /// <summary>A script did not report a new step within its environment's <c>timeout</c> or, if it does not report
    /// steps, used almost no CPU time. The node terminated it and proceeds as for FA-4052.</summary>
    /// <remedy>Read the script's output. If its steps simply take longer, increase <c>timeout</c>.</remedy>
    public static readonly FaultNumber TrainerHangs = new(4053, ExitCode.Failed);

    /// <summary>A script returned weights that are infinite or whose names or shapes differ from the job's model, or it
    /// returned predictions or metrics that do not match the job. The node proceeds as for FA-4052. In a simulation,
    /// the message describes the mismatch.</summary>
    /// <remedy>Check that the script sends back all the weights of the model it received, and lower its learning rate
    /// if they are infinite. For predictions and metrics, see
    /// [scripts.md](../research/scripts.md#how-good-is-the-model).</remedy>
    public static readonly FaultNumber TrainerResultUnfit = new(4054, ExitCode.Failed);

    /// <summary>The node cannot write to a script's folder, create a socket there, or read one of the job's
    /// files.</summary>
    /// <remedy>Check that the disk has free space and that the node's user has write access to the folder. On Linux,
    /// the file system must also support Unix sockets, which some network and shared folders do not.</remedy>
    public static readonly FaultNumber TrainerFolderUnusable = new(4055, ExitCode.Failed);

    /// <summary>A script exceeded its environment's limit on memory or on processes and threads. The node terminated it
    /// and proceeds as for FA-4052.</summary>
    /// <remedy>Use smaller batches or fewer workers in the script. Alternatively, increase the environment's
    /// <c>memory</c> or <c>processes</c> setting ([scripts.md](../research/scripts.md#limits)) and restart the
    /// node.</remedy>
    public static readonly FaultNumber TrainerOverLimit = new(4057, ExitCode.Failed);

    /// <summary>A script's predictions or metrics may not come from the job's model: either the script changed the
    /// weights during an evaluation-only task, or two evaluations of the same weights gave different results. The
    /// hospital leaves the round, and a simulation stops.</summary>
    /// <remedy>When <c>task.round</c> is 0, the script should load <c>task.weights</c>, call <c>model.eval()</c>,
    /// evaluate the model and send the weights back. It must not train, fit anything or draw random numbers during such
    /// a task. See [scripts.md](../research/scripts.md#how-good-is-the-model).</remedy>
    public static readonly FaultNumber TrainerTestsAnotherModel = new(4058, ExitCode.Failed);

    /// <summary>The opt-out list in <c>node.hospital.opted-out</c> cannot be applied. The file is unreadable, it lists
    /// patients but the dataset has no <c>patient</c> column, or a listed ID differs from a patient's ID only in
    /// leading zeros, case, spaces or punctuation, as can happen after editing in a spreadsheet. No snapshot is taken,
    /// because it could include a patient who has opted out. The same number tells the data officer that a study's new
    /// jobs wait, because its snapshot may contain such a patient.</summary>
    /// <remedy>Make sure the query returns a <c>patient</c> column, and list one ID per line, spelled exactly as in
    /// that column. If the column spells one patient's ID in two ways, list both. If the similar ID belongs to someone
    /// else, give that patient a clearly different ID in the query. If new jobs wait, run
    /// <c>fedactors study renew</c>.</remedy>
    public static readonly FaultNumber OptOutsUnusable = new(8115, ExitCode.BadInput);
}
