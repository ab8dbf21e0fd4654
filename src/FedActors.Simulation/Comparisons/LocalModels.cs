using FedActors.Learning.Adaptation;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Reports.Comparisons;
using FedActors.Tables.Designs;

namespace FedActors.Simulation.Comparisons;

/// <summary>The models that each hospital would get from <c>fedactors adapt --participant</c>. Each is evaluated on
/// all test patients, and on the hospital's own.</summary>
/// <param name="design">Of a built-in regression. <paramref name="data"/> has its rows.</param>
/// <param name="threshold">For a binary outcome: the probability from which a case counts as positive.</param>
internal sealed class LocalModels(FederatedData data, ModelDesign design, double threshold)
{
    private readonly LocalRegression[] _fits =
        [.. data.Hospitals.Select(hospital => new LocalRegression(design, hospital.Train))];

    /// <summary>Fits and evaluates one hospital's local model, which does not need the federated one.</summary>
    /// <param name="hospital">An index into <see cref="FederatedData.Hospitals"/>.</param>
    public BaselineRuns.EvaluatedModel EvaluateLocal(int hospital) => Evaluate(hospital, fit => fit.LocalWeights);

    /// <summary>Adapts the federated model at each hospital. If a hospital is too small, its metrics say so.</summary>
    public AloneSummary EvaluateAdapted(double[] federated, CancellationToken cancellationToken)
    {
        var adapted = new ComparedMetrics[_fits.Length];
        Parallel.For(0, adapted.Length, new ParallelOptions { CancellationToken = cancellationToken }, hospital =>
        {
            var model = Evaluate(hospital, fit => fit.Adapt(federated));
            adapted[hospital] = Baselines.Label(data.Hospitals[hospital], model.Metrics);
        });
        return AloneSummary.Create([.. adapted]);
    }

    private BaselineRuns.EvaluatedModel Evaluate(int hospital, Func<LocalRegression, double[]> findWeights)
    {
        var fit = _fits[hospital];
        try
        {
            var weights = findWeights(fit);
            var predictions = fit.Predict(weights, data.Test);
            var metrics = ComparedMetrics.Evaluate(predictions, threshold)!;
            var own = ComparedMetrics.Evaluate(fit.Predict(weights, data.Hospitals[hospital].Test), threshold);
            return new(metrics with { OwnPatients = own }, predictions);
        }
        catch (FaultException e)
        {
            return new(ComparedMetrics.CreateFailed(data.Test.Rows, $"{e.Faults[0].Code}: {e.Faults[0].What}"));
        }
    }
}
