using System.Security.Cryptography;
using System.Text;
using CsCheck;
using FedActors.Core.Aggregation;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Core.Tests.Rounds;

/// <summary>Checks the claims of GroupTraining.md with training code that returns arbitrary values.</summary>
[CancelAfter(60_000)]
public sealed class GroupTrainingTests
{
    private const double Clip = 0.5;
    private const int Hospitals = 5;

    private static readonly KeyedHoldout Key = new(new byte[KeyedHoldout.KeyBytes]);

    [Test]
    public void One_patient_moves_the_sum_by_at_most_twice_the_clip_whatever_the_code_returns() =>
        Gen.Select(Gen.Int[2, 10], Gen.Int[1, 30], Gen.Int).Sample((groups, patients, seed) =>
        {
            string[] all = [.. Enumerable.Range(0, patients).Select(i => $"{seed} {i}")];
            var (plan, before) = (PlanOf(PrivacyMode.PatientLocal, groups), all[1..]);
            return Distance(SumOf(plan, Anything(all, groups)), SumOf(plan, Anything(before, groups))) <= 2 * Clip * (1 + 1e-12);
        });

    [TestCase(PrivacyMode.PatientLocal)]
    [TestCase(PrivacyMode.PatientDistributed)]
    public async Task Negating_one_groups_result_moves_the_model_by_twice_the_clip_divided_by_the_group_count(
        PrivacyMode mode)
    {
        const int Groups = 8;
        var plan = PlanOf(mode, Groups);
        double[] result = [3, 0, 0, 4];
        var before = await ModelAfter(plan, new Code(_ => result));
        var after = await ModelAfter(plan, new Code(group => group == 5 ? [-3, 0, 0, -4] : result));
        Assert.That(Distance(before, after), Is.EqualTo(2 * Clip / Groups).Within(1e-4), "the noise is the same in both");
    }

    [TestCase(PrivacyMode.PatientLocal)]
    [TestCase(PrivacyMode.PatientDistributed)]
    public void The_noise_is_for_twice_the_clip_and_each_round_is_charged_as_one_sum_of_all(PrivacyMode mode)
    {
        var plan = PlanOf(mode, 8);
        plan = plan with { Training = plan.Training with { LocalSteps = 5 } };
        var (grid, terms) = (JobPrivacy.GridOf(plan, Hospitals), JobPrivacy.Terms(plan, Hospitals));
        Assert.That(JobPrivacy.Faults(plan, Hospitals, "job.conf"), Is.Empty);
        // The standard deviation of all shares together, in model units.
        Assert.That(grid.ShareSigma * Math.Sqrt(grid.Shares) * Math.ScaleB(grid.Clip, -grid.Bits),
            Is.GreaterThanOrEqualTo(2 * Clip * JobPrivacy.NoiseMultiplier(plan)));
        Assert.That(JobPrivacy.NoiseOf(terms.Release), Is.EqualTo(JobPrivacy.NoiseMultiplier(plan)).Within(1e-12));
        Assert.That(terms.Release is DpEvent.SampledGaussian { SamplingRate: 1, Steps: 1 }
            or DpEvent.DistributedDiscreteGaussian { SamplingRate: 1, Steps: 1 });
    }

    [Test]
    public async Task A_group_that_is_empty_late_or_fails_counts_as_zeros_and_costs_no_other_group_anything()
    {
        var (plan, clock) = (PlanOf(PrivacyMode.PatientLocal, 5), new FakeTimeProvider());
        var groups = GroupsOf(plan, new Code(group => group switch
        {
            0 => throw new InvalidOperationException("A patient's value is not expected here."),
            1 => [0, 0, 0, 0],
            2 => After(plan.Privacy.GroupTime),
            3 => [double.NaN, 0, 0, 0],
            _ => [0, 0.25, 0, 0],
        }), clock, hidesTime: false);
        var sum = new double[4];
        await groups.ClippedSumAsync(new double[4], Enumerable.Range(0, 5).ToArray(), Clip, sum, default);
        Assert.That(sum, Is.EqualTo(new[] { 0, 0.25, 0, 0 }));
        Assert.That(groups.Cause, Is.TypeOf<InvalidOperationException>());

        double[] After(TimeSpan time)
        {
            clock.Advance(time);
            return [1, 1, 1, 1];
        }
    }

