using System.Collections.Concurrent;
using FedActors.Client.JobFiles;
using FedActors.Core.Privacy.Sampling;
using FedActors.Datasets.Queries;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;
using static FedActors.TestKit.Tables.PlainInput;

namespace FedActors.Analyses.Tests.Samples;

/// <summary>
/// The patients of the samples' queries, scaled by constants instead of statistics. Published figures were made with
/// these constants, so they never change.
/// </summary>
public static class SampleData
{
    /// <summary>A death within six months of a stroke, in SQL.</summary>
    public const string DeadAtSixMonths = "if(OCCODE IN (1, 2, 3, 4), OCCODE = 1, NULL)";

    /// <summary>The file that says which heart patients test. Its columns are center, line0 and set.</summary>
    public const string HeartSplit = "heart_flamby_split.csv";

    private const string DeadAtTwoWeeks = "ID14 = 1";

    private static readonly PlainInput[] Heart =
    [
        Number("age", 55, 10), Number("sex"), Number("trestbps", 130, 20), Number("chol", 220, 100), Number("fbs"),
        Number("thalach", 140, 25), Number("exang"), Number("oldpeak", 1), Category("cp", "1", "2", "3", "4"),
        Category("restecg", "0", "1", "2"),
    ];

    private static readonly PlainInput[] Stroke =
    [
        Number("AGE", 70, 12), Number("RDELAY", 20, 12), Number("RSBP", 160, 28), Category("SEX", "F", "M"),
        Category("RCONSC", "F", "D", "U"), Category("RSLEEP", "N", "Y"), Category("RATRIAL", "N", "Y", "pilot"),
        Category("RCT", "N", "Y"), Category("RVISINF", "N", "Y"), Category("RHEP24", "N", "Y"),
        Category("RASP3", "N", "Y"),
        .. Enumerable.Range(1, 8).Select(i => Category($"RDEF{i}", "N", "Y", "C")),
        Category("STYPE", "OTH", "TACS", "PACS", "POCS", "LACS"), Category("RXASP", "N", "Y"),
        Category("RXHEP", "N", "L", "M"),
    ];

    // Many tests train on the same splits, and reading one takes a second.
    private static readonly ConcurrentDictionary<(int, string, bool), FederatedData> StrokeSplits = [];

    public static string Repository => Checkout.Root;

    /// <param name="query">Another query on the same file; null for the sample's.</param>
    /// <param name="folder">Where the query's other files are.</param>
    public static FederatedData BreastTumours(string? query = null, string? folder = null) =>
        Load("breast-tumour", "", new TargetPlan { Column = "malignant", Kind = OutcomeKind.Binary }, ByRange,
            own => query ?? own, folder);

    /// <summary>The sample's patients with FLamby's published split, which the reference numbers use.</summary>
    /// <param name="change">Changes the sample's query.</param>
    /// <param name="folder">A folder with another <see cref="HeartSplit"/>.</param>
    public static FederatedData HeartDisease(Func<string, string>? change = null, string? folder = null)
    {
        const string Listed = $"center || line IN (SELECT center || line0 FROM '{HeartSplit}' WHERE set = 'test')";
        return Load("heart-disease", "heart-disease", new TargetPlan { Column = "disease", Kind = OutcomeKind.Binary },
            _ => Heart,
            query => (change?.Invoke(query) ?? query).Replace("md5_number_lower(center || line) % 3 = 0", Listed),
            folder ?? SharedFolder.Path("reference/learning"));
    }

    public static FederatedData BreastSurvival() => Load(
        "breast-survival", "tcga-brca", new TargetPlan { Time = "T", Event = "E", Kind = OutcomeKind.Survival },
        table => table.Columns.Select(column => column.Name)
            .Where(name => name is not ("T" or "E") && !PatientRoles.IsRole(name))
            .Select(name => name == "age_at_index" ? Number(name, 58, 13) : Number(name)));

    /// <summary>Five networks of hospitals.</summary>
    /// <param name="dead">The outcome, in SQL.</param>
    /// <param name="change">Changes the sample's query.</param>
    /// <param name="folder">Where the query's other files are.</param>
    /// <param name="inputs">Null for the usual ones.</param>
    public static FederatedData StrokeNetworks(
        string dead = DeadAtTwoWeeks, Func<string, string>? change = null, string? folder = null,
            PlainInput[]? inputs = null) =>
        Load("stroke", "ist", new TargetPlan { Column = "dead", Kind = OutcomeKind.Binary }, _ => inputs ?? Stroke,
            query => (change?.Invoke(query) ?? query).Replace(DeadAtTwoWeeks, dead), folder);

    /// <summary>
    /// The 49 hospitals with at least 100 patients. Each holds out the same third as in the reference.
    /// </summary>
    /// <param name="hasOthers">Whether the test set includes the patients of smaller hospitals.</param>
    public static FederatedData StrokeHospitals(int seed, string dead = DeadAtTwoWeeks, bool hasOthers = false) =>
        StrokeSplits.GetOrAdd((seed, dead, hasOthers), _ => ReadStrokeHospitals(seed, dead, hasOthers));

