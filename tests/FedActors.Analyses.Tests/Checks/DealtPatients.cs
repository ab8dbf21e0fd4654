using System.Collections.Concurrent;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Patients;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>A table whose rows a test deals to hospitals. Jobs of exact sums run on it without actors or queries.
/// </summary>
public sealed class DealtPatients(CompiledJob job, Table table)
{
    /// <summary>What the last job has found at each hospital, by the hospital's number.</summary>
    public ConcurrentBag<(int Hospital, LocalFinding Finding)> Findings { get; } = [];

    /// <summary>Whether the officer of a hospital has marked its findings as checked.</summary>
    public Func<int, bool> HasChecked { get; init; } = _ => false;

    // The hospital of each row, as the query names it.
    private Dictionary<int, int> NamedHospitals { get; init; } = [];

    /// <summary>The job and all rows of its query.</summary>
    /// <param name="data">The folder of the data files; null for that of the job file.</param>
    public static DealtPatients Open(string jobFile, string? data, params (string Key, string Value)[] settings)
    {
        var overrides = settings.Select(setting => KeyValuePair.Create(setting.Key, setting.Value));
        var options = new SimulationOptions(jobFile, data, null, [.. overrides], Fresh: false);
        var opened = OpenedJob.Open(options.OpenFile(), options, CancellationToken.None);
        return new DealtPatients(opened.Run.Compiled, opened.Cohort.Table)
        {
            NamedHospitals = opened.Cohort.Hospitals.Index().SelectMany(
                own => own.Item.Train.Rows.Concat(own.Item.Test.Rows).Select(row => (row, own.Index))).ToDictionary(),
        };
    }

    /// <summary>The place of each row among the sorted rows. A query returns its rows in any order.</summary>
    public int[] RankRows()
    {
        var sorted = Enumerable.Range(0, table.Rows).OrderBy(
            row => string.Join(',', table.Columns.Select(column => column.Text(row))), StringComparer.Ordinal);
        return [.. sorted.Index().OrderBy(one => one.Item).Select(one => one.Index)];
    }

    /// <param name="hospitalOf">The hospital of a row, from 0.</param>
    public Task<JobResult> RunAsync(Func<int, int> hospitalOf) => RunAsync(hospitalOf, AnalysisCatalog.BuiltIn.Create);

    /// <summary>Runs the job at the hospitals that the query names.</summary>
    public Task<JobResult> RunAsync() => RunAsync(row => NamedHospitals[row]);

    /// <summary>Runs only the count and the checks of the columns. Their findings are in <see cref="Findings"/>.
    /// </summary>
    public Task CheckAsync(Func<int, int> hospitalOf) =>
        RunAsync(hospitalOf, context => new FirstSums(AnalysisCatalog.BuiltIn.Create(context), 3));

    private async Task<JobResult> RunAsync(Func<int, int> hospitalOf, AnalysisFactory analyses)
    {
        Findings.Clear();
        var run = AnalysisRun.Open(job, analyses);
        var hospitals = Enumerable.Range(0, table.Rows).GroupBy(hospitalOf).OrderBy(rows => rows.Key)
            .Select(rows => Open(RowFilter.Parse(run.Context), rows.Key, [.. rows]));
        return (await DirectFederation.RunAsync(run, [.. hospitals])).Result;
    }

    private ModelPatients Open(RowFilter filter, int hospital, int[] rows)
    {
        var all = new PatientRecords(table, rows, [.. Enumerable.Range(0, rows.Length)]);
        var selected = filter.Apply(all);
        var none = new PatientRecords(table, [], []);
        return new ModelPatients(selected, none, new TabularTrainer(selected, none))
        {
            Excluded = all.Count - selected.Count,
            OnFinding = finding => Findings.Add((hospital, finding)),
            IsChecked = _ => HasChecked(hospital),
        };
    }

    private sealed class FirstSums(IAnalysis analysis, int sums) : IAnalysis
    {
        public AnalysisLimits Limits => analysis.Limits;

        public MaxVectorLengths MaxVectorLengths => analysis.MaxVectorLengths;

        public IJobModel? Model => analysis.Model;

        public Step? NextStep(AnalysisState state) => state.Sums < sums ? analysis.NextStep(state) : null;

        public AnalysisState Update(AnalysisState state, DecryptedSum sum) => analysis.Update(state, sum);

        public JobResult Finish(AnalysisState state, JobResult result) => result;
    }
}
