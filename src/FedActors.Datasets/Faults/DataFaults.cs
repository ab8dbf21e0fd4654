using FedActors.Protocol.Faults;

namespace FedActors.Datasets.Faults;

/// <summary>The faults that Data finds.</summary>
public static class DataFaults
{
    /// <summary>The job's target or inputs name a column that the query does not return.</summary>
    /// <remedy>Correct the name in the job, or return the column from the query.</remedy>
    public static readonly FaultNumber UnknownColumn = new(2003, ExitCode.BadInput);

    /// <summary>The job does not include its data, and <c>--data</c> does not name a folder that contains the
    /// file.</summary>
    /// <remedy>Get the file from the source in the message. Then name its folder with <c>--data DIR</c>.</remedy>
    public static readonly FaultNumber DataNotGiven = new(2010, ExitCode.BadInput);

    /// <summary>The SHA-256 of a data file differs from the one in the job file.</summary>
    /// <remedy>Get the right file. If you want to use this file, write its SHA-256 under <c>job.data.sha256</c>, or
    /// remove the key.</remedy>
    public static readonly FaultNumber ChecksumDiffers = new(2011, ExitCode.BadInput);

    /// <summary>The hospital has a privacy ledger, but one patient can change the row of another in its query. Epsilon
    /// limits the effect of one patient on a sum, so the ledger would charge too little. New jobs cannot use the
    /// dataset.</summary>
    /// <remedy>Let each row depend on one patient. Window functions, <c>LIMIT</c>, samples, subqueries inside
    /// expressions, and aggregates over several patients are refused. Aggregates with <c>GROUP BY patient</c> are
    /// allowed. [datasets.md](../deploy/datasets.md) shows other ways to write such queries. If the message names a
    /// column, a few of its values decide how the others are read. Then give its type, as the message shows.</remedy>
    public static readonly FaultNumber PatientsDependOnOthers = new(2040, ExitCode.BadInput);

    /// <summary>The database refused the query. The message is the database's own. It can quote a patient's row, so a
    /// node writes only the harmless part to its log. <c>fedactors doctor</c> shows the whole message on the hospital's
    /// screen. Or a CSV file has a form that the query does not declare. The message then names the file and the
    /// [option of <c>read_csv</c>](../research/data.md#common-repairs). Only ISO dates, such as 2024-12-31, need no
    /// <c>dateformat</c> or <c>timestampformat</c>.</summary>
    /// <remedy>Follow the advice in the message. <c>fedactors data describe FILE</c> shows the columns of a
    /// file.</remedy>
    public static readonly FaultNumber QueryFailed = new(2050, ExitCode.BadInput);

    /// <summary>A hospital no longer has the rows that it took when it approved the study. The file is deleted or
    /// damaged.</summary>
    /// <remedy>The data officer restores the folder <c>snapshots</c>, or runs <c>fedactors study renew</c>. After a
    /// renewal with other patients, jobs need new names.</remedy>
    public static readonly FaultNumber SnapshotLost = new(2074, ExitCode.BadInput);

    /// <summary><c>data describe --write</c> does not know the outcome, or which value is the event. It never
    /// guesses.</summary>
    /// <remedy>Give <c>--target COLUMN</c> or <c>--target COLUMN=VALUE</c>. For survival, also give <c>--time
    /// COLUMN</c>.</remedy>
    public static readonly FaultNumber OutcomeNotChosen = new(2077, ExitCode.BadInput);

    /// <summary>Another process is using the same results folder.</summary>
    /// <remedy>Wait until it ends, stop it, or choose another folder with <c>--out</c>.</remedy>
    public static readonly FaultNumber OutputInUse = new(3002, ExitCode.Failed);

    /// <summary>A script ended before it had a result. A new process gets the task. If that fails too, the hospital
    /// leaves the round. The researcher learns hospital and round, and only the hospital's log has the details.
    /// </summary>
    /// <remedy>At the hospital, read the script's output in the file that the log names. The script's own error is at
    /// its end. It can hold values of patients, so tell the researcher only the cause.</remedy>
    public static readonly FaultNumber TrainerFailed = new(4052, ExitCode.Failed);

    /// <summary>A script reported no new step within the <c>timeout</c> of its environment. If it does not report
    /// steps, it used almost no processor time. The node ended it, and goes on as for FA-4052.</summary>
    /// <remedy>Read the script's output. If it only needs longer for a step, raise <c>timeout</c>.</remedy>
    public static readonly FaultNumber TrainerHangs = new(4053, ExitCode.Failed);

    /// <summary>A script returned weights with other names or shapes than the job's model, infinite weights, or
    /// predictions or metrics that do not fit the job. The node goes on as for FA-4052. A simulation says what does not
    /// fit.</summary>
    /// <remedy>See [scripts.md](../research/scripts.md#how-good-is-the-model) for predictions and metrics. Check that
    /// the script sends all weights of the model that it received. If weights are infinite, lower the script's learning
    /// rate.</remedy>
    public static readonly FaultNumber TrainerResultUnfit = new(4054, ExitCode.Failed);

    /// <summary>The node cannot write to a script's folder, create its socket there, or read a file of the job.
    /// </summary>
    /// <remedy>Check that the disk has space and that the node's user may write to the folder. On Linux, the file
    /// system must also support Unix sockets, which some network and shared folders do not.</remedy>
    public static readonly FaultNumber TrainerFolderUnusable = new(4055, ExitCode.Failed);

    /// <summary>A script used more memory, or more processes and threads, than its environment allows. The node ended
    /// it, and goes on as for FA-4052.</summary>
    /// <remedy>Let the script use smaller batches or fewer workers. Or raise <c>memory</c> or <c>processes</c> of the
    /// environment ([scripts.md](../research/scripts.md#limits)), and restart the node.</remedy>
    public static readonly FaultNumber TrainerOverLimit = new(4057, ExitCode.Failed);

    /// <summary>A script's predictions or metrics may not belong to the job's model. Either it changed the weights in a
    /// task that only tests, or two tests of the same weights gave different results. The hospital leaves the round,
    /// and a simulation ends.</summary>
    /// <remedy>If <c>task.round</c> is 0, let the script load <c>task.weights</c>, call <c>model.eval()</c>, test, and
    /// send the weights back. It must not train, fit anything or draw random numbers in such a task. See
    /// [scripts.md](../research/scripts.md#how-good-is-the-model).</remedy>
    public static readonly FaultNumber TrainerTestsAnotherModel = new(4058, ExitCode.Failed);

    /// <summary>The file in <c>node.hospital.opted-out</c> cannot be read, or it lists patients and the dataset has no
    /// column <c>patient</c>. Or an id in the list differs from a patient's id only in leading zeros, case, spaces or
    /// punctuation, as after a spreadsheet. No snapshot is taken, because it could hold a patient who has opted
    /// out.</summary>
    /// <remedy>Write one id on each line, and let the query return the column <c>patient</c>. Spell each id exactly as
    /// that column does. If the column has two spellings of one patient, list both. If the similar id belongs to
    /// another patient, give that patient a clearly different id in the query.</remedy>
    public static readonly FaultNumber OptOutsUnusable = new(8115, ExitCode.BadInput);
}
