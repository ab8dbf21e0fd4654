using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Configuration;

/// <summary>
/// Reads a job file at a hub. The hub ignores the data section: each hospital has a query of its own.
/// </summary>
public static class FederationJob
{
    /// <param name="members">The hospitals of the federation.</param>
    /// <exception cref="FaultException">The job has faults. The exception holds all of them.</exception>
    public static JobPlan Read(string path, ImmutableArray<HospitalId> members) =>
        Read(JobFile.Open(path, []), members);

    /// <param name="text">The text of a job file.</param>
    /// <param name="path">The path that faults name.</param>
    /// <param name="members">The hospitals of the federation.</param>
    /// <exception cref="FaultException">The job has faults. The exception holds all of them.</exception>
    public static JobPlan Parse(string text, string path, ImmutableArray<HospitalId> members) =>
        Read(JobFile.Of(text, path, []), members);

    /// <summary>Reads a job that was accepted earlier. The hospitals may have changed since.</summary>
    /// <exception cref="FaultException">This version can no longer read the text.</exception>
    public static JobPlan Parse(string text, string path) => Read(JobFile.Of(text, path, []));

    /// <summary>The problems with training the plan at these hospitals; empty if there are none.</summary>
    public static IEnumerable<Fault> Faults(JobPlan plan, ImmutableArray<HospitalId> members, string path)
    {
        // The hub does not know how many patients each hospital has. A hospital above the weight cap counts as the cap.
        var length = plan.UpdateLength;
        return PlanCheck.Faults(plan, members.ToDictionary(member => member, _ => 1), length, path);
    }

    private static JobPlan Read(JobFile file, ImmutableArray<HospitalId> members)
    {
        var plan = Read(file);
        var faults = Faults(plan, members, file.Path).ToList();
        return faults.Count == 0 ? plan : throw new FaultException(faults);
    }

    private static JobPlan Read(JobFile file)
    {
        var (path, faults) = (file.Path, new List<Fault>());
        var plan = file.ReadOrThrow();
        if (ModelRules.LengthFault(plan, path) is { } tooLong)
            throw new FaultException(tooLong);
        var preparation = Preparation.Of(plan.Model);
        if (plan.Model.Kind == ModelKind.External)
        {
            plan = plan.With(preparation);
            faults.AddRange(ExternalFaults(plan, path));
        }
        else if (preparation.Inputs.IsEmpty || preparation.Inputs.Any(input => input.Column == InputPlan.AllColumns))
            faults.Add(new Fault(FaultNumber.JobNotForFederation,
                "The job does not name its inputs. A hub has no patients, so it cannot read the names from a query.",
                $"{path}: job.inputs",
                "List the columns that every hospital's query returns: inputs = [age, sex]. "
                + "'fedactors simulate' shows them."));
        else if (plan.Model.Kind != ModelKind.None && preparation.IsDecided)
        {
            if (plan.Patients == 0)
                faults.Add(new Fault(FaultNumber.JobNotForFederation,
                    "The job does not give the number of training patients.", $"{path}: job.patients",
                    "Write the total that the hospitals have agreed on." + (plan.Privacy.Mode != PrivacyMode.Off ? ""
                        : " Or leave out one centre or scale: then the hospitals count their patients in a secure "
                            + "sum.")));
            plan = plan.With(preparation);
            faults.AddRange(ModelRules.Faults(plan, path));
        }
        else if (plan.Privacy.Mode != PrivacyMode.Off
            && (plan.Model.Kind != ModelKind.None || preparation.Inputs.Any(input => !input.IsBounded)))
            faults.Add(ConstantsNeeded(plan.Model.Kind, preparation, path));
        else if (plan.Privacy.Mode != PrivacyMode.Off && preparation.Target.Time is { Length: > 0 } time
            && !preparation.Inputs.Any(input => input.Column == time && input.Maximum is not null))
            faults.Add(new Fault(FaultNumber.NotAllowedTogether,
                $"A survival curve with noise needs the range of its times, but the job does not bound '{time}'.",
                $"{path}: job.inputs",
                $"Add the longest time: inputs {{ {time} {{ minimum = 0, maximum = 3650 }} }}."));
        return faults.Count == 0 ? plan : throw new FaultException(faults);
    }

    // A hub has no files of a job: 'fedactors job submit' sends what the start file and the program say.
    private static IEnumerable<Fault> ExternalFaults(JobPlan plan, string path)
    {
        if (plan.Model.IsUnknownProgram && plan.Model.Program.Length == 0)
            yield return new Fault(FaultNumber.JobNotForFederation,
                "The job does not say which version of the program the hospitals run.", $"{path}: job.model.sha256",
                "Describe the program in job.data.trainer, as for a simulation. 'fedactors job submit' then adds the "
                + "SHA-256 of its files. Or copy the SHA-256 that the hospitals' nodes log at their start.");
        if (!plan.Model.IsUnknownProgram && plan.Patients == 0)
            yield return new Fault(FaultNumber.JobNotForFederation,
                "The job does not give the number of training patients.", $"{path}: job.patients",
                "Write the total that the hospitals have agreed on.");
        foreach (var fault in ModelRules.Faults(plan, path))
            yield return fault;
    }

    /// <summary>A job with noise cannot ask for statistics without noise, because they would reveal more than its
    /// epsilon says.</summary>
    /// <param name="path">The job file.</param>
    public static Fault ConstantsNeeded(ModelKind kind, Preparation preparation, string path)
    {
        if (kind == ModelKind.None)
            return new Fault(FaultNumber.NotAllowedTogether,
                "Statistics with noise count patients in groups, but the job does not bound "
                    + $"'{preparation.Inputs.First(input => !input.IsBounded).Column}'.", $"{path}: job.inputs",
                "Give minimum and maximum for each number, and values for each category.");
        var open = preparation.Inputs.FirstOrDefault(input => !input.IsDecided)?.Column ?? preparation.Target.Name;
        return new Fault(FaultNumber.NotAllowedTogether,
            $"The job protects patients with noise, but does not say how to scale '{open}'. "
            + "Means over all patients have no noise.", $"{path}: job.inputs",
            "Give public constants: inputs { " + open + " { centre = 60, scale = 12 } }, or values for a category. "
                + "inputs { \"*\" { centre = 0, scale = 1 } } takes all other columns as the query returns them.");
    }
}
