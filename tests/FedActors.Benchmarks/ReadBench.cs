using DuckDB.NET.Data;
using FedActors.Datasets.Queries;
using FedActors.Tables.Patients;

namespace FedActors.Benchmarks;

/// <summary>The processor time of reading a CSV file, with all checks.</summary>
/// <param name="FloorCpuSeconds">Of DuckDB alone, if it too takes the types from all rows.</param>
/// <param name="SampledCpuSeconds">Of DuckDB alone, if it guesses the types from the first rows.</param>
public sealed record ReadCost(int Rows, double CpuSeconds, double FloorCpuSeconds, double SampledCpuSeconds)
{
    public double Ratio => CpuSeconds / FloorCpuSeconds;
}

/// <summary>Reads the table of the <see cref="RegressionBench"/>.</summary>
internal static class ReadBench
{
    public static Task<ReadCost> RunAsync(int rows, int repeats) => Programs.InFolderAsync(folder =>
    {
        var file = RegressionBench.WritePatients(folder, rows);
        var source = new PatientSource($"FROM {Sql.Text(file)}", "the benchmark") { Folders = [folder] };
        return Repeats.TakeMedianAsync(repeats, () => Task.FromResult(Measure(source, file, rows)), cost => cost.Ratio);
    });

    private static ReadCost Measure(PatientSource source, string file, int rows) => new(rows,
        TimeOf(() => PatientSqlQuery.Read(source, PatientRoles.IsName)),
        TimeOf(() => ReadWithDuckDb(file, sample: -1)),
        TimeOf(() => ReadWithDuckDb(file, sample: 20_480)));

    private static void ReadWithDuckDb(string file, int sample)
    {
        using var database = new DuckDBConnection("DataSource=:memory:");
        database.Open();
        using var command = database.CreateCommand();
        command.CommandText = $"CREATE TABLE t AS FROM read_csv({Sql.Text(file)}, quote = '\"', escape = '\"', "
            + $"comment = '', sample_size = {sample})";
        command.ExecuteNonQuery();
    }

    private static double TimeOf(Action work)
    {
        var start = CpuClock.Milliseconds;
        work();
        return (CpuClock.Milliseconds - start) / 1000;
    }
}
