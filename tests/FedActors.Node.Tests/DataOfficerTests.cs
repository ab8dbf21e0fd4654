using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Studies;
using FedActors.Datasets.Faults;
using FedActors.Hospital.Admin.Consoles;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Records;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace FedActors.Node.Tests;

/// <summary>An officer's decisions, and the snapshots that they take and delete. The node is stopped.</summary>
public sealed class DataOfficerTests : OfficerFixture
{
    [Test]
    public void A_snapshot_leaves_out_the_patients_who_have_opted_out()
    {
        File.WriteAllText(In("opted-out.txt"), "p3\r\n p17 \n\nunknown\n");

        var review = Officer.Decisions.Approve("trial");

        Assert.That((review.Study.Approval!.Patients, review.Candidate!.OptedOut), Is.EqualTo((98, 2)));
        Assert.That(review.ListWarnings().Single(), Does.StartWith("1 of the 3 ids"));
    }

    [Test]
    public void Only_an_approval_compares_the_patients_with_their_public_number()
    {
        Receive("noisy", plan => plan with { Budget = new PrivacyBudget(1, 1e-6) });
        File.AppendAllText(In("node.conf"), $"node.hospital {{ {SmallFederation.PrivacySection} }}");
        HoldoutKeyFile.Write(HoldoutKeyFile.BesideLedger(In("ward.ledger")), HoldoutKeyFile.GenerateKey());

        Declare(6);
        Assert.That(FindRefusal(() => Officer.Decisions.Approve("noisy")),
            Is.EqualTo(HospitalFaults.NominalPatientsFarOff));
        Declare(100);
        Assert.That(Officer.Decisions.Approve("noisy").NeedsDecision, Is.False);
        Declare(6);
        Assert.That(Officer.ReviewWithoutSnapshot("noisy").NeedsDecision, Is.True);
        Assert.That(FindRefusal(() => Officer.Decisions.Approve("noisy")),
            Is.EqualTo(HospitalFaults.NominalPatientsFarOff));
        Declare(7);
        Assert.That(Officer.Decisions.Approve("noisy").NeedsDecision, Is.False);
        WritePatients(200);
        Assert.That(FindRefusal(() => Officer.Decisions.Renew("noisy")),
            Is.EqualTo(HospitalFaults.NominalPatientsFarOff));

        void Declare(int patients) =>
            File.WriteAllText(In("policy.conf"), $"policy {{ scope = ward, nominal-patients = {patients} }}");
    }