    private static FederatedData ReadStrokeHospitals(int seed, string dead, bool hasOthers)
    {
        const string Large = "count(*) OVER (PARTITION BY HOSPNUM) >= 100";
        var patients = Read($"""
            SELECT * FROM (SELECT row_number() OVER () AS line, {dead} AS dead, * FROM 'ist_compact.csv')
            WHERE dead IS NOT NULL QUALIFY {Large}
            """, SharedFolder.Path("data/ist"));
        var folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;
        try
        {
            var (line, hospital) = (patients.Find("line")!, patients.Find("HOSPNUM")!);
            WriteHeldOut(folder,
                Enumerable.Range(0, patients.Rows).GroupBy(row => (int)hospital.Number(row)).SelectMany(rows =>
            {
                int[] own = [.. rows.Select(row => (int)line.Number(row)).Order()];
                var order = new SplitMix64((ulong)(1000 * seed + rows.Key)).Permutation(own.Length);
                return order[..(int)Math.Round(own.Length / 3.0)].Select(index => own[index]);
            }));
            return Load("stroke", "ist", new TargetPlan { Column = "dead", Kind = OutcomeKind.Binary }, _ => Stroke,
                query => WithHeldOut(hasOthers
                    ? query.Replace("format('h{:03d}', HOSPNUM)", $"if({Large}, format('h{{:03d}}', HOSPNUM), NULL)")
                        .Replace($"QUALIFY {Large}", "")
                    : query).Replace(DeadAtTwoWeeks, dead), folder, "hospitals.sql");
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Writes the line numbers of the held-out patients, for <see cref="WithHeldOut"/>.</summary>
    public static void WriteHeldOut(string folder, IEnumerable<int> lines) =>
        File.WriteAllLines(Path.Combine(folder, "held-out.csv"), [.. lines.Select(line => $"{line}").Prepend("line")]);

    /// <summary>Changes the query to hold out the patients that <see cref="WriteHeldOut"/> listed.</summary>
    public static string WithHeldOut(string query) =>
        System.Text.RegularExpressions.Regex.Replace(
            query, @"(?<=hospital, |HOSPNUM\)(, NULL\))? AS hospital, )[^,]+(?= AS held_out)",
                "line IN (FROM 'held-out.csv')");

    /// <summary>The test patients that belong to no hospital. They are the last ones.</summary>
    public static PatientTable OfNoHospital(FederatedData data)
    {
        var first = data.Hospitals.Sum(hospital => hospital.Test.Rows);
        return new PatientTable(
            data.Test.FeatureNames, data.Test.Values[(first * data.Test.Features)..].ToArray(),
            data.Test.Labels[first..].ToArray());
    }

    /// <summary>All rows of a sample's query.</summary>
    public static Table Table(string sample) => PatientSqlQuery.Read(SourceOf(sample, "", ""), PatientRoles.IsName);

    /// <summary>Scales each measurement so that its minimum is -1 and its maximum is 1.</summary>
    public static IEnumerable<PlainInput> ByRange(Table table) => table.Columns
        .Where(column => !PatientRoles.IsRole(column.Name) && column.Name is not ("malignant" or "line"))
        .Select(column =>
        {
            double[] values = [.. Enumerable.Range(0, table.Rows).Select(column.Number)];
            var half = (values.Max() - values.Min()) / 2;
            return Number(column.Name, values.Min() + half, half);
        });

    private static Table Read(string query, string folder) =>
        PatientSqlQuery.Read(new PatientSource(query, "a test") { Folders = [folder], MayQuote = true },
            PatientRoles.IsName);

    private static FederatedData Load(
        string sample, string data, TargetPlan target, Func<Table, IEnumerable<PlainInput>> inputs,
        Func<string, string>? change = null, string? folder = null, string queryFile = "")
    {
        var source = SourceOf(sample, data, queryFile);
        source = source with
        {
            Query = change?.Invoke(source.Query) ?? source.Query,
            Folders = folder is null ? source.Folders : source.Folders.Insert(0, folder),
        };
        var table = PatientSqlQuery.Read(source, PatientRoles.IsName);
        var cohort = Cohort.Of(table, null, new KeyedHoldout([]), source.Where);
        if (table.Find("line") is { } line)
            cohort = cohort with
            {
                Hospitals = [.. cohort.Hospitals.Select(one =>
                    one with { Train = Sorted(one.Train), Test = Sorted(one.Test) })],
            };
        return FederatedData.FromCohort(cohort, PlainForm.Create([.. inputs(table)], target), source.Where);

        // Restores the file's order, because some reference numbers depend on it.
        PatientRecords Sorted(PatientRecords records) =>
            records with { Rows = [.. records.Rows.OrderBy(line!.Number)] };
    }

    private static PatientSource SourceOf(string sample, string data, string queryFile)
    {
        var faults = new List<Fault>();
        var source = JobFile.Open(
            Path.Combine(Checkout.FindJobFolder(sample), "job.conf"),
            queryFile.Length == 0 ? [] : [KeyValuePair.Create("job.data.query-file", queryFile)])
            .ReadPatients(faults, data.Length == 0 ? null : SharedFolder.Path($"data/{data}"));
        Assert.That(faults, Is.Empty);
        return source with { MayQuote = true };
    }
}
