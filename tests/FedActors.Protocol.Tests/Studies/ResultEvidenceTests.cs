using System.Collections.Immutable;
using System.Text;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Protocol.Tests.Studies;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ResultEvidenceTests : IDisposable
{
    private static readonly ImmutableArray<HospitalId> Hospitals = MadeUpStudy.NameHospitals(3);

    private readonly MadeUpStudy _study = new(Hospitals);
    private readonly ResultClaim _claim;

    public ResultEvidenceTests() =>
        _claim = new ResultClaim(
            _study.Authorization.Study, _study.Authorization.SignedJob, Digest.Of([1]), Digest.Of([2]));

    public void Dispose() => _study.Dispose();

    [Test]
    public void Genuine_signatures_stay_genuine_in_their_file()
    {
        var signed = Sign(ResultVerdict.Computed, ResultVerdict.Computed);
        signed = signed with { Answers = signed.Answers.Add(ResultAnswer.WithoutSignature(Hospitals[2], "Away.")) };

        var read = SignatureFile.Parse(new SignatureFile(signed).ToBytes()).Evidence;

        Assert.That(FindInvalidSignature(read) ?? read.FindDispute() ?? read.FindLackOfSigners(), Is.Null);
        Assert.That(read.Answers, Is.EqualTo(signed.Answers));
        Assert.That(read.Members, Is.EqualTo(signed.Members));
    }

    [TestCase("\"ada\"", "null")]
    [TestCase("\"computed\"", "7")]
    [TestCase("\"purpose\"", "\"purpose\": \"Another.\", \"purpose\"")]
    [TestCase("\"purpose\"", "\"approvedBy\": \"All.\", \"purpose\"")]
    [TestCase("\"result\": \"", "\"result\": \"x")]
    [TestCase("signatures/7", "signatures/6")]
    public void A_damaged_file_is_refused(string part, string replacement)
    {
        var text = Encoding.UTF8.GetString(new SignatureFile(Sign(ResultVerdict.Computed)).ToBytes());
        var bytes = Encoding.UTF8.GetBytes(text.Replace(part, replacement, StringComparison.Ordinal));

        Assert.That(() => SignatureFile.Parse(bytes),
            Throws.TypeOf<FaultException>().With.Message.StartsWith("FA-8213"));
    }

    [Test]
    public void Nothing_can_be_changed_or_swapped_under_the_signatures()
    {
        var signed = Sign(ResultVerdict.Differs);
        var study = _claim.Study;
        var answer = signed.Answers[0];
        var otherStudy = SignedStudy.Sign(
            study.Federation, study.Plan with { Purpose = "?" }, "ada", _study.Researcher);
        var otherJob = MadeUpStudy.Wrap(CompiledJob.Create(MadeUpStudy.Job.Terms, "{ }"), study.Hash);
        ResultClaim[] claims =
        [
            _claim with { Result = Digest.Of([3]) },
            _claim with { Model = Digest.Of([3]) },
            _claim with { Study = study with { Signature = answer.Signature } },
            _claim with { Study = study with { Author = "nobody" } },
            _claim with { Study = otherStudy },
            _claim with { Study = otherStudy,
                Job = MadeUpStudy.Wrap(MadeUpStudy.Job, otherStudy.Hash).SignedBy(_study.Researcher) },
            _claim with { Job = _claim.Job with { Signature = answer.Signature } },
            _claim with { Job = otherJob.SignedBy(_study.Researcher) },
        ];
        ImmutableArray<ResultAnswer>[] answers =
        [
            [answer with { Verdict = ResultVerdict.Computed }],
            [answer with { Hospital = Hospitals[1] }],
            [answer with { Link = Digest.Of([3]) }],
            [answer with { Version = "9.9.9" }],
            [answer.Sign(_claim, _study.HubKey)],
            [answer, answer],
        ];

        var forged = claims.Select(claim => signed with { Claim = claim })
            .Concat(answers.Select(changed => signed with { Answers = changed }));

        Assert.That(
            forged.Select(one => FindInvalidSignature(one)?.Number), Is.All.EqualTo(StudyFaults.SignatureWrong));
    }

    [Test]
    public void A_study_outlasts_the_membership_of_its_author()
    {
        var study = SignedStudy.Sign(_study.Roster.Federation, _claim.Study.Plan, "former", _study.HubKey);
        var claim =
            _claim with
            {
                Study = study,
                Job = MadeUpStudy.Wrap(MadeUpStudy.Job, study.Hash).SignedBy(
                _study.Researcher)
            };

        var signed = new ResultEvidence(claim, [_study.Sign(claim, Hospitals[0], ResultVerdict.Computed)], []);

        Assert.That(signed.FindInvalidSignature(_study.Roster, name => name == "former" ? [_study.HubKey.Public] : []),
            Is.Null);
        Assert.That(FindInvalidSignature(signed), Is.Not.Null, "The members file knows no such key.");
    }

    [Test]
    public void One_hospital_with_another_result_is_a_dispute() => Assert.That(
        $"{Sign(ResultVerdict.Computed, ResultVerdict.Differs).FindDispute()}", Does.StartWith("FA-8210: h2 computed"));

    [Test]
    public void One_hospital_alone_cannot_confirm_a_result()
    {
        Assert.That(Sign(ResultVerdict.Computed, ResultVerdict.Computed).FindLackOfSigners(), Is.Null);
        Assert.That(Sign(ResultVerdict.Computed, ResultVerdict.Differs).FindLackOfSigners()?.Number,
            Is.EqualTo(StudyFaults.ResultNotSigned));
        Assert.That(Sign().FindLackOfSigners()?.Number, Is.EqualTo(StudyFaults.ResultNotSigned));
    }

    [TestCase(50, true, 3, 0, 17)]
    [TestCase(7, true, 3, 0, 3)]
    [TestCase(4, true, 3, 0, 2)]
    [TestCase(50, false, 3, 0, 2)]
    [TestCase(50, false, 30, 0, 10)]
    [TestCase(50, false, 3, 20, 7)]
    public void The_signed_terms_decide_how_many_signers_a_result_needs(
        int hospitals, bool needsAll, int minimum, int required, int signers)
    {
        var plan = _claim.Study.Plan with { Hospitals = [.. MadeUpStudy.NameHospitals(hospitals).Order()] };
        var participants = new ParticipationRules { Minimum = minimum, Require = plan.Hospitals[..required] };
        var compiled = _claim.Job.Compiled with { Terms = _claim.Job.Terms with { Participation = participants } };
        var job = _claim.Job with { Compiled = compiled, NeedsAll = needsAll };
        var claim = _claim with { Study = _claim.Study with { Plan = plan }, Job = job };

        Assert.That($"{new ResultEvidence(claim, [], []).FindLackOfSigners()}", Does.Contain($"It needs {signers}."));
    }

    private Fault? FindInvalidSignature(ResultEvidence evidence) =>
        evidence.FindInvalidSignature(_study.Roster, formerKeys: _ => []);

    private ResultEvidence Sign(params ResultVerdict[] verdicts) =>
        new(_claim, [.. verdicts.Select((verdict, index) => _study.Sign(_claim, Hospitals[index], verdict))], [1, 2]);
}
