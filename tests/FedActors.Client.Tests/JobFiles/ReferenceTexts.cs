using FedActors.Core.Settings;
using FedActors.Learning.Models;
using FedActors.Learning.Validation;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>What <c>reference.conf</c> says about the keys of a job that are read by hand.</summary>
internal static class ReferenceTexts
{
    public const string Header = """
        # Every key of job and node files, with its meaning, unit and default. A file replaces these values.
        # First come the keys of all jobs, then those of each analysis, then those of a node.
        # For developers: the keys of jobs are generated from the Setting attributes of their records, and from
        # tests/FedActors.Client.Tests/JobFiles/ReferenceTexts.cs. After a change, run: dotnet cake --target=Reference
        """;

    public const string Target = "The column that a model learns to predict, or that divides a description: target = "
        + "outcome. A section can say more. cox needs a section with time and event. A program of the hospitals needs "
        + "no target, and can have a list of labels: target = [tumour, oedema].";

    public const string Data = """
        # The file that declares the columns, or the section itself. See docs/research/data.md.
        # A simulation without one drafts it.
        # dictionary = stroke.dictionary.conf

        # data {
        #   # A simulation's patients: one query in DuckDB's SQL. It reads CSV, Excel, Parquet and JSON files, also
        #   # compressed or several at once. Files are looked for in --data, then in the folder of this file. In three
        #   # quotes, the query may have several lines. query-file names a file with the query instead.
        #   # docs/research/data.md has examples.
        #   #   hospital   whose patient the row is. Required. NULL: the patient only tests models.
        #   #   patient    rows with the same value are one person. Left out: each row is one.
        #   #   held_out   true: the patient only tests models. Left out: a fifth of each hospital, by a keyed hash.
        #   query = "SELECT *, ward AS hospital FROM 'patients.csv'"
        #   # Declares that each row is a different person. Without this or the column patient, a simulation stops if
        #   # another column looks like a repeating ID.
        #   one-row-per-patient = true
        #   # The IANA zone in which the query sees times with an offset. Required if it uses such times.
        #   time-zone = "Europe/Berlin"
        #   # The expected SHA-256 of files.
        #   sha256 { "patients.csv" = "..." }
        #   # Texts for the report: its title, what label 1 means, what a row is, where the data come from.
        #   title = "Five hospitals learn to recognise malignant breast tumours"
        #   words { positive = malignant, plural = "malignant cases", case = biopsies }
        #   attribution = "..."
        #   files-from = "..."
        # }
        """;

    /// <summary>The text above the section of a record.</summary>
    public static Dictionary<Type, string> Sections { get; } = new()
    {
        [typeof(PrivacyPlan)] = "Differential privacy. If all records of one patient are added or removed, the "
            + "probability of any published result changes at most by a factor e^epsilon, except with probability "
            + "delta. A hospital's own policy decides whether the hospital takes part.",
    };

    /// <summary>The lines after the generated keys of a record.</summary>
    public static Dictionary<Type, string> FurtherKeys { get; } = new()
    {
        [typeof(ModelSettings)] = """
            # torch only: the file that fedactors.write_network has written. It lies beside this file.
            # file = cnn.safetensors
            # script only: the Python file that starts, and the further files and folders that travel with the job.
            # run = train.py
            # files = [net.py, pretrained]
            # script only: the file with the weights that training starts from. The script writes it if it runs alone.
            # start = start.safetensors
            # script only: the folder of run, files and start. Left out: that of this file.
            # folder = scripts
            # script only: up to 64 numbers, booleans and short names. The script reads them as task.settings.
            # settings { learning-rate = 0.005, epochs = 2, optimizer = adam }
            """,
        [typeof(FinishedModelSettings)] = """
            # The model to test: the folder with the result of an earlier job. Give either this or prediction.
            # from = "../out/stroke"
            # Or a network that you have trained elsewhere: the file that fedactors.write_network has written. The job
            # then lists inputs and target, as a training does.
            # file = cnn.safetensors
            # For the model of a script: the script that tests it, with the keys of a training. If from names a planned
            # job, the default is that job's script.
            # run = train.py
            # settings { batch-size = 8 }
            """,
    };
}
