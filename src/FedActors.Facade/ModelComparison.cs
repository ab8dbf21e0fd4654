using FedActors.Reports.Comparisons;

namespace FedActors;

/// <summary>The federated model beside its alternatives, all evaluated on the same test set. Only a simulation can
/// train these models, and no differential privacy protects their metrics.</summary>
public sealed class ModelComparison
{
    internal ModelComparison(RunSummary summary)
    {
        Federated = new ModelMetrics(summary.Federated);
        WithoutPrivacy = summary.WithoutNoise is { } exact ? new ModelMetrics(exact) : null;
        Pooled = new ModelMetrics(summary.Pooled);
        SingleHospitals = summary.Alone.ByHospital.ToDictionary(
            metrics => metrics.Hospital!, metrics => new ModelMetrics(metrics));
        SingleHospitalMean = new ModelMetrics(summary.Alone.Mean);
    }

    /// <summary>The model that the job trained.</summary>
    public ModelMetrics Federated { get; }

    /// <summary>The federated model without differential privacy; null if the job has none anyway.</summary>
    public ModelMetrics? WithoutPrivacy { get; }

    /// <summary>A model trained on all patients in one place, without differential privacy.</summary>
    public ModelMetrics Pooled { get; }

    /// <summary>The model that each hospital trains on its own patients, by hospital name.</summary>
    public IReadOnlyDictionary<string, ModelMetrics> SingleHospitals { get; }

    /// <summary>The mean metrics of the <see cref="SingleHospitals"/> that could train a model.</summary>
    public ModelMetrics SingleHospitalMean { get; }
}
