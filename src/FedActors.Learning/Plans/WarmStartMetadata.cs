using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Plans;

/// <summary>What a job takes from an earlier one beside its weights. <see cref="JobStart.Inherited"/> has it as text.
/// </summary>
/// <param name="Model">The description of a model, or a score. Empty if the job needs none.</param>
/// <param name="Patients">The patients on whom that model was trained; null if they are unknown.</param>
internal sealed record WarmStartMetadata(string Model, SelectedPatients? Patients)
{
    /// <summary>What a job has inherited. A job that starts from none has no model and no patients.</summary>
    /// <exception cref="FaultException">FA-8116: the text is damaged.</exception>
    public static WarmStartMetadata Read(JobContext job)
    {
        if (job.Start.Inherited.Length == 0)
            return new WarmStartMetadata("", null);
        try
        {
            return JsonSerializer.Deserialize<WarmStartMetadata>(job.Start.Inherited) is { Model: not null } inherited
                ? inherited
                : throw new JsonException();
        }
        catch (JsonException)
        {
            throw CreateFault("The description of the earlier model cannot be read.");
        }
    }

    /// <summary>Serializes a model with the patient selection of the earlier result; null if there is no
    /// model.</summary>
    public static string? Serialize(string? model, JobResult? earlier)
    {
        if (model is null)
            return null;
        var patients = earlier is null ? null : SelectedPatients.FromResult(earlier);
        return JsonSerializer.Serialize(new WarmStartMetadata(model, patients));
    }

    internal static FaultException CreateFault(string what) =>
        SettingFault.Refuse(JobFaults.OfferNotSigned, "start-from",
        what, "Use the same version of FedActors everywhere. If the error persists, tell the federation's office.");
}
