using FedActors.Client.Connection;
using FedActors.Client.JobFiles;
using FedActors.Client.Signing;
using FedActors.Client.Verification;
using FedActors.Core.Settings;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Tests.Verification;

/// <summary>A hub withholds what hospitals have signed, or uses a stranger's key or a revoked one.</summary>
public sealed class VerifiedStudyTests
{
    private static readonly HospitalId[] Hospitals = [.. MadeUpStudy.NameHospitals(4)];
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);
    private static readonly CompiledJob Planned = PlanWithNoise();

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
    private readonly Dictionary<string, SigningKey> _keys = [];
    private CertificateAuthority _office;
    private MembersFile _members;
    private SignedStudy _first;

    [OneTimeSetUp]
    public void EnrolMembers()
    {
        _office = CertificateAuthority.Init(
            Path.Combine(_folder, "office"), "test", [new HostPort("hub", 1)], passphrase: null, TimeProvider.System);
        Enrol("hub", Role.Hub);
        foreach (var hospital in Hospitals)
            Enrol($"{hospital}", Role.Hospital);
        foreach (var person in (string[])["ada", "gone", "stranger"])
            Enrol(person, Role.Researcher);
        _office.Revoke("gone");
        _members = MembersFile.Open(_office.Issue(Day), _office.Fingerprint, "");
        _first = Sign(MadeUpStudy.Plan([.. Hospitals]) with { People = ["ada", "gone"], Jobs = [Planned] }, "ada");
    }

    [OneTimeTearDown]
    public void Close()
    {
        foreach (var key in _keys.Values)
            key.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Test]
    public void The_hub_can_neither_alter_nor_move_a_profile_or_a_budget()
    {
        var (name, other) = ($"{Hospitals[0]}", $"{Hospitals[1]}");
        var ages = new ProfileHistogram("age", ["young", "old"], [60], [40, 60], Missing: 3);
        var profile = new DatasetProfile(name, "ward", default, new(1, 1e-6), 100, 5, 9, [ages]).SignedBy(_keys[name]);
        var totals = new PrivacyTotals(null, 0, IsExact: false, 0, 0, default);
        var budget = new BudgetStatement(name, BudgetLeft.Nothing, new(8, 1e-5), new(3, 1e-6), 900, totals)
            .SignedBy(_keys[name]);
        DatasetProfile[] forgedProfiles =
        [
            profile with { Patients = 101 }, profile with { CountMargin = 1 }, profile with { Columns = [] },
            profile with { Columns = [ages with { Counts = [60, 40] }] }, profile with { Hospital = other },
            profile with { Columns = [ages with { Edges = [70] }] }, profile with { Hospital = "../x" },
            (profile with { Dataset = "another" }).SignedBy(_keys[name]), profile.SignedBy(_keys["hub"]),
        ];
        BudgetStatement[] forgedBudgets =
        [
            budget with { Left = budget.Left with { UsedShare = 0 } }, budget with { NominalPatients = 1 },
            budget with { Hospital = other }, budget with { Study = budget.Left }, budget.SignedBy(_keys[other]),
        ];
        var reply =
            new DatasetDetails("ward", [name], "", [], default, []) { Profiles = [profile], Budgets = [budget] };
        var check = new SignedProfiles(new OperatorRequest.ShowDataset("ward"), _members);

        Assert.That(check.Check(reply).Profiles, Is.EqualTo([profile]));
        Assert.That(check.Check(reply).Budgets, Is.EqualTo([budget]));
        foreach (var forged in forgedProfiles)
            Assert.Throws<FaultException>(() => check.Check(reply with { Profiles = [forged] }), $"{forged}");
        foreach (var forged in forgedBudgets)
            Assert.Throws<FaultException>(() => check.Check(reply with { Budgets = [forged] }), $"{forged}");
    }

    [Test]
    public void An_amendment_of_a_researcher_outside_the_study_is_refused()
    {
        var plan = _first.Plan with { Version = 2, Reason = "Mine.", People = ["ada", "stranger"] };

        var refusal = Assert.Throws<FaultException>(() => Check(Sign(plan, "stranger"), [], []))!;

        Assert.That(refusal.Faults[0].Number, Is.EqualTo(StudyFaults.SignatureWrong));
    }

    [Test]
    public void A_version_with_a_revoked_key_needs_a_hospital_that_has_kept_it()
    {
        var forged = Sign(_first.Plan with { Version = 2, Reason = "More." }, "gone");
        var doubt = new StudyProtocol.RequestVerdict(forged.Hash, Verdict.Refused, "Who?", JobFaults.SignerUnknown);
        var refusal = new StudyEvidence.Entry(Hospitals[0], doubt.SignedBy(_keys["h1"]));

        Assert.Throws<FaultException>(() => Check(forged, [], []));
        Assert.Throws<FaultException>(() => Check(forged, [refusal], []));
        Assert.That(Check(forged, [Answer(forged, Hospitals[0], hasBegun: false)], []).Plan.Version, Is.EqualTo(2));
    }

    [Test]
    public void A_revoked_key_can_invent_neither_a_job_nor_a_further_run()
    {
        var invented = CompiledJob.Create(Planned.Terms with { Name = "other" }, "{ }");
        var amended = Sign(_first.Plan with { Version = 2, Reason = "More." }, "ada");
        CompiledJob[] listed = [Planned, invented, Planned.Rename("job.run2")];
        var jobs = Array.ConvertAll(listed, job => Submit(job, "gone"));

        var study = Check(amended, [Answer(amended, Hospitals[0], hasBegun: true)], jobs);

        Assert.That(study.Jobs.Select(job => job.Terms.Name), Is.EqualTo(["job"]));
    }

    [TestCase("custom", true, 1)]
    [TestCase("custom", false, 2)]
    [TestCase("describe", true, 1)]
    [TestCase("describe", false, 1)]
    public void An_amendment_gives_a_new_revision_only_to_a_changed_job_or_a_custom_one_that_has_not_begun(
        string analysis, bool hasBegun, int expected)
    {
        var settings = new JobSettings { Analysis = analysis, Revision = 2 };
        var old = Compile(settings with { Revision = 1 });
        var second = Sign(_first.Plan with { Version = 2, Reason = "More.", Jobs = [old] }, "ada");
        var study = Check(second, [Answer(second, Hospitals[0], hasBegun)], hasBegun ? [Submit(Planned, "ada")] : []);

        var jobs = KnownJobs.Recognise([Compile(settings), Compile(settings with { Patients = 9 })], study);

        Assert.That(jobs.Select(job => JobContext.Read(job).Settings.Revision), Is.EqualTo([expected, 2]));

        static CompiledJob Compile(JobSettings job) => CompiledJob.Create(Planned.Terms, SettingsJson.Write(job));
    }

    [TestCase("model", 4)]
    [TestCase("cluster", 5)]
    public void A_regression_is_recognised_although_revision_4_left_out_its_default_errors(string errors, int expected)
    {
        var plan = _first.Plan with { Jobs = [Compile(revision: 4, "")] };

        var jobs = KnownJobs.Recognise([Compile(revision: 5, $"errors = {errors}")], plan);

        Assert.That(JobContext.Read(jobs[0]).Settings.Revision, Is.EqualTo(expected));

        static CompiledJob Compile(int revision, string keys)
        {
            var file = JobFile.FromText($$"""
                job {
                  name = fit, analysis = regression, family = binomial, formula = "y ~ x"
                  dictionary { x.type = boolean, y.type = boolean }
                  {{keys}}
                }
                """, "fit.conf", []);
            return JobContext.Read(file.Read().Compile()).WithRevision(revision).Compile();
        }
    }

    [Test]
    public void A_notebook_keeps_the_labels_that_a_column_first_had_in_the_study()
    {
        var memory = new LocalStudyStore(Path.Combine(_folder, "studies"), Assert.Fail);
        var drug = new DeclaredColumn("drug", ColumnType.Boolean) { Label = "Heparin" };
        var age = new DeclaredColumn("age", ColumnType.Number) { Label = "Age" };
        memory.GetOrStoreLabels("one", [drug]);

        var columns = memory.GetOrStoreLabels("one", [age, drug with { Label = "Aspirin" }]);

        Assert.That(columns.Select(column => column.Label), Is.EqualTo(["Heparin", "Age"]));
    }

    [Test]
    public void A_job_that_she_has_submitted_counts_although_the_hub_hides_it()
    {
        var amended = Sign(_first.Plan with { Version = 2, Reason = "Later." }, "ada");

        var study = Check(amended, [], [], own: [Submit(Planned, "ada")]);

        Assert.That(study.FindSubmission(Planned)?.Study, Is.EqualTo(_first.Hash));
    }

    [TestCase(3, false, "job.run2")]
    [TestCase(3, true, "job")]
    [TestCase(2, false, "job")]
    public void A_job_with_noise_runs_again_only_if_each_hospital_has_signed_that_it_has_not_begun(
        int heard, bool hasOneBegun, string name)
    {
        var plan = _first.Plan with { Version = 2, Reason = "One has left.", Hospitals = [.. Hospitals[..3]] };
        var fewer = Sign(plan, "ada");
        var answers = Hospitals[..heard].Select(one => Answer(fewer, one, hasOneBegun && one == Hospitals[0]));

        var study = Check(fewer, [.. answers], [Submit(Planned, "ada")]);

        var chosen = PlannedRuns.Choose(Planned, study, new ProgressLog(_ => { }, TimeProvider.System));
        Assert.That(chosen.Terms.Name, Is.EqualTo(name));
    }

    // A hospital signs such an answer about a version that it does not keep, or that is not its newest.
    [TestCase(false, "job")]
    [TestCase(true, "job.run2")]
    public void An_answer_without_a_list_of_jobs_denies_nothing_unless_the_study_is_unused(bool isUnused, string name)
    {
        var plan = _first.Plan with { Version = 2, Reason = "One has left.", Hospitals = [.. Hospitals[..3]] };
        var fewer = Sign(plan, "ada");
        var bare = new StudyProtocol.RequestVerdict(fewer.Hash, Verdict.Pending) { IsUnused = isUnused };
        var answers = Hospitals[..3].Select(one => new StudyEvidence.Entry(one, bare.SignedBy(_keys[$"{one}"])));

        var study = Check(fewer, [.. answers], [Submit(Planned, "ada")]);

        var chosen = PlannedRuns.Choose(Planned, study, new ProgressLog(_ => { }, TimeProvider.System));
        Assert.That(chosen.Terms.Name, Is.EqualTo(name));
    }

    private static CompiledJob PlanWithNoise()
    {
        const string Text = """
            job {
              name = job, analysis = describe, privacy { mode = patient-distributed, epsilon = 1 }
              dictionary.age { type = number, minimum = 0, maximum = 100, step = 1 }
            }
            """;
        var study = MadeUpStudy.Plan([.. Hospitals]);
        return JobSubmission.Prepare(new JobSource(Text, "job.conf").Open(study), study).Compiled;
    }

    private void Enrol(string name, Role role)
    {
        var folder = new IdentityFolder(Path.Combine(_folder, name));
        var invitation = InvitationFile.Read(_office.Invite(name, role, _folder, Day));
        _office.Admit([folder.Join(invitation, TimeProvider.System.GetUtcNow())]);
        _keys[name] = SigningKey.Wrap(PrivateFile.Read(folder.KeyFile));
    }

    private SignedStudy Sign(StudyPlan plan, string author) =>
        SignedStudy.Sign(_office.Fingerprint, plan, author, _keys[author]);

    private JobHeader Submit(CompiledJob job, string author) =>
        MadeUpStudy.Wrap(job, _first.Hash, author).SignedBy(_keys[author]).ToHeader();

    private StudyEvidence.Entry Answer(SignedStudy study, HospitalId hospital, bool hasBegun)
    {
        var use = new StudyProtocol.StudyUse(
            new SignedSnapshot(hospital, SnapshotName.None), JobsLeft: 0, Reviews: false, Outdated: [], Held: [],
            hasBegun ? [Planned.Terms.FullName] : [], Today: default);
        var answer = new StudyProtocol.RequestVerdict(study.Hash, Verdict.Approved) { Use = use };
        return new StudyEvidence.Entry(hospital, answer.SignedBy(_keys[$"{hospital}"]));
    }

    private VerifiedStudy Check(
        SignedStudy second, StudyEvidence.Entry[] answers, JobHeader[] jobs, JobHeader[]? own = null)
    {
        var evidence = new StudyEvidence([_first], [.. answers], [.. jobs]);
        var reply = StudyDetails.Describe(second, evidence, times: [default, default], away: [], jobs: []);
        return VerifiedStudy.Check(reply, _first.Plan.Name, _members, own ?? []);
    }
}
