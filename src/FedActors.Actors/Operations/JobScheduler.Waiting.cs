using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Configuration;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Operations;

// Before a job begins, it waits for the hospitals, their ledgers and their last sums.
public sealed partial class JobScheduler
{
    // Tries the jobs in the order of submission. If a job waits for longer than the hub's patience, tries the next one.
    private void BeginIfPossible()
    {
        if (_isRunning || _askedForSurvivors.Count > 0)
            return;
        foreach (var job in _state.Jobs.Where(job => job.Stage == JobStage.Waiting))
        {
            if (job.IsToEnd)
            {
                EndJob(job, JobStage.Aborted, job.Reason);
                return;
            }
            if (job.IsPaused || FitOf(job) is not { } plan)
                return;
            var now = _hub.Clock.GetUtcNow();
            if (plan.StartFrom is { } earlier && _state.Find(earlier) is { Stage: JobStage.Waiting })
            {
                Wait(job.Name, $"It starts from the model of job {earlier}, which has not ended yet.");
                continue;
            }
            if (ObstacleTo(plan) is { } obstacle)
            {
                Wait(job.Name, obstacle.Reason);
                if (now - _waits[job.Name].Since > plan.Cohort.Patience && IsExact(plan))
                {
                    var late = new Fault(obstacle.Number, obstacle.Reason, "job.cohort.patience", JobEnd.Again);
                    EndJob(job, JobStage.Failed, $"{late}");
                    return;
                }
                if (obstacle.Number == FaultNumber.SameHospitalsOnly && now - _survivorsAskedAt > AskAgainAfter)
                    AskForSurvivors();
            }
            else if (now >= _rests.GetValueOrDefault(job.Name))
            {
                Begin(job.Name, plan);
                return;
            }
            if (!_waits.TryGetValue(job.Name, out var wait) || now - wait.Since <= _hospitals.Patience)
                return;
        }
    }

    // Returns the job's plan. If the remaining hospitals can never train the job, ends the job and returns null.
    private JobPlan? FitOf(ScheduledJob job)
    {
        try
        {
            var (plan, members) = (ShownPlanOf(job) ?? PlanOf(job), _hospitals.Members);
            if (_fits.GetValueOrDefault(job.Name) == members)
                return plan;
            if (FederationJob.Faults(plan, members, job.Name).FirstOrDefault() is not { } fault)
            {
                _fits[job.Name] = members;
                return plan;
            }
            EndJob(job, JobStage.Failed,
                $"{fault} Hospitals joined or left the federation since the job was submitted. The committed rounds "
                    + "are kept. To continue from them, change the job file, give the job another name, and add "
                    + $"start-from = {job.Name}. An exact fit needs no start-from.");
        }
        catch (FaultException e)
        {
            EndJob(job, JobStage.Failed, e.Faults[0].ToString());
        }
        return null;
    }

    private Invitation.Blocked? ObstacleTo(JobPlan plan) => InvitationTo(plan) as Invitation.Blocked;

    private Invitation InvitationTo(JobPlan plan)
    {
        var remembered = AsksForSurvivors(plan) ? _remembered : None;
        if (!IsExact(plan))
            return Invitation.Of(plan, round: 1, _hospitals.Members, AbsenceOf, remembered);
        // Only the coordinator knows the hospitals of a job that has begun. It names them when it has to wait.
        if (!_required.TryGetValue(plan.Name, out var required))
            return new Invitation.Ready([], NeedsAll: true);
        if (required.IsEmpty)
            required = _hospitals.Members.RemoveAll(_hospitals.Suspended.Contains);
        return Invitation.OfAll(plan, required, AbsenceOf, remembered);

        string? AbsenceOf(HospitalId hospital) => _hospitals.AbsenceOf(hospital)
            ?? (plan.SecureAggregation.Enabled ? _hospitals.OtherKitOf(hospital) : null);
    }

    private bool IsExact(JobPlan plan) => _hub.Analyses(plan).Limits.IsExact;

    // The log reports only the first reason. The list of jobs shows the current reason.
    private void Wait(string job, string reason)
    {
        if (!_waits.TryGetValue(job, out var last))
            _log.Info("Job {Job} waits: {Reason}", job, reason);
        _waits[job] = (last.Reason is null ? _hub.Clock.GetUtcNow() : last.Since, reason);
        if (IsCurrent(job))
            (_isRunning, _isBeginning) = (false, false);
    }

    private static bool AsksForSurvivors(JobPlan plan) =>
        plan is { SecureAggregation.Enabled: true, Privacy.Mode: PrivacyMode.Off };

