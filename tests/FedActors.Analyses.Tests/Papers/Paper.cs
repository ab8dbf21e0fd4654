using FedActors.Core.Results;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Tables.Questions;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Runs a job on simulated hospitals. All are honest, so the job must set off no tripwire.</summary>
internal static class Paper
{
    /// <summary>Holds ward.csv, the made-up patients of four hospitals, and what R says about them.</summary>
    public static string Folder { get; } = Path.Combine(Checkout.Root, "tests", "FedActors.Analyses.Tests", "Papers");

    /// <summary>Runs a job with these keys on the ward.</summary>
    public static Task<JobResult> RunAsync(
        string keys, string query = "SELECT * FROM 'ward.csv'", AnalysisCatalog? catalog = null) =>
        RunTextAsync(WriteJob(keys, query), Folder, catalog);

    /// <summary>Runs a differentially private job with seeded noise. Use it for any assertion about an estimate.
    /// </summary>
    public static async Task<JobResult> RunWithSeedAsync(string keys, string query, ulong seed) =>
        (await NoisyRun.Open(WriteJob(keys, query), Folder).RunAsync(seed)).Result;

    public static async Task<JobResult> RunTextAsync(string job, string data, AnalysisCatalog? catalog = null) =>
        (await SimulateAsync(job, data, catalog)).Result;

    public static async Task<RunOutcome> SimulateAsync(string job, string data, AnalysisCatalog? catalog = null)
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, job);
            var options = new SimulationOptions(file, data, null, [], Fresh: false)
            {
                Catalog = catalog ?? AnalysisCatalog.BuiltIn,
            };
            var simulated = await Simulated.RunAsync(options, default);
            Assert.That(simulated.Notes, Has.None.Contain(LocalFinding.ContradictedFit.Text));
            return simulated;
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static string WriteJob(string keys, string query) =>
        $"job {{\nname = paper\n{keys}\ndata.query = \"{query}\"\n}}";
}
