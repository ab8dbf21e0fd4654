using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Studies;
using FedActors.Datasets.Queries;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Folders;
using FedActors.Simulation.Faults;
using FedActors.Simulation.Federation;

namespace FedActors.Simulation.Rehearsals;

/// <summary>Does a hospital's work before a rehearsal: patients, policy, ledger and node file.</summary>
/// <param name="federation">Has enrolled the hospital.</param>
internal sealed class HospitalSetup(RehearsedJob job, RehearsedHospital hospital, LocalFederation federation)
{
    private const string TableName = "patients.parquet";
    private const string PolicyName = "policy.conf";
    private const string LedgerName = "patients.ledger";

    /// <summary>The address of the proxy between the hospital and the hub; null for none.</summary>
    public string? Proxy { get; init; }

    /// <inheritdoc cref="RehearsedStudy.MaximumAccess"/>
    public AccessLevel MaximumAccess { get; init; } = AccessLevel.Trusted;

    /// <inheritdoc cref="RehearsedStudy.LifetimeEpsilon"/>
    public double LifetimeEpsilon { get; init; } = SimulatedPrivacy.EpsilonLifetime;

    /// <summary>Null if the hospital connects over HTTPS.</summary>
    public LocalCluster? Cluster { get; init; }

    /// <inheritdoc cref="RehearsedStudy.Environments"/>
    public string[] Environments { get; init; } = [];

    /// <summary>Writes the hospital's files, and returns the path of its node file.</summary>
    /// <exception cref="FaultException">FA-8003: a file of the job has the name of one of the node's files.</exception>
    public string Write(TimeProvider clock)
    {
        var source = job.Opened.Source;
        HospitalExport.Write(job.Opened.Dataset, hospital.Records, PathOf(TableName));
        File.WriteAllText(PathOf(DictionaryFile.DefaultName), DictionaryFile.Write(job.Context.Dictionary));
        WritePolicy();
        PrivacyLedgerFile.CreateWithKey(PathOf(LedgerName), PolicyFile.Read(PathOf(PolicyName)), clock.GetUtcNow());
        var settings = Cluster?.DescribeMember() ?? [];
        settings["proxy"] = new JsonObject { ["address"] = Proxy ?? "none" };
        settings["privacy"] = new JsonObject { ["policy"] = PolicyName, ["ledger"] = LedgerName };
        settings["datasets"] = new JsonObject
        {
            [job.Dataset] = new JsonObject
            {
                ["query"] = $"SELECT * FROM '{TableName}'",
                [PatientSource.OneRowPerPatientKey] = !job.Opened.Dataset.HasPatientIds,
                ["dictionary"] = DictionaryFile.DefaultName,
                ["memory"] = source.MemoryMegabytes,
            },
        };
        if (Environments.Length > 0)
            LinkFiles();
        foreach (var name in Environments)
            (settings["environments"] ??= new JsonObject())[name] = Describe(PythonEnvironment.FindLocal());
        return federation.WriteNodeFile(hospital.Site, HoconWriter.Write(new JsonObject { ["hospital"] = settings }));
    }

    private string PathOf(string file) => federation.PathOf(hospital.Site, file);

    private void WritePolicy()
    {
        // A node refuses a delta that is too large for its patients.
        var delta = Math.Min(SimulatedPrivacy.DeltaLifetime, Math.BitDecrement(0.1 / hospital.NominalPatients));
        File.WriteAllText(PathOf(PolicyName), Invariant($$"""
            # This policy allows what a simulation allows. Never use it at a hospital: begin with hocon/policy.conf.
            policy {
              scope = "{{hospital.Site}}"
              nominal-patients = {{hospital.NominalPatients}}
              maximum-access = {{EnumText.Of(MaximumAccess)}}
              patients-per-coefficient = 1
              minimum-count = 1
              modes = [patient-local, patient-distributed]
              epsilon-lifetime = {{LifetimeEpsilon}}
              epsilon-per-job = {{Math.Min(LifetimeEpsilon, SimulatedPrivacy.EpsilonPerJob)}}
              delta-lifetime = {{delta}}
              delta-per-job = {{Math.Min(delta, SimulatedPrivacy.DeltaPerJob)}}
              minimum-noise-multiplier = {{PrivacyRange.MinNoiseMultiplier}}
              minimum-hospitals = 1
              minimum-range = 1e-6
              minimum-range-per-path = 0
              minimum-batch-size = 1
              minimum-weight-cap = 1
              maximum-rounds = 1000000
              maximum-learning-rate = 1e6
              maximum-local-steps = 1000000
              maximum-l2-per-patient = 1e9
              maximum-proximal-mu = 1e9
              maximum-weights = 1000000000
            }

            """));
    }

    // A node finds the patients' files beside its node file.
    private void LinkFiles()
    {
        var patients = new PatientFolder(hospital.Records.Train, hospital.Records.Test, job.Opened.Source);
        string[] later = ["node.conf", "log", "pid", "state"];
        var taken = Directory.GetFileSystemEntries(PathOf("")).Select(Path.GetFileName).Concat(later)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var name in patients.Files.Names)
        {
            var top = Path.GetRelativePath(PathOf(""), PathOf(name)).Split(Path.DirectorySeparatorChar)[0];
            if (taken.Contains(top))
                throw new FaultException(new Fault(SimulationFaults.NotForRehearsal,
                    $"The job has a file or folder '{top}', but that name is reserved by the node.",
                    job.Opened.File.Path, "Rename the file or folder."));
        }
        patients.Files.LinkInto(PathOf(""));
    }

    private static JsonObject Describe(PythonEnvironment local) => new()
    {
        ["python"] = local.FindPython() ?? local.Python,
        ["gpus"] = local.Gpus,
        ["reads"] = HoconWriter.CreateList(local.Reads),
        ["variables"] = JsonSerializer.SerializeToNode(local.Variables),
        ["sandbox"] = "optional",
    };
}
