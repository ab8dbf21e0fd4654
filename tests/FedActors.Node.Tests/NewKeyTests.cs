using Akka.Actor;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hub.Scheduling;
using FedActors.Node.Hosting;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Node.Tests;

/// <summary>An approval holds for keys, and a model belongs to the people who may read its job.</summary>
[Category("Slow")]
public sealed class NewKeyTests : StudyFixture
{
    private const string Person = "researcher-1";

    [Test]
    public async Task A_persons_new_key_gets_no_older_result_and_no_job_until_each_officer_has_approved_it()
    {
        var hub = await StartAsync();
        Propose("model", "");
        ApproveEverywhere();
        Research($"job run {In("model.conf")} --study trial --out {In("model")}");
        var snapshot = Officer("paris").ReviewWithoutSnapshot("trial").Study.Approval!.Snapshot;
        Federation.WriteJob("further", "start-from = model");
        string[] reading =
        [
            "job export trial.model", "job show trial.model", "job watch trial.model", "rounds list --job trial.model",
            $"job submit {In("further.conf")} --study trial",
        ];

        var logged = LogLine.Of(hub.System, $"New keys: {Person}");
        var other = ReplaceKey(Person, "other");
        await logged;

        Assert.That(() => Run(other, "study list"), Is.EqualTo("0").After(60_000, 50));
        Assert.That(() => ListAnswersAs(other), Is.EqualTo("pending pending pending").After(60_000, 50));
        Assert.That(reading.Select(command => Run(other, command)), Is.All.EqualTo("2 FA-8121"));
        Assert.That(Run(null, $"study approve trial --config {NodeOf("paris")}"), Is.EqualTo("2 FA-8121"));
        ApproveNewKeys("berlin");
        ApproveNewKeys("madrid");
        Assert.That(Run(other, reading[0]), Is.EqualTo("2 FA-8121"));

        ApproveNewKeys("paris");

        Assert.That(reading.Select(command => Run(other, command)), Is.All.EqualTo("0"));
        Assert.That(Officer("paris").ReviewWithoutSnapshot("trial").Study.Approval!.Snapshot, Is.EqualTo(snapshot));
        await Federation.StopAsync("paris");
        await Federation.StopAsync("hub");
        await Federation.StartHub("");
        Assert.That(Run(other, reading[0]), Is.EqualTo("0"), "The hub's journal keeps the approval.");
    }

    [Test]
    public async Task An_export_counts_no_signature_of_a_revoked_hospital_although_the_hub_still_does()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        ApproveEverywhere();
        Research($"job run {In("table.conf")} --study trial --out {In("first")}");
        var verify = $"--fingerprint {Office.Federation.Fingerprint}";

        Office.Federation.Revoke("paris");
        Office.Local.Publish(Person);
        Research($"job export trial.table --out {In("second")}");
        Assert.That(ListAnswers(), Is.EqualTo("approved approved not-heard"));
        Assert.That(Run(null, $"result verify {In("second")} {verify}"), Is.EqualTo("6 FA-8215"));

