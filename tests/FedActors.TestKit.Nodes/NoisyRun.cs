using System.Collections.Immutable;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Simulation.Patients;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.TestKit;

/// <summary>Runs a job with noise without actors and masks. Steps, clips, noise and codes are those of the nodes. The
/// noise has a seed, so that a statistical test cannot fail by chance.</summary>
internal class NoisyRun
{
    private readonly ImmutableArray<HospitalId> _roster;
    private readonly Dictionary<(JobPatients, PatientSets), IJobData> _views = [];

    /// <summary>For a job that trains no model.</summary>
    public NoisyRun(OpenedJob job) : this(job.Run, job.Cohort, job.Cohort.Hospitals.ToDictionary(
        own => own.Hospital, ITrainer (own) => new TabularTrainer(own.Train, own.Test))) =>
        Start = job.Start ?? GlobalModel.None;

    public NoisyRun(AnalysisRun run, Cohort cohort, Dictionary<HospitalId, ITrainer> trainers)
    {
        Run = run;
        _roster = [.. cohort.Hospitals.Select(own => own.Hospital).Order()];
        Hospitals = [.. cohort.Hospitals.Select(own => new ModelPatients(own.Train, own.Test, trainers[own.Hospital]))];
    }

    public ImmutableArray<JobPatients> Hospitals { get; set; }

    public AnalysisRun Run { get; }

    /// <summary>The job's first weights, if it has any.</summary>
    public GlobalModel Start { get; init; } = GlobalModel.None;

    /// <summary>The nominal patients of each hospital, as a multiple of its true ones.</summary>
    public double NominalFactor { get; init; } = 1;

    /// <summary>Whether the computation of a patient may fail.</summary>
    public bool MayDropPatients { get; init; }

    /// <summary>Lets the hospitals answer with another step than the planned one.</summary>
    public Func<SumStep, SumStep> Tamper { get; set; } = step => step;

    /// <summary>Chooses the steps that the hospitals cannot pay for. Their stages end early.</summary>
    public Func<Step, bool> IsUnpaid { get; set; } = _ => false;

    /// <summary>The bytes of a hospital's vector in each round of training, with its padding.</summary>
    public List<int> TrainingUploads { get; } = [];

    /// <summary>Hears each step with its opened totals.</summary>
    public Func<SumStep, double[], Task> Observe { get; set; } = (_, _) => Task.CompletedTask;

    /// <param name="settings">Each is a key below <c>job</c>, an equals sign, and a value.</param>
    public static SimulationOptions CreateOptions(string file, string? data, params string[] settings)
    {
        var overrides = settings.Select(setting => setting.Split('=', 2))
            .Select(pair => KeyValuePair.Create($"job.{pair[0]}", pair[1]));
        return new SimulationOptions(file, data, null, [.. overrides], Fresh: true);
    }

    /// <summary>Opens the text of a job that trains no model.</summary>
    public static NoisyRun Open(string job, string? data = null)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, job);
            var options = CreateOptions(file, data);
            return new NoisyRun(OpenedJob.Open(options.OpenFile(), options, default));
        }
        finally
        {
            File.Delete(file);
        }
    }

    public async Task<Finished> RunAsync(ulong seed)
    {
        var random = new SeededSource(seed);
        var state = Run.Start(Start);
        var trained = state.Weights;
        var rounds = new List<RoundRecord>();
        while (Run.NextStep(state) is { } next)
        {
            var round = IsUnpaid(next) ? Run.PlanEndOfStage(state, next, _roster) : Run.PlanRound(state, _roster);
            var sum = await AddAsync(round, random);
            if (round.Step is SumStep asked)
                await Observe(asked, [.. sum.Mean.SkipLast(1).Select(mean => mean * sum.TotalWeight)]);
            state = Run.Update(round, sum);
            rounds.Add(round.CreateRecord(new RoundId("job", rounds.Count + 1, 1), _roster, sum, state));
            if (rounds[^1].Iteration == 0)
                continue;
            trained = state.Weights;
            TrainingUploads.Add(round.PaddedWords * round.Encoding.ValueBytes);
        }
        return new Finished(Run.Finish(state, rounds, _roster), state, rounds) { Trained = trained };
    }

    private async Task<DecodedSum> AddAsync(RoundTask round, SeededSource random)
    {
        var step = round.Step is SumStep asked ? Tamper(asked) : round.Step;
        var sum = new ModularSum(round.Encoding.RingBits, round.Encoding.Bytes);
        var vector = new byte[round.Encoding.Bytes];
        foreach (var (name, all) in _roster.Zip(Hospitals))
        {
            // A node also keeps its view of a set for all sums over that set.
            if (!_views.TryGetValue((all, step.Sets), out var patients))
                patients = _views[(all, step.Sets)] = all.Restrict(step.Sets);
            Assert.That((await step.PrepareAsync(patients)).Fault, Is.Null);
            var noise = new NoiseSource(random, (long)Math.Max(1, NominalFactor * all.Train.Count));
            var input = new StepInput(name, patients, round.Encoding, 0) { Noise = noise };
            var outcome = await step.AnswerAsync(input, vector, default);
            if (!MayDropPatients)
                Assert.That(outcome.PatientFailure, Is.Null);
            sum.Add(vector);
        }
        return round.Encoding.Decode(sum.Words.ToArray(), Hospitals.Length)!;
    }

    public sealed record Finished(JobResult Result, AnalysisState State, List<RoundRecord> Rounds)
    {
        /// <summary>The model after the last round of training, before any recalibration.</summary>
        public required GlobalModel Trained { get; init; }
    }
}
