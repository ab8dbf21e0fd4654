using FedActors.Core.Settings;
using FedActors.Learning.Plans;

namespace FedActors.Learning.Tests.Training;

/// <summary>Whether some hospitals can carry out a training.</summary>
public class TrainingFaultsTests
{
    private static readonly SmallJob Job = TestPlans.Small(rounds: 20, features: 1, patients: 100)
        .WithTraining(training => training with { LocalSteps = 1 })
        .WithEvaluation(_ => new EvaluationPlan());

    [Test]
    public void A_job_that_can_be_carried_out_has_no_fault() => Assert.That(Job.FindFaults(), Is.Empty);

    [Test]
    public void Keeping_the_best_model_or_stopping_early_is_refused_if_hospitals_do_not_evaluate(
        [Values(ModelChoice.Last, ModelChoice.Best)] ModelChoice keep, [Values(0, 3)] int patience)
    {
        var selects = Job.WithEvaluation(evaluation => evaluation with { Keep = keep, Patience = patience });
        var path = keep == ModelChoice.Best ? "job.evaluation.keep" : "job.evaluation.patience";
        string[] expected = selects.Train.Evaluation.Selects ? [path] : [];
        SmallJob[] without =
        [
            selects.WithEvaluation(evaluation => evaluation with { ByHospitals = false }),
            selects.With(new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 1)),
        ];

        Assert.That(selects.FindFaults(), Is.Empty);
        foreach (var job in without)
            Assert.That(job.FindFaults().Select(fault => fault.Where), Is.EqualTo(expected));
    }

    [TestCase(1, 7, true)]
    [TestCase(0.5, 5, true)]
    [TestCase(0.5, 7, false)]
    public void Noise_is_shared_by_those_a_round_invites_and_not_by_all_hospitals(
        double fraction, int survivors, bool isFine)
    {
        var job = Job.WithParticipants(cohort => cohort with { Fraction = fraction })
            .With(new PrivacyPlan(PrivacyMode.PatientDistributed, Epsilon: 2, MinimumSurvivors: survivors));
        var invited = job.Terms.Participation.CountInvited(10);
        var needed = job.Open().Quorum.CountNeeded(invited);

        Assert.That(needed, Is.GreaterThanOrEqualTo(survivors));
        Assert.That(needed <= invited, Is.EqualTo(isFine));
        Assert.That(job.FindFaults(hospitals: 10).Select(fault => fault.Where),
            isFine ? Is.Empty : Is.EqualTo(["job.privacy.minimum-survivors"]));
    }
}
