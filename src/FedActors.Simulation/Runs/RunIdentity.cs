using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using FedActors.Learning.Models;
using FedActors.Learning.Training;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Patients;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Runs;

/// <summary>The hashes by which a simulation recognises an earlier run in its folder.</summary>
internal sealed class RunIdentity
{
    public RunIdentity(SimulatedTraining job)
    {
        // The dataset's name is part of the job. So the hub continues a run only with the same patients.
        var signed = job.Opened.Context;
        var withPatients = signed with { Settings = signed.Settings with { Dataset = $"{HashPatients(job)}" } };
        Compiled = withPatients.Compile();
        Setup = $"{TrainableModel.WithoutStoppingSettings(withPatients).Compile().Hash}";
    }

    /// <summary>The job as the federation gets it.</summary>
    public CompiledJob Compiled { get; }

    /// <summary>Covers all that decides the rounds, but not their number.</summary>
    public string Setup { get; }

    /// <summary>With other patients of no hospital, a finished run keeps its model and gets new figures.</summary>
    public static string HashEvaluation(SimulatedTraining job, double threshold)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        double[] settings = [threshold, job.Model.Specificity, .. job.Data.Hospitals.Select(data => data.Test.Rows)];
        hash.AppendData(MemoryMarshal.AsBytes(settings.AsSpan()));
        hash.AppendData(MemoryMarshal.AsBytes(job.Model.Times.AsSpan()));
        Append(hash, job.Data.Test);
        return $"{new Digest(hash.GetHashAndReset())}";
    }

    /// <summary>Covers the name, the size and the time of each file that a network may read.</summary>
    public static Digest HashFiles(NetworkDescription network, Table table, ImmutableArray<string> folders)
    {
        using var writer = new CanonicalWriter("FA/simulated-files/v1");
        foreach (var column in network.Files.Select(file => table.Find(file.Column)).OfType<Column>())
        {
            foreach (var row in Enumerable.Range(0, table.Rows))
                writer.Text(column.Text(row) ?? "");
            var paths = folders.SelectMany(folder => column.DistinctValues.Select(name => Path.Combine(folder, name)));
            var archives = folders.SelectMany(folder => ListFiles(folder, "*.zip"));
            foreach (var path in paths.SelectMany(path => ListFiles(path, "*")).Concat(archives).Where(File.Exists))
                writer.Text($"{new FileInfo(path).Length} {File.GetLastWriteTimeUtc(path).Ticks}");
        }
        return writer.Hash();

        static IEnumerable<string> ListFiles(string path, string pattern) => Directory.Exists(path)
            ? Directory.GetFiles(path, pattern, new EnumerationOptions()).Order(StringComparer.Ordinal)
            : [path];
    }

    private static Digest HashPatients(SimulatedTraining job)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var hospital in job.Data.Hospitals)
        {
            hash.AppendData(
                Encoding.UTF8.GetBytes($"{hospital.Hospital} {hospital.Train.Rows} {hospital.Train.Units}\n"));
            Append(hash, hospital.Train);
            Append(hash, hospital.Test);
        }
        // The result also counts the patients whom the hospitals have left out.
        foreach (var hospital in job.Cohort.Hospitals)
        {
            int[] counts = [hospital.Excluded, hospital.Train.Rows.Length, hospital.Test.Rows.Length];
            hash.AppendData(MemoryMarshal.AsBytes(counts.AsSpan()));
            AppendOthers(hash, job, hospital);
        }
        if (job.Model.Metadata.Network is { } network)
        {
            var files = HashFiles(network, job.Cohort.Table, job.Opened.Source.Folders);
            hash.AppendData(Encoding.UTF8.GetBytes($"{files}"));
        }
        // Prepared inputs stay the same if all values of a column are doubled. Their scale does not.
        var design = job.Model.Metadata.Design;
        hash.AppendData(Encoding.UTF8.GetBytes(DesignJson.Write(design).ToJsonString()));
        return new Digest(hash.GetHashAndReset());
    }

    // Validation patients and the columns of subgroups are in none of the model's tables.
    private static void AppendOthers(IncrementalHash hash, SimulatedTraining job, HospitalRecords hospital)
    {
        var design = job.Model.Metadata.Design;
        if (hospital.Validation.KeepUsable(design) is { Count: > 0 } validation)
            Append(hash, design.Tabulate(validation, job.Opened.Source.Where));
        foreach (var variable in job.Model.Subgroups.Variables)
        {
            var levels = variable.Value.Evaluate(PatientRecords.All([hospital.Train, hospital.Test]));
            hash.AppendData(MemoryMarshal.AsBytes(levels.AsSpan()));
        }
    }

    private static void Append(IncrementalHash hash, PatientTable patients)
    {
        hash.AppendData(MemoryMarshal.AsBytes(patients.Values));
        hash.AppendData(MemoryMarshal.AsBytes(patients.Labels));
        hash.AppendData(MemoryMarshal.AsBytes(patients.Outcomes.Times));
        hash.AppendData(MemoryMarshal.AsBytes(patients.Outcomes.Entries));
    }
}
