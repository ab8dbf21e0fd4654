using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Agent;

/// <summary>Compares the hub's result with the hospital's own, records the verdict, and signs it. The masker runs this
/// task, because it computes and waits for the disk.</summary>
/// <param name="Last">The state after the job's last sum; null if the hospital did not see that sum.</param>
/// <param name="Rounds">The committed rounds, as far as possible in the hospital's own version.</param>
public sealed record SigningTask(
    SigningProtocol.ResultOffered Offer, HospitalSite Site, Permit Permit, AnalysisRun Analysis, State? Last,
    ImmutableArray<RoundRecord> Rounds) : MaskingTask(Offer.Id.Job)
{
    /// <param name="Fault">Why the release record took no entry; null if it did.</param>
    public sealed record Answered(MaskingTask Task, ResultAnswer Answer, Fault? Fault = null) : Outcome(Task);

    public override Outcome Run()
    {
        var claim = new ResultClaim(Permit.Study, Permit.Job, Digest.Of(Offer.Result.AsSpan()), Offer.Model);
        var answer = Judge();
        var statement = $"The hospital {ResultAnswer.Describe(answer.Verdict)}. SHA-256 of result.json: {claim.Result}";
        try
        {
            var link = Site.Releases?.Append(ReleaseEntry.DescribeSignature(Job, Permit, statement));
            if (answer.Verdict != ResultVerdict.Differs)
                Site.KeepResult(Job, Offer.Result);
            answer = answer with { Link = link.GetValueOrDefault() };
            return new Answered(this, answer.Sign(claim, Site.Security.Key));
        }
        catch (FaultException e)
        {
            var reason = $"{e.Faults[0].Code}: It cannot write its release record.";
            return new Answered(this, ResultAnswer.WithoutSignature(Site.Hospital, reason), e.Faults[0]);
        }
    }

    private ResultAnswer Judge()
    {
        if (Last is null)
            return Say(ResultVerdict.MissedLastSum);
        try
        {
            return Compare(Last);
        }
        catch (FaultException e)
        {
            return Say(ResultVerdict.Differs, $"At the hospital, the sums end the job with {e.Faults[0].Code}.");
        }
    }

    private ResultAnswer Compare(State last)
    {
        if (Analysis.NextStep(last) is not null)
            return Say(ResultVerdict.Differs, "The job needs further rounds.");
        var own = Analysis.Finish(last, Rounds, Permit.Study.Plan.Hospitals);
        if (ResultComparison.FindDifference(own.ToBytes(), Offer.Result.AsMemory()) is { } path)
            return Say(ResultVerdict.Differs, $"The first difference is at {path}.");
        if (own.Parameters != Offer.Model)
            return Say(ResultVerdict.Differs, "The model differs.");
        return Say(ResultVerdict.Computed);
    }

    private ResultAnswer Say(ResultVerdict verdict, string detail = "") =>
        new(Site.Hospital, verdict, detail, Link: default, Signature: default);
}
