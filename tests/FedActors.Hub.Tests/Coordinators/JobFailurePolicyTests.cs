using System.Collections.Immutable;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Faults;
using FedActors.Hub.RoundSupervisors;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests.Coordinators;

public sealed class JobFailurePolicyTests
{
    private const int Hospitals = 10;

    private static readonly ImmutableArray<HospitalId> Participants =
        [.. Enumerable.Range(0, Hospitals).Select(number => new HospitalId($"h{number}"))];

    private static readonly SignedJob Job = MadeUpHub.SignJob(new ParticipationRules());
    private static readonly int Needed = Job.Quorum.CountNeeded(Hospitals);

    [Test]
    public void A_job_ends_only_if_refusals_leave_too_few_hospitals(
        [Values(DropReason.PrivacyRefused, DropReason.Refused)] DropReason reason)
    {
        var enough = Failed(Hospitals - Needed, reason);
        var tooMany = Failed(Hospitals - Needed + 1, reason);

        Assert.That(After(Job, enough, attempts: 1), Is.Null);
        var fault = After(Job, tooMany, attempts: 1)!;
        Assert.That(fault.Number, Is.EqualTo(JobFaults.StudyBudgetSpent),
            "the fault number that the hospitals report");
        Assert.That(fault.What, Does.Contain("Aggregation 7, attempt 1").And.Contain("h0").And.Contain("no budget"));
    }

    [Test]
    public void A_refusal_cannot_pose_as_an_interruption_that_the_hub_would_retry_for_ever(
        [Values] bool claimsAbort)
    {
        var claimed = claimsAbort ? HubFaults.JobAborted : FileFaults.JournalFailed;
        var failed = Failed(Hospitals, DropReason.PrivacyRefused);
        failed = failed with { Dropped = [.. failed.Dropped.Select(drop => drop with { Number = claimed })] };

        Assert.That(After(Job, failed, attempts: 1)!.Number, Is.EqualTo(failed.Number));
    }

    [Test]
    public void A_hub_that_is_behind_too_many_hospitals_is_told_how_the_training_goes_on()
    {
        var fault = After(Job, Failed(Hospitals, DropReason.Ahead), attempts: 1)!;

        Assert.That(fault.Number, Is.EqualTo(HubFaults.HubBehind));
        Assert.That(fault.Fix, Does.Contain("another name"));
    }

    [Test]
    public void A_round_with_silent_hospitals_is_retried_as_often_as_the_job_allows()
    {
        var silent = Failed(Hospitals, DropReason.Silent);

        Assert.That(After(Job, silent, attempts: 2), Is.Null);
        var fault = After(Job, silent, attempts: 3)!;
        Assert.That((fault.Number, fault.Where), Is.EqualTo((JobFaults.TooFewHospitals, "job.participation.minimum")));
    }

    [Test]
    public void A_required_hospital_that_is_ahead_ends_the_job_alone()
    {
        var one = Failed(1, DropReason.Ahead);
        var job = MadeUpHub.SignJob(new ParticipationRules { Require = [Participants[0]] });

        Assert.That(After(job, one, attempts: 1)!.Number, Is.EqualTo(HubFaults.HubBehind));
    }

    [Test]
    public void Restarts_of_hospitals_use_up_no_attempts_but_cannot_keep_a_job_busy_for_ever()
    {
        var failed = Failed(1, DropReason.NeedsKeys) with { Number = SumFaults.SecaggSecretsLost };

        Assert.That(After(Job, failed, attempts: 9), Is.Null);
        Assert.That(After(Job, failed, attempts: 10), Is.Not.Null);
    }

    [Test]
    public void Pending_approvals_use_up_no_attempts_but_cannot_keep_a_job_busy_for_ever()
    {
        var failed = Failed(Hospitals, DropReason.ApprovalPending);

        Assert.That(After(Job, failed, attempts: 9), Is.Null);
        Assert.That(After(Job, failed, attempts: 10), Is.Not.Null);
    }

    [Test]
    public void A_pending_approval_that_the_round_does_not_need_gives_no_further_attempts()
    {
        var failed = Failed(Hospitals, DropReason.Silent);
        var pending = failed.Dropped[0] with { Reason = DropReason.ApprovalPending };

        Assert.That(After(Job, failed with { Dropped = failed.Dropped.SetItem(0, pending) }, attempts: 3), Is.Not.Null);
    }

    [Test]
    public void A_step_that_nobody_can_pay_for_uses_up_no_attempts_but_cannot_keep_a_job_busy_for_ever()
    {
        var failed = Failed(Hospitals, DropReason.StepUnpaid);

        Assert.That(After(Job, failed, attempts: 9), Is.Null);
        Assert.That(After(Job, failed, attempts: 10), Is.Not.Null);
    }

    [Test]
    public void A_stage_ends_early_only_if_a_round_cannot_do_without_the_hospitals_that_cannot_pay()
    {
        var failed = Failed(1, DropReason.StepUnpaid);
        var failure = new FederationEvent.AttemptFailed(default, failed.Id, failed.Number, "", failed.Dropped);

        Assert.That(JobFailurePolicy.EndsStage([failure]), Is.True);
        var restarted = failure.Dropped[0] with { Reason = DropReason.NeedsKeys };
        var mixed = failure with { Dropped = failure.Dropped.Add(restarted) };
        Assert.That(JobFailurePolicy.EndsStage([mixed]), Is.False);
        Assert.That(JobFailurePolicy.EndsStage([mixed, mixed]), Is.True);
        Assert.That(JobFailurePolicy.EndsStage([failure with { Number = HubFaults.DirectAttemptLost }]), Is.False);
        Assert.That(JobFailurePolicy.EndsStage([failure, failure with { Dropped = [] }]), Is.False);
    }

    [Test]
    public void A_job_that_needs_a_step_beyond_its_reserve_fails_without_blaming_a_policy()
    {
        var fault = After(Job, Failed(Hospitals, DropReason.ReserveSpent), attempts: 1)!;

        Assert.That(fault.Fix, Does.Contain("job.privacy.spare").And.Not.Contain("policy"));
    }

    private static Fault? After(SignedJob job, SupervisionProtocol.RoundFailed failed, int attempts)
    {
        var failure = new FederationEvent.AttemptFailed(
            default, failed.Id, failed.Number, failed.Reason, failed.Dropped);
        return JobFailurePolicy.FindFatalFault(
            job.ChooseQuorum(Participants), Participants, failed, [.. Enumerable.Repeat(failure, attempts)]);
    }

    private static SupervisionProtocol.RoundFailed Failed(int dropped, DropReason reason) => new(
        new RoundId("job", 7, 1), JobFaults.TooFewHospitals, "Too few.",
        [.. Enumerable.Range(0, dropped).Select(i =>
            new Dropout(new HospitalId($"h{i}"), RoundPhase.Training, reason, "FA-6010: no budget.")
            {
                Number = JobFaults.StudyBudgetSpent,
            })]);
}
