using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Studies;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Site;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;
using Microsoft.Extensions.Time.Testing;
using static FedActors.Protocol.Messages.StudyProtocol;

namespace FedActors.Attacks.Tests.CostlyProposals;

/// <summary>The inbox of a hospital with one approved study. The test plays the hub, and signs for the researchers.
/// </summary>
internal sealed class ReadingHospital : IDisposable
{
    private static readonly ImmutableArray<HospitalId> Hospitals = [new("berlin"), new("madrid"), new("paris")];

    private readonly SigningKey _key = SigningKey.Create(SecureRandomSource.Instance, isSimulated: true);
    private readonly SigningKey _hub = SigningKey.Create(SecureRandomSource.Instance, isSimulated: true);
    private readonly MemoryBook _studyLog = new();
    private readonly ParsingLimit _limit;
    private readonly Roster _roster;
    private StudyInbox _inbox;

    public ReadingHospital(ParsingLimit limit)
    {
        _limit = limit with { Clock = () => Look(limit) };
        _roster = new Roster(_hub.Public, [new(Hospitals[0], _key.Public)])
        {
            People = [new("eve", Role.Researcher, _key.Public), new("rita", Role.Researcher, _key.Public)],
        };
        _inbox = Start();
        Approved = SignedStudy.Sign(default, Plan("approved"), "rita", _key);
        _studyLog.Add(new StudyEvent.StudyReceived(default, Approved, Hospitals[0]));
        var keys = MemberKey.List(Approved.Plan, _roster);
        _studyLog.Add(new StudyEvent.StudyApproved(default, "approved", "officer", default, 24) { Keys = keys });
    }

    public static CompiledJob Honest =>
        field ??= JobFile.FromText(SmallFederation.JobText("honest", "analysis = describe"), "job.conf", []).Compile();

    public SignedStudy Approved { get; }

    /// <summary>The values of all lines.</summary>
    public List<string> Log { get; } = [];

    /// <summary>How often a reading has looked at its clock.</summary>
    public long Looks { get; private set; }

    public static StudyPlan Plan(string name, params IEnumerable<CompiledJob> jobs) => new(
        name, "A test.", "", DateOnly.MaxValue, ["eve", "rita"], Hospitals, "ward", ["*"],
        [.. jobs.Select((job, k) => job.WithStudy(name).Rename($"job-{k}"))], new PrivacyBudget(1000, 1e-3));

    public StudyRelayed Sign(StudyPlan plan, string author = "eve") =>
        new(SignedStudy.Sign(default, plan, author, _key));

    /// <summary>An unplanned job of the approved study.</summary>
    public JobRelayed Sign(CompiledJob job) =>
        new(new SignedJob(Approved.Hash, job.WithStudy("approved"), new("", ""), NeedsAll: true, "eve").SignedBy(_key));

    /// <summary>Null if the hospital has kept the request.</summary>
    public RequestVerdict? Relay(IStudyQuestion request) => (_inbox.Receive(request) as Answered)?.Answers.Single();

    /// <summary>Asks about all kept requests, and returns the answer about the approved study.</summary>
    public RequestVerdict Ask()
    {
        var studies = _studyLog.Read().Studies.ToList();
        var jobs = studies.SelectMany(study => study.Jobs).Select(job => job.Hash);
        var question = new AnswersRequested(1, [Approved.Hash, .. studies.Select(study => study.Newest.Hash), .. jobs]);
        return ((Answered)_inbox.Receive(question)!).Answers[0];
    }

    /// <summary>Keeps only the book.</summary>
    public void Restart() => _inbox = Start();

    public void Dispose()
    {
        _key.Dispose();
        _hub.Dispose();
    }

    private TimeSpan Look(ParsingLimit limit)
    {
        Looks++;
        return limit.Clock();
    }

    private StudyInbox Start()
    {
        var security = new SecureAggregationOptions(_key, _roster, SecureRandomSource.Instance);
        var site = new HospitalSite(Hospitals[0], Data: null!, security, AnalysisCatalog.BuiltIn.Create)
        {
            Studies = new(_studyLog, new StudyReader(AnalysisCatalog.BuiltIn.Create), new FakeTimeProvider())
            {
                Trial = new RequestCostCheck(AnalysisCatalog.BuiltIn, _limit),
                ListDatasets = () => [new OfferedDataset("ward", [.. CostlyJob.Columns])],
            },
            Updates = PolicyFile.DefaultUpdates with { MaximumAccess = AccessLevel.Trusted },
        };
        return new StudyInbox(site, line =>
        {
            var (_, _, values) = line;
            Log.Add(string.Join(' ', values.Select(value => $"{value}")));
        });
    }
}