    // An absent hospital gets the question when it returns. Its answer then goes to the running job.
    private bool AskForSurvivors()
    {
        (_survivorsAskedAt, _remembered) = (_hub.Clock.GetUtcNow(), None);
        foreach (var hospital in _hospitals.Members)
        {
            if (_hospitals.TryTell(hospital, WitnessProtocol.SurvivorsAsked.Instance, Self)
                && _hospitals.IsAttached(hospital))
                _askedForSurvivors.Add(hospital);
        }
        if (_askedForSurvivors.Count > 0)
            Timers.StartSingleTimer(nameof(SurvivorsDue), new SurvivorsDue(), SurvivorsAnswerDue);
        return _askedForSurvivors.Count > 0;
    }

    private void OnSurvivorsRemembered(WitnessProtocol.SurvivorsRemembered told)
    {
        _remembered = _remembered.SetItem(told.Hospital, told);
        if (_askedForSurvivors.Remove(told.Hospital))
        {
            if (_askedForSurvivors.Count == 0)
                OnSurvivorsKnown();
        }
        else if (_isRunning && AsksForSurvivors(_plan!))
        {
            CoordinatorOf(_plan!.Name).Tell(told);
        }
    }

    private void OnSurvivorsKnown()
    {
        Timers.Cancel(nameof(SurvivorsDue));
        AnswerAccepted();
        BeginIfAnswered();
    }

    // An absent hospital gets the question when it returns. Its answer then goes to the running job.
    private void AskForLedgers(string job)
    {
        _askedForLedgers.UnionWith(
            _state.Jobs.Where(other => other.Name != job).Select(other => CoordinatorOf(other.Name)));
        foreach (var other in _askedForLedgers)
            other.Tell(JobProtocol.LedgersWanted.Instance);
        if (_hub.Identity is not { Roster.Hospitals: var roster })
            return;
        _mayTellLedgers.UnionWith(roster);
        foreach (var hospital in roster)
        {
            var question = new WitnessProtocol.LedgersAsked(LedgerWitness.Watched(hospital, roster));
            if (_hospitals.TryTell(hospital, question, Self) && _hospitals.IsAttached(hospital))
                _askedHospitals.Add(hospital);
        }
        Timers.StartSingleTimer(nameof(LedgersDue), new LedgersDue(), AnswerDue);
    }

    private void OnLedgersRemembered(WitnessProtocol.LedgersRemembered told)
    {
        // Each head costs the check of a signature. So the scheduler takes one answer, and limits its length.
        if (!_mayTellLedgers.Remove(told.Hospital))
            return;
        _nominalPatients[told.Hospital] = told.NominalPatients;
        var news = _witness.NewsIn(
            [.. told.Heads.Take(LedgerWitness.MostWatched * LedgerWitness.MostScopes)], _hub.Identity!.Roster);
        _witness = _witness.Remember(news);
        if (_askedHospitals.Remove(told.Hospital))
            BeginIfAnswered();
        else if (_isRunning && !news.IsEmpty)
            CoordinatorOf(_plan!.Name).Tell(new JobProtocol.LedgersSeen(news));
    }

    private void BeginIfAnswered()
    {
        if (_askedHospitals.Count == 0)
            Timers.Cancel(nameof(LedgersDue));
        if (!_isBeginning || _askedForLedgers.Count + _askedHospitals.Count > 0
            || (AsksForSurvivors(_plan!) && _askedForSurvivors.Count > 0))
            return;
        if (ObstacleTo(_plan!) is { } obstacle)
        {
            Wait(_plan!.Name, obstacle.Reason);
            return;
        }
        _isBeginning = false;
        Begin();
    }

    private void TryAgain(string reason)
    {
        _log.Warning("Job {Job} pauses for {Pause}: {Reason}", _plan!.Name, _pause, reason);
        Rest(_plan.Name);
        var since = _waits.TryGetValue(_plan.Name, out var wait) ? wait.Since : _hub.Clock.GetUtcNow();
        _waits[_plan.Name] = (since, reason);
        (_isRunning, _isBeginning) = (false, false);
        _askedForLedgers.Clear();
        _askedHospitals.Clear();
        Timers.Cancel(nameof(LedgersDue));
        LookFromNowOn(Rhythm);
    }

    // Each pause is longer than the one before, until a round is committed.
    private void Rest(string job)
    {
        _rests[job] = _hub.Clock.GetUtcNow() + _pause;
        _pause = _pause * 2 < LongestPause ? _pause * 2 : LongestPause;
    }
}
