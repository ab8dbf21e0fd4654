using FedActors.Core.Studies;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.WitnessProtocol;

namespace FedActors.Hospital.Tests.Site;

/// <summary>A keeper on real files, which a test replaces by an old copy.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class RollbackDetectorTests
{
    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-keeper-").FullName;
    private readonly PlayedHub _hub = new(TestPlans.Small(rounds: 1), hospitals: 3);
    private Dictionary<string, byte[]> _copy = [];

    private StudyLogFile LogFile => new(_folder);

    private ReleaseFile Releases => new(_folder, TimeProvider.System);

    private string Study => _hub.Authorization.Study.Plan.Name;

    [SetUp]
    public void ApproveAndCopy()
    {
        LogFile.Write(_ => new StudyEvent.StudyReceived(default, _hub.Authorization.Study, _hub.Ids[0]));
        Approve();
        Releases.RequireWritable();
        _copy = Directory.GetFiles(_folder, "*", SearchOption.AllDirectories)
            .ToDictionary(file => file, File.ReadAllBytes);
    }

    [TearDown]
    public void DeleteFiles()
    {
        _hub.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Test]
    public void Heads_that_the_records_contain_raise_no_alarm()
    {
        var first = Start().Sign();
        Withdraw();
        Release();

        Show(Start(), first, Start().Sign());

        Assert.That(LogFile.Read().Restore, Is.Null);
    }

    [Test]
    public void An_answer_to_the_hub_has_a_new_decision_but_new_releases_wait_for_an_announcement()
    {
        var keeper = Start();
        var question = new HeadsShown(default, []);
        var first = keeper.Exchange(question).Answer.Heads[0];

        Release();
        Assert.That(keeper.Exchange(question).Answer.Heads[0], Is.SameAs(first));
        Assert.That(keeper.Exchange(shown: null).Answer.Heads[0].Releases.Entries, Is.EqualTo(1));
        Withdraw();
        Assert.That(keeper.Exchange(question).Answer.Heads[0].Decisions, Is.EqualTo(first.Decisions + 1));
    }

    [Test]
    public void A_book_that_has_grown_as_long_again_still_lacks_the_withdrawal([Values(0, 1, 5)] int newEntries)
    {
        Withdraw();
        var lost = Start().Sign();
        PutBack();
        for (var entry = 0; entry < newEntries; entry++)
            Approve();
        var keeper = Start();
        var witness = RecordWitness.Empty.Remember(lost, keeper.Sign());

        Show(keeper, [.. witness.ListAll()]);

        Assert.That(LogFile.Read().FindStudy(Study)!.Approval, Is.Null);
        Assert.That(LogFile.Read().FindRollbackFault(default)?.What, Does.Contain($"had refused or left: {Study}"));
    }

    [Test]
    public void A_release_record_that_is_replaced_under_a_running_node_needs_no_witness()
    {
        var keeper = Start();
        Release();
        keeper.Sign();
        PutBack();

        keeper.Sign();

        Assert.That(LogFile.Read().Restore!.Loss!.Seen.Releases.Entries, Is.EqualTo(1));
    }

    [Test]
    public void A_lost_head_alarms_once_but_a_head_with_a_further_decision_alarms_again()
    {
        Release();
        var early = Start().Sign();
        Release();
        var busy = Start().Sign();
        Withdraw();
        var withdrawn = Start().Sign();
        PutBack();
        Show(Start(), early);
        Approve();

        Show(Start(), early, busy);
        Assert.That(LogFile.Read().FindStudy(Study)!.Approval, Is.Not.Null);
        Show(Start(), withdrawn);
        Assert.That(LogFile.Read().FindStudy(Study)!.Approval, Is.Null);
        Approve();
        Show(Start(), early, busy, withdrawn);
        Assert.That(LogFile.Read().FindStudy(Study)!.Approval, Is.Not.Null);
    }

    [Test]
    public void The_same_copy_alarms_again_although_the_witness_is_full_of_longer_records()
    {
        var witness = RecordWitness.Empty;
        for (var run = 0; run < 2 * RecordWitness.MaxRuns; run++)
        {
            Approve();
            witness = witness.Remember(Start().Sign());
        }
        PutBack();
        Show(Start(), [.. witness.ListAll()]);
        var marked = Start().Sign();
        PutBack();

        Show(Start(), [.. witness.Remember(marked).ListAll()]);

        Assert.That(LogFile.Read().Restore!.Loss!.Seen.Generation, Is.EqualTo(marked.Generation).And.Positive);
    }

    [Test]
    public void No_head_counts_that_the_present_key_has_not_signed()
    {
        var own = Start().Sign();
        var invented = own with { StudyLog = new ChainHead(99, default) };

        Show(Start(), invented, invented.SignedBy(_hub.Study.HubKey));

        Assert.That(LogFile.Read().Restore, Is.Null);
    }

    [Test]
    public void The_heads_of_a_new_key_replace_higher_ones_of_the_former_key()
    {
        var own = Start().Sign();
        var former = (own with { StudyLog = new ChainHead(99, default) }).SignedBy(_hub.Study.HubKey);

        Assert.That(RecordWitness.Empty.Remember(former, own).ListAll(), Is.EqualTo([own]));
    }

    [Test]
    public void A_lost_head_is_not_forgotten_while_the_records_cannot_be_read()
    {
        Withdraw();
        var lost = Start().Sign();
        PutBack();
        File.WriteAllText(Releases.HeadPath, "damaged");
        var keeper = Start();

        Show(keeper, lost);
        Assert.That(keeper.RequireCompared, Throws.InstanceOf<FaultException>());
        PutBack();
        keeper.RequireCompared();

        Assert.That(LogFile.Read().Restore, Is.Not.Null);
    }

    [Test]
    public void A_steered_fit_leaves_the_head_as_it_is()
    {
        var before = Start().Sign();

        LogFile.Write(_ => new StudyEvent.ReadingFailed(default, $"{Study}.fit", 2, DataAccessFailure.SteeredFit, ""));

        Assert.That(Start().Sign().StudyLog, Is.EqualTo(before.StudyLog));
    }

    [Test]
    public void A_node_answers_nothing_until_the_hub_has_repeated_its_run()
    {
        var keeper = Start();
        using var machine = new HospitalMachine(CreateSite() with { RollbackDetector = keeper });
        var question = new StudyProtocol.AnswersRequested(1, []);

        Assert.That(Handle(question), Has.None.EqualTo(question));
        var replayed = keeper.Exchange(new HeadsShown(Complete: Start().Sign().Run, []));
        Assert.That(Handle(replayed), Has.None.EqualTo(question));
        Assert.That(Handle(keeper.Exchange(new HeadsShown(replayed.Answer.Waiting, []))), Has.One.EqualTo(question));

        List<object> Handle(object input) =>
            [.. machine.Handle(input, Peer.Parent, default).Effects.OfType<Effect.Send>().Select(send => send.Message)];
    }

    [Test]
    public void The_hub_cannot_take_a_head_out_of_a_parcel()
    {
        var parcel = new KeyEnvelope(_hub.Ids[1], _hub.Ids[0], default, default, default) { Heads = [Start().Sign()] }
            .SignedBy(_hub.Study.Keys[_hub.Ids[1]], generation: default);

        Assert.That(parcel.HasValidSignature(_hub.Study.Roster, generation: default));
        Assert.That((parcel with { Heads = [] }).HasValidSignature(_hub.Study.Roster, generation: default), Is.False);
    }

    [Test]
    public void Each_entry_that_names_an_officer_is_a_decision_for_the_log()
    {
        var kinds = typeof(StudyEvent).GetNestedTypes().Where(kind => kind.GetProperty("Officer") is not null).ToList();

        foreach (var kind in kinds)
        {
            var constructor = kind.GetConstructors().Single();
            var values = constructor.GetParameters().Select(parameter => MakeUp(parameter.ParameterType));
            var entry = (StudyEvent)constructor.Invoke([.. values]);
            Assert.That(DecisionLogEntry.Find(entry, StudyLog.Empty)?.Officer, Is.EqualTo("text"), kind.Name);
        }
        Assert.That(kinds, Is.Not.Empty);

        static object? MakeUp(Type type)
        {
            if (type == typeof(PrivacyScope))
                return new PrivacyScope("ward", default);
            return type == typeof(string) ? "text" : Activator.CreateInstance(type);
        }
    }

    private static void Show(RollbackDetector rollbackDetector, params RecordHead[] heads) =>
        rollbackDetector.Exchange(new HeadsShown(default, [.. heads]));

    private HospitalSite CreateSite() => _hub[0].Site with
    {
        Studies = new HospitalStudies(LogFile, new StudyReader(TestPlans.OnlyTraining), TimeProvider.System),
        ReleaseRecord = Releases,
    };

    private RollbackDetector Start() => new(CreateSite(), LogFile, Releases, remembered: [], log: _ => { });

    private void Approve() => LogFile.Write(_ => new StudyEvent.StudyApproved(default, Study, "Ode", default, 9));

    private void Withdraw() => LogFile.Write(_ => new StudyEvent.StudyRefused(default, Study, "Ode", "A test."));

    private void Release() => Releases.Append(ReleaseEntry.DescribeSignature(_hub.Authorization, "A test."));

    private void PutBack()
    {
        foreach (var (file, bytes) in _copy)
            File.WriteAllBytes(file, bytes);
    }
}
