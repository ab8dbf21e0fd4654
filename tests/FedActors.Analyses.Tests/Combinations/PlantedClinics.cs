using FedActors.Analyses.Tests.Papers;
using FedActors.Client.JobFiles;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Combinations;

/// <summary>What can be wrong with the clinics, or with a naive analysis of them.</summary>
[Flags]
public enum Planted
{
    Nothing = 0,

    /// <summary>The first clinic gives crp in another unit.</summary>
    OtherUnit = 1,

    /// <summary>The second clinic writes 999 for an unknown age.</summary>
    CodeForMissing = 2,

    /// <summary>The third clinic has swapped yes and no in smoker.</summary>
    SwappedTerm = 4,

    /// <summary>The fourth clinic codes each outcome the other way round.</summary>
    SwappedOutcome = 8,

    /// <summary>Good clinics give the useless drug more often.</summary>
    Confounding = 16,

    /// <summary>Each clinic uses the useless care bundle for all patients, or for none.</summary>
    ExposureOfHospitals = 32,

    /// <summary>Each patient has two rows.</summary>
    SeveralRows = 64,
}

/// <summary>Six made-up clinics with an outcome for each family. Neither drug nor bundle has an effect.</summary>
internal sealed class PlantedClinics
{
    private const int Clinics = 6, Rows = 1200;

    private const string Dictionary = """
        age { type = number, minimum = 0, maximum = 999, step = 1 }
        crp { type = number, minimum = 0.1, maximum = 5000, step = 0.1 }
        score { type = number, minimum = -50, maximum = 50, step = 0.1 }
        visits { type = number, minimum = 0, maximum = 200, step = 1 }
        days { type = number, minimum = 1, maximum = 900, step = 1 }
        entry { type = number, minimum = 0, maximum = 900, step = 1 }
        copies { type = number, minimum = 1, maximum = 3, step = 1 }
        share { type = number, minimum = 0, maximum = 3, step = 0.1 }
        sodium { type = number, minimum = 100, maximum = 180, step = 1 }
        drug.type = boolean, bundle.type = boolean, smoker.type = boolean, female.type = boolean
        sick.type = boolean, died.type = boolean
        rankin { type = category, values = [none, mild, moderate, severe] }
        cause { type = category, values = [censored, relapse, death] }
        """;

    private static readonly string[] Names = ["a", "b", "c", "d", "e", "f"];

    private readonly Dictionary<string, double[]> _columns = [];
    private readonly Random _random = new(83);
    private readonly Planted _planted;

    public PlantedClinics(Planted planted)
    {
        _planted = planted;
        DrawPatients();
        DrawOutcomes();
        Spoil(Planted.OtherUnit, "crp", 0, value => 10 * value);
        Spoil(Planted.CodeForMissing, "age", 1, value => _random.NextDouble() < 0.25 ? 999 : value);
        Spoil(Planted.SwappedTerm, "smoker", 2, value => 1 - value);
        Spoil(Planted.SwappedOutcome, "sick", 3, value => 1 - value);
        Spoil(Planted.SwappedOutcome, "died", 3, value => 1 - value);
        Spoil(Planted.SwappedOutcome, "cause", 3, value => value == 2 ? 2 : 1 - value);
        Spoil(Planted.SwappedOutcome, "score", 3, value => -value);
        Spoil(Planted.SwappedOutcome, "rankin", 3, value => 3 - value);
        Spoil(Planted.SwappedOutcome, "visits", 3, value => Math.Max(0, 8 - value));
    }

    /// <summary>What the hospitals of the last whole simulation have noted for their officers.</summary>
    public string Notes { get; private set; } = "";

    /// <summary>Checks a job as its researcher's program does, before any officer sees it.</summary>
    /// <param name="keys">A later key replaces an earlier one.</param>
    /// <exception cref="FaultException">The job is refused.</exception>
    public static AnalysisRun Check(string keys)
    {
        var file = JobFile.FromText(WriteJob(keys), "job.conf", []);
        return file.Check(file.Read(), Names);
    }

    /// <exception cref="FaultException">The job is refused, or a sum ends it.</exception>
    public async Task<JobResult> RunAsync(string keys)
    {
        var run = Check(keys);
        if (run.Context.HasNoise || run.Context.Settings.Variables.Length > 0 || run.Model is not null)
            return await SimulateAsync(keys);
        var cohort = Cohort.Of(ToTable(), only: null, new KeyedHoldout([0]) { Share = 0 }, where: "");
        var columns = HospitalColumn.Add(cohort.Table, run, cohort.Hospitals);
        cohort = cohort.Select(records => records, columns).Select(RowFilter.Parse(run.Context).Apply, columns);
        var hospitals = cohort.Hospitals.Select(own =>
            new ModelPatients(own.Train, own.Test, new TabularTrainer(own.Train, own.Test))
            {
                Excluded = own.Excluded,
            });
        return (await DirectFederation.RunAsync(run, [.. hospitals])).Result;
    }

