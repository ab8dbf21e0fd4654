using System.Text.Json;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Steps;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;

namespace FedActors.Node.Tests;

/// <summary>What a hospital finds out about a network before its approval. No node and no PyTorch runs.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class NetworkApprovalTests : IDisposable
{
    private const string Private = "privacy { mode = patient-distributed, epsilon = 1 }";
    private const string Environment = "environments.default.python = python3";
    private const string Dictionary = "dictionary { scan { type = file, label = X-ray }, y.type = boolean }";

    private static readonly StudyPlan Plan = PaperStudy.Plan("ward", MadeUpStudy.NameHospitals(3));
    private static readonly Fault Undecided = new(JobFaults.FilesInTransit, "", "", "");

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [TestCase(Private, "private", "NETWORK, INITIAL WEIGHTS")]
    [TestCase("", "trusted", "TRAINING WITHOUT DP, NETWORK")]
    public void The_page_describes_a_planned_network_with_its_files_and_risks(string keys, string level, string risks)
    {
        var job = Compile(keys);

        var page = CreatePage(Plan with { Jobs = [job] });

        Assert.That(FindRisks(page).Heading, Does.EndWith(level));
        Assert.That(FindRisks(page).Facts.Select(fact => fact.Name), Is.SupersetOf(risks.Split(", ")));
        Assert.That(ReadJob(page),
            Does.Contain("1 channel of 8 × 8").And.Contain("convolution").And.Contain("3 trained, 2 frozen")
                .And.Contain($"12 bytes, SHA-256 {job.Terms.Weights}"));
    }

    // The network has three weights.
    [TestCase("", "fedsgd", "8 B per round in each direction, or 4.0 kB in 500 rounds", "a random 4% of")]
    [TestCase("training.learning-rate = 0.1", "fedsgd", "500 rounds", "a random 4% of")]
    [TestCase("training { algorithm = fedsgd, rounds = 40 }", "fedsgd", "40 rounds", "a random 50% of")]
    [TestCase("training { algorithm = fedavg, rounds = 40 }", "fedavg", "12 B per round", "all training rows")]
    [TestCase("training.rounds = 40", "scaffold", "24 B per round", "a random 50% of")]
    [TestCase("training.epochs = 0.5", "scaffold", "20 rounds", "a random 50% of")]
    public void The_page_gives_the_traffic_and_the_rows_of_the_jobs_algorithm(
        string keys, string algorithm, string traffic, string rows)
    {
        var job = Compile(keys);

        var page = CreatePage(Plan with { Jobs = [job] });

        Assert.That(AnalysisRun.Open(job, AnalysisCatalog.BuiltIn.Create).Limits.Method, Is.EqualTo(algorithm));
        Assert.That(ReadJob(page),
            Does.Contain(traffic).And.Contain(rows));
    }

    [TestCase("training.batch-size = 8", "FA-1008")]
    [TestCase("secure-aggregation.ring-bits = 32", "64 bits")]
    [TestCase("training { algorithm = fedsgd, epochs = 20 }", "epochs")]
    [TestCase($"training.algorithm = fedsgd, {Private}", "only without differential privacy")]
    [TestCase($"training.algorithm = scaffold, {Private}", "only without differential privacy")]
    public void A_setting_that_the_algorithm_cannot_follow_is_refused(string keys, string reason) =>
        Assert.That(() => Compile(keys), Throws.InstanceOf<FaultException>().With.Message.Contain(reason));

    [Test]
    public void The_page_of_a_private_study_asks_for_trust_in_the_author_of_its_network()
    {
        var page = CreatePage(Plan with { Jobs = [Compile(Private)] });

        Assert.That(FindRisks(page).Paragraphs[0], Does.Contain("what a neural network reveals through timing"));
        Assert.That(FindNetworkRisk(page), Does.Contain("not to attack through timing").And.Contain("job \"cnn\""));
    }

    [Test]
    public void The_page_warns_of_timing_for_a_job_that_only_validates_a_network()
    {
        Compile(Private);
        File.WriteAllText(Path.Combine(_folder, "check.conf"),
            $"job {{ name = check, analysis = validate, model.from = cnn, {Dictionary} }}");
        var studyFile = Path.Combine(_folder, "study.conf");
        File.WriteAllText(studyFile, """
            study { name = scans, purpose = "A test.", ends = 2099-12-31, people = [rita], hospitals = [h1, h2, h3]
              dataset = ward, columns = [scan, y], jobs = [job.conf, check.conf]
              privacy { epsilon = 2, delta = 1e-5 } }
            """);

        var page = CreatePage(StudyFile.Read(studyFile));

        Assert.That(FindRisks(page).Heading, Does.EndWith("planned"));
        Assert.That(FindNetworkRisk(page), Does.Contain("\"check\""));
    }

    [TestCase(0, 0, false)]
    [TestCase(1, 0, true)]
    [TestCase(0, 1, true)]
    public void The_page_warns_of_timing_if_a_job_that_no_officer_sees_could_bring_a_network(
        int unplanned, int exploring, bool warns)
    {
        var page = CreatePage(Plan with { UnplannedJobs = unplanned, Explore = new(["validate"], exploring) });

        Assert.That(FindNetworkRisk(page), warns ? Does.Contain("not to attack through timing") : Is.Null);
        // A study that explores has the level trusted, whose summary promises nothing.
        Assert.That(FindRisks(page).Paragraphs[0].Contains("through timing", StringComparison.Ordinal),
            Is.EqualTo(warns && exploring == 0));
    }

    [TestCase(false, Environment)]
    [TestCase(null, "")]
    public void The_page_omits_unseen_networks_if_the_study_excludes_them_or_the_node_has_no_environment(
        bool? networks, string node)
    {
        var plan = Plan with { UnplannedJobs = 1, Explore = new(["validate"], 1), Networks = networks };

        Assert.That($"{FindRisks(CreatePage(node, plan))}", Does.Not.Contain("network").IgnoreCase);
    }

    [Test]
    public void A_study_that_excludes_networks_refuses_one_and_needs_a_decision_to_allow_them()
    {
        var excluding = Plan with { Networks = false };

        var fault = Assert.Throws<FaultException>(
            () => StudyFile.Check(excluding with { Jobs = [Compile(Private)] }, AnalysisCatalog.BuiltIn))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(JobFaults.JobBeyondStudy));
        Assert.That(StudyVersions.IsNarrower(excluding, Plan) && !StudyVersions.IsNarrower(Plan, excluding));
    }

    [Test]
    public void An_unplanned_network_needs_a_decision_if_the_approval_left_out_its_risk([Values] bool wasLeftOut)
    {
        var study = new SignedStudy(default, Plan with { UnplannedJobs = 1 }, Plan.People[0], default);
        var job = PaperStudy.Wrap(Compile(Private), study, study.Author);
        var approval = new StudyEvent.StudyApproved(default, Plan.Name, "Dr. Ode", Snapshot: default, Patients: 9);
        var log = StudyLog.Empty.Apply(new StudyEvent.StudyReceived(default, study, Plan.Hospitals[0]))
            .Apply(approval with { ExcludesNetworks = wasLeftOut })
            .Apply(new StudyEvent.JobReceived(default, job.Terms.FullName, job));

        var status = new JobApprovalStatus(
            new(AnalysisCatalog.BuiltIn.Create), log.FindStudy(Plan.Name)!, log.FindJob(job.Hash)!, roster: null);

        Assert.That(status.ExplainRequiredDecision() is not null, Is.EqualTo(wasLeftOut));
    }

    [Test]
    public void The_page_warns_of_timing_once_the_officer_has_approved_a_network_by_name()
    {
        var study = new SignedStudy(default, Plan, "rita", new(new byte[Signature.Size]));
        var job = PaperStudy.Wrap(Compile(Private), study, study.Author) with { Signature = study.Signature };
        var received = new StudyEvent.JobReceived(default, job.Terms.FullName, job);
        var approved = new StudyEvent.JobDecided(default, job.Terms.FullName, "Dr. Ode", IsApproved: true, "");

        var page = CreatePage(Plan, received, approved);

        Assert.That(FindNetworkRisk(page), Does.Contain("job \"cnn\""));
    }

    [TestCase("environments.gpu.python = python3")]
    [TestCase("environments.default.python = /no/python")]
    public void A_node_without_the_jobs_environment_says_so(string keys)
    {
        var readiness = new NetworkReadiness(WriteNode(keys), default) { OnChecked = () => { } };
        var job = Compile(Private);

        Assert.That(() => readiness.CheckEnvironment(job, Undecided)?.Number,
            Is.EqualTo(JobFaults.CannotRunNetwork).After(60_000, 20));
    }

    [Test]
    public async Task A_description_that_is_not_true_is_found()
    {
        var node = WriteNode("");
        var job = Compile(Private);
        var graph = job.Terms.FindFile(AttachedFile.Network)!;
        var content = graph.FindContent()?.ToArray();
        await new FileStore(node.Data).ReceiveAsync(Plan.Name, graph, _ => Task.FromResult(content));
        var lie = CompiledJob.Create(job.Terms, job.Settings.Replace("[1,8,8]", "[1,4,4]", StringComparison.Ordinal));
        var readiness = new NetworkReadiness(node, default) { OnChecked = () => { } };

        Assert.That(readiness.CheckDescription(job), Is.Null);
        Assert.That(readiness.CheckDescription(lie)?.Number, Is.EqualTo(JobFaults.CannotRunNetwork));
    }

    [Test]
    public void An_environment_needs_a_sandbox_by_default_and_a_unit_for_its_memory()
    {
        var read = WriteNode("environments.default { python = python3, memory = 16G }").Settings.Environments[0];

        Assert.That((read.Python, read.Memory, read.RequiresSandbox), Is.EqualTo(("python3", 16L << 30, true)));
        Assert.Throws<FaultException>(() => WriteNode("environments.default { python = python3, memory = 16000 }"));
    }

    private static PageSection FindRisks(ApprovalPage page) =>
        page.Sections.Single(section => section.Heading.StartsWith(AccessLevelText.Heading, StringComparison.Ordinal));

    private static string ReadJob(ApprovalPage page) =>
        PageSection.Clean($"{page.Sections.Single(section => section.Heading == "Planned job \"cnn\"")}");

    private static string? FindNetworkRisk(ApprovalPage page) =>
        FindRisks(page).Facts.Where(fact => fact.Name == "NETWORK").Select(fact => fact.Text).SingleOrDefault();

    private ApprovalPage CreatePage(StudyPlan plan, params StudyEvent[] laterEvents) =>
        CreatePage(Environment, plan, laterEvents);

    private ApprovalPage CreatePage(string nodeKeys, StudyPlan plan, params StudyEvent[] laterEvents)
    {
        var node = WriteNode(nodeKeys);
        var study = new SignedStudy(default, plan, "rita", new(new byte[Signature.Size]));
        var log = new StudyLogFile(node.Data);
        log.Write(_ => new StudyEvent.StudyReceived(default, study, plan.Hospitals[0]));
        foreach (var later in laterEvents)
            log.Write(_ => later);
        var officer = new DataOfficer(node, "Dr. Ode", TimeProvider.System);
        return ApprovalPage.Create(officer.ReviewWithoutSnapshot(plan.Name));
    }

    private HospitalNode WriteNode(string keys)
    {
        var file = Path.Combine(_folder, "node.conf");
        File.WriteAllText(file, $$"""
            node { role = hospital, data = state
              hospital { datasets.ward { query = "SELECT 1", {{Dictionary}} }
                {{keys}} } }
            """);
        return HospitalNode.Read(file);
    }

    private CompiledJob Compile(string keys)
    {
        const string Network = """
            {"format":1,"images":[{"column":"scan","shape":[1,8,8]}],"mask":null,"terms":[],"outcome":"binary",
             "outputs":1,"trained":["head"],"graphs":{"prediction":{"nodes":[{"op":"convolution"}]}}}
            """;
        var header = JsonSerializer.SerializeToUtf8Bytes(JsonElement.Parse($$"""
            {"__metadata__":{"network":{{JsonSerializer.Serialize(Network)}} },
             "body":{"dtype":"F32","shape":[2],"data_offsets":[0,8]},
             "head":{"dtype":"F32","shape":[3],"data_offsets":[8,20]} }
            """));
        File.WriteAllBytes(
            Path.Combine(_folder, "net"), [.. BitConverter.GetBytes(header.LongLength), .. header, .. new byte[20]]);
        var text = $$"""
            job { name = cnn, target = y, inputs = [scan], model { kind = torch, file = net }, {{Dictionary}}
              {{keys}} }
            """;
        var path = Path.Combine(_folder, "job.conf");
        File.WriteAllText(path, text);
        return JobSubmission.Prepare(JobFile.FromText(text, path, []), Plan).Compiled;
    }
}
