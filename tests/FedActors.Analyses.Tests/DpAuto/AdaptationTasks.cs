using System.Diagnostics;

namespace FedActors.Analyses.Tests.DpAuto;

/// <summary>The seven tasks on which local adaptation is measured. Each seed draws another split of the patients.
/// </summary>
internal sealed class AdaptationTasks : IDisposable
{
    private const string Features = """ "f*" { type = number, minimum = 0, maximum = 0.5 } """;

    private const string Cells = """
        SELECT split_part(file, '/', -2) AS cell, * EXCLUDE (file, encoder) FROM 'features.parquet'
        QUALIFY row_number() OVER (ORDER BY md5(parse_filename(file))) <= 6500
        """;

    // The case mix of samples/breast-tumour. The other biopsies test.
    private const string Biopsies = """
        SELECT * EXCLUDE (draw, nth), false AS held_out, CASE
            WHEN nth <= if(malignant, 2, 38) THEN 'h1' WHEN nth <= if(malignant, 8, 72) THEN 'h2'
            WHEN nth <= if(malignant, 24, 96) THEN 'h3' WHEN nth <= if(malignant, 52, 108) THEN 'h4'
            WHEN nth <= if(malignant, 90, 110) THEN 'h5' END AS hospital
        FROM (SELECT *, row_number() OVER (PARTITION BY malignant ORDER BY draw) AS nth FROM shuffled)
        """;

    private const string ThousandEach = """
        SELECT * EXCLUDE (draw, held_out), row_number() OVER (PARTITION BY hospital ORDER BY draw) > 1000 AS held_out
        FROM shuffled
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-adaptation-").FullName;

    /// <summary>One split of a task.</summary>
    public NoisyFederation Open(string task, double epsilon, int seed)
    {
        var job = Describe(task, seed);
        var file = Path.Combine(_folder, "job.conf");
        File.WriteAllText(Path.Combine(_folder, "split.sql"), $"""
            WITH patients AS ({job.Patients}
            ), shuffled AS (SELECT *, md5(hash(patients) || ' {seed}') AS draw FROM patients)
            {job.Split}
            """);
        File.WriteAllText(file, $$"""
            job {
              name = adaptation, data.query-file = split.sql, evaluation.always-hold-out = on
              privacy { epsilon = {{epsilon}}, evaluation-share = 0 }, participation.minimum = {{job.Minimum}}
              {{job.Keys}}
            }
            """);
        return new NoisyFederation(file, job.Data);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static Job Describe(string task, int seed)
    {
        var stroke = $"target = dead, {NameDictionary("stroke")}";
        return task switch
        {
            "biopsies" => new(Checkout.FindJobFolder("breast-tumour"),
                "SELECT diagnosis = 'malignant' AS malignant, * EXCLUDE (diagnosis) FROM 'biopsies.csv'", Biopsies,
                Minimum: 4, $"target = malignant, {NameDictionary("breast-tumour")}"),
            "stroke5" => new(SharedFolder.Path("data/ist"), ReadQuery("stroke", "networks.sql"), ThousandEach,
                Minimum: 5, stroke),
            "stroke30" => new(SharedFolder.Path("data/ist"), ReadQuery("stroke", "small-hospitals.sql"),
                HoldOutQuarter("dead", seed), Minimum: 27, stroke),
            "leukaemia" => new(SharedFolder.Path("data/leukaemia"), ReadQuery("leukaemia", "patients.sql"),
                HoldOutQuarter("subtype", seed), Minimum: 6,
                $"model.kind = softmax, target = subtype, {NameDictionary("leukaemia")}"),
            "skin" or "xray" => new(ComputeFeatures(),
                $"SELECT * REPLACE ('h' || hospital AS hospital), false AS held_out FROM '{task}.csv'",
                HoldOutQuarter("label", seed), Minimum: 5,
                $"target = label, dictionary {{ label.type = boolean, {Features} }}"),
            "blood" => DescribeCells(cellsPerPatient: 1),
            "blood10" => DescribeCells(cellsPerPatient: 10),
            _ => throw new ArgumentOutOfRangeException(nameof(task)),
        };
    }

    // Five hospitals have 1,000 cells each, and the other 1,500 test.
    private static Job DescribeCells(int cellsPerPatient) => new(SharedFolder.Path("data/blood-cells"), Cells, $"""
        SELECT * EXCLUDE (draw, n), false AS held_out, n // {cellsPerPatient} AS patient,
            CASE WHEN n < 5000 THEN 'h' || n // 1000 END AS hospital
        FROM (SELECT *, row_number() OVER (ORDER BY draw) - 1 AS n FROM shuffled)
        """, Minimum: 5, $$"""
        model.kind = softmax, target = cell, dictionary { {{Features}}, cell { type = category
          values = [basophil, eosinophil, erythroblast, ig, lymphocyte, monocyte, neutrophil, platelet] } }
        """);

    // Each hospital holds out every fourth patient of each outcome.
    private static string HoldOutQuarter(string target, int seed) => $"""
        SELECT * EXCLUDE (draw, held_out), (hash(hospital || ' {seed}') % 4
            + row_number() OVER (PARTITION BY hospital ORDER BY {target}, draw)) % 4 = 0 AS held_out
        FROM shuffled WHERE hospital IS NOT NULL
        """;

    private static string ReadQuery(string sample, string file) => File.ReadAllText(AccuracyCases.Locate(sample, file));

    private static string NameDictionary(string sample) =>
        $"dictionary = \"{AccuracyCases.Locate(sample, "dictionary.conf")}\"";

    // The features are kept between runs. Delete their folder after a change of the backbone.
    private static string ComputeFeatures()
    {
        var folder = Path.Combine(Checkout.Root, "artifacts", "image-features");
        if (Directory.Exists(folder))
            return folder;
        Needs.RequireProgram(Needs.TorchPython, "the environment of tests/environment.yml");
        var script = Path.Combine(Checkout.Root, "tests/FedActors.Analyses.Tests/DpAuto/image_features.py");
        using var python = Process.Start(Needs.TorchPython, [script, SharedFolder.Path("data"), $"{folder}.partial"]);
        python.WaitForExit();
        Assert.That(python.ExitCode, Is.Zero);
        Directory.Move($"{folder}.partial", folder);
        return folder;
    }

    /// <param name="Data">The folder of the files that <paramref name="Patients"/> reads.</param>
    /// <param name="Split">A query on <c>shuffled</c>: the patients, with a random text in <c>draw</c>.</param>
    private sealed record Job(string Data, string Patients, string Split, int Minimum, string Keys);
}
