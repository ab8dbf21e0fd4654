//  One hospital's answer to a question
//      Without noise: count -> encode. With noise: charge -> clip each patient -> add noise -> encode.
//  Failures: as in training, an error would tell the hub something about patients. The hospital sends zeros instead.
//            Without noise, it adds one to a masked count of failures, which ends the job.

using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Core.Rounds;

/// <summary>Makes a hospital's vector for a <see cref="SumStep"/>.</summary>
/// <param name="Round">Has the step's plan, and the hospital's ledger.</param>
public sealed record HospitalAnswer(HospitalRound Round, IJobData Data, IQuestion Question)
{
    /// <inheritdoc cref="HospitalRound.MakeUpdateAsync"/>
    public async ValueTask<RoundOutcome> MakeAsync(Memory<byte> encoded, CancellationToken stop)
    {
        if (Round.Offer.Plan.Privacy.Mode != PrivacyMode.Off)
            return await ReleaseAsync(Round.Privacy!, encoded, stop);
        try
        {
            var answer = new double[Question.Length];
            await Data.AnswerAsync(Question, answer, stop);
            Round.Code.Encode([0], weight: 1, encoded.Span, Array.ConvertAll(answer, ToWhole));
            return new RoundOutcome(HasFailed: false, Cause: null);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            Round.Code.Encode([0], weight: 1, encoded.Span, new long[Question.Length], hasFailed: true);
            return new RoundOutcome(HasFailed: true, e);
        }
    }

    private async ValueTask<RoundOutcome> ReleaseAsync(
        RoundPrivacy privacy, Memory<byte> encoded, CancellationToken stop)
    {
        if (Round.Charge(privacy) is { } refusal)
            return new RoundOutcome(HasFailed: false, Cause: null, refusal);
        var plan = Round.Offer.Plan;
        var grid = JobPrivacy.GridOf(plan, Round.Offer.Cohort.Length);
        var release = new PrivateTraining(plan, grid, privacy.Random);
        var zeros = new double[Question.Length];
        var sum = new long[Question.Length];
        Exception? cause;
        try
        {
            await release.ReleaseAsync(await Data.SplitByPatientAsync(Question, stop), zeros, sum, stop);
            cause = release.Cause;
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            grid.Release(zeros, mostUnits: 1, privacy.Random, sum);
            cause = e;
        }
        Round.Code.EncodeWhole(sum, privacy.NominalPatients, encoded.Span);
        return new RoundOutcome(cause is not null, cause);
    }

    private static long ToWhole(double number) => double.IsInteger(number) && number is >= 0 and <= SumStep.LargestNumber
        ? (long)number
        : throw new InvalidOperationException("An answer is not a whole number within its limits.");
}
