using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using FedActors.Learning.Training;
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
        var signed = job.Opened.Job;
        var withPatients = signed with { Settings = signed.Settings with { Dataset = $"{HashPatients(job)}" } };
        Job = withPatients.Compile();
        Setup = $"{TrainableModel.WithoutEnding(withPatients).Compile().Hash}";
    }

    /// <summary>The job as the federation gets it.</summary>
    public CompiledJob Job { get; }

    /// <summary>Covers all that decides the rounds, but not their number.</summary>
    public string Setup { get; }

    /// <summary>With other patients of no hospital, a finished run keeps its model and gets new figures.</summary>
    public static string HashEvaluation(SimulatedTraining job, double threshold)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        double[] settings = [threshold, job.Model.Specificity, .. job.Data.Hospitals.Select(one => one.Test.Rows)];
        hash.AppendData(MemoryMarshal.AsBytes(settings.AsSpan()));
        hash.AppendData(MemoryMarshal.AsBytes(job.Model.Times.AsSpan()));
        Append(hash, job.Data.Test);
        return $"{new Digest(hash.GetHashAndReset())}";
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
        // Prepared inputs stay the same if all values of a column are doubled. Their scale does not.
        var design = job.Model.Facts.Design;
        hash.AppendData(Encoding.UTF8.GetBytes(DesignJson.Write(design).ToJsonString()));
        return new Digest(hash.GetHashAndReset());
    }

    // Validation patients and the columns of subgroups are in none of the model's tables.
    private static void AppendOthers(IncrementalHash hash, SimulatedTraining job, HospitalRecords hospital)
    {
        var design = job.Model.Facts.Design;
        if (hospital.Validation.Usable(design) is { Count: > 0 } validation)
            Append(hash, design.Tabulate(validation, job.Opened.Source.Where));
        foreach (var variable in job.Model.Subgroups.Variables)
        {
            var levels = variable.Value.Evaluate(Records.All([hospital.Train, hospital.Test]));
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
