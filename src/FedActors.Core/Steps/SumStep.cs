using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using FedActors.Core.Noise;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Core.Steps;

//  One hospital's answer to a question
//      Without noise: count -> encode. With noise: clip each patient -> add noise -> encode.
//  Failures: without noise, the hospital sends random words, and adds one to a masked count of failures, which ends the
//            job. If a fit seems manipulated, it sends random words with the question's flag "too large".
//            If a script or a network fails, the hospital leaves the round instead.
//            With differential privacy, a failure costs only its patient. Any other failure throws, and nothing is
//            sent.

/// <summary>
/// A step in which all hospitals answer a query with integers. The sum is exact, and no hospital's contribution is
/// capped.
/// </summary>
public sealed record SumStep : Step
{
    /// <summary>The largest number in an answer. A double then holds the sum of 2^17 hospitals exactly.</summary>
    public const long MaxNumber = MultiWordEncoding.DigitBase;

    /// <param name="job">If it has noise, the step is its only sum. The job's clip limits the length of one patient's
    /// numbers.</param>
    public SumStep(string name, JobContext job, IQuestion question)
        : this(name, job, question, job.HasNoise ? StepNoise.ForOnlySum(job, question.Length) : null)
    {
    }

    /// <param name="noise">For as many numbers as the question has; null in a job without differential privacy.</param>
    public SumStep(string name, JobContext job, IQuestion question, StepNoise? noise) : base(name)
    {
        Question = question;
        Patients = job.Patients;
        Noise = noise;
        WeightCap = noise?.WeightCap;
    }

    public IQuestion Question { get; }

    public override int Length => Noise?.Dimension ?? Math.Max(1, Question.Length);

    public override FixedPointEncoding ChooseEncoding(int hospitals)
    {
        if (Noise is not null)
            return Noise.CreateEncoding(hospitals);
        return new FixedPointEncoding(64, hospitals, weightCap: 1, range: 1, values: 1, Length, maxScaleBits: 8);
    }

    public override ValueTask<Readiness> PrepareAsync(IJobData data) => Question.PrepareAsync(data);

    public override ValueTask<StepOutcome> AnswerAsync(
        StepInput input, Memory<byte> encoded, CancellationToken cancellationToken)
    {
        if (Noise is null)
            return CountAsync(input, encoded, cancellationToken);
        return ReleaseAsync(Noise, input, encoded, cancellationToken);
    }

    /// <exception cref="FaultException">A hospital could not answer.</exception>
    internal void RequireAnswers(DecodedSum sum)
    {
        if (sum.Failed > 0)
            throw new FaultException(new Fault(JobFaults.JobFailed,
                $"{sum.Failed} of {sum.Parties} hospitals could not answer the step '{Name}'.", "",
                "The logs of these hospitals say why. Correct the cause, then submit the job under a different name."));
    }

    /// <summary>One total for each number of the question.</summary>
    internal ImmutableArray<double> ReadTotals(DecodedSum sum)
    {
        if (Noise is null)
            return ImmutableArray.CreateRange(sum.Counts, count => (double)count);

        // A noisy sum arrives as a mean over the public numbers of patients, in units of the clip.
        var unit = sum.TotalWeight * Noise.Privacy.Clip / Noise.Privacy.SamplingRate;
        return [.. sum.Mean.Take(Question.Length).Select(mean => mean * unit)];
    }

    private async ValueTask<StepOutcome> CountAsync(
        StepInput input, Memory<byte> encoded, CancellationToken cancellationToken)
    {
        try
        {
            var answer = new double[Question.Length];
            await input.Data.AnswerAsync(Question.For(input.Hospital), answer, cancellationToken);
            Encode(input, answer, hasFailed: false, encoded.Span);
            return new StepOutcome(HasFailed: false, Cause: null);
        }
        catch (ManipulatedFitException)
        {
            var flagged = Question.AnswerTooLarge();
            Encode(input, flagged ?? WithholdAll(), hasFailed: flagged is null, encoded.Span);
            return new StepOutcome { IsSteered = true };
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested && e is not HospitalFailedException)
        {
            Encode(input, WithholdAll(), hasFailed: true, encoded.Span);
            return new StepOutcome(HasFailed: true, e);
        }
    }

    private double[] WithholdAll() => [.. Enumerable.Repeat(MultiWordEncoding.Withheld, Question.Length)];

    // Overwrites the answer, which can have a million numbers.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Encode(StepInput input, double[] answer, bool hasFailed, Span<byte> encoded)
    {
        var counts = MemoryMarshal.Cast<double, long>(answer.AsSpan());
        var withheld = new List<int>();
        for (var index = 0; index < answer.Length; index++)
        {
            if (answer[index] == MultiWordEncoding.Withheld)
                withheld.Add(index);
            counts[index] = ToWhole(answer[index]);
        }
        input.Encoding.Encode([0], weight: 1, encoded, counts, hasFailed);
        input.Encoding.RandomizeCounts([.. withheld], input.Random, encoded);
    }

    private async ValueTask<StepOutcome> ReleaseAsync(
        StepNoise noise, StepInput input, Memory<byte> encoded, CancellationToken cancellationToken)
    {
        var source = input.Noise!;
        var release = new NoisySum(noise, input.Encoding.Parties, source.Random);
        var patients = await input.Data.SplitByPatientAsync(Question.For(input.Hospital), cancellationToken);
        await release.ReleaseAsync(patients, input.Encoding, source.NominalPatients, encoded, cancellationToken);
        return new StepOutcome { PatientFailure = release.FirstFailure };
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static long ToWhole(double number)
    {
        if (number == MultiWordEncoding.Withheld)
            return 0;
        if (!double.IsInteger(number) || number is < 0 or > MaxNumber)
            throw new InvalidOperationException("An answer is not a whole number within its limits.");
        return (long)number;
    }
}

/// <summary>
/// A query that each hospital evaluates on its own data. The federation knows only the length of the answer.
/// </summary>
public interface IQuestion
{
    /// <summary>How many numbers answer the question.</summary>
    int Length { get; }

    /// <summary>The question as one hospital answers it. Only a job with figures of single hospitals needs the name.
    /// </summary>
    IQuestion For(HospitalId hospital) => this;

    /// <summary>The answer that says only "too large", as <see cref="MultiWordEncoding.FlagTooLarge"/> makes it. Null
    /// if the question has no such flag. A hospital that withholds its answer then counts as failed.</summary>
    double[]? AnswerTooLarge() => null;

    /// <inheritdoc cref="Step.PrepareAsync"/>
    ValueTask<Readiness> PrepareAsync(IJobData data) => new(data.CheckReadiness(this));
}
