using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Learning.Training;

/// <summary>What a job that trains says before it has a dictionary. A simulation asks this to divide the patients, and
/// to start from the model in another folder.</summary>
public sealed class TrainingRequest(JobContext job)
{
    private readonly TrainSettings _settings = new TrainKind().ReadSettings(job);

    /// <summary>The share of each hospital's patients that only evaluates the model.</summary>
    public double HeldOut => _settings.Evaluation.HeldOut;

    /// <summary>The texts that divide the final test into subgroups.</summary>
    public IEnumerable<string> Subgroups => _settings.Evaluation.Subgroups;

    /// <summary>False if the settings alone rule out a test with differential privacy, however many patients there
    /// are.</summary>
    public bool MayEvaluateWithNoise =>
        job.Privacy.EvaluationShare > 0 && _settings.Evaluation.ByHospitals && _settings.Model.Kind != ModelKind.Cox;

    /// <summary>The job for a simulation that tests the model itself. Its held-out patients never train.</summary>
    public JobContext KeepHeldOut()
    {
        var evaluation = _settings.Evaluation with { AlwaysHoldOut = true };
        return job.HasNoise ? job.WithOwn(_settings with { Evaluation = evaluation }) : job;
    }

    /// <summary>What a job takes from an earlier model: its weights, and the scales of its inputs.</summary>
    /// <param name="declared">The job with its dictionary.</param>
    /// <param name="weights">As <see cref="TakeWeights"/> gives them.</param>
    /// <param name="result">Of the earlier job; null if only its model is there.</param>
    /// <exception cref="FaultException">FA-4008: the job decides its inputs otherwise.</exception>
    public static JobStart Inherit(JobContext declared, TrainedModel earlier, GlobalModel weights, JobResult? result)
    {
        var bound = TrainKind.Bind(declared);
        var model = bound.Model;
        if (!model.IsScript && !bound.CanAdopt(earlier.Design))
            throw Refuse("The model to start from has different inputs or input levels.",
                "Give both jobs the same inputs or formula, and the same dictionary. With differential privacy, the "
                    + "model needs all declared levels.");
        var inherited = model.IsScript ? "" : ModelJson.Describe(earlier.Model).ToJsonString();
        return new JobStart(weights.Hash, WarmStartMetadata.Serialize(inherited, result)!, NominalPatients: 0);
    }

    /// <summary>The weights of an earlier model, in the job's type of number.</summary>
    /// <exception cref="FaultException">FA-4008: the model has another kind, target or input.</exception>
    public GlobalModel TakeWeights(TrainedModel earlier)
    {
        var wanted = _settings.ListColumns();
        var model = _settings.Model.ToPlan();
        var isSameKind = earlier.Model.Kind == model.Kind && earlier.Model.Hidden.SequenceEqual(model.Hidden);
        if (!isSameKind || earlier.Design.Target.Name != wanted.Target.Name)
            throw Refuse("The model to start from is of a different kind or has a different target.",
                "Give both jobs the same job.model and job.target.");

        if (earlier.Model.Network?.Sha256 != model.Network?.Sha256)
            throw Refuse("The model to start from has different layers, frozen weights, images, loss or augmentation.",
                "Remove start-from. Call load_state_dict(fit.state_dict()) on your module, and train that module.");
        // Weights fit only the inputs that they were trained on.
        var listed = wanted.Inputs.ToHashSet(StringComparer.OrdinalIgnoreCase);
        var other = earlier.Design.Inputs.FirstOrDefault(input => !listed.Contains(input));
        if (!wanted.TakesAllColumns && other is not null)
            throw Refuse($"The model to start from has the input '{other}', which this job does not list.",
                "Give both jobs the same job.inputs.");
        if (earlier.Weights.Element == model.Element)
            return earlier.Weights;
        return GlobalModel.Of(earlier.Weights.Parameters, element: model.Element);
    }

    private static FaultException Refuse(string what, string fix) =>
        new(new Fault(JobFaults.NoModelToStartFrom, what, "job.start-from", fix));
}
