using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Records;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;

namespace FedActors.Node.Tests.Consoles;

/// <summary>Two officers decide about one study, and each page states what has become of it.</summary>
public sealed class DecisionTests : OfficerFixture
{
    private static readonly Dictionary<string, string[]> Choices = new()
    {
        ["new"] = ["approve", "refuse"],
        ["amended"] = ["approve", "refuse", "withdraw"],
        ["job"] = ["approve-job", "refuse-job"],
        ["result"] = ["release", "refuse-job"],
        ["approved"] = ["renew", "withdraw"],
    };

    private StudyReview Review => Officer.ReviewWithoutSnapshot("trial");

    [TestCaseSource(nameof(ListPairs))]
    public void A_stale_decision_changes_nothing_and_names_the_colleague(
        string state, string first, string second, bool isPage)
    {
        Prepare(state);
        var ada = Read("Ada", state, second, isPage);
        Decide(Read("Bob", state, first, isPage), first);
        var history = Review.Study.History;

        var fault = Assert.Throws<FaultException>(() => Decide(ada, second))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(HospitalFaults.DecisionImpossible));
        Assert.That(fault.What, Does.Contain("Bob "));
        Assert.That(Review.Study.History, Has.Count.EqualTo(history.Count));
    }

    [TestCaseSource(nameof(ListChoices))]
    public void Simultaneous_and_repeated_clicks_succeed_once(string state, string decision)
    {
        Prepare(state);
        var before = Review.Study.History.Count;
        var clicks = Enumerable.Range(0, 3).Select(_ => Read("Ada", state, decision, isPage: true)).ToList();

        Parallel.ForEach(clicks.Skip(1), click => Decide(click, decision));
        Decide(clicks[0], decision);

        Assert.That(Review.Study.History, Has.Count.EqualTo(before + 1));
    }

    [Test]
    public void A_version_that_the_officer_has_not_read_is_never_refused(
        [Values("new", "amended")] string state, [Values("page", "version", "nothing")] string named)
    {
        Prepare(state);
        var ada = named switch
        {
            "page" => Read("Ada", state, "refuse", isPage: true),
            "version" => new DataOfficer(Node, "Ada", Clock) { SeenVersion = Review.RequestedVersion.Plan.Version },
            _ => Officer,
        };
        Amend(3);

        var fault = Assert.Throws<FaultException>(() => Decide(ada, "refuse"))!.Faults[0];

        Assert.That(fault.What, Does.Contain("Version 3 arrived"));
        Assert.That(Review.NeedsDecision);
    }

    [Test]
    public void An_amendment_does_not_delay_a_withdrawal_or_a_decision_about_a_job(
        [Values("withdraw", "approve-job", "refuse-job")] string decision)
    {
        Prepare("job");
        var ada = Read("Ada", "job", decision, isPage: true);
        Amend(2);

        Assert.That(FindRefusal(() => Decide(ada, decision)), Is.Null);
    }

    [TestCase("new", "approve", "refuse")]
    [TestCase("new", "refuse", "approve")]
    [TestCase("approved", "withdraw", "approve")]
    [TestCase("job", "approve-job", "refuse-job")]
    [TestCase("job", "refuse-job", "approve-job")]
    [TestCase("result", "release", "refuse-job")]
    [TestCase("result", "refuse-job", "release")]
    public void A_command_that_names_nothing_does_not_reverse_a_colleague(string state, string first, string second)
    {
        Prepare(state);
        Decide(new DataOfficer(Node, "Bob", Clock), first);

        var fault = Assert.Throws<FaultException>(() => Decide(Officer, second))!.Faults[0];

        Assert.That((fault.Number, fault.What.Contains("Bob ")), Is.EqualTo((HospitalFaults.DecisionImpossible, true)));
    }

    [Test]
    public void An_officer_who_has_seen_a_decision_can_overrule_it_and_both_stay_on_record()
    {
        Prepare("job");
        Decide(new DataOfficer(Node, "Bob", Clock), "approve-job");

        Decide(Read("Ada", "job", "refuse-job", isPage: false), "refuse-job");

        Assert.That(PageSection.Clean($"{ApprovalPage.Create(Review)}"),
            Does.Contain("Bob approved job trial.table").And.Contain("Ada refused job trial.table"));
    }

    [Test]
    public void A_form_without_a_stamp_decides_nothing()
    {
        var blind = new DataOfficer(Node, "Ada", Clock) { IsInBrowser = true, ReviewedPageHash = "" };

        Assert.That(FindRefusal(() => Decide(blind, "refuse")), Is.EqualTo(HospitalFaults.DecisionImpossible));
    }

    [TestCase("job", null, "waiting")]
    [TestCase("job", "approve-job", "not started")]
    [TestCase("job", "refuse-job", "refused")]
    [TestCase("job", "withdraw", "stopped")]
    [TestCase("running", null, "running")]
    [TestCase("running", "withdraw", "stopped")]
    [TestCase("running", "refuse-job", "refused")]
    [TestCase("running", "renew", "outdated")]
    [TestCase("aborted", null, "ended")]
    [TestCase("result", null, "waiting")]
    [TestCase("result", "release", "signed")]
    [TestCase("result", "refuse-job", "withheld")]
    [TestCase("result", "withdraw", "stopped")]
    public void A_job_has_one_state_that_names_each_decision_about_it(string state, string? decision, string word)
    {
        Prepare(state);

        if (decision is not null)
            Decide(Officer, decision);

        var standing = Review.FindState("table");
        Assert.That(standing.Word, Is.EqualTo(word));
        Assert.That(standing.Text.Contains("Dr. Ode"), Is.EqualTo(decision is not (null or "withdraw" or "renew")));
        Assert.That(PageSection.Clean($"{ApprovalPage.Create(Review)}"), Does.Contain(standing.Text));
    }

    [Test]
    public void The_state_of_a_study_begins_with_its_refused_amendment()
    {
        Prepare("amended");
        Clock.Advance(TimeSpan.FromMinutes(1));

        Decide(Read("Ada", "amended", "refuse", isPage: true), "refuse");

        Assert.That(Review.State.Text, Does.StartWith(
            "Version 1 stays approved. Ada refused version 2 on 2027-01-01 00:01 UTC. Reason: Too wide. Dr. Ode"));
    }

    [Test]
    public void A_renewal_is_not_called_an_approval()
    {
        Prepare("approved");

        Decide(Officer, "renew");

        Assert.That(Review.State.Text, Does.StartWith("Dr. Ode renewed the snapshot for version 1 (snapshot 2,"));
    }

    [Test]
    public void A_study_whose_dataset_is_broken_offers_no_approval()
    {
        Assert.That(Officer.Review("trial").IsApprovable);

        File.AppendAllText(In("ward.csv"), "p200,250,true\n");

        Assert.That(Officer.Review("trial").IsApprovable, Is.False);
    }

    [Test]
    public void A_job_is_shown_as_it_is_approved_and_an_amendment_is_labelled()
    {
        Receive("second", plan => plan with { Jobs = [Compile("second", "job", "analysis = describe")] });
        Officer.Decisions.Approve("second");
        CompiledJob[] jobs = [.. ((string[])["job", "extra"])
            .Select(job => Compile("second", job, "analysis = describe, where = \"x >= 8\""))];
        Receive("second", plan => plan with { Version = 2, Reason = "Other.", Jobs = [.. jobs] });
        var review = Officer.Review("second");

        var sections = ApprovalPage.Describe(review, review.Read("job"));

        Assert.That(sections.Single(section => $"{section}".Contains("at least 8")).Heading,
            Does.Contain("which you have not approved"));
        Assert.That(review.FindState("extra").Word, Is.EqualTo("not approved"));
    }

    private static IEnumerable<object[]> ListChoices() =>
        Choices.SelectMany(state => state.Value.Select(decision => new object[] { state.Key, decision }));

    private static IEnumerable<object[]> ListPairs() =>
        from state in Choices
        from first in state.Value
        from second in state.Value
        from isPage in (bool[])[true, false]
        select new object[] { state.Key, first, second, isPage };

    private void Prepare(string state)
    {
        if (state == "new")
            return;
        var study = Officer.Decisions.Approve("trial").Study;
        if (state == "amended")
            Amend(2);
        if (state == "job")
        {
            var job = Compile("trial", "table", "analysis = describe");
            var signed = PaperStudy.Wrap(job, study.Signed, study.Signed.Author) with { Signature = Unchecked };
            Add(new StudyEvent.JobReceived(Now, "trial.table", signed));
        }
        if (state is "running" or "aborted" or "result")
            BeginJob("trial");
        if (state == "aborted")
            new EndedJobsFile(Node.Data).Update(Review.StudyLog, requests: []);
        if (state == "result")
        {
            Directory.CreateDirectory(In("state/results"));
            File.WriteAllText(new ResultStore(Node.Data).Locate("trial.table"), "{}");
            Add(new StudyEvent.ResultHeld(Now, "trial.table", Digest.Of("{}"u8)));
        }
        // A renewal then finds enough new patients.
        WritePatients(state is "approved" or "running" ? 200 : 100);
    }

    private void Amend(int version) =>
        Receive("trial", plan => plan with { Version = version, Reason = "More.", Purpose = $"Purpose {version}." });

    // An officer who has just opened the decision's page, or has run 'study show'.
    private DataOfficer Read(string name, string state, string decision, bool isPage)
    {
        if (!isPage)
            return new DataOfficer(Node, name, Clock) { SeenEntries = Review.Study.History.Count };
        var review = state == "new" ? Officer.Review("trial") : Review;
        var stamp = decision switch
        {
            "approve" or "renew" => review.ComputeStamp(),
            "approve-job" or "release" => review.ComputeStamp(review.Study.Jobs[0]),
            _ => review.HistoryStamp,
        };
        return new DataOfficer(Node, name, Clock) { IsInBrowser = true, ReviewedPageHash = stamp };
    }

    private static void Decide(DataOfficer officer, string decision)
    {
        var decisions = officer.Decisions;
        Action decide = decision switch
        {
            "approve" => () => decisions.Approve("trial"),
            "renew" => () => decisions.Renew("trial"),
            "refuse" => () => decisions.Refuse("trial", "Too wide"),
            "withdraw" => () => decisions.Withdraw("trial", "It is over"),
            "release" => () => decisions.Release("trial", "table"),
            _ => () => decisions.DecideJob("trial", "table", isApproved: decision == "approve-job", "Too narrow"),
        };
        decide();
    }
}
