using FedActors.Hub.Scheduling;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.Messages.StudyProtocol;

namespace FedActors.Hub.Tests.Scheduling;

public sealed class HospitalAnswersTests
{
    private const string Earlier = "5.0.0";

    private static readonly Digest Job = Digest.Of("job"u8);

    private static readonly FaultNumber[] NotUnderstood =
    [
        StudyFaults.OtherRevision, InputFaults.UnknownKey, InputFaults.NotAllowedTogether, JobFaults.UnknownAnalysis,
        JobFaults.OfferNotSigned,
    ];

    [TestCaseSource(nameof(NotUnderstood))]
    public void A_job_that_an_earlier_release_cannot_read_waits_and_is_relayed_again_after_the_update(FaultNumber number)
    {
        var answers = Refuse(number, Earlier);

        var answer = answers.AllowForUpdate(answers.Answers[Job]);

        Assert.That((answer.Verdict, answer.Number), Is.EqualTo((Verdict.Pending, StudyFaults.OtherRevision)));
        Assert.That(answers.HasRefused(Job, Earlier), Is.True);
        Assert.That(answers.HasRefused(Job, SoftwareVersion.Text), Is.False);
    }

    [TestCaseSource(nameof(NotUnderstood))]
    public void The_refusal_of_an_updated_hospital_is_final(FaultNumber number)
    {
        var answers = Refuse(number, Earlier);

        answers.Remember(answers.Answers[Job], isKept: false, SoftwareVersion.Text);

        Assert.That(answers.AllowForUpdate(answers.Answers[Job]).IsFinal, Is.True);
        Assert.That(answers.HasRefused(Job, SoftwareVersion.Text), Is.True);
    }

    [Test]
    public void An_officers_refusal_is_final_in_every_release()
    {
        var answers = Refuse(StudyFaults.ApprovalRefused, Earlier);

        Assert.That(answers.AllowForUpdate(answers.Answers[Job]).IsFinal, Is.True);
    }

    private static HospitalAnswers Refuse(FaultNumber number, string version)
    {
        var answers = new HospitalAnswers();
        answers.Remember(new RequestVerdict(Job, Verdict.Refused, "No.", number), isKept: false, version);
        return answers;
    }
}
