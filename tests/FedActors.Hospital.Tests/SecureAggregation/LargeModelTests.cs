using FedActors.Core.Steps;
using FedActors.Hospital.Site;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Statistics.Evaluation;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hospital.Tests.SecureAggregation;

/// <summary>The memory of a job with a large model. The test plays the hub and the hospitals' connections.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class LargeModelTests : IDisposable
{
    private const int Width = 700;
    private const int VectorBytes = sizeof(int) * Width * Width;

    private readonly PlayedHub _hub;
    private long _allocated;

    public LargeModelTests()
    {
        var job = TestPlans.Small(rounds: 6);
        var model = new ModelSettings { Kind = ModelKind.Mlp, Hidden = [Width, Width] };
        _hub = new PlayedHub(job with { Train = job.Train with { Model = model } }, hospitals: 3);
        for (var index = 0; index < _hub.Ids.Length; index++)
            _hub[index].Site = _hub[index].Site with { Data = new TrainerData(new ConstantTrainer()) };
    }

    public void Dispose() => _hub.Dispose();

    [Test]
    public void A_warm_round_allocates_no_model_and_no_vector()
    {
        for (var round = 0; round < 3; round++)
            RunRound();
        _allocated = 0;

        RunRound();

        Assert.That(_allocated / _hub.Ids.Length, Is.LessThan(VectorBytes / 2));
    }

    [Test]
    public void A_hub_that_delays_an_upload_cannot_read_its_memory_in_the_next_round()
    {
        var delayed = (Payload.Leased)RunRound()[0].Vector.Words;

        RunRound();

        Assert.That(() => delayed.Lease.Read(() => 0), Throws.InstanceOf<OperationCanceledException>());
    }

    [Test]
    public void An_upload_that_is_being_read_keeps_its_bytes()
    {
        var upload = (Payload.Leased)RunRound()[0].Vector.Words;
        var before = Digest.Of(upload.Bytes.Span);

        upload.Lease.Read(RunRound);

        Assert.That(Digest.Of(upload.Bytes.Span), Is.EqualTo(before));
    }

    private List<Upload> RunRound()
    {
        var offered = _hub.MakeOffer(isGuarded: false) with { Previous = null };
        var uploads = _hub.Ids.Select((_, index) => Answer(_hub[index], offered)).ToList();
        var sum = new VectorSum(uploads[0].Vector.WordBits, (int)uploads[0].Vector.Words.Length);
        foreach (var upload in uploads)
            sum.Add(((Payload.Leased)upload.Vector.Words).Lease.Read(upload.WithChunkChecksums).Vector);
        _hub.Sums.Add(new SealedSum(offered.Offer, [.. uploads.Select(one => one.Contribution)], sum.ToVector()));
        return uploads;
    }

    // An inline hospital works on this thread.
    private Upload Answer(InlineHospital hospital, Offered offered)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var answer = hospital.Receive(offered)[^1];
        if (answer is SumsRequested wanted)
        {
            var sum = _hub.Sums[^1];
            hospital.Receive(new Sums(wanted.Id, wanted.Round, [sum.With(sum.Vector.Words.WithoutBytes())]));
            answer = hospital.Receive(Download(hospital.Expected[^1], sum.Vector.Words))[^1];
        }
        _allocated += GC.GetAllocatedBytesForCurrentThread() - before;
        return (Upload)answer;
    }

    private static IWireMessage Download(ExpectedFile file, Payload words)
    {
        var bytes = file.Buffers!.Rent(file.Length);
        words.Bytes.Span.CopyTo(bytes);
        return file.Message.With(new Payload.Downloaded(bytes, file.Message.GetPayload().FileHash!.Value));
    }

    /// <summary>Allocates nothing, like a program in another process.</summary>
    private sealed class ConstantTrainer : ITrainer
    {
        public int Patients => MadeUpData.PatientsEach;

        public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) =>
            new(new Readiness(null, Patients));

        public ValueTask<TrainingResult> TrainAsync(
            TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
        {
            update.Span.Clear();
            return new(new TrainingResult(Patients, Loss: 1));
        }

        public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
            throw new NotSupportedException("The job does not evaluate.");

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