    [Test]
    public async Task A_round_takes_the_same_time_for_all_patients()
    {
        var (plan, clock) = (PlanOf(PrivacyMode.PatientLocal, 3), new FakeTimeProvider());
        var groups = GroupsOf(plan, new Code(group =>
        {
            if (group == 0)
                clock.Advance(0.95 * plan.Privacy.GroupTime);
            return group == 1 ? throw new InvalidOperationException() : new double[4];
        }), clock, hidesTime: true);
        var sum = groups.ClippedSumAsync(new double[4], new[] { 0, 1, 2 }, Clip, new double[4], default).AsTask();
        clock.Advance(0.05 * plan.Privacy.GroupTime);
        clock.Advance(plan.Privacy.GroupTime);
        clock.Advance(0.99 * plan.Privacy.GroupTime);
        Assert.That(sum.IsCompleted, Is.False, "the last group's time is not over");
        clock.Advance(0.01 * plan.Privacy.GroupTime);
        await sum;
    }

    [Test]
    public void The_end_of_the_round_ends_the_group()
    {
        using var stop = new CancellationTokenSource();
        var groups = GroupsOf(PlanOf(PrivacyMode.PatientLocal, 3), new Code(_ =>
        {
            stop.Cancel();
            throw new OperationCanceledException(stop.Token);
        }), new FakeTimeProvider(), hidesTime: true);
        Assert.That(async () => await groups.ClippedSumAsync(new double[4], new[] { 0, 1, 2 }, Clip, new double[4], stop.Token),
            Throws.InstanceOf<OperationCanceledException>());
    }

    private static JobPlan PlanOf(PrivacyMode mode, int groups)
    {
        var plan = PrivatePlans.Of(0, mode, clip: Clip);
        return plan with
        {
            Model = new ModelPlan(ModelKind.External, []) { Trainer = "chest", Tensors = ["weight 4"] },
            Cohort = plan.Cohort with { Deadline = TimeSpan.FromDays(1) },
            Privacy = plan.Privacy with { Groups = groups },
            SecureAggregation = plan.SecureAggregation with { RingBits = 64 },
        };
    }

    private static GroupTraining GroupsOf(JobPlan plan, Code code, TimeProvider clock, bool hidesTime) =>
        new(code, new TrainingTask(plan, 1, new byte[4 * sizeof(double)], 1), clock, hidesTime);

    private static double[] SumOf(JobPlan plan, Code code)
    {
        var (sum, all) = (new double[4], Enumerable.Range(0, plan.Privacy.Groups!.Value).ToArray());
        GroupsOf(plan, code, new FakeTimeProvider(), hidesTime: false).ClippedSumAsync(new double[4], all, Clip, sum, default)
            .AsTask().Wait();
        return sum;
    }

    // The model that a hub makes of one hospital's round.
    private static async Task<double[]> ModelAfter(JobPlan plan, Code trainer)
    {
        var (outcome, sum) = await TestRound.Of(plan, trainer, Hospitals).RunAsync();
        Assert.That(outcome, Is.Default);
        var strategy = AggregationStrategies.Create(plan, plan.Model.Layout);
        return strategy.Next(new double[4], strategy.FirstState(4),
            new AggregatedUpdate(sum.Mean.ToArray(), sum.TotalWeight, 1));
    }

    // Training code that sees all patients of a group. It may throw, or return huge, tiny or NaN values.
    private static Code Anything(string[] patients, int groups) => new(group =>
    {
        var lots = Key.LotsOf(patients);
        var members = patients.Where((_, i) => KeyedHoldout.PartOf(lots[i], groups) == group);
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', members)));
        if (hash[0] % 8 == 0)
            throw new InvalidOperationException();
        return hash[0] % 2 == 0
            ? [.. Enumerable.Range(0, 4).Select(i => BitConverter.ToDouble(hash, 8 * i))]
            : [.. Enumerable.Range(0, 4).Select(i => (double)(sbyte)hash[i + 1])];
    });

    private static double Distance(double[] a, double[] b) => Math.Sqrt(a.Zip(b, (x, y) => (x - y) * (x - y)).Sum());

    private sealed class Code(Func<int, double[]> results) : ITrainer, ITrainsGroups
    {
        public ValueTask TrainGroupAsync(TrainingTask task, int group, Memory<byte> update, CancellationToken stop)
        {
            ElementType.Float64.Write(results(group), update.Span);
            return ValueTask.CompletedTask;
        }

        public ValueTask<Readiness> PrepareAsync(JobPlan job, CancellationToken stop) =>
            ValueTask.FromResult(new Readiness(null, 1));

        public ValueTask<TrainingResult> TrainAsync(TrainingTask task, Memory<byte> update, CancellationToken stop) =>
            throw new NotSupportedException("Nobody may train on all patients.");

        public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop) =>
            throw new NotSupportedException();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
