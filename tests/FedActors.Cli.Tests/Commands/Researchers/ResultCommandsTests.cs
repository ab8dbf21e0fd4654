using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using FedActors.Client.Connection;
using FedActors.Client.Faults;
using FedActors.Client.Results;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Rehearsals;
using FedActors.Tables.Inputs;
using FedActors.TestKit.Tables;

namespace FedActors.Cli.Tests.Commands.Researchers;

/// <summary>Exports a result with the keys of a real office, and verifies it before and after a change.</summary>
public sealed class ResultCommandsTests
{
    private const string AcceptMissing = "--accept-missing-signers";

    private static readonly ImmutableArray<HospitalId> Hospitals = [new("berlin"), new("milan"), new("paris")];

    private Office _office = null!;
    private string _folder = "";
    private string _notes = "";

    [OneTimeSetUp]
    public void FoundFederation() => _office = new Office("berlin", "milan", "paris");

    [OneTimeTearDown]
    public void DeleteFederation() => _office.Dispose();

    [SetUp]
    public void ChooseFolder() => _folder = _office.PathOf($"result-{Guid.NewGuid():N}");

    [Test]
    public void A_signed_result_names_who_asked_who_computed_it_who_is_missing_and_what_is_not_proven()
    {
        Export(_office, ResultVerdict.Computed, ResultVerdict.Computed);
        File.WriteAllText(Path.Combine(_folder, "mine.csv"), "");

        var (exit, output, error) = Verify(_office, AcceptMissing);
        var document = JsonNode.Parse(Verify(_office, AcceptMissing, "--json").Output)!;

        Assert.That(exit, Is.Zero, error);
        Assert.That(_notes,
            Does.Contain($"fedactors result verify {_folder} --fingerprint {_office.Federation.Fingerprint}"));
        Assert.That(output, Does.Contain($"requested by {LocalFederation.Researcher}").And.Contain("Does heparin cause")
            .And.Contain("berlin, milan: computed this result")
            .And.Contain(", revision 1").And.Contain("berlin, milan: FedActors 3.0.7")
            .And.Contain("Not signed  paris")
            .And.Contain("Not covered mine.csv").And.Contain("Nobody can check a hospital's own data"));
        Assert.That($"{document["computed"]!.ToJsonString()} {document["missing"]!.ToJsonString()}",
            Is.EqualTo("""["berlin","milan"] ["paris"]"""));
    }

    [TestCase("result.json")]
    [TestCase("model.json")]
    [TestCase("model.safetensors")]
    [TestCase("model.onnx")]
    [TestCase("terms.csv")]
    public void A_changed_byte_in_any_data_file_is_found(string name)
    {
        Export(_office, ResultVerdict.Computed, ResultVerdict.Computed);
        var path = Path.Combine(_folder, name);
        var sound = File.ReadAllBytes(path);

        foreach (var at in (int[])[0, 20, sound.Length / 2, 2 * sound.Length / 3, sound.Length - 3])
        {
            byte[] changed = [.. sound];
            changed[at] ^= 1;
            File.WriteAllBytes(path, changed);
            AssertFails(Verify(_office), "FA-8212", name);
        }
    }

    [Test]
    public void A_result_without_its_model_or_its_signatures_fails([Values] bool losesModel)
    {
        Export(_office, ResultVerdict.Computed, ResultVerdict.Computed);

        File.Delete(Path.Combine(_folder, losesModel ? "model.safetensors" : "signatures.json"));

        AssertFails(Verify(_office), losesModel ? "FA-8212" : "FA-8211");
    }

    [Test]
    public void A_changed_purpose_and_another_fingerprint_fail()
    {
        Export(_office, ResultVerdict.Computed, ResultVerdict.Computed);
        AssertFails(Fedactors.RunHere("result", "verify", _folder, "--fingerprint", $"{Digest.Of([])}"), "FA-7013");
        var path = Path.Combine(_folder, "signatures.json");

        File.WriteAllText(path,
            File.ReadAllText(path).Replace("Does heparin", "Does aspirin", StringComparison.Ordinal));

        AssertFails(Verify(_office), "FA-8213");
    }

    [Test]
    public void A_result_that_nobody_signed_is_exported_with_a_note_and_fails()
    {
        Export(_office);

        Assert.That(_notes, Does.Contain("berlin has not signed"));
        AssertFails(Verify(_office), "FA-8211");
    }

    [Test]
    public void A_hospital_with_another_result_fails_the_export_and_the_check()
    {
        var refused = Assert.Throws<FaultException>(
            () => Export(_office, ResultVerdict.Computed, ResultVerdict.Differs))!;

        Assert.That(refused.ExitCode, Is.EqualTo(ExitCode.VerificationFailed));
        AssertFails(Verify(_office), "FA-8210", "milan computed a different result");
    }

