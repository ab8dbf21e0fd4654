using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Agent;

/// <summary>
/// Remembers what a hospital has seen of one job, and answers when the hub asks it to sign the result. The memory ends
/// with the job's <see cref="Participation"/>: after a restart, the hospital knows only the later rounds.
/// </summary>
internal sealed class ResultWitness(HospitalMachine hospital)
{
    // An honest hub has a second result only if it restarts on another platform. Each result costs an entry in the
    // release record.
    private const int MostResults = 3;

    private readonly Dictionary<int, RoundRecord> _followed = [];
    private readonly HashSet<int> _continued = [];                              // the next round built on them
    private readonly Dictionary<Digest, ResultAnswer> _answers = [];            // by result and model
    private Contribution? _contribution;
    private FollowedRound? _newest;
    private SigningTask? _task;
    private Peer _asker = Peer.Nobody;

    /// <summary>Whether the masker works on an answer.</summary>
    public bool IsBusy => _task is not null;

    /// <summary>The answer of a hospital that does not know the job.</summary>
    public static SigningProtocol.ResultAnswered DeclineUnknown(
        SigningProtocol.ResultOffered offer, HospitalId hospital) =>
        Wrap(offer, ResultAnswer.WithoutSignature(
            hospital, "It has released nothing for this job since its node or the job was last started."));

    /// <summary>An update for this request is about to leave.</summary>
    public void RememberRelease(Request request)
    {
        if (_contribution?.Plan != request.Offer.Job.Hash)
        {
            _followed.Clear();
            _continued.Clear();
            _answers.Clear();
            _newest = null;
        }
        _contribution = request.Permit is { } permit
            ? new Contribution(request.Offer.Job.Hash, request.Round.Run, permit)
            : null;
    }

    public void Follow(FollowedRound round)
    {
        var number = round.Record.Id.Round;
        if (round.Before == _newest?.Next.Hash)
            _continued.Add(number - 1);
        _continued.Remove(number);
        _followed[number] = round.Record;
        _newest = round;
    }

    public void Answer(SigningProtocol.ResultOffered offer, Peer asker)
    {
        if (_contribution is not { } part)
            hospital.Effects.Send(asker, DeclineUnknown(offer, hospital.Id));
        else if (_answers.TryGetValue(Name(offer), out var known))
            hospital.Effects.Send(asker, Wrap(offer, known));
        else if (_answers.Count >= MostResults)
            hospital.Effects.Send(asker, Decline(offer, "The hub has shown it too many results of this job."));
        else
        {
            _asker = asker;
            var last = FindLastState(offer);
            _task = new SigningTask(offer, hospital.Site, part.Permit, part.Run, last, MergeRounds(offer));
            hospital.Compute(_task);
        }
    }

    /// <summary>Takes the masker's answer. Returns false if it belongs to another task.</summary>
    public bool TryTake(MaskingTask.Outcome outcome)
    {
        if (!ReferenceEquals(outcome.Task, _task))
            return false;
        var offer = _task.Offer;
        _task = null;
        if (outcome is not SigningTask.Answered { Answer: var answer } answered)
        {
            hospital.Effects.Send(_asker, Decline(offer, "An unexpected error occurred at the hospital."));
            return true;
        }
        if (answer.Verdict != ResultVerdict.Unsigned)
            _answers[Name(offer)] = answer;
        Log(offer.Id.Job, answered);
        hospital.Effects.Send(_asker, Wrap(offer, answer));
        return true;
    }

    // The hub may have repeated the last round without this hospital.
    private State? FindLastState(SigningProtocol.ResultOffered offer)
    {
        if (_newest is not { Record.Id: var id } || id.Round != offer.Rounds.Length)
            return null;
        return offer.Rounds[^1].Id == id ? _newest.Next : null;
    }

    // The hub's record counts only for a round that this hospital missed, or that was repeated without it.
    private ImmutableArray<RoundRecord> MergeRounds(SigningProtocol.ResultOffered offer)
    {
        var rounds = offer.Rounds.ToBuilder();
        foreach (var (number, own) in _followed.Where(pair => pair.Key <= rounds.Count))
        {
            if (_continued.Contains(number) || rounds[number - 1].Id == own.Id)
                rounds[number - 1] = own;
        }
        return rounds.ToImmutable();
    }

    private void Log(string job, SigningTask.Answered answered)
    {
        var answer = answered.Answer;
        if (answered.Fault is { } fault)
            hospital.Effects.Error("{Hospital} does not sign the result of job {Job}: {Fault}",
                hospital.Id, job, fault);
        else if (answer.Verdict == ResultVerdict.Differs)
            hospital.Effects.Error("{Number}: {Hospital} computed another result of job {Job} than the hub. {Detail}",
                StudyFaults.ResultDisputed.Code(), hospital.Id, job, answer.Detail);
        else
            hospital.Effects.Info("{Hospital} signed for job {Job} that it {Verdict}. Release record: link {Link}",
                hospital.Id, job, ResultAnswer.Describe(answer.Verdict), answer.Link);
    }

    private SigningProtocol.ResultAnswered Decline(SigningProtocol.ResultOffered offer, string reason) =>
        Wrap(offer, ResultAnswer.WithoutSignature(hospital.Id, reason));

    private static Digest Name(SigningProtocol.ResultOffered offer) =>
        Digest.Of([.. offer.Model.ToBytes(), .. offer.Result]);

    private static SigningProtocol.ResultAnswered Wrap(SigningProtocol.ResultOffered offer, ResultAnswer answer) =>
        new(offer.Id, Digest.Of(offer.Result.AsSpan()), answer);

    /// <summary>The job for which the hospital has released an update.</summary>
    private sealed record Contribution(Digest Plan, AnalysisRun Run, Permit Permit);
}

/// <summary>A round whose open sum a hospital has folded itself.</summary>
/// <param name="Before">The hash of the state that the round started from.</param>
/// <param name="Record">The hospital's own record of the round, without what no result shows.</param>
public sealed record FollowedRound(Digest Before, RoundRecord Record, State Next);
