using FedActors.Analyses.Training;
using FedActors.Core.VectorCodes;
using FedActors.TestKit.Tables;

namespace FedActors.Analyses.Tests.Training;

/// <summary>The hospitals remember a trained model only if a step names it.</summary>
public sealed class TrainingStepTests
{
    [TestCase(Algorithm.FedAvg)]
    [TestCase(Algorithm.Newton)]
    public void A_step_that_improves_the_model_names_it(Algorithm algorithm)
    {
        var small = Plans.Small(algorithm: algorithm);
        var job = small.Bind();
        var run = small.Open(_ => job.IsExactFit ? new TrainedRegression(job, _ => job) : TrainingRounds.Alone(job));

        var step = run.NextStep(run.Start(GlobalModel.None))!;

        Assert.That((step.Iteration, step.Model?.Description), Is.EqualTo((1, job.Description)));
    }
}
