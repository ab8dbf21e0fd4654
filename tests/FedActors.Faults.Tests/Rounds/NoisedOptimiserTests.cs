using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Quantization;
using FedActors.Hospital.Records;
using FedActors.Hospital.Steps;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.TestKit.Tables;

namespace FedActors.Faults.Tests.Rounds;

/// <summary>
/// Under differential privacy, the state of momentum and adaptive optimisers must depend only on the noisy updates that
/// the hospitals released. The tests use all four actors.
/// </summary>
public sealed class NoisedOptimiserTests : PrivateConsortiumTest
{
    private const int Rounds = 3;

    protected override IRandomSource RandomOf(HospitalId hospital) => new Counted(1, hospital);

    [Test]
    public void The_next_model_and_all_that_an_optimiser_remembers_follow_from_the_released_sums(
        [Values(Algorithm.FedAvg, Algorithm.FedAvgM, Algorithm.FedAdam, Algorithm.FedYogi, Algorithm.FedAdagrad)]
        Algorithm algorithm,
        [Values] bool isShared)
    {
        var plan = Plan("noised", isShared, Rounds, algorithm);

        Assert.That(Run(plan).Select(round => round.Included), Has.Exactly(Rounds).EqualTo(Participants));
        var model = ReadModel();

        Assert.That(model, Is.EqualTo(Followed(plan, seed: 1)));
        Assert.That(model, Is.Not.EqualTo(Followed(plan, seed: 2)), "different noise gives a different model");
    }

    // Repeats the rounds in a plain loop: computes each release from this seed, sums them, and applies the strategy.
    private Digest Followed(SmallJob plan, ulong seed)
    {
        using var study = new MadeUpStudy(Participants);
        var run = plan.Open();
        var job = plan.Bind();
        var server = TestPlans.CreateServerUpdate(job);
        var global = server.Start(GlobalModel.Of(new double[job.Model.Layout.Length]));
        var sites = Participants.Select(hospital => CreateSite(hospital,
            PrivacyLedgerFile.InMemory("ward", new CompositionRule(null, 0), DateTimeOffset.UnixEpoch),
            new Counted(seed, hospital)));
        var trainers = sites.Select(site => new StepExecutor(site, _ => { })).ToList();

        for (var round = 1; round <= Rounds; round++)
        {
            var offer = new RoundOffer(
                new RoundId(plan.Terms.Name, round, 1), default, default, round, false, Participants, Participants);
            var task = run.PlanRound(run.Start(GlobalModel.None), Participants) with
            {
                Step = TestPlans.CreateStep(
                job, round, global)
            };
            var sum = new byte[task.Encoding.Bytes];
            foreach (var trainer in trainers)
            {
                var trained = trainer.RunAsync(new StepExecutor.RunStep(offer, task, study.Authorization, default))
                    .AsTask()
                    .Result;
                MaskStream.Add(sum, ((StepExecutor.Computed)trained).Update, task.Encoding.RingBits);
            }
            global = server.Advance(global, task.Encoding.Decode(sum, Participants.Length)!);
        }
        return global.Hash;
    }

    /// <summary>The same bits for the same seed and hospital.</summary>
    private sealed class Counted(ulong seed, HospitalId hospital) : IRandomSource
    {
        private readonly SplitMix64 _stream = new(1000 * seed + (ulong)Participants.IndexOf(hospital));

        public void Fill(Span<byte> bytes)
        {
            foreach (ref var one in bytes)
                one = (byte)_stream.NextUInt64();
        }
    }
}