    [Test]
    public void A_result_stays_valid_when_its_signer_and_its_author_are_revoked()
    {
        using var office = new Office("berlin", "milan", "paris");
        office.Revoke(LocalFederation.Researcher);
        Export(office, ResultVerdict.Computed, ResultVerdict.Computed);

        office.Revoke("berlin");

        Assert.That(Verify(office, AcceptMissing).Output, Does.StartWith("The result is verified."));
    }

    [Test]
    public void A_deleted_answer_does_not_turn_a_dispute_into_success()
    {
        Assert.Throws<FaultException>(
            () => Export(_office, ResultVerdict.Computed, ResultVerdict.Differs, ResultVerdict.Computed));

        ChangeSignatures(file => file["evidence"]!["answers"]!.AsArray().RemoveAt(1));

        AssertFails(Verify(_office), "FA-8215", "milan");
    }

    [Test]
    public void Extra_words_in_the_file_of_signatures_fail()
    {
        ExportSignedByAll();

        ChangeSignatures(file => file["words"] = new JsonObject { ["title"] = "External validation: AUROC 0.93" });

        AssertFails(Verify(_office), "FA-8213");
    }

    [Test]
    public void A_page_is_not_covered_and_can_be_written_again([Values("report.html", "model-card.html")] string name)
    {
        ExportSignedByAll();
        var page = Path.Combine(_folder, name);
        var sound = File.ReadAllText(page);
        Assert.That(ListFiles("notCovered"), Does.Contain(name));

        File.WriteAllText(page, "External validation: AUROC 0.93");

        Assert.That(Verify(_office).Output, Does.Contain($"Not covered {name}").And.Contain("result report"));
        Assert.That(WritePages().ExitCode, Is.Zero);
        Assert.That(File.ReadAllText(page), Is.EqualTo(sound));
    }

    [Test]
    public void No_page_is_written_from_a_changed_result()
    {
        ExportSignedByAll();
        File.Delete(Path.Combine(_folder, "report.html"));
        File.AppendAllText(Path.Combine(_folder, "result.json"), " ");

        AssertFails(WritePages(), "FA-8212");
        Assert.That(Path.Combine(_folder, "report.html"), Does.Not.Exist);
    }

    [TestCase("formula", "numbersOnly")]
    [TestCase("inputs", "matching")]
    public void A_model_file_may_lack_a_key_that_does_not_define_the_model(string key, string list)
    {
        ExportSignedByAll();

        ChangeJson("model.json", file => file.AsObject().Remove(key));

        Assert.That(ListFiles(list), Does.Contain("model.json"));
    }

    [Test]
    public void A_model_file_with_another_meaning_fails([Values("target", "threshold", "weight")] string part)
    {
        ExportSignedByAll();

        ChangeJson("model.json", part switch
        {
            "target" => file => file["design"]!.AsObject().Remove("target"),
            "threshold" => file => file["threshold"] = 0.25,
            _ => file => file["tensors"]![0]!["values"]![0] = 0.25,
        });

        AssertFails(Verify(_office), "FA-8212", "model.json");
    }

    [Test]
    public void An_onnx_file_may_name_another_producer_version()
    {
        ExportSignedByAll();

        // Field 3 with three bytes of text.
        File.AppendAllBytes(Path.Combine(_folder, "model.onnx"), [0x1A, 3, .. "7.0"u8]);

        Assert.That(ListFiles("numbersOnly"), Is.EqualTo(["model.onnx"]));
    }

    [Test]
    public void Words_in_an_answer_without_a_signature_fail()
    {
        ExportSignedByAll();
        var path = Path.Combine(_folder, SignatureFile.Name);
        var evidence = SignatureFile.Parse(File.ReadAllBytes(path)).Evidence;

        var answers = evidence.Answers.Add(ResultAnswer.WithoutSignature(new("rome"), "Rome confirms the result."));
        File.WriteAllBytes(path, new SignatureFile(evidence with { Answers = answers }).ToBytes());

        AssertFails(Verify(_office), "FA-8213");
    }

    private void ExportSignedByAll()
    {
        Export(_office, ResultVerdict.Computed, ResultVerdict.Computed, ResultVerdict.Computed);
        Assert.That(Verify(_office).ExitCode, Is.Zero);
    }

    private List<string> ListFiles(string list)
    {
        var (exit, output, error) = Verify(_office, "--json");
        Assert.That(exit, Is.Zero, output + error);
        return [.. JsonNode.Parse(output)!["files"]![list]!.AsArray().GetValues<string>()];
    }

    private (int ExitCode, string Output, string Error) WritePages() =>
        Fedactors.RunHere("result", "report", _folder, "--fingerprint", $"{_office.Federation.Fingerprint}");