    private static string WriteJob(string keys) =>
        $"job {{\nname = clinics, dataset = clinics\ndictionary {{\n{Dictionary}\n}}\n{keys}\n}}";

    // Noise, variables and trainings need a whole simulation.
    private async Task<JobResult> SimulateAsync(string keys)
    {
        var folder = Directory.CreateTempSubdirectory("clinics");
        try
        {
            var columns = ToTable().Columns;
            var rows = Enumerable.Range(0, Rows).Select(row => string.Join(',', columns.Select(one => one.Text(row))));
            var head = string.Join(',', columns.Select(column => column.Name));
            await File.WriteAllLinesAsync(Path.Combine(folder.FullName, "clinics.csv"), rows.Prepend(head));
            var job = WriteJob($"{keys}\ndata.query = \"SELECT * FROM 'clinics.csv'\"");
            var simulated = await Paper.SimulateAsync(job, folder.FullName);
            Notes = string.Join('\n', simulated.Notes);
            return simulated.Result;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static int FindClinic(int row) => row * Clinics / Rows;

    private void DrawPatients()
    {
        Set("age", _ => Math.Round(65 + 12 * DrawNormal()));
        Set("crp", _ => Math.Round(Math.Exp(3.5 + 0.5 * DrawNormal()), 1));
        Set("sodium", _ => _random.NextDouble() < 0.15 ? double.NaN : Math.Round(139 + 4 * DrawNormal()));
        Set("smoker", _ => Draw(-1.6));
        Set("female", _ => Draw(0));
        Set("copies", _ => _random.Next(1, 3));
        Set("share", _ => _random.Next(7, 14) / 10.0);
        Set("drug", row => Draw(1.5 * FindQuality(row)));
        // The clinics with the bundle are as good as the others.
        Set("bundle", row => Has(Planted.ExposureOfHospitals) ? (FindClinic(row) is 1 or 4 ? 1 : 0) : Draw(0));
    }

    private void DrawOutcomes()
    {
        Set("score", row => Math.Round(FindRisk(row) + DrawNormal(), 1));
        Set("sick", row => Draw(FindRisk(row)));
        Set("visits", row => Math.Floor(DrawTime() * 3 * Math.Exp(FindRisk(row) / 2)));
        Set("rankin", row => Math.Clamp(Math.Floor(2 + (FindRisk(row) + 1.7 * DrawNormal()) / 1.4), 0, 3));
        double[] ends = [.. Enumerable.Range(0, Rows).Select(row => 900 * DrawTime() / Math.Exp(FindRisk(row)))];
        Set("days", row => Math.Ceiling(Math.Min(ends[row], _random.Next(500, 900))));
        Set("died", row => ends[row] <= _columns["days"][row] ? 1 : 0);
        Set("cause", row => _columns["died"][row] * (1 + Draw(-1.4)));
        Set("entry", _ => 0);
    }

    private bool Has(Planted fault) => _planted.HasFlag(fault);

    private double FindQuality(int row) => Has(Planted.Confounding) ? (FindClinic(row) - 2.5) / 2.5 : 0;

    private double FindRisk(int row) =>
        0.08 * (_columns["age"][row] - 65) + 0.5 * _columns["smoker"][row] - 1.2 * FindQuality(row);

    private Table ToTable()
    {
        var columns = _columns.Select(column => column.Key switch
        {
            "rankin" => ToCategory(column.Key, column.Value, "none", "mild", "moderate", "severe"),
            "cause" => ToCategory(column.Key, column.Value, "censored", "relapse", "death"),
            _ => new Column(column.Key, column.Value),
        });
        var rows = Enumerable.Range(0, Rows).ToList();
        columns = columns.Append(ToCategory("hospital", [.. rows.Select(row => (double)FindClinic(row))], Names));
        if (Has(Planted.SeveralRows))
            columns = columns.Append(ToCategory(
                "patient", [.. rows.Select(row => (double)(row / 2))], [.. rows.Take(Rows / 2).Select(id =>
                    $"p{id}")]));
        return new Table([.. columns], Rows);
    }

    private static Column ToCategory(string name, double[] levels, params string[] values) =>
        new(name, Array.ConvertAll(levels, level => (int)level), [.. values]);

    private void Set(string column, Func<int, double> value) =>
        _columns[column] = [.. Enumerable.Range(0, Rows).Select(value)];

    private void Spoil(Planted fault, string column, int clinic, Func<double, double> change)
    {
        var values = _columns[column];
        if (Has(fault))
            Set(column, row => FindClinic(row) == clinic ? change(values[row]) : values[row]);
    }

    private double Draw(double logOdds) => _random.NextDouble() < 1 / (1 + Math.Exp(-logOdds)) ? 1 : 0;

    private double DrawTime() => -Math.Log(1 - _random.NextDouble());

    private double DrawNormal() => Math.Sqrt(2 * DrawTime()) * Math.Cos(Math.Tau * _random.NextDouble());
}
