using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation;

namespace FedActors.Learning.Tests.Rounds;

/// <summary>A hospital's round with trainers that know nothing of patients.</summary>
public sealed class LocalUpdateTests
{
    private const int Features = 3;
    private const int Default = TestRound.DefaultPatients;

    private static readonly TrainingPlan Plan = PrivatePlans.Of(Features).With(new PrivacyPlan(PrivacyMode.Off)).Bind();

    [TestCase(ElementType.Float64)]
    [TestCase(ElementType.Float32)]
    public async Task An_update_is_sent_in_whichever_numbers_the_layout_asks_for(ElementType element)
    {
        var plan = Plan with { Model = Plan.Model with { Element = element } };
        double[] update = [0.5, -0.25, 2, 1];
        var trainer = new Trainer((task, into) =>
        {
            Assert.That(task.Model.Length, Is.EqualTo(4 * element.Size()));
            element.Write(update, into);
            return new TrainingResult(Patients: 7, Loss: 0.5);
        });

        var (outcome, sum) = await RunAsync(plan, trainer);

        Assert.That(outcome, Is.EqualTo(new StepOutcome(false, null)));
        Assert.That(sum.Mean, Is.EqualTo(update).Within(1e-6));
        Assert.That(sum.Loss, Is.EqualTo(0.5));
        Assert.That((sum.TotalWeight, sum.Failed), Is.EqualTo((7, 0)));
    }

    [Test]
    public async Task A_table_gives_nearly_the_same_update_in_either_type_of_numbers()
    {
        var means = new List<double[]>();
        foreach (var element in Enum.GetValues<ElementType>())
        {
            var patients = MadeUpPatients.Of(20, Features);
            var plan = Plan with { Model = Plan.Model with { Element = element, Features = patients.FeatureNames } };
            await using var trainer = new TabularTrainer(patients);
            Assert.That((await trainer.PrepareAsync(plan, default)).Fault, Is.Null);
            var (outcome, sum) = await RunAsync(plan, trainer);
            Assert.That(outcome.HasFailed, Is.False);
            means.Add([.. sum.Mean]);
        }
        Assert.That(means[1], Is.EqualTo(means[0]).Within(1e-5).And.Not.All.Zero);
    }

    [Test]
    public async Task A_trainer_that_throws_costs_its_hospital_one_update_of_zeros_with_the_usual_weight()
    {
        var cause = new InvalidOperationException("A patient's value is not expected here.");
        var (outcome, sum) = await RunAsync(Plan, new Trainer((_, into) =>
        {
            into.Fill(1);
            throw cause;
        }));

        Assert.That(outcome, Is.EqualTo(new StepOutcome(true, cause)));
        Assert.That(sum.Mean, Is.All.Zero);
        Assert.That((sum.TotalWeight, sum.Failed), Is.EqualTo((Default, 1)));
    }

    [TestCase(double.NaN)]
    [TestCase(double.PositiveInfinity)]
    public async Task An_invalid_training_result_becomes_an_update_of_zeros_with_the_usual_weight(double nonsense)
    {
        var (outcome, sum) = await RunAsync(Plan, new Trainer((_, into) =>
        {
            ElementType.Float64.Write([1, nonsense, 1, 1], into);
            return new TrainingResult(Patients: 7, Loss: 0.5);
        }));

        Assert.That(outcome, Is.EqualTo(new StepOutcome(true, null)));
        Assert.That(sum.Mean, Is.All.Zero);
        Assert.That((sum.TotalWeight, sum.Failed), Is.EqualTo((Default, 1)));
    }

    [Test]
    public void A_trainer_that_hangs_ends_with_the_round()
    {
        using var stop = new CancellationTokenSource();
        var round = RunAsync(Plan, new Hanging(), cancellationToken: stop.Token);
        Assert.That(round.IsCompleted, Is.False);
        stop.Cancel();
        Assert.That(async () => await round, Throws.InstanceOf<OperationCanceledException>());
    }

    [TestCase(1e9, null)]
    [TestCase(1.1e9, "FA-6041")]
    [TestCase(double.NaN, "FA-6041")]
    public void No_hospital_trains_on_weights_beyond_the_bound(double weight, string? code) =>
        Assert.That(TestPlans.CreateStep(Plan, round: 1, GlobalModel.Of([0, weight, 0, 0])).FindFault()?.Code,
            Is.EqualTo(code));

    [Test]
    public void No_hospital_trains_before_the_patients_are_counted() =>
        Assert.That(new TestRound(Plan with { Patients = 0 }, new Hanging()).Step.FindFault()?.Where,
            Is.EqualTo("job.patients"));

    private static Task<(StepOutcome Outcome, DecodedSum Sum)> RunAsync(
        TrainingPlan plan, ITrainer trainer, CancellationToken cancellationToken = default) =>
        new TestRound(plan, trainer).RunAsync(cancellationToken);

    private delegate TrainingResult Training(TrainingTask task, Span<byte> update);

    private class Trainer(Training train) : ITrainer
    {
        public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) =>
            ValueTask.FromResult(new Readiness(null, Default));

        public virtual ValueTask<TrainingResult> TrainAsync(
            TrainingTask task, Memory<byte> update, CancellationToken cancellationToken) =>
            ValueTask.FromResult(train(task, update.Span));

        public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    private sealed class Hanging() : Trainer((_, _) => default)
    {
        public override async ValueTask<TrainingResult> TrainAsync(
            TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
        {
            await Task.Delay(Timeout.Infinite, cancellationToken);
            return default;
        }
    }
}
