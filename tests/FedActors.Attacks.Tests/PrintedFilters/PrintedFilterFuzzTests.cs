using System.Diagnostics;
using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Attacks.Tests.PrintedFilters;

/// <summary>The fuzz test of the approval page.</summary>
public sealed class PrintedFilterFuzzTests
{
    private static readonly int[] Rows = [.. Enumerable.Range(0, 30)];

    [Test]
    public void The_printed_filter_selects_the_patients_that_the_job_uses() =>
        Assert.That(Enumerable.Range(0, 300).Count(Check), Is.GreaterThan(150), "Too many jobs were refused.");

    [Test]
    [Explicit("dotnet cake --target=PrintedFilters")]
    [Category("Measurement")]
    public void New_seeds_find_no_page_that_shows_other_patients()
    {
        var minutes = double.Parse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_MINUTES") ?? "1");
        var isGiven = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_SEED"), out var given);
        var first = isGiven ? given : Random.Shared.Next(int.MaxValue / 2);
        var watch = Stopwatch.StartNew();
        var next = first;

        while (watch.Elapsed.TotalMinutes < minutes)
            Check(next++);

        TestContext.Out.WriteLine($"{next - first} seeds from {first} on found nothing.");
    }

    // Returns whether a hospital accepts the seed's job.
    private static bool Check(int seed)
    {
        var random = new Random(seed);
        if (TryOpen(new DeceptiveJob(random).Draw()) is not { } job)
            return false;
        var table = new Table([.. DeceptiveJob.Columns.Select(column => DrawColumn(column, random))], Rows.Length);
        var page = Print(job, isInStudy: seed % 2 == 0);

        var used = RowFilter.Parse(job.Context).Apply(new PatientRecords(table, Rows, Rows)).Rows;

        var shown = Rows.Where(row => new PageReader(page, ReadPatient(table, row)).Selects());
        Assert.That(shown, Is.EqualTo(used), $"Seed {seed}: {string.Join("; ", job.Context.Conditions)}\n{page}");
        return true;
    }

    private static StudyJob? TryOpen(JobContext job)
    {
        try
        {
            return new StudyJob(AnalysisRun.Open(job.Compile(), AnalysisCatalog.BuiltIn.Create), default);
        }
        catch (FaultException)
        {
            return null;
        }
    }

    private static string Print(StudyJob job, bool isInStudy)
    {
        var plan = MadeUpStudy.Plan([]);
        var settings = job.Context.Settings;
        if (isInStudy)
            plan = plan with { Variables = [new("unused", "hiv"), .. settings.Variables] };
        if (isInStudy && settings.Population is { } population)
            plan = plan with { Populations = [population] };
        var access = new AccessLevelText(plan, [job], StudyPlan.DefaultMinimumCount, colluders: 1);
        var words = new StudyDescription(
            plan, [job], new DataDictionary(DeceptiveJob.Columns), AnalysisCatalog.BuiltIn, access);
        return string.Join(' ', words.DescribePlannedJobs().Single().Facts.Select(row => $"{row.Name}: {row.Text}"));
    }

    private static Column DrawColumn(DeclaredColumn column, Random random) => column.Type switch
    {
        ColumnType.Number => new(column.Name, random.GetItems([double.NaN, -2, -1, 0, 1, 2, 3, 4, 5], Rows.Length)),
        ColumnType.Boolean => new(column.Name, random.GetItems([double.NaN, 0, 0, 1, 1], Rows.Length)),
        _ => new(column.Name, random.GetItems([-1, 0, 1, 2, 3], Rows.Length), column.Values) { Declared = column.Type },
    };

    private static Dictionary<string, object?> ReadPatient(Table table, int row)
    {
        return DeceptiveJob.Columns.ToDictionary(one => one.Label, one => Read(table.Find(one.Name)!, one.Type));

        object? Read(Column column, ColumnType type) => type switch
        {
            _ when column.IsMissing(row) => null,
            ColumnType.Number => column.Number(row),
            ColumnType.Boolean => column.Number(row) == 1,
            _ => column.Text(row),
        };
    }
}
