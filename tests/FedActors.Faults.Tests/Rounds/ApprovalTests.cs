using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;
using FedActors.Tables.Groups;
using Microsoft.Extensions.Time.Testing;
using static FedActors.Protocol.Messages.StudyProtocol;

namespace FedActors.Faults.Tests.Rounds;

/// <summary>What a hospital answers. The test plays the hub, which may relay and offer anything.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ApprovalTests : IDisposable
{
    private const string Describe = "analysis = describe";
    private const string Logistic = "analysis = regression, family = binomial";
    private const string Cheap = $"{Describe}, privacy {{ mode = patient-local, epsilon = 0.1, delta = 1e-7 }}";

    private static readonly ImmutableArray<HospitalId> Hospitals = [new("berlin"), new("madrid"), new("paris"),
        new("rome")];
    private static readonly Digest Rows = Digest.Of("rows"u8);
    private static readonly NamedExpression High = new("high", "x >= 5");
    private static readonly NamedExpression North = new("north", "hospital == 'berlin'");

    private static readonly string[] WaysToHospital =
    [
        $"{Logistic}, formula = \"y ~ x * hospital\"",
        $"{Logistic}, formula = \"y ~ `HOSPITAL`\"",
        $"{Logistic}, formula = \"y ~ x + offset(ifelse(north, 1, 0))\"",
        $"{Logistic}, formula = \"y ~ x\", population = south",
        $"{Logistic}, formula = \"y ~ x\", where = \"!is.na(Hospital)\"",
        $"{Describe}, by = hospital",
        $"{Describe}, inputs = [north]",
        $"{Describe}, inputs {{ \"*\" {{}}, HOSPITAL {{}} }}",
        "analysis = survival, formula = \"Surv(x, y) ~ north\", times = [5]",
        "analysis = validate, target = y, prediction = \"ifelse(hospital == 'rome', 0.9, 0.1)\"",
    ];

    private readonly Dictionary<string, SigningKey> _keys = ((string[])["hub", "rita", "sam", "olga", "berlin"])
        .ToDictionary(name => name, _ => SigningKey.Create(SecureRandomSource.Instance, isSimulated: true));

    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2027, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly MemoryBook _studyLog = new();
    private StudyReader _reader = new(AnalysisCatalog.BuiltIn.Create);
    private SignedStudy _study;
    private ImmutableArray<Person> _people;
    private AccessLevel _maximum = AccessLevel.Trusted;

    public ApprovalTests()
    {
        _people = [Admit("rita", Role.Researcher), Admit("sam", Role.Researcher), Admit("olga", Role.Operator)];
        var plan = new StudyPlan(
            "trial", "A test.", "", new DateOnly(2027, 12, 31), ["rita"], Hospitals, "ward", ["x", "y"],
            [Write("planned", Describe)], new PrivacyBudget(2, 1e-5));
        _study = SignedStudy.Sign(default, plan, "rita", _keys["rita"]);

        Person Admit(string name, Role role) => new(name, role, _keys[name].Public);
    }

    private HospitalSite Site
    {
        get
        {
            var roster = new Roster(
                _keys["hub"].Public, [new(Hospitals[0], _keys["berlin"].Public)])
            { People = _people };
            var security = new SecureAggregationOptions(_keys["berlin"], roster, SecureRandomSource.Instance);
            return new HospitalSite(Hospitals[0], Data: null!, security, AnalysisCatalog.BuiltIn.Create)
            {
                Studies = new(_studyLog, _reader, _clock),
                Updates = PolicyFile.DefaultUpdates with { MaximumAccess = _maximum },
            };
        }
    }

    private JobAuthorizer Judge => new(_reader, _studyLog.Read(), Site.GatherFacts());

    public void Dispose()
    {
        foreach (var key in _keys.Values)
            key.Dispose();
    }

    [Test]
    public void A_planned_job_waits_for_the_officer_runs_after_the_approval_and_stops_with_the_withdrawal()
    {
        Relay(new StudyRelayed(_study));
        var job = Submit("planned", Describe);
        Assert.That(Judge.Evaluate(job).Number, Is.EqualTo(JobFaults.ApprovalPending));

        Approve();
        Assert.That(Judge.Evaluate(job).Verdict, Is.EqualTo(Verdict.Approved));

        _studyLog.Add(new StudyEvent.StudyRefused(_clock.GetUtcNow(), "trial", "officer", "The vote has expired."));
        Assert.That(Judge.Evaluate(job).Verdict, Is.EqualTo(Verdict.Withdrawn));
    }

    [Test]
    public void Nothing_leaves_after_the_last_day()
    {
        Approve();
        var job = Submit("planned", Describe);
        _clock.SetUtcNow(new DateTimeOffset(2027, 12, 31, 23, 59, 59, TimeSpan.Zero));
        Assert.That(Judge.Evaluate(job).Verdict, Is.EqualTo(Verdict.Approved));

        _clock.Advance(TimeSpan.FromSeconds(1));

        Assert.That(Judge.Evaluate(job).Number, Is.EqualTo(StudyFaults.StudyEnded));
    }

    [Test]
    public void A_hub_cannot_invent_or_alter_a_study()
    {
        SignedStudy[] forged =
        [
            _study with { Plan = _study.Plan with { Columns = ["*"] } },
            _study with { Plan = _study.Plan with { People = ["rita", "sam"] } },
            _study with { Plan = _study.Plan with { Ends = DateOnly.MaxValue } },
            _study with { Plan = _study.Plan with { Budget = new PrivacyBudget(8, 1e-5) } },
            _study with { Plan = _study.Plan with { UnplannedJobs = 1 } },
            _study with { Plan = _study.Plan with { Jobs = [Write("planned", $"{Describe}, where = \"x > 8\"")] } },
            SignedStudy.Sign(default, _study.Plan, "rita", _keys["hub"]),
            SignedStudy.Sign(default, _study.Plan with { People = ["olga"] }, "olga", _keys["olga"]),
            SignedStudy.Sign(Digest.Of("another federation"u8), _study.Plan, "rita", _keys["rita"]),
        ];

        Assert.That(forged.Select(study => Relay(new StudyRelayed(study))), Is.All.EqualTo(JobFaults.SignerUnknown));
        Assert.That(_studyLog.Events, Is.Empty);
    }

    [Test]
    public void A_hub_cannot_invent_or_alter_a_job()
    {
        Approve();
        var job = Write("planned", Describe);
        var signed = Sign(job);

        Assert.That(Relay(new JobRelayed(signed with { Compiled = Write("planned", $"{Describe}, seed = 2") })),
            Is.EqualTo(JobFaults.SignerUnknown));
        Assert.That(Relay(new JobRelayed(signed.SignedBy(_keys["hub"]))),
            Is.EqualTo(JobFaults.SignerUnknown));
        // The study has planned this job, but nobody has asked to run it.
        Assert.That(Judge.Evaluate(signed.Hash).Verdict, Is.EqualTo(Verdict.Unknown));
    }

    [Test]
    public void A_job_whose_outline_hides_its_noise_from_the_hub_is_refused()
    {
        Approve();
        var job = Sign(Write("noisy", "privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }"));
        job = (job with { Outline = job.Outline with { Guarantee = "" } }).SignedBy(_keys["rita"]);

        Relay(new JobRelayed(job));

        Assert.That(Judge.Evaluate(job.Hash).Number, Is.EqualTo(JobFaults.OfferNotSigned));
    }

    [Test]
    public void Below_trusted_a_planned_job_that_is_signed_for_fewer_hospitals_is_refused_even_by_name()
    {
        _maximum = AccessLevel.Planned;
        Approve();
        var lenient = (Sign(Write("planned", Describe)) with { NeedsAll = false }).SignedBy(_keys["rita"]);
        Relay(new JobRelayed(lenient));
        Assert.That(Ask(lenient.Hash).Number, Is.EqualTo(StudyFaults.AccessAbovePolicy));

        _maximum = AccessLevel.Trusted;
        Assert.That(Ask(lenient.Hash).Verdict, Is.EqualTo(Verdict.Pending));
        ApproveJob("planned");
        Assert.That(Ask(lenient.Hash).Verdict, Is.EqualTo(Verdict.Approved));

        _maximum = AccessLevel.Planned;
        Assert.That(Ask(lenient.Hash).Number, Is.EqualTo(StudyFaults.AccessAbovePolicy));
    }

    // The oracle is the table of the design. It knows each job's level by the job's text.
    [Test]
    public void No_job_runs_above_the_policy_and_only_an_exploring_study_runs_an_exact_job_unseen(
        [Range(1, 40)] int seed)
    {
        (string Keys, AccessLevel Level)[] kinds =
        [
            (Cheap, AccessLevel.Private),
            (Describe, AccessLevel.Planned),
            ("training.algorithm = newton, participation.minimum = 4", AccessLevel.Planned),
            ($"{Describe}, participation.minimum = 3", AccessLevel.Trusted),
            ("participation.minimum = 4", AccessLevel.Trusted),
        ];
        var random = new Random(seed);
        var jobs = Enumerable.Range(0, 6).Select(number => (Name: $"job-{number}", Kind: kinds[random.Next(5)]))
            .ToList();
        var planned = jobs[..random.Next(3)];
        var explores = random.Next(4) == 0;
        Draft(plan => plan with { Jobs = [.. planned.Select(job => Write(job.Name, job.Kind.Keys))] });
        Approve(exploring: explores ? 9 : 0);

        foreach (var (name, (keys, level)) in jobs)
        {
            _maximum = (AccessLevel)random.Next(1, 4);
            var job = Submit(name, keys);
            var isSeen = planned.Exists(one => one.Name == name);
            if (random.Next(3) == 0)
            {
                ApproveJob(name);
                isSeen = true;
            }
            if (Ask(job).Verdict != Verdict.Approved)
                continue;
            Begin(job);
            var needed = planned.Select(one => one.Kind.Level).Append(explores ? AccessLevel.Trusted : level).Max();
            Assert.That(_maximum, Is.GreaterThanOrEqualTo(needed).And.GreaterThanOrEqualTo(level));
            Assert.That(isSeen || explores && level == AccessLevel.Planned);
        }
    }

    [Test]
    public void A_lowered_policy_stops_the_whole_study_and_tells_the_researcher_which_feature_needs_which_level()
    {
        Approve(exploring: 1, unplanned: 1);
        var noisy = Submit("noisy", "privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }");
        Assert.That(Ask(noisy).Verdict, Is.EqualTo(Verdict.Approved));

        _maximum = AccessLevel.Private;

        Assert.That(Ask(noisy).Number, Is.EqualTo(StudyFaults.AccessAbovePolicy));
        Assert.That(Judge.EvaluateRelease("trial.noisy").Verdict, Is.EqualTo(Verdict.Refused));
        Assert.That(Ask(_study.Hash).Reason,
            Does.Contain("planned is needed for results without differential privacy (job planned)")
            .And.Contain("trusted is needed for exploratory jobs without differential privacy"));
    }

    [Test]
    public void An_amendment_above_the_policy_is_refused_and_the_earlier_version_goes_on()
    {
        _maximum = AccessLevel.Planned;
        Approve();

        Amend(plan => plan with { Explore = new(["describe"], 5) });

        Assert.That(Ask(_study.Hash).Number, Is.EqualTo(StudyFaults.AccessAbovePolicy));
        Assert.That(Ask(Submit("planned", Describe)).Verdict, Is.EqualTo(Verdict.Approved));
        Assert.That(Ask(Submit("other", Describe)).Verdict, Is.EqualTo(Verdict.Pending));
    }

    [Test]
    public void A_study_that_has_explored_stays_trusted_after_an_amendment_removes_exploring()
    {
        Approve(exploring: 5);
        var explored = Submit("explored", Describe);
        Begin(explored);
        Amend(plan => plan with { Explore = new([], 0) });

        _maximum = AccessLevel.Planned;

        Assert.That(Ask(explored).Number, Is.EqualTo(StudyFaults.AccessAbovePolicy));
    }

    // The review has removed a hospital from a second study, before its first job, and subtracted the results.
    [Test]
    public void An_amendment_of_the_hospitals_or_of_the_minimum_count_always_needs_a_decision([Values] bool isHospital)
    {
        Draft(plan => plan with { Jobs = [] });
        Approve(exploring: 5);

        Amend(plan => isHospital ? plan with { Hospitals = Hospitals[..3] } : plan with { MinimumCount = 6 });

        Assert.That(Ask(_study.Hash).Verdict, Is.EqualTo(Verdict.Pending));
        Assert.That(Ask(Submit(Regress("formula = \"x ~ y\""))).Verdict, Is.EqualTo(Verdict.Pending));
    }

    [Test]
    public void A_job_gets_the_minimum_count_of_its_study_and_cannot_have_another([Values(1, 5, 9)] int count)
    {
        Draft(plan => plan with { Jobs = [], MinimumCount = 3 });
        Approve(exploring: 5);

        var other = Sign(Write("other", $"{Describe}, minimum-count = {count}"));

        Assert.That(Relay(new JobRelayed(other)), Is.EqualTo(JobFaults.JobBeyondStudy));
        Assert.That(Ask(Submit(Regress("formula = \"x ~ y\""))).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void No_job_takes_the_name_of_a_planned_one_not_even_through_an_older_version(
        [Values("later", "later.run2")] string name)
    {
        Approve(exploring: 5);
        var first = _study;
        Amend(plan => plan with { Jobs = plan.Jobs.Add(Write("later", Describe)) });
        _study = first;

        var squatter = Sign(Write(name, $"{Describe}, where = \"x > 8\""));

        Assert.That(Relay(new JobRelayed(squatter)), Is.EqualTo(JobFaults.JobBeyondStudy));
    }

    [Test]
    public void Unless_its_study_explores_a_job_without_noise_takes_a_model_only_from_jobs_that_the_officer_has_seen()
    {
        const string Noise = "privacy { mode = patient-local, epsilon = 0.5, delta = 1e-6 }";
        const string Exact = "start-from = second";
        Draft(plan => plan with { Jobs = [Write("exact", Exact)] });
        Approve(unplanned: 2);
        Begin(Submit("first", Noise));
        Begin(Submit("second", $"{Noise}, start-from = first"));
        var exact = Submit("exact", Exact);

        Assert.That(Ask(exact).Reason, Does.Contain("job second"));
        ApproveJob("second");
        Assert.That(Ask(exact).Reason, Does.Contain("job first"));
        ApproveJob("first");
        Assert.That(Ask(exact).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void Audit_3_only_the_people_of_a_study_can_ask_and_only_while_they_are_members()
    {
        Approve();
        var job = Submit("planned", Describe);
        var ofSam = Sign(Write("other", Describe), "sam");
        Assert.That(Relay(new JobRelayed(ofSam)), Is.EqualTo(JobFaults.NotInStudy));

        _people = _people.RemoveAll(person => person.Name == "rita");

        Assert.That(Judge.Evaluate(job).Number, Is.EqualTo(JobFaults.SignerUnknown));
    }

    [Test]
    public void Audit_3_useless_jobs_with_noise_spend_at_most_the_budget_of_their_study()
    {
        const string Noise = "privacy { mode = patient-local, epsilon = 1.7, delta = 1e-6 }";
        Approve(unplanned: 2);
        var first = Submit("first", Noise);
        var second = Submit("second", Noise);

        Begin(first);

        Assert.That(Judge.Evaluate(first).Verdict, Is.EqualTo(Verdict.Approved));
        Assert.That(Judge.Evaluate(second).Number, Is.EqualTo(JobFaults.StudyBudgetSpent));
    }

    [TestCase(7, true)]
    [TestCase(10, false)]
    public void A_study_of_epsilon_1_adds_its_jobs_of_epsilon_three_tenths_by_Renyi_composition(int count, bool fit)
    {
        const string Noise = $"{Describe}, privacy {{ mode = patient-distributed, epsilon = 0.3 }}";
        var jobs = Enumerable.Range(0, count).Select(number => Write($"job-{number}", Noise));
        var plan = _study.Plan with { Jobs = [.. jobs], Budget = new PrivacyBudget(1, 1e-6) };

        var refusal = Relay(new StudyRelayed(SignedStudy.Sign(default, plan, "rita", _keys["rita"])));

        Assert.That(refusal, fit ? Is.Null : Is.EqualTo(JobFaults.StudyBudgetSpent));
    }

    [Test]
    public void Audit_1_a_job_reads_only_the_columns_of_its_study()
    {
        Approve();
        var job = Sign(Write("wide", "dictionary.hiv.type = boolean, inputs.hiv {}"));

        Assert.That(Relay(new JobRelayed(job)), Is.EqualTo(JobFaults.JobBeyondStudy));
    }

    [Test]
    public void Audit_4_a_job_that_has_begun_gets_neither_other_patients_nor_other_settings()
    {
        Approve();
        var job = Submit("planned", Describe);
        Begin(job);
        var swapped = Sign(Write("planned", $"{Describe}, where = \"x > 1\""));
        Assert.That(Relay(new JobRelayed(swapped)), Is.EqualTo(JobFaults.JobBeyondStudy));

        Approve(snapshot: Digest.Of("one more patient"u8));

        Assert.That(Judge.Evaluate(job).Number, Is.EqualTo(StudyFaults.JobRunsOnce));
    }

    [Test]
    public void Audit_5_the_second_job_of_a_difference_waits_for_the_officer()
    {
        Approve();
        Begin(Submit("planned", Describe));

        var second = Submit("all-but-one", $"{Describe}, where = \"x < 10\"");
        Assert.That(Judge.Evaluate(second).Number, Is.EqualTo(JobFaults.ApprovalPending));

        ApproveJob("all-but-one");
        Assert.That(Judge.Evaluate(second).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void An_unplanned_job_with_differential_privacy_waits_beyond_the_approved_number([Values(0, 2)] int allowed)
    {
        _maximum = AccessLevel.Private;
        Draft(plan => plan with { Jobs = [Write("planned", Cheap)] });
        Approve(unplanned: allowed);
        Run(Submit("planned", Cheap));
        for (var number = 0; number < allowed; number++)
            Run(Submit($"job-{number}", Cheap));

        var further = Submit("further", Cheap);
        var repeat = Submit(Write("planned", Cheap).Rename("planned.run2"));

        Assert.That(Ask(further).Number, Is.EqualTo(JobFaults.ApprovalPending));
        Assert.That(Ask(repeat).Number, Is.EqualTo(JobFaults.ApprovalPending));
        ApproveJob("further");
        Run(further);
        Assert.That(_studyLog.Read().FindStudy("trial")!.CountUnplanned(), Is.EqualTo(allowed));
    }

    [Test]
    public void Exploring_jobs_and_unplanned_jobs_with_differential_privacy_count_apart([Values] bool isExactFirst)
    {
        Approve(exploring: 1, unplanned: 1);
        string[] kinds = isExactFirst ? [Describe, Cheap] : [Cheap, Describe];

        Run(Submit("first", kinds[0]));

        Assert.That(Ask(Submit("same", kinds[0])).Verdict, Is.EqualTo(Verdict.Pending));
        Assert.That(Ask(Submit("other", kinds[1])).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void More_unplanned_jobs_need_an_approval_and_fewer_count_at_once()
    {
        Approve(unplanned: 1);
        Run(Submit("first", Cheap));
        var second = Submit("second", Cheap);

        Amend(plan => plan with { UnplannedJobs = 2 });
        Assert.That(Ask(second).Verdict, Is.EqualTo(Verdict.Pending));
        Approve();
        Assert.That(Ask(second).Verdict, Is.EqualTo(Verdict.Approved));

        Amend(plan => plan with { UnplannedJobs = 1 });
        Assert.That(Ask(second).Verdict, Is.EqualTo(Verdict.Pending));
    }

    [Test]
    public void Of_two_simultaneous_jobs_only_the_earlier_one_gets_the_last_unplanned_job()
    {
        Approve(unplanned: 1);
        var question = new AnswersRequested(Number: 1, Requests: [Submit("first", Cheap), Submit("second", Cheap)]);

        var answers = ((Answered)new StudyInbox(Site, _ => { }).Receive(question)!).Answers;

        Assert.That(answers.Select(answer => answer.Verdict), Is.EqualTo([Verdict.Approved, Verdict.Pending]));
    }

    [Test]
    public void An_allowance_of_one_unplanned_job_lets_only_the_first_one_run()
    {
        Approve(exploring: 1);
        var first = Submit("first", Describe);
        var second = Submit("second", Describe);
        var planned = Submit("planned", Describe);

        Begin(first);

        Assert.That(Judge.Evaluate(first).Verdict, Is.EqualTo(Verdict.Approved));
        Assert.That(Judge.Evaluate(second).Verdict, Is.EqualTo(Verdict.Pending));
        Assert.That(Judge.Evaluate(planned).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [TestCase("formula = \"x ~ high * y\", population = many", null)]
    [TestCase("formula = \"x ~ y:I(x > 5)\", where = \"x >= 4\"", null)]
    [TestCase("formula = \"x ~ own\", variables.own.is = \"x > 7\"", null)]
    [TestCase("formula = \"x ~ 1\", by-hospital = on", "per-hospital figures")]
    [TestCase("formula = \"x ~ 1\", participation.minimum = 3", "must include every hospital")]
    public void Exploring_runs_any_question_about_the_columns_at_once_and_says_what_else_needs_a_decision(
        string keys, string? excess)
    {
        Draft(plan => plan with { Variables = [High], Populations = [new("many", "x >= 2")] });
        Approve(exploring: 1);

        var answer = Ask(Submit(Regress(keys)));

        Assert.That(answer.Verdict, Is.EqualTo(excess is null ? Verdict.Approved : Verdict.Pending));
        Assert.That(answer.Reason ?? "", Does.Contain(excess ?? ""));
    }

    [Test]
    public void Exploring_shows_single_hospitals_only_after_the_officer_has_approved_the_column_hospital()
    {
        Draft(plan => plan with { Columns = ["*"] });
        Approve(exploring: 1);
        Amend(plan => plan with { Columns = ["*", "hospital"] });
        var job = Submit(Regress("formula = \"x ~ 1\", by-hospital = on"));
        Assert.That(Ask(job).Verdict, Is.EqualTo(Verdict.Pending));

        Approve();

        Assert.That(Ask(job).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void No_way_to_the_column_hospital_runs_unless_the_job_is_planned_or_the_study_lists_it(
        [ValueSource(nameof(WaysToHospital))] string keys,
        [Values("", "privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }")] string noise)
    {
        Draft(plan => plan with
        {
            Columns = ["*", "hosp*"],
            Variables = [North],
            Populations = [new("south", "!north")],
            Explore = new(["describe", "regression", "survival", "validate", "train"], 9),
            UnplannedJobs = 9,
        });
        Approve();
        var job = Prepare($"{keys}\n{noise}");
        Assert.That(Relay(new JobRelayed(Sign(job))), Is.EqualTo(JobFaults.JobBeyondStudy));

        Amend(plan => plan with { Columns = ["*", "Hospital"] });
        var listed = Submit(job);
        Assert.That(Ask(listed).Verdict, Is.EqualTo(Verdict.Pending));
        Approve();
        Assert.That(Ask(listed).Verdict, Is.EqualTo(Verdict.Approved));

        // The job still names the version that lists the column.
        Amend(plan => plan with { Columns = ["*"] });
        Assert.That(Ask(listed).Number, Is.EqualTo(JobFaults.JobBeyondStudy));
    }

    [Test]
    public void A_planned_job_reads_the_column_hospital_and_the_page_says_so(
        [ValueSource(nameof(WaysToHospital))] string keys)
    {
        Draft(plan => plan with { Variables = [North], Populations = [new("south", "!north")] });
        var job = Prepare(keys);
        Draft(plan => plan with { Jobs = [job] });
        Approve();

        var risks = new AccessLevelText(_study.Plan, _reader.ReadPlanned(_study).Known, 5, 1).ListRisks();

        Assert.That(Ask(Submit(job)).Verdict, Is.EqualTo(Verdict.Approved));
        Assert.That(risks.Single(risk => risk.Name == "BY HOSPITAL").Text, Does.Contain("job \"other\""));
    }

    [Test]
    public void A_second_run_of_a_planned_job_with_noise_and_the_column_hospital_waits_for_the_officer()
    {
        var job =
            Prepare($"{Describe}, by = hospital, privacy {{ mode = patient-local, epsilon = 0.5, delta = 1e-6 }}");
        Draft(plan => plan with { Jobs = [job] });
        Approve(unplanned: 1);
        Begin(Submit(job));

        Assert.That(Ask(Submit(job.Rename("other.run2"))).Verdict, Is.EqualTo(Verdict.Pending));
    }

    [Test]
    public void Only_the_signed_study_gives_the_column_hospital_its_values()
    {
        Draft(plan => plan with { Columns = ["*", "hospital"] });
        Approve(exploring: 5);
        var job = JobContext.Read(Prepare($"{Describe}, by = hospital"));
        var own = new DeclaredColumn("Hospital", ColumnType.Category) { Values = ["berlin", "x"] };
        var bare = job.Settings with { Hospitals = null };

        Assert.That(Refuse(job.WithHospitals(["berlin", "rome"]).Settings), Is.EqualTo(JobFaults.JobBeyondStudy));
        Assert.That(Refuse(bare with { Dictionary = bare.Dictionary.Add(own) }),
            Is.EqualTo(InputFaults.NotAllowedTogether));
        Assert.That(Refuse(bare with { Dictionary = bare.Dictionary.Add(own with { Name = "h*" }) }),
            Is.EqualTo(JobFaults.HospitalsUnknown));

        FaultNumber? Refuse(JobSettings settings) =>
            Relay(new JobRelayed(Sign((job with { Settings = settings }).Compile())));
    }

    [TestCase(Describe)]
    [TestCase("training.algorithm = newton, target = y, inputs { \"*\" {} }")]
    [TestCase("analysis = regression, family = gaussian, formula = \"x ~ y + strata(hospital)\"")]
    public void A_job_that_does_not_name_the_column_hospital_does_not_reach_it_even_with_its_values(string keys)
    {
        var job = JobContext.Read(Prepare(keys));

        var run = AnalysisRun.Open(
            job.WithHospitals(_study.Plan.ListHospitalNames()).Compile(), AnalysisCatalog.BuiltIn.Create);

        Assert.That(job.Settings.Hospitals, Is.Null);
        Assert.That(run.Limits.ShowsHospitals, Is.False);
    }

    [Test]
    public void An_amendment_of_the_hospitals_changes_a_job_with_that_column_and_lets_a_begun_one_end()
    {
        const string Keys = $"{Describe}, by = hospital";
        var first = Prepare(Keys);
        Draft(plan => plan with { Jobs = [first] });
        Approve();
        var begun = Submit(first);
        Begin(begun);

        Draft(plan => plan with { Version = 2, Reason = "One more.", Hospitals = Hospitals.Add(new("zurich")) });
        Assert.That(Relay(new StudyRelayed(_study)), Is.EqualTo(JobFaults.JobBeyondStudy));
        var second = Prepare(Keys);
        Draft(plan => plan with { Jobs = [second] });

        Assert.That(Relay(new StudyRelayed(_study)), Is.Null);
        Assert.That(second.Hash, Is.Not.EqualTo(first.Hash));
        Assert.That(Ask(begun).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void A_job_of_an_amendment_waits_for_its_approval_while_the_earlier_version_goes_on()
    {
        Approve();
        var job = Regress("formula = \"x ~ y\"");
        Amend(plan => plan with { Jobs = plan.Jobs.Add(job) });
        var added = Submit(job);

        Assert.That(Judge.Evaluate(added).Reason, Does.Contain("approved version 2"));
        Assert.That(Ask(Submit("planned", Describe)).Verdict, Is.EqualTo(Verdict.Approved));
        Approve();
        Assert.That(Judge.Evaluate(added).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void An_unapproved_amendment_changes_no_answer_about_a_job(
        [Values("minimum-count", "columns", "jobs", "budget", "allowances", "hospitals")] string change,
        [Values] bool isRefused)
    {
        Draft(plan => plan with { Explore = new(["describe"], 1), UnplannedJobs = 1 });
        Approve();
        Digest[] jobs =
        [
            Submit("planned", Describe), Submit("noisy", Cheap), Submit("explores", $"{Describe}, where = \"x > 1\""),
            Submit(Regress("formula = \"x ~ y\"")),
        ];
        var before = jobs.Select(job => Ask(job).Verdict).ToList();

        Assert.That(Amend(plan => Change(plan with { Purpose = "Another purpose." })), Is.Null);
        if (isRefused)
            _studyLog.Add(new StudyEvent.AmendmentRefused(_clock.GetUtcNow(), "trial", 2, "officer", "No."));

        Assert.That(before, Is.EqualTo([Verdict.Approved, Verdict.Approved, Verdict.Approved, Verdict.Pending]));
        Assert.That(jobs.Select(job => Ask(job).Verdict), Is.EqualTo(before));

        StudyPlan Change(StudyPlan plan) => change switch
        {
            "minimum-count" => plan with { MinimumCount = plan.MinimumCount + 5, Jobs = [] },
            "columns" => plan with { Columns = ["x"], Jobs = [] },
            "jobs" => plan with { Jobs = [] },
            "budget" => plan with { Budget = new PrivacyBudget(0.01, 1e-9) },
            "allowances" => plan with { Explore = new([], 0), UnplannedJobs = 0 },
            _ => plan with { Hospitals = Hospitals.RemoveAt(3), Jobs = [] },
        };
    }

    [Test]
    public void A_narrower_version_counts_at_once_and_the_wider_one_cannot_return()
    {
        Approve(exploring: 5);
        var wider = _study;

        Amend(plan => plan with { Columns = ["x"], Jobs = [] });
        Assert.That(Judge.Evaluate(_study.Hash).Verdict, Is.EqualTo(Verdict.Approved));

        _study = wider;
        Relay(new StudyRelayed(wider));
        Assert.That(Ask(Submit(Regress("formula = \"x ~ y\""))).Number, Is.EqualTo(JobFaults.JobBeyondStudy));
        Draft(plan => plan with { Version = 2, Reason = "A second version 2." });
        Assert.That(Relay(new StudyRelayed(_study)), Is.EqualTo(JobFaults.StudyNameTaken));
    }

    [Test]
    public void Names_of_studies_and_jobs_that_differ_only_in_case_collide()
    {
        Approve();
        Submit("other", Describe);

        Assert.That(RelayJob("Other"), Is.EqualTo(InputFaults.DuplicateName));
        Assert.That(RelayJob("Planned"), Is.EqualTo(JobFaults.JobBeyondStudy));
        Assert.That(RelayJob("planned.RUN2"), Is.EqualTo(JobFaults.JobBeyondStudy));
        Assert.That(Amend(plan => plan with { Jobs = plan.Jobs.Add(Write("PLANNED", Describe)) }),
            Is.EqualTo(InputFaults.DuplicateName));
        Assert.That(Amend(plan => plan with { Name = "Trial", Jobs = [] }), Is.EqualTo(InputFaults.DuplicateName));

        FaultNumber? RelayJob(string name) => Relay(new JobRelayed(Sign(Write(name, Describe))));
    }

    [Test]
    public void A_variable_keeps_its_meaning_in_jobs_and_in_versions_even_after_its_removal()
    {
        Draft(plan => plan with { Variables = [High] });
        Approve(exploring: 5);
        var approved = _study;
        var changed = High with { Is = "x >= 9" };
        Draft(plan => plan with { Variables = [changed] });
        var job = Regress("formula = \"x ~ high\"");
        _study = approved;

        Assert.That(Relay(new JobRelayed(Sign(job))), Is.EqualTo(JobFaults.JobBeyondStudy));
        Assert.That(Amend(plan => plan with { Variables = [] }), Is.Null);
        Assert.That(Amend(plan => plan with { Variables = [changed] }), Is.EqualTo(StudyFaults.AmendmentImpossible));
    }

    [Test]
    public void A_column_cannot_become_a_variable_under_the_definitions_that_read_it()
    {
        Draft(plan => plan with { Variables = [High], Jobs = [] });
        Approve();

        var refusal = Amend(plan => plan with { Columns = ["y"], Variables = [new("X", "y * 9") { Step = 1 }, High] });

        Assert.That(refusal, Is.EqualTo(StudyFaults.AmendmentImpossible));
    }

    [Test]
    public void Only_the_people_of_the_newest_version_can_amend_it()
    {
        Approve();
        var stolen = _study.Plan with { Version = 2, Reason = "Mine.", People = ["sam"] };

        var refusal = Relay(new StudyRelayed(SignedStudy.Sign(default, stolen, "sam", _keys["sam"])));

        Assert.That(refusal, Is.EqualTo(JobFaults.NotInStudy));
    }

    [Test]
    public void A_retraction_ends_the_study_for_good()
    {
        Approve();
        var job = Submit("planned", Describe);

        Amend(plan => plan with { IsRetracted = true });

        Assert.That(Judge.Evaluate(job).Number, Is.EqualTo(StudyFaults.StudyEnded));
        Assert.That(Amend(plan => plan with { IsRetracted = false }), Is.EqualTo(StudyFaults.StudyEnded));
    }

    [Test]
    public void A_planned_job_runs_once_more_after_a_renewal_and_exploring_stops()
    {
        Approve(exploring: 1);
        Begin(Submit("planned", Describe));
        Begin(Submit("explored", Describe));
        var second = Submit("planned.run2", Describe);
        Assert.That(Judge.Evaluate(second).Verdict, Is.EqualTo(Verdict.Pending));

        Approve(snapshot: Digest.Of("corrected"u8));

        Assert.That(Judge.Evaluate(second).Verdict, Is.EqualTo(Verdict.Approved));
        Begin(second);
        Assert.That(Ask(Submit("planned.run3", Describe)).Reason, Does.Contain("Exploratory jobs must wait"));
    }

    [Test]
    public void A_renewal_allows_no_unseen_repeat_of_a_job_with_differential_privacy()
    {
        Draft(plan => plan with { Jobs = [Write("planned", Cheap)] });
        Approve();
        Run(Submit("planned", Cheap));

        Approve(snapshot: Digest.Of("corrected"u8));

        var repeat = Submit(Write("planned", Cheap).Rename("planned.run2"));
        Assert.That(Ask(repeat).Number, Is.EqualTo(JobFaults.ApprovalPending));
    }

    [Test]
    public void A_renewal_that_a_hospital_has_not_signed_allows_no_second_run()
    {
        Approve();
        Begin(Submit("planned", Describe));
        var claimed = new SignedSnapshot(Hospitals[1], new(2, default)).SignedBy(_keys["hub"], _study);
        var second = Sign(Write("planned.run2", Describe)) with { Snapshots = [claimed] };

        Relay(new JobRelayed(second));

        Assert.That(Judge.Evaluate(second.Hash).Verdict, Is.EqualTo(Verdict.Pending));
    }

    [TestCase("", Verdict.Pending)]
    [TestCase("training.algorithm = newton", Verdict.Approved)]
    public void An_allowance_covers_no_training_by_gradient_steps(string keys, Verdict verdict)
    {
        Approve(exploring: 1);

        var job = Submit("other", keys);

        Assert.That(Judge.Evaluate(job).Verdict, Is.EqualTo(verdict));
    }

    [TestCase("", "FA-8132")]
    [TestCase("training.algorithm = newton", null)]
    [TestCase("privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }", null)]
    public void An_officers_approval_does_not_lift_the_policys_refusal_of_training_without_noise(
        string keys, string? refusal)
    {
        Approve();
        var job = Submit("other", keys);
        ApproveJob("other");

        _maximum = AccessLevel.Planned;

        Assert.That(Ask(job).Number?.Code(), Is.EqualTo(refusal));
    }

    [Test]
    public void After_a_restore_a_job_needs_the_ledger_the_study_and_its_own_approval()
    {
        Approve(exploring: 5);
        var done = Submit("done", Describe);
        var begun = Submit("begun", Describe);
        Begin(done);
        Begin(begun);
        ApproveJob("begun");
        _studyLog.Add(new StudyEvent.Restored(_clock.GetUtcNow(), default, LedgerRecord: 7, ["trial.done"]));
        Digest[] jobs = [begun, Submit("planned", Describe), Submit("unplanned", Describe)];
        Assert.That(ListNumbers(reconciledAt: 8), Is.All.EqualTo(JobFaults.ApprovalPending));

        Approve(exploring: 5);
        Assert.That(ListNumbers(reconciledAt: 8), Is.All.EqualTo(JobFaults.ApprovalPending));

        foreach (var job in (string[])["done", "begun", "planned", "unplanned"])
            ApproveJob(job);
        Assert.That(ListNumbers(reconciledAt: 7), Is.All.EqualTo(HospitalFaults.LedgerNotReconciled));
        Assert.That(ListNumbers(reconciledAt: 8), Is.All.Null);
        Assert.That(Judge.Evaluate(done).Number, Is.EqualTo(StudyFaults.JobRunsOnce));

        IEnumerable<FaultNumber?> ListNumbers(long reconciledAt)
        {
            var facts = Site.GatherFacts() with { LedgerReconciledAt = reconciledAt };
            return jobs.Select(job => new JobAuthorizer(_reader, _studyLog.Read(), facts).Evaluate(job).Number);
        }
    }

    [Test]
    public void After_a_restore_the_officer_is_asked_for_the_version_that_she_had_approved_and_not_for_a_refused_one()
    {
        Approve();
        Amend(plan => plan with { Explore = new(["describe"], 5) });
        _studyLog.Add(new StudyEvent.AmendmentRefused(_clock.GetUtcNow(), "trial", 2, "officer", "No."));

        _studyLog.Add(new StudyEvent.Restored(_clock.GetUtcNow(), default, LedgerRecord: null, []));

        Assert.That(_studyLog.Read().FindStudy("trial")!.Plan.Version, Is.EqualTo(1));
    }

    // Each level of this text once doubled the work of reading it.
    [Test]
    public void A_deeply_nested_filter_does_not_block_the_judge()
    {
        var filter = Enumerable.Range(0, 30).Aggregate("x > 1", (inner, _) => $"factor(ifelse({inner},1,0))=='1'");
        Approve();

        var job = Submit("nested", $"{Describe}, where = \"{filter}\"");

        Assert.That(Ask(job).Verdict, Is.EqualTo(Verdict.Pending));
    }

    [Test]
    public void A_study_that_this_version_cannot_read_any_more_blocks_no_other_study()
    {
        Approve();
        var plan = _study.Plan with { Name = "broken", Jobs = [Write("planned", Describe)] };
        var broken = SignedStudy.Sign(default, plan, "rita", _keys["rita"]);
        _studyLog.Add(new StudyEvent.StudyReceived(_clock.GetUtcNow(), broken, Hospitals[0]));

        var answered = new StudyInbox(Site, _ => { }).Receive(new AnswersRequested(1, [broken.Hash, _study.Hash]));

        Assert.That(((Answered)answered!).Answers[1].Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void A_newer_revision_may_describe_a_planned_job_differently()
    {
        Approve();
        var job = Submit("planned", Describe);

        Update(_ => new AnalysisLimits(0) { Method = "a better table" });

        Assert.That(Ask(job).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void A_planned_job_that_an_update_moves_to_a_higher_access_level_waits_for_the_officer()
    {
        Approve();
        _studyLog.Add(_studyLog.Read().FindStudy("trial")!.Approval! with { Access = AccessLevel.Planned });
        var job = Submit("planned", Describe);

        Update(_ => new AnalysisLimits(0) { CanHoldRows = true });
        var undecided = Ask(job);
        ApproveJob("planned");

        Assert.That(undecided.Number, Is.EqualTo(JobFaults.ApprovalPending));
        Assert.That(Ask(job).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void A_planned_job_that_needs_another_column_after_an_update_stops_no_other_job_of_its_study()
    {
        Draft(plan => plan with { Jobs = [Write("wider", Cheap), Write("same", Cheap)] });
        Approve();
        var wider = Submit("wider", Cheap);
        var same = Submit("same", Cheap);
        Run(wider);

        Update(job => new AnalysisLimits(0) { Columns = job.ShortName == "wider" ? ["z"] : [] });

        Assert.That(Ask(wider).Number, Is.EqualTo(JobFaults.JobBeyondStudy));
        Assert.That(Ask(same).Verdict, Is.EqualTo(Verdict.Approved));
    }

    [Test]
    public void A_withdrawal_survives_a_restore()
    {
        Approve();
        _studyLog.Add(new StudyEvent.StudyRefused(_clock.GetUtcNow(), "trial", "officer", "No."));

        _studyLog.Add(new StudyEvent.Restored(_clock.GetUtcNow(), default, LedgerRecord: null, []));

        Assert.That(Judge.Evaluate(_study.Hash).Verdict, Is.EqualTo(Verdict.Withdrawn));
    }

    [Test]
    public void A_stolen_key_cannot_fill_the_disk_with_studies_that_nobody_approves()
    {
        var plan = _study.Plan with { Ethics = new string('x', 1_000_000), Jobs = [] };
        var studies = Enumerable.Range(0, 20).Select(number => plan with { Name = $"s{number}" });

        var answers = studies.Select(
            one => Relay(new StudyRelayed(SignedStudy.Sign(default, one, "rita", _keys["rita"]))));

        Assert.That(answers.Last(answer => answer is not null), Is.EqualTo(JobFaults.ApprovalPending));
        Assert.That(_studyLog.Events, Has.Count.EqualTo(17));
    }

    [Test]
    public void Only_public_numbers_of_patients_decide_whether_a_job_with_noise_waits(
        [Values(1, 1_000_000)] int patients, [Values(19, 20, 21)] int nominal)
    {
        Approve(unplanned: 1);
        _studyLog.Add(
            _studyLog.Read().FindStudy("trial")!.Approval! with { Patients = patients, NominalPatients = 20 });
        var job = Submit("noisy", "privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }");

        var judge = new JobAuthorizer(_reader, _studyLog.Read(), Site.GatherFacts() with { NominalPatients = nominal });

        Assert.That(judge.Evaluate(job).Verdict, Is.EqualTo(nominal < 20 ? Verdict.Pending : Verdict.Approved));
    }

    private static CompiledJob Write(string name, string keys) => Compile(SmallFederation.JobText(name, keys));

    private static CompiledJob Compile(string text) =>
        JobFile.FromText(text, "job.conf", []).Compile().WithStudy("trial");

    // The hospital gets a release in which each analysis has a newer revision, with one more stage of these limits.
    private void Update(Func<JobContext, AnalysisLimits> limits) => _reader = new(job => new AnalysisSequence(
        new PublicationStage(limits(job) with { Revision = 99 }, (_, result) => result),
        AnalysisCatalog.BuiltIn.Create(job)));

    // Returns why the hospital has not kept the request.
    private FaultNumber? Relay(StudyProtocol.IStudyQuestion relayed) =>
        (new StudyInbox(Site, _ => { }).Receive(relayed) as Answered)?.Answers.Single().Number;

    // Other rows are a renewal.
    private void Approve(int exploring = 0, Digest? snapshot = null, int unplanned = 0)
    {
        if (unplanned > 0)
            Draft(plan => plan with { UnplannedJobs = unplanned });
        if (exploring > 0)
            Draft(plan => plan with { Explore = new(["describe", "regression", "train"], exploring) });
        Assert.That(Relay(new StudyRelayed(_study)), Is.Null);
        _studyLog.Add(new StudyEvent.StudyApproved(_clock.GetUtcNow(), "trial", "officer", snapshot ?? Rows, 24)
        {
            Version = _study.Plan.Version,
            Number = snapshot is null ? 1 : 2,
            StopsExploring = snapshot is not null,
            Keys = MemberKey.List(_study.Plan, Site.GatherFacts().Roster),
        });
    }

    private void Draft(Func<StudyPlan, StudyPlan> change) =>
        _study = SignedStudy.Sign(default, change(_study.Plan), "rita", _keys["rita"]);

    private FaultNumber? Amend(Func<StudyPlan, StudyPlan> change)
    {
        Draft(plan => change(plan) with { Version = plan.Version + 1, Reason = "A test." });
        return Relay(new StudyRelayed(_study));
    }

    private CompiledJob Regress(string keys, string name = "other") => JobFile.FromText($$"""
        job { name = {{name}}, analysis = regression, family = gaussian, {{keys}}
          dataset = ward, {{SmallFederation.Dictionary}} }
        """, "job.conf", [], study: _study.Plan).Compile().WithStudy("trial");

    // As a researcher's client compiles it.
    private CompiledJob Prepare(string keys)
    {
        var text = $"job {{\nname = other, {SmallFederation.Dictionary}\n{keys}\n}}";
        return JobSubmission.Prepare(JobFile.FromText(text, "job.conf", [], study: _study.Plan), _study.Plan).Compiled;
    }

    // Relays a job of the study's researcher, and returns its hash.
    private Digest Submit(string name, string keys) => Submit(Write(name, keys));

    private Digest Submit(CompiledJob job)
    {
        var signed = Sign(job);
        Assert.That(Relay(new JobRelayed(signed)), Is.Null);
        return signed.Hash;
    }

    private SignedJob Sign(CompiledJob job, string author = "rita") =>
        PaperStudy.Wrap(job, _study, author).SignedBy(_keys[author]);

    private void ApproveJob(string job) =>
        _studyLog.Add(new StudyEvent.JobDecided(_clock.GetUtcNow(), $"trial.{job}", "officer", IsApproved: true, ""));

    private RequestVerdict Ask(Digest job) => Judge.Evaluate(job);

    private void Run(Digest job)
    {
        Assert.That(Ask(job).Verdict, Is.EqualTo(Verdict.Approved));
        Begin(job);
    }

    private void Begin(Digest job) => _studyLog.Add(Judge.CreateBegunEvent(_studyLog.Read().FindJob(job)!, plan: job));
}