    private void ChangeSignatures(Action<JsonNode> change) => ChangeJson(SignatureFile.Name, change);

    private void ChangeJson(string name, Action<JsonNode> change)
    {
        var path = Path.Combine(_folder, name);
        var file = JsonNode.Parse(File.ReadAllText(path))!;
        change(file);
        File.WriteAllText(path, file.ToJsonString());
    }

    [Test]
    public void A_signer_whose_key_the_office_has_replaced_is_named()
    {
        using var office = new Office("berlin", "milan", "paris");
        office.ReplaceKey("milan", "milan");
        office.Local.Publish("milan", LocalFederation.Hub);

        Export(office, ResultVerdict.Computed, ResultVerdict.Computed, ResultVerdict.Computed);

        Assert.That(Verify(office).Output, Does.Contain("replaced the key of milan").And.Not.Contain("key of paris"));
    }

    [Test]
    public void An_export_replaces_only_the_same_jobs_result_unless_it_is_forced()
    {
        using var other = new Office("berlin", "milan", "paris");
        ResultVerdict[] verdicts = [ResultVerdict.Computed, ResultVerdict.Computed, ResultVerdict.Computed];
        Export(_office, verdicts);
        Export(_office, verdicts);

        var refused = Assert.Throws<FaultException>(() => Export(other, verdicts))!;

        Assert.That(refused.Faults.Single().Number, Is.EqualTo(ClientFaults.OutputHoldsAnotherJob));
        Assert.That(Verify(_office).ExitCode, Is.Zero);
        Export(other, force: true, verdicts);
        Assert.That(Verify(other).ExitCode, Is.Zero);
    }

    private static void AssertFails((int ExitCode, string Output, string Error) run, params string[] texts)
    {
        Assert.That(run.ExitCode, Is.EqualTo(6), run.Error);
        foreach (var text in texts)
            Assert.That(run.Error, Does.Contain(text));
    }

    private (int ExitCode, string Output, string Error) Verify(Office office, params string[] more) =>
        Fedactors.RunHere(["result", "verify", _folder, "--fingerprint", $"{office.Federation.Fingerprint}", .. more]);

    // The first hospitals give these verdicts. The others are away.
    private void Export(Office office, params ResultVerdict[] verdicts) => Export(office, force: false, verdicts);

    private void Export(Office office, bool force, ResultVerdict[] verdicts)
    {
        var plan = PlanModel();
        var weights = GlobalModel.Of([.. Enumerable.Repeat(0.5, plan.Model.Layout.Length)]);
        string[] names = ["berlin", "milan", "paris"];
        var result = new JobResult("fit", "train", [.. names]).WithModel(plan).WithWeights(plan, weights) with
        {
            Terms = [new JobResult.Term("age", 0.5, 0.1, 0.3, 0.7, 0.01)],
        };
        using var researcher = office.Open(LocalFederation.Researcher);
        var proposed = MadeUpStudy.Plan(Hospitals) with { People = [LocalFederation.Researcher] };
        var study = SignedStudy.Sign(
            office.Federation.Fingerprint, proposed, LocalFederation.Researcher, researcher.SiteKey);
        var compiled = plan.Context.Compile().WithStudy(proposed.Name);
        var job = MadeUpStudy.Wrap(compiled, study.Hash, LocalFederation.Researcher).SignedBy(researcher.SiteKey);
        var claim = new ResultClaim(study, job, Digest.Of(result.ToBytes()), weights.Hash);
        var answers = Hospitals.Select((hospital, index) => index < verdicts.Length
            ? Sign(office, claim, hospital, verdicts[index])
            : ResultAnswer.WithoutSignature(hospital, "It was away."));
        using var hub = office.Open(LocalFederation.Hub);
        var evidence = new ResultEvidence(claim, [.. answers], [.. hub.Members.Bytes]);
        var notes = new StringBuilder();
        var log = new ProgressLog(line => notes.AppendLine(line), TimeProvider.System);
        new ResultExport(result.ToBytes(), weights, evidence) { Force = force }.Write(_folder, log);
        _notes = notes.ToString();
    }

    private static ResultAnswer Sign(Office office, ResultClaim claim, HospitalId hospital, ResultVerdict verdict)
    {
        using var identity = office.Open($"{hospital}");
        var answer = new ResultAnswer(hospital, verdict, "", Link: default, Signature: default) { Version = "3.0.7" };
        return answer.Sign(claim, identity.SiteKey);
    }

    private static TrainingPlan PlanModel()
    {
        var plan = TestPlans.Small(1, name: "fit").Bind();
        var inputs = plan.Model.Features.Select(column => PlainInput.Number(column));
        return plan.With(PlainForm.Create([.. inputs], new TargetPlan { Column = "ill", Kind = OutcomeKind.Binary }));
    }
}
