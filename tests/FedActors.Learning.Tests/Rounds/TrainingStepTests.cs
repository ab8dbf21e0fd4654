using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Newton;
using FedActors.Learning.Trainers;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.Rounds;

/// <summary>The hospitals remember a trained model only if a step names it.</summary>
public sealed class TrainingStepTests
{
    [Test]
    public void A_round_of_gradient_steps_names_its_model()
    {
        var small = TestPlans.Small(algorithm: Algorithm.FedAvg);
        var plan = small.Bind();
        var run = small.Open(_ => TestPlans.CreateRounds(plan));

        var step = run.NextStep(run.Start(GlobalModel.None))!;

        Assert.That((step.Iteration, step.Model?.Description), Is.EqualTo((1, plan.Description)));
    }

    [Test]
    public async Task Each_step_of_an_exact_search_names_its_model()
    {
        var small = TestPlans.Small(algorithm: Algorithm.Newton);
        var plan = small.Bind();
        var trainer = new TabularTrainer(TestPlans.Patients(50, plan.Model.Features.Length, seed: 1));
        var steps = new List<Step>();

        await DirectFederation.RunAsync(
            small.Open(
                _ => new TrainedRegression(plan, _ => plan)), [new ModelPatients(null!, null!, trainer)], steps.Add);

        var search = steps.FindAll(step => step.Name == "fit");
        Assert.That(search.Select(step => step.Iteration), Is.Not.Empty.And.EqualTo(Enumerable.Range(1, search.Count)));
        Assert.That(search.Select(step => step.Model?.Description), Is.All.EqualTo(plan.Description));
    }
}