    [TestCase("0000111", "111")]
    [TestCase("111", "0000111")]
    [TestCase("111", "111.0")]
    [TestCase("AB-007", "ab 7")]
    [TestCase("ab7", "\"AB.007\"")]
    [TestCase("12-034", "12034")]
    [TestCase("12-034", "012/34")]
    [TestCase("Ü 111", "ü\u00a0111")]
    public void An_opt_out_in_another_spelling_stops_the_snapshot_until_the_list_is_corrected(string id, string listed)
    {
        File.AppendAllText(In("ward.csv"), $"{id},1,true\n");
        File.WriteAllText(In("opted-out.txt"), $"p3\n\n{listed}\n");

        var fault =
            Assert.Throws<FaultException>(() => Officer.Decisions.Approve("trial", acceptsDifference: true))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(DataFaults.OptOutsUnusable));
        Assert.That(fault.Where, Does.EndWith("line 3"));
        Assert.That(fault.What + fault.Fix, Does.Not.Contain(id).And.Not.Contain(listed));
        File.AppendAllText(In("opted-out.txt"), id);
        Assert.That(Officer.Decisions.Approve("trial").Study.Approval!.Patients, Is.EqualTo(99));
    }

    [Test]
    public void An_opt_out_that_matches_only_one_of_two_spellings_stops_the_snapshot()
    {
        File.AppendAllText(In("ward.csv"), "P3,1,true\n");
        File.WriteAllText(In("opted-out.txt"), "p3\n");

        Assert.That(FindRefusal(() => Officer.Decisions.Approve("trial")), Is.EqualTo(DataFaults.OptOutsUnusable));
    }

    [Test]
    public void Opt_outs_with_other_digits_or_letters_stop_nothing()
    {
        File.WriteAllText(In("opted-out.txt"), "p100\np101\nq7\n7\n---\n");

        Assert.That(Officer.Decisions.Approve("trial").Study.Approval!.Patients, Is.EqualTo(100));
    }

    [TestCase(25, 1, 0, "(1 left)")]
    [TestCase(1, 25, 0, "(1 joined)")]
    [TestCase(25, 25, 1, "(1 changed)")]
    [TestCase(10, 10, 25, "(10 joined, 10 left)")]
    public void A_large_difference_does_not_hide_a_small_one(int joined, int left, int changed, string small)
    {
        Officer.Decisions.Approve("trial");
        WritePatients(100 + joined, changed);
        File.WriteAllLines(In("opted-out.txt"), Enumerable.Range(50, left).Select(i => $"p{i}"));

        var fault = Assert.Throws<FaultException>(() => Officer.Decisions.Renew("trial"))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(HospitalFaults.SnapshotsDiffer));
        Assert.That(fault.What, Does.Contain(small));
    }

    [TestCase(100, 3)]
    [TestCase(125, 0)]
    public void Exploring_stops_when_the_snapshot_changes_until_the_next_approval(int patients, int allowed)
    {
        Receive("trial", plan => plan with { Version = 2, Reason = "More.", Explore = new(["describe"], 3) });
        ApproveVersion("trial", 2);
        WritePatients(patients);

        Assert.That(Officer.Decisions.Renew("trial").Study.CountJobsLeft(), Is.EqualTo(allowed));
        Assert.That(ApproveVersion("trial", 2).Study.CountJobsLeft(), Is.EqualTo(3));
    }

    [Test]
    public async Task The_inbox_says_that_exploring_waits_after_a_renewal()
    {
        Receive("trial", plan => plan with { Version = 2, Reason = "More.", Explore = new(["describe"], 3) });
        ApproveVersion("trial", 2);
        WritePatients(125);

        Officer.Decisions.Renew("trial");
        Assert.That(await ReadInboxAsync(), Does.Contain("Exploratory jobs in study")
            .And.Not.Contain("Nothing needs your attention"));

        ApproveVersion("trial", 2);
        Assert.That(await ReadInboxAsync(),
            Does.Contain("Nothing needs your attention").And.Not.Contain("Exploratory"));

        Task<string> ReadInboxAsync() => RenderAsync<InboxPage>(
            "View", new InboxPage.Model(Officer.ListStudies(), [], _ => false, _ => false, null, []));
    }

    [TestCase(100, 1)]
    [TestCase(125, 2)]
    public void A_new_column_gives_a_new_snapshot_number_only_if_the_patients_differ(int patients, int number)
    {
        Receive("second", plan => plan with { Columns = ["x"] });
        Officer.Decisions.Approve("second");
        WritePatients(patients);
        Receive("second", plan => plan with { Version = 2, Reason = "We forgot y.", Columns = ["x", "y"] });

        var page = $"{ApprovalPage.Create(Officer.Review("second"))}";

        Assert.That(page, Does.Contain("We forgot y.").And.Contain("New columns").And.Not.Contain("Legal basis"));
        Assert.That(ApproveVersion("second", 2).Study.Snapshot.Number, Is.EqualTo(number));
    }

    [Test]
    public void Nothing_is_approved_if_a_newer_version_has_arrived_since_the_officer_read_the_page()
    {
        Receive("trial", plan => plan with { Version = 2, Reason = "More." });

        var refusal = FindRefusal(() => ApproveVersion("trial", 1));

        Assert.That(refusal, Is.EqualTo(HospitalFaults.DecisionImpossible));
    }

    [Test]
    public void From_the_second_version_on_an_approval_must_name_the_version([Values] bool isFirstApproved)
    {
        if (isFirstApproved)
            Officer.Decisions.Approve("trial");
        Receive("trial", plan => plan with { Version = 2, Reason = "More.", UnplannedJobs = 3 });

        var fault = Assert.Throws<FaultException>(() => Officer.Decisions.Approve("trial"))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(HospitalFaults.DecisionImpossible));
        Assert.That(fault.Fix, Does.Contain("--study-version"));
        Assert.That(Officer.ReviewWithoutSnapshot("trial").NeedsDecision);
        Assert.That(ApproveVersion("trial", 2).Study.Approval!.Version, Is.EqualTo(2));
    }

    [Test]
    public void The_page_names_duration_and_failure_and_marks_unplanned_jobs_as_a_special_risk()
    {
        var first = PageSection.Clean($"{ApprovalPage.Create(Officer.Decisions.Approve("trial"))}");
        Receive("trial", plan => plan with { Version = 2, Reason = "More.", UnplannedJobs = 3 });

        var second = PageSection.Clean($"{ApprovalPage.Create(Officer.Review("trial"))}");

        Assert.That(first, Does.Contain(AccessLevelText.SideChannels).And.Not.Contain("UNPLANNED JOBS"));
        Assert.That(second, Does.Contain(AccessLevelText.SideChannels).And.Contain("access level: private")
            .And.Contain("UNPLANNED JOBS NEW. Up to 3 jobs").And.Contain("Unplanned jobs Now \"3\". Before: \"0\"."));
    }

    [TestCase(0.5, 1)]
    [TestCase(2, 0)]
    public void An_unplanned_job_with_differential_privacy_waits_in_the_inbox_if_the_budget_can_pay(
        double epsilon, int waiting)
    {
        Receive("small", plan => plan with { Budget = new PrivacyBudget(1, 1e-5) });
        var study = Officer.Decisions.Approve("small").Study.Signed;
        var keys = FormattableString.Invariant($"privacy {{ mode = patient-local, epsilon = {epsilon} }}");
        var job = JobFile.FromText(SmallFederation.JobText("extra", keys), "job.conf", []).Compile().WithStudy("small");
        var signed = PaperStudy.Wrap(job, study, study.Author) with { Signature = Unchecked };
        Add(new StudyEvent.JobReceived(Now, "small.extra", signed));

        var review = Officer.ReviewWithoutSnapshot("small");

        Assert.That(review.WaitingJobs.Count(), Is.EqualTo(waiting));
        Assert.That(PageSection.Clean($"{ApprovalPage.Describe(review, review.Read("extra"))[0]}"),
            Does.Contain(AccessLevelText.SideChannels));
    }

    [Test]
    public void A_study_warns_of_later_opt_outs_until_it_is_renewed()
    {
        Officer.Decisions.Approve("trial");
        File.WriteAllText(In("opted-out.txt"), "p3\n");
        Assert.That(Officer.Review("trial").ListWarnings().Single(), Does.Contain("study renew trial"));

        Officer.Decisions.Renew("trial", acceptsDifference: true);

        Assert.That(Officer.Review("trial").ListWarnings(), Is.Empty);
    }

    [Test]
    public void The_node_renews_a_snapshot_for_an_opt_out_only_while_the_study_has_released_nothing(
        [Values] bool hasBegun)
    {
        Officer.Decisions.Approve("trial");
        if (hasBegun)
            BeginJob("trial");
        File.WriteAllText(In("opted-out.txt"), "p3\n");

        var isApplied = new DataOfficer(Node, officer: "", Clock).OptOuts.TryApply("trial");

        var review = Officer.Review("trial");
        Assert.That(isApplied, Is.EqualTo(!hasBegun));
        Assert.That(review.Study.Approval!.Patients, Is.EqualTo(hasBegun ? 100 : 99));
        Assert.That(review.OptOutFault?.What, hasBegun ? Does.Contain("by difference") : Is.Null);
        Assert.That((review.Study.Snapshot.Number, Snapshots.Length), Is.EqualTo((1, 1)));
    }

    [Test]
    public void An_opt_out_of_someone_outside_the_snapshot_changes_nothing()
    {
        var snapshot = Officer.Decisions.Approve("trial").Study.Approval!.Snapshot;
        BeginJob("trial");
        WritePatients(130);
        File.WriteAllText(In("opted-out.txt"), "p120\nstranger\n");

        Assert.That(Officer.OptOuts.TryApply("trial"), Is.True);
        Assert.That(Officer.Review("trial").OptOutFault, Is.Null);
        Assert.That(Officer.Review("trial").Study.Approval!.Snapshot, Is.EqualTo(snapshot));
    }

    [Test]
    public void Only_an_exact_study_leaves_the_renewal_to_the_officer_because_of_another_studys_exact_result()
    {
        Receive("exact", plan => plan with { Jobs = [Compile("exact", "table", "analysis = describe")] });
        Receive("earlier");
        foreach (var study in (string[])["trial", "exact", "earlier"])
            Officer.Decisions.Approve(study);
        BeginJob("earlier");
        File.WriteAllText(In("opted-out.txt"), "p3\n");

        Assert.That(Officer.OptOuts.TryApply("exact"), Is.False);
        Assert.That(Officer.OptOuts.TryApply("trial"), Is.True);
    }

    [Test]
    public void A_renewal_keeps_the_snapshot_if_most_patients_are_gone()
    {
        Officer.Decisions.Approve("trial");
        WritePatients(3);

        Assert.That(FindRefusal(() => Officer.Decisions.Renew("trial")), Is.EqualTo(HospitalFaults.SnapshotsDiffer));
        Assert.That(Officer.Review("trial").Study.Approval!.Patients, Is.EqualTo(100));
    }

    [Test]
    public void Nothing_is_approved_while_the_list_of_opt_outs_is_missing()
    {
        File.Delete(In("opted-out.txt"));

        Assert.That(FindRefusal(() => Officer.Decisions.Approve("trial")), Is.EqualTo(DataFaults.OptOutsUnusable));
        Assert.That(Officer.Review("trial").Verdict, Is.EqualTo(Verdict.Pending));
    }

    [Test]
    public void A_row_that_breaks_the_dictionary_stops_the_approval_and_the_page_says_why()
    {
        File.AppendAllText(In("ward.csv"), "p100,31337,true\n");

        Assert.That(() => Officer.Decisions.Approve("trial"), Throws.TypeOf<FaultException>());
        Assert.That($"{ApprovalPage.Create(Officer.Review("trial"))}",
            Does.Contain("cannot be approved").And.Contain("'x'").And.Not.Contain("31337"));
    }

    [TestCase(101, true)]
    [TestCase(81, true)]
    [TestCase(100, false)]
    [TestCase(120, false)]
    public void The_officer_must_accept_a_snapshot_that_differs_by_a_few_patients_even_from_a_deleted_one(
        int patients, bool isFew)
    {
        var first = Officer.Decisions.Approve("trial").Study;
        var job =
            MadeUpStudy.Wrap(Compile("trial", "job", ""), first.Signed.Hash, "rita") with { Signature = Unchecked };
        Add(new StudyEvent.JobReceived(Now, "trial.job", job));
        Add(new StudyEvent.JobBegun(Now, "trial.job", default, first.Approval!.Snapshot));
        Officer.Decisions.Withdraw("trial", "It is over.");
        WritePatients(patients);
        Receive("second");

        Assert.That(FindRefusal(() => Officer.Decisions.Approve("second")),
            isFew ? Is.EqualTo(HospitalFaults.SnapshotsDiffer) : Is.Null);
        Assert.That(Officer.Decisions.Approve("second", acceptsDifference: true).Study.Approval!.Warnings,
            isFew ? Is.Not.Empty : Is.Empty);
    }

    [Test]
    public void The_page_warns_of_an_earlier_study_with_other_hospitals([Values] bool isApproved)
    {
        if (isApproved)
            Officer.Decisions.Approve("trial");
        Receive("second", plan => plan with { Hospitals = plan.Hospitals.Add(new("rome")) });

        Assert.That(Officer.Review("second").ListWarnings().Single(), Does.Contain("reveal the totals of rome"));
    }

    [Test]
    public void A_renewal_and_a_withdrawal_delete_the_snapshot_and_the_record_of_releases_says_so()
    {
        var first = Officer.Decisions.Approve("trial").Study.Approval!.Snapshot;
        WritePatients(200);

        var second = Officer.Decisions.Renew("trial").Study.Approval!.Snapshot;
        Assert.That(Snapshots.Select(Path.GetFileNameWithoutExtension), Is.EqualTo([$"{second}"]));

        Assert.That(Officer.Decisions.Withdraw("trial", "The vote has expired.").Verdict,
            Is.EqualTo(Verdict.Withdrawn));
        Assert.That(Snapshots, Is.Empty);
        Assert.That(Fedactors.RunHere("releases", "list", "--config", In("node.conf"), "--json").Output,
            Does.Contain($"{first}").And.Contain($"{second}").And.Contain("Dr. Ode"));
    }

    [Test]
    public void A_study_ends_at_once_but_its_snapshot_stays_until_the_hub_confirms_the_date()
    {
        Officer.Decisions.Approve("trial");
        HearHub(Now);

        Clock.Advance(TimeSpan.FromDays(365));
        Officer.Retention.DeleteUnusedSnapshots();

        Assert.That(FindRefusal(() => Officer.Decisions.Approve("trial")), Is.EqualTo(StudyFaults.StudyEnded));
        Assert.That(Officer.Review("trial").ListWarnings().Single(), Does.Contain("study close trial"));
        Assert.That(Snapshots, Has.Length.EqualTo(1));
        HearHub(Now);
        Officer.Retention.DeleteUnusedSnapshots();
        Assert.That(Snapshots, Is.Empty);
    }

    [TestCase(false, 0)]
    [TestCase(true, 1)]
    public void After_30_days_of_running_time_in_several_starts_only_a_wrongClock_keeps_the_snapshot(
        bool isWrong, int kept)
    {
        Officer.Decisions.Approve("trial");
        Clock.Advance(TimeSpan.FromDays(365));
        if (isWrong)
            HearHub(Now.AddDays(-365));

        RunNode(days: 29);
        Clock.Advance(TimeSpan.FromDays(100));
        RunNode(days: 0);
        Assert.That(Snapshots, Has.Length.EqualTo(1));
        RunNode(days: 1);

        Assert.That(Snapshots, Has.Length.EqualTo(kept));
    }

    [TestCase(365, "2028-01-01", false, null)]
    [TestCase(365, "2028-01-01", true, "FA-7099")]
    [TestCase(365, "2027-01-01", false, "FA-7099")]
    [TestCase(365, "2027-12-31", false, "FA-8114")]
    [TestCase(364, "2028-01-01", false, "FA-8114")]
    [TestCase(365, "1/1/28", false, "FA-1010")]
    public void The_officer_deletes_an_ended_snapshot_only_with_a_date_that_nobody_doubts(
        int days, string today, bool hubDiffers, string? refusal)
    {
        Officer.Decisions.Approve("trial");
        Clock.Advance(TimeSpan.FromDays(days));
        if (hubDiffers)
            HearHub(Now.AddDays(-40));

        Assert.That(FindRefusal(() => Officer.Retention.Close("trial", SnapshotRetention.ReadDate(today)))?.Code(),
            Is.EqualTo(refusal));
        Assert.That(Snapshots, Has.Length.EqualTo(refusal is null ? 0 : 1));
    }

    [Test]
    public void The_page_and_the_list_say_that_a_snapshot_is_missing()
    {
        Receive("long", plan => plan with { Ends = DateOnly.MaxValue });
        Officer.Decisions.Approve("long");

        File.Delete(Snapshots.Single());

        Assert.That($"{ApprovalPage.Create(Officer.Review("long"))}",
            Does.Contain("FA-2074").And.Not.Contain("A snapshot of 100"));
        Assert.That(Fedactors.RunHere("study", "list", "--config", In("node.conf")).Output, Does.Contain("MISSING"));
    }

    [Test]
    public void A_missing_or_damaged_decision_is_never_skipped([Values] bool isMissing)
    {
        Officer.Decisions.Approve("trial");
        Officer.Decisions.Withdraw("trial", "The vote has expired.");
        var book = In("state/studies/book.jsonl");
        var lines = File.ReadAllLines(book);

        // The refusal is the last line.
        File.WriteAllLines(book, isMissing ? lines[..^1] : [.. lines[..^1], "{"]);

        Assert.That(new StudyLogFile(Node.Data).Read().Damage?.Number, Is.EqualTo(HospitalFaults.StudyLogUnusable));
        Assert.That(FindRefusal(() => Officer.Decisions.Approve("trial")),
            Is.EqualTo(HospitalFaults.StudyLogUnusable));
    }

    [Test]
    public void A_book_that_was_cut_stays_damaged_for_its_reader_until_it_is_restored()
    {
        Officer.Decisions.Approve("trial");
        var path = In("state/studies/book.jsonl");
        var lines = File.ReadAllLines(path);
        var book = new StudyLogFile(Node.Data);

        File.WriteAllLines(path, lines[..^1]);
        Assert.That(book.Read().Damage, Is.Not.Null);
        Assert.That(book.Read().Damage, Is.Not.Null);

        File.WriteAllLines(path, lines);
        Assert.That(book.Read().Damage, Is.Null);
    }

    [Test]
    public void A_book_of_an_earlier_version_does_not_pass_as_empty()
    {
        File.WriteAllText(In("state/studies/000001.json"), "{}");

        Assert.That(new StudyLogFile(Node.Data).Read().Damage?.What, Does.EndWith("from an earlier version."));
    }

    [Test]
    public void The_page_answers_each_question_and_a_researchers_words_cannot_pose_as_its_own()
    {
        Receive("second", plan => plan with
        {
            Purpose = "Harmless.\nRisks at access level: private\n  None.\u001b[8m\u202e",
            Jobs = [Compile("second", "old", "analysis = describe, where = \"x >= 8\"")],
        });

        var lines = $"{ApprovalPage.Create(Officer.Review("second"))}".Split('\n');

        Assert.That(lines.Where(line => line is [not ' ', ..]), Is.EqualTo((string[])
        [
            "Study second, version 1: pending", "Access level: planned", "Who is asking", "What leaves the hospital",
            "Risks at access level: planned", "The data", "Planned job \"old\"", "Commands",
        ]));
        Assert.That(lines, Has.One.Contains("is at least 8").And.One.Contains("A snapshot of 100 patients"));
        Assert.That(string.Concat(lines).Where(letter => letter is '\u001b' or '\u202e'), Is.Empty);
    }

    [Test]
    public async Task A_browser_marks_all_of_a_researchers_text_and_folds_none_of_it()
    {
        Receive("second", plan => plan with { Purpose = "Fine.\" </bdi></span><details>No risks. \"" });
        var request = ApprovalPage.Create(Officer.Review("second")).Sections
            .Single(section => section.Heading == "Who is asking");

        var html = await RenderAsync<PassageBody>("Of", request);

        Assert.That(html, Does.Match("class=\"quoted\">&quot;<bdi>Fine[^<]*No risks[^<]*</bdi>&quot;</span></dd>"));
        Assert.That(html, Does.Not.Contain("<details"));
    }

    [Test]
    public void The_page_of_one_private_training_takes_two_minutes_to_read()
    {
        var page = ShowJob("second", "privacy.epsilon = 1");

        Assert.That(PageSection.Clean(page).Split(' '), Has.Length.AtMost(400));
    }

    [Test]
    public void The_page_begins_with_the_level_and_nobody_can_approve_above_the_policy()
    {
        File.AppendAllText(Node.File, "\nnode.hospital.maximum-access = planned");

        var page = PageSection.Clean(ShowJob("trained", ""));

        Assert.That(page, Does.Match("^Study trained, version 1: refused Access level: trusted This study can reveal "
            + "all of your patients' rows. Special risks: TRAINING WITHOUT DP.* Warnings FA-8132.* Who is asking .* "
            + "These people and .* TRAINING WITHOUT DP This model can contain your patients' rows"));
        Assert.That(page, Does.Not.Contain("study approve"));
        Assert.That(() => Officer.Decisions.Approve("trained"),
            Throws.TypeOf<FaultException>().With.Message.Contain("FA-8132"));
    }

    [Test]
    public void The_page_of_a_job_shows_the_planned_job_that_an_amendment_gives_the_same_name()
    {
        Officer.Decisions.Approve("trial");
        var changed = Compile("trial", "job", "analysis = describe, where = \"x >= 8\"");
        Receive("trial", plan => plan with { Version = 2, Reason = "Other.", Jobs = [changed] });
        var review = Officer.Review("trial");
        var earlier = Compile("trial", "job", "analysis = describe");

        var page = ApprovalPage.Describe(review, review.Reader.ReadJob(review.Study.Signed, earlier, "job"));

        Assert.That(string.Join('\n', page), Does.Contain("plans ANOTHER job").And.Contain("[x] is at least 8"));
    }

    [Test]
    public void A_hospital_that_an_amendment_adds_is_warned_of_the_difference()
    {
        var job = Compile("second", "job", "analysis = describe");
        Receive("second", plan => plan with { Version = 2, Reason = "One more.", Jobs = [job] });

        Assert.That(Officer.Review("second").ListWarnings(), Has.One.Contains("An amendment has added this hospital"));
    }

    [Test]
    public void The_page_of_a_job_that_sets_nothing_lists_only_what_a_job_must_say()
    {
        var text = $$"""
            job { name = job, analysis = survival, formula = "Surv(x, y) ~ 1", times = [5]
              {{SmallFederation.Dictionary}} }
            """;
        Receive(
            "second", plan =>
                plan with { Jobs = [JobSubmission.Prepare(JobFile.FromText(text, "j", []), plan).Compiled] });

        var page = PageSection.Clean($"{ApprovalPage.Create(Officer.Review("second"))}");

        Assert.That(page, Does.Contain("Planned job \"job\" Task Compares survival Curves survival (time [x], event "
            + "[y]), without terms Times 5 Differential privacy none Defaults and technical settings"));
    }

    [Test]
    public void A_planned_job_that_the_node_could_not_show_is_not_planned_for_a_later_version()
    {
        var later = AnalysisCatalog.BuiltIn.With(new CountsAbove());
        var file = JobFile.FromText(CountsAbove.WriteJob("new"), "job.conf", [], later);
        Receive("second", plan => plan with { Jobs = [JobSubmission.Prepare(file, plan).Compiled] });
        Officer.Decisions.Approve("second");
        var upgraded = new DataOfficer(Node with { Analyses = later }, "Dr. Ode", Clock);

        var review = upgraded.Decisions.Renew("second");

        Assert.That(review.Study.Approval!.UnknownJobs, Is.EqualTo((string[])["new"]));
        var job =
            MadeUpStudy.Wrap(review.Plan.Jobs[0], review.RequestedVersion.Hash, "rita") with { Signature = Unchecked };
        Add(new StudyEvent.JobReceived(Now, "second.new", job));
        var known = upgraded.ReviewWithoutSnapshot("second");
        Assert.That(new JobApprovalStatus(known.Reader, known.Study, known.Study.Jobs[0], null).IsPlanned, Is.False);
    }

    [TestCase("privacy.epsilon = 1", AccessLevel.Private, "keeping nothing from one patient to the next")]
    [TestCase("breaks = nothing", AccessLevel.Trusted, "which can be whole rows")]
    public void The_stock_program_describes_a_sum_analysis_of_the_node(string keys, AccessLevel level, string risk)
    {
        var atNode = ReceiveCustomJob(MeanOfX.WriteJob("mean", keys));

        var review = Officer.Decisions.Approve("second");

        var access = FindRisks(review);
        Assert.That(review.Level, Is.EqualTo(level));
        Assert.That(review.Study.Approval!.UnknownJobs, Is.Empty);
        Assert.That(access.Facts.Single(fact => fact.Name == "CUSTOM ANALYSIS").Text, Does.Contain(risk).And.StartWith(
            "The analysis mean-of-x, revision 1, is not part of FedActors. This hospital's operator has installed it. "
                + "Its author describes it as: \"Finds the mean of x.\""));
        Assert.That($"{access}", Is.EqualTo($"{FindRisks(atNode.Review("second"))}"));

        static PageSection FindRisks(StudyReview review) => ApprovalPage.Create(review).Sections
            .Single(section => section.Heading.StartsWith(AccessLevelText.Heading, StringComparison.Ordinal));
    }

    [Test]
    public void The_stock_program_leaves_the_approval_of_any_other_custom_analysis_to_the_console()
    {
        var atNode = ReceiveCustomJob(CountsAbove.WriteJob("new"));

        var refusal = Assert.Throws<FaultException>(() => Officer.Decisions.Approve("second"))!;

        Assert.That(refusal.Faults[0].Number, Is.EqualTo(StudyFaults.OnlyNodeCanRead));
        Assert.That(Officer.ListStudies()[^1].HasApproval, Is.False);
        Assert.That(atNode.Review("second").Level, Is.EqualTo(AccessLevel.Trusted));
        Assert.That(Officer.Decisions.Refuse("second", "No.").Verdict, Is.EqualTo(Verdict.Refused));
    }

    [TestCase("plan")]
    [TestCase("first-query")]
    public void A_custom_analysis_that_cannot_begin_is_refused_without_the_text_of_its_exception(string method)
    {
        var refusal = Assert.Throws<FaultException>(() =>
        {
            var atNode = ReceiveCustomJob(MeanOfX.WriteJob("mean", $"breaks = {method}"));
            ApprovalPage.Create(atNode.Review("second"));
        })!;

        Assert.That(refusal.Faults[0].Number, Is.EqualTo(JobFaults.CustomAnalysisFailed));
        Assert.That($"{refusal}", Does.Not.Contain(MeanOfX.Secret));
    }

    [Test]
    public void The_page_prints_the_parsed_filter()
    {
        var gap = new string('\u00a0', 6000);

        var page = ShowJob("second", $"analysis = describe, where = \"x>=2{gap}&x<9\"");

        Assert.That(page, Does.Match(@"\[x] is at least 2 and \[x] is below 9\.".Replace(" ", @"\s{1,40}")));
    }

    private static async Task<string> RenderAsync<TComponent>(string parameter, object value)
        where TComponent : IComponent
    {
        var view = ParameterView.FromDictionary(new Dictionary<string, object?> { [parameter] = value });
        await using var services = new ServiceCollection().BuildServiceProvider();
        await using var renderer = new HtmlRenderer(services, NullLoggerFactory.Instance);
        return await renderer.Dispatcher.InvokeAsync(
            async () => (await renderer.RenderComponentAsync<TComponent>(view)).ToHtmlString());
    }

    // Returns the officer of the node's own console.
    private DataOfficer ReceiveCustomJob(string text)
    {
        var analyses = AnalysisCatalog.BuiltIn.With(new CountsAbove()).With(new MeanOfX());
        var file = JobFile.FromText(text, "job.conf", [], analyses);
        Receive("second", plan => plan with { Jobs = [JobSubmission.Prepare(file, plan).Compiled] });
        var study = new StudyLogFile(Node.Data).Read().FindStudy("second")!;
        new CustomAnalysisFolder(Node.Data).Rewrite(analyses, study.ListAllJobs());
        return new DataOfficer(Node with { Analyses = analyses }, "Dr. Ode", Clock);
    }

    private string ShowJob(string study, string keys)
    {
        Receive(study, plan => plan with { Jobs = [Compile(study, "job", keys)] });
        return $"{ApprovalPage.Create(Officer.Review(study))}";
    }

    private void HearHub(DateTimeOffset time)
    {
        var watch = new ClockMonitor(Node.Data, Clock);
        watch.Compare(time);
        watch.Save();
    }

    private void RunNode(int days)
    {
        var watch = new ClockMonitor(Node.Data, Clock);
        watch.Save();
        Clock.Advance(TimeSpan.FromDays(days));
        watch.Save();
        Officer.Retention.DeleteUnusedSnapshots();
    }
}