        Office.Federation.Revoke("madrid");
        Office.Local.Publish(Person);
        Assert.That(Run(Office.Researcher, $"job export trial.table --out {In("third")}"), Is.EqualTo("6 FA-8211"));
        Assert.That(Run(null, $"result verify {In("first")} {verify}"), Is.EqualTo("0"));
    }

    [Test]
    public async Task A_running_job_waits_after_a_hospitals_new_key_and_goes_on_after_one_approval_at_each_hospital()
    {
        await StartAsync();
        Propose("long", "participation { deadline = 5s, attempts = 1000 }");
        ApproveEverywhere();
        Federation.Brake.HoldAt(3);
        Research($"job submit {In("long.conf")} --study trial");
        await Federation.Brake.WhenHeldAsync();

        await Federation.StopAsync("madrid");
        ReplaceKey("madrid", "madrid");
        await Federation.StartHospital("madrid");

        Assert.That(ListAnswers, Is.EqualTo("pending pending pending").After(60_000, 50));
        Assert.That(() => $"{Research("job show long")["reason"]}", Does.Contain("key for madrid").After(60_000, 50));
        Federation.Brake.Release();
        foreach (var hospital in SmallFederation.Hospitals)
            ApproveNewKeys(hospital);
        Assert.That(() => $"{Research("job show long")["stage"]}", Is.EqualTo("done").After(60_000, 50));
    }

    [Test]
    public async Task A_job_waits_and_then_finishes_if_a_new_key_arrives_in_the_middle_of_a_round()
    {
        Office.Enrol(Role.Researcher, "sam");
        await StartAsync();
        Propose("model", "participation.attempts = 1", study: "people = [researcher-1, sam]");
        ApproveEverywhere();
        Federation.Brake.HoldAt(5);
        Research($"job submit {In("model.conf")} --study trial");
        await Federation.Brake.WhenHeldAsync();

        ReplaceKey("sam", "new-sam");

        Assert.That(ListAnswers, Is.EqualTo("pending pending pending").After(60_000, 50));
        Assert.That(() => $"{Research("job show model")["reason"]}", Does.Contain("key for sam").After(60_000, 50));
        Assert.That($"{Research("job show model")["stage"]}", Is.EqualTo("waiting"));
        Federation.Brake.Release();
        foreach (var hospital in SmallFederation.Hospitals)
            ApproveNewKeys(hospital);
        Assert.That(() => $"{Research("job show model")["stage"]}", Is.EqualTo("done").After(60_000, 50));
    }

    [Test]
    public void A_renewed_certificate_and_the_keys_of_other_members_make_no_study_wait()
    {
        Office.Enrol(Role.Researcher, "sam");
        Federation.Study.Approve(Federation.WriteHospital("paris"));

        Office.Federation.Revoke("madrid");
        ReplaceKey("sam", "new-sam");

        Assert.That(Officer("paris").ReviewWithoutSnapshot("study").Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void No_decision_accepts_a_key_that_the_officer_has_not_seen([Values] bool isWithdrawn)
    {
        Federation.Study.Approve(Federation.WriteHospital("paris"));
        ReplaceKey(Person, "second");
        if (isWithdrawn)
            Officer("paris").Decisions.Withdraw("study", "A test.");
        else
            Assert.That(Officer("paris").Decisions.Renew("study").Verdict, Is.EqualTo(Verdict.Pending));
        var page = Officer("paris").Review("study");

        ReplaceKey(Person, "third");

        var node = HospitalNode.Read(NodeOf("paris"));
        var console = new DataOfficer(node, "officer", TimeProvider.System) { ReviewedPageHash = page.ComputeStamp() };
        var shell = new DataOfficer(node, "officer", TimeProvider.System) { SeenKeys = page.NewKeysCode };
        Assert.That(() => console.Decisions.Approve("study"),
            Throws.TypeOf<FaultException>().With.Message.Contain("FA-8114"));
        Assert.That(() => shell.Decisions.Approve("study"),
            Throws.TypeOf<FaultException>().With.Message.Contain("FA-8121"));
        var seen = Officer("paris").Review("study").ComputeStamp();
        console = new DataOfficer(node, "officer", TimeProvider.System) { ReviewedPageHash = seen };
        Assert.That(console.Decisions.Approve("study", acceptsDifference: true).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public async Task A_hash_gives_no_model_to_a_job_and_the_models_folder_does()
    {
        var sam = Office.Enrol(Role.Researcher, "sam");
        var hub = await StartAsync();
        Propose("model", "");
        ApproveEverywhere();
        Research($"job run {In("model.conf")} --study trial --out {In("model")}");
        File.WriteAllText(In("test.conf"), $$"""
            job { name = test, analysis = validate, dataset = ward, model.from = model
              {{SmallFederation.Dictionary}} }
            """);
        var study = File.ReadAllText(In("study.conf")).Replace("trial", "own", StringComparison.Ordinal);
        File.WriteAllText(In("own.conf"), study.Replace(Person, "sam", StringComparison.Ordinal));
        Assert.That(Run(sam, $"study propose {In("own.conf")}"), Is.EqualTo("0"));

        await NameWeightsAsync(hub, "sam", "own");
        Assert.That(() => $"{Decide("berlin", "show own")}",
            Does.Contain($"cannot run job test now. {JobFaults.FilesInTransit.Code()}").After(60_000, 50));
        Research($"job submit {In("test.conf")} --study trial");
        // Whoever has got the model's folder can read the model.
        Assert.That(Run(sam, $"job submit {In("test.conf")} --study own"), Is.EqualTo("0"));

        foreach (var hospital in SmallFederation.Hospitals)
        {
            foreach (var decision in (string[])["own", "own --job test", "trial --job test"])
                Assert.That(() => Run(null, $"study approve {decision} --config {NodeOf(hospital)}"),
                    Is.EqualTo("0").After(60_000, 50));
        }
        // A job's first round opens only after the hub has loaded its weights.
        foreach (var person in (string[])[sam, Office.Researcher])
            Assert.That(() => (int)Ask($"job show test --identity {person}")["committedRounds"]!,
                Is.Positive.After(60_000, 50));
    }

    // Returns the identity folder with the new key.
    private string ReplaceKey(string member, string site)
    {
        Office.ReplaceKey(member, site);
        Office.Local.Publish([site, "hub", .. SmallFederation.Hospitals]);
        if (member != Person)
            Office.Local.Publish(Person);
        return Office.IdentityOf(site);
    }

    private DataOfficer Officer(string hospital) =>
        new(HospitalNode.Read(NodeOf(hospital)), "officer", TimeProvider.System);

    // Runs the command that the page prints.
    private void ApproveNewKeys(string hospital)
    {
        var page = Decide(hospital, "show trial");
        var paragraphs = page["sections"]!.AsArray().SelectMany(section => section!["paragraphs"]!.AsArray())
            .Select(paragraph => $"{paragraph}").ToList();
        Assert.That($"{page["verdict"]}", Is.EqualTo("pending"));
        Assert.That(paragraphs, Has.One.Contains("has received a new key"));
        var command = paragraphs.First(text => text.StartsWith("fedactors study approve", StringComparison.Ordinal));
        Ask(command["fedactors ".Length..]);
    }

    private static string ListAnswersAs(string identity) => string.Join(' ',
        Ask($"study show trial --identity {identity}")["hospitals"]!.AsArray().Select(one => $"{one!["answer"]}"));

    // Submits test.conf with the hash of its weights, but without the weights.
    private async Task NameWeightsAsync(NodeHost hub, string person, string name)
    {
        var study = (await hub.Operators!.GetViewAsync(default)).Studies.Single(one => one.Plan.Name == name);
        var job = JobSubmission.Prepare(JobFile.Open(In("test.conf"), []), study.Plan).Compiled;
        using var author = Office.Open(person);
        var outline = PaperStudy.DrawOutline(job, AnalysisCatalog.BuiltIn.Create);
        var signed = new SignedJob(study.Hash, job, outline, NeedsAll: !outline.HasNoise, person)
            .SignedBy(author.SiteKey);
        var submit = new SchedulerProtocol.Submit(signed, "test.conf");
        await hub.Scheduler.Ask<SchedulerProtocol.CommandAccepted>(submit, TimeSpan.FromSeconds(60));
    }
}
