using System.Text;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Hospital.Faults;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.Studies;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>
/// Runs a whole federation on one thread and a virtual clock, with the same machines as real nodes. One seed decides
/// the jobs, the order of all moves, and every fault. So the seed repeats a run exactly. A run has three acts:
/// <list type="number">
/// <item>Jobs are submitted while faults strike.</item>
/// <item>The faults stop. Every job must finish, or fail with a true reason.</item>
/// <item>Jobs that a fault has ended are submitted again. Now they must finish. Then the nodes must be idle.</item>
/// </list>
/// The <see cref="Invariants"/> are checked all the time. The idea is that of FoundationDB (Zhou et al., SIGMOD 2021)
/// and of TigerBeetle.
/// </summary>
internal sealed class FaultSimulator : IDisposable
{
    public const string Researcher = "ada";

    private static readonly TimeSpan FaultsLast = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan MaxAct = TimeSpan.FromMinutes(20);

    private readonly ulong _seed;
    private readonly List<SigningKey> _keys = [];
    private readonly Operator _operator;
    private readonly SigningKey _researcher;
    private readonly HybridKey _reader;

    /// <param name="scenario">Null: the seed chooses one.</param>
    /// <param name="trace">Gets every line of the history.</param>
    public FaultSimulator(ulong seed, Scenario? scenario = null, Action<string>? trace = null)
    {
        _seed = seed;
        Time = new Timeline(seed) { Trace = trace };
        Scenario = scenario ?? Scenario.Draw(Time);
        Invariants = new Invariants(this);
        Network = new Network(this);
        Cluster = new Cluster(this);
        Liar = new Liar(this);
        Accomplice = new Accomplice(this);
        OldDisk = new OldDisk(this);
        Database = new HubDatabase(Invariants);
        _operator = new Operator(this);
        var hubKey = CreateKey();
        var keys = Scenario.Hospitals.ToDictionary(hospital => hospital, _ => CreateKey());
        var members = keys.Select(pair => KeyValuePair.Create(pair.Key, pair.Value.Public));
        _researcher = CreateKey();
        _reader = HybridKey.Generate(new SeededSource(Time.DrawSeed()));
        var reader = RecipientKey.Sign(_reader.Public, _researcher);
        Person[] people = [new(Researcher, Role.Researcher, _researcher.Public) { Reader = reader }];
        Identity = new HubIdentity(hubKey, new Roster(hubKey.Public, members) { People = [.. people] });
        Studies = Scenario.PlanStudies().ToDictionary(study => study.Name, Sign);
        Amendments = Scenario.PlanStudies().SelectMany(Scenario.PlanAmendments).Select(Sign)
            .ToLookup(study => study.Plan.Name);
        foreach (var (hospital, key) in keys)
            Hospitals.Add(hospital, new HospitalNode(this, hospital, key));
    }

    public Timeline Time { get; }

    public Scenario Scenario { get; }

    public FaultRates Faults { get; private set; } = FaultRates.None;

    public bool HasHadFaults { get; private set; }

    public Invariants Invariants { get; }

    public Network Network { get; }

    public Cluster Cluster { get; }

    public Liar Liar { get; }

    public Accomplice Accomplice { get; }

    public OldDisk OldDisk { get; }

    /// <summary>The writes at which a node could have died.</summary>
    public int Writes { get; private set; }

    public HubDatabase Database { get; }

    public HubIdentity Identity { get; }

    /// <summary>The first versions. Each job names one of these.</summary>
    public Dictionary<string, SignedStudy> Studies { get; }

    public ILookup<string, SignedStudy> Amendments { get; }

    public OrderedDictionary<HospitalId, HospitalNode> Hospitals { get; } = [];

    /// <summary>The warnings and errors in the hub's log.</summary>
    public List<string> HubWarnings { get; } = [];

    /// <exception cref="AssertionException">Something did not hold. The message has the seed and the last moves.
    /// </exception>
    public void Run()
    {
        try
        {
            StartNodes();
            Faults = Scenario.Faults;
            Begin();
            RunUntil(Time.Elapsed + FaultsLast);
            Faults = FaultRates.None;
            Time.Note("The faults stop.");
            FinishJobs();
            RepeatFailedJobs();
            CheckIdle();
            Invariants.HubView.CheckBlindness();
        }
        catch (Exception e)
        {
            var where = e.StackTrace?.Contains(nameof(Invariants.Require), StringComparison.Ordinal) == true
                ? ""
                : $"\n{e.StackTrace}";
            throw new AssertionException($"Seed {_seed}: {e.Message}{where}\n{Scenario.Faults}\n"
                + $"{string.Join('\n', Time.History)}\nRepeat it: dotnet cake --target=Faults --seed={_seed}");
        }
    }

    public void Dispose()
    {
        _keys.ForEach(key => key.Dispose());
        _reader.Dispose();
    }

    /// <summary>Whether the node that is writing now dies.</summary>
    public bool DiesAtWrite()
    {
        var isFatal = ++Writes == Scenario.FatalWrite;
        HasHadFaults |= isFatal;
        return isFatal || Strikes(Faults.KillAtWrite);
    }

    public void Kill(Node writer, string when)
    {
        Node[] victims = Scenario.KillsAll ? [.. Cluster.Nodes, .. Hospitals.Values] : [writer];
        foreach (var node in victims)
            node.Kill(when);
    }

    /// <summary>What the researcher can decrypt of a result; null if she can decrypt nothing.</summary>
    public JobOutcome? Open(ReleasedResult result)
    {
        if (result.Result.Content is { IsInMemory: false, FileHash: { } name } && Database.Find(name) is { } stored)
            result = result with { Result = result.Result with { Content = Payload.Of(new(stored.AsSpan())) } };
        return result.Open(_researcher.Public.Hash, _reader) is var (_, bytes) ? JobOutcome.Parse(bytes) : null;
    }

    /// <summary>Whether a fault of this probability happens now.</summary>
    public bool Strikes(double probability)
    {
        var strikes = Time.Chance(probability);
        HasHadFaults |= strikes;
        return strikes;
    }

    /// <param name="job">Its name in the scenario.</param>
    public SchedulerProtocol.Submit Sign(string job)
    {
        var compiled = Scenario.Jobs.Single(one => one.Terms.Name == job);
        var run = Scenario.Open(compiled.Terms.FullName);
        var needsAll = run.NeedsAll(Scenario.Hospitals) || !run.Context.HasNoise && Scenario.NeedsAll;
        var signed = new SignedJob(Studies[compiled.Terms.Study].Hash, compiled, run.Outline, needsAll, Researcher);
        return new(signed.SignedBy(_researcher), $"{job}.conf");
    }

    public void Log(Mailbox actor, Effect.Log line)
    {
        var parts = line.Template.Split('{', '}');
        Invariants.Require(parts.Length / 2 == line.Values.Length, $"The values do not fit '{line.Template}'.");
        var text = string.Concat(parts.Select((part, index) => index % 2 == 0 ? part : $"{line.Values[index / 2]}"));
        Invariants.Require(!text.Contains(InternalFaults.Unexpected.Code(), StringComparison.Ordinal), text);
        if (actor is SimulatedGateway or SimulatedConnection && line.Severity != Severity.Info)
            Invariants.CheckWarningOfSession(text);
        if (actor.Node is HubNode)
            Invariants.HubView.Note(Encoding.UTF8.GetBytes(text));
        Time.Note($"{actor} logs: {text}");
        if (actor.Node is HubNode && line.Severity != Severity.Info)
            HubWarnings.Add(text);
    }

    private SignedStudy Sign(StudyPlan plan) => SignedStudy.Sign(federation: default, plan, Researcher, _researcher);

    private SigningKey CreateKey()
    {
        _keys.Add(SigningKey.Create(new SeededSource(Time.DrawSeed()), isSimulated: true));
        return _keys[^1];
    }

    private void StartNodes()
    {
        Cluster.Start();
        RunUntil(TimeSpan.FromSeconds(1));
        foreach (var hospital in Hospitals.Values)
            hospital.Start();
        RunUntil(TimeSpan.FromSeconds(2));
    }

    private void Begin()
    {
        var spread = Time.Choose(0.001, 0.5, 4);
        var delay = TimeSpan.Zero;
        foreach (var job in Scenario.Jobs)
            Time.After(delay += Time.UpTo(spread), () => _operator.Submit(job.Terms.Name));
        foreach (var later in Amendments)
            _operator.Propose([Studies[later.Key], .. later]);
        for (var second = 0; second < FaultsLast.TotalSeconds - 1; second++)
            Time.After(TimeSpan.FromSeconds(second) + Time.UpTo(1), Disturb);
        if (Scenario.Revokes)
            Time.After(delay + Time.UpTo(4), Revoke);
        if (Scenario.PutsBackDisk)
            OldDisk.Begin();
    }

    private void Revoke()
    {
        HasHadFaults = true;
        Accomplice.Revoke(Time.Choose(Hospitals.Values));
    }

    private void Disturb()
    {
        foreach (var hospital in Hospitals.Values.Where(_ => Scenario.PutsBackDisk))
            hospital.AnnounceGrowth();
        if (Strikes(Faults.Kill))
            ChooseVictim().Kill("by chance");
        if (Strikes(Faults.NewLeader))
            Cluster.Split();
        if (Strikes(Faults.HandOver))
            Cluster.HandOver();
        if (Strikes(Faults.Command))
            _operator.Disturb();
        if (Strikes(Faults.FaultyPolicy))
            _operator.BreakPolicy();
        if (Strikes(Faults.Withdrawal))
            Time.Choose(Hospitals.Values).Officer.Disturb();
    }

    private Node ChooseVictim() =>
        Time.Choose<Node>(Cluster.Chosen, Time.Choose(Hospitals.Values), Time.Choose(Hospitals.Values));

    private void RunUntil(TimeSpan end)
    {
        var hasArrived = false;
        Time.After(end - Time.Elapsed, () => hasArrived = true);
        while (!hasArrived && Time.TryMove(end))
            Invariants.CheckState();
    }

    // The first seconds let delayed messages and commands arrive.
    private void FinishJobs()
    {
        var end = Time.Elapsed + MaxAct;
        do
        {
            RunUntil(Time.Elapsed + TimeSpan.FromSeconds(16));
            _operator.Restore();
            var open = ListUnended();
            Invariants.Require(Time.Elapsed < end, $"These jobs do not end: {string.Join(", ", open)}.");
        }
        while (ListUnended().Any());
    }

    // The hub refuses a job whose earlier job has ended without a result. The operator submits it again later.
    private IEnumerable<string> ListUnended() =>
        from job in Scenario.Jobs.Select(job => job.Terms)
        where !Invariants.Ends.ContainsKey(job.FullName)
        where job.EarlierJob is null || Invariants.Submitted.Contains(job.FullName)
        select job.FullName;

    private void RepeatFailedJobs()
    {
        RunUntil(Time.Elapsed + TimeSpan.FromSeconds(30));
        var unlucky = Scenario.Jobs.Select(job => job.Terms)
            .Where(job => !Invariants.Ends.TryGetValue(job.FullName, out var end) || !IsFinal(end));
        Invariants.Require(
            HasHadFaults || Invariants.Failures.All(IsAboutPolicy), "An attempt failed without a fault.");
        foreach (var job in unlucky.ToList())
        {
            // The earlier job can end for good, before it has a model.
            if (job.EarlierJob is { } earlier && Invariants.Ends[earlier].Stage != JobStage.Done)
                continue;
            _operator.Submit(job.Name);
            FinishJobs();
            var end = Invariants.Ends[job.FullName];
            Invariants.Require(
                IsFinal(end) || Liar.HasLied, $"Job {job.FullName} fails again, without any fault: {end.Reason}");
        }
    }

    private bool IsFinal(SchedulerEvent.JobEnded end)
    {
        if (end.Fault is not { Number: var reason })
            return end.Stage == JobStage.Done;
        // A result needs the signature of each reviewer, and a hospital signs nothing about patients it has replaced.
        if (reason == SumFaults.ResultHeld)
            return Scenario.Reviewers.Any(reviewer => Hospitals[reviewer].Officer.HasReplacedPatients(end.Job));
        return reason.IsAnyOf(HospitalFaults.RoundsAbovePolicy, PrivacyFaults.BudgetExhausted,
            PrivacyFaults.GrantExhausted, StudyFaults.JobRunsOnce);
    }

    private static bool IsAboutPolicy(FederationEvent.AttemptFailed failure) => failure.Dropped.Any(
        dropout =>
            dropout.Number == HospitalFaults.RoundsAbovePolicy || dropout.Number == PrivacyFaults.BudgetExhausted);

    // After faults, a hospital may have missed the end of a job. It then frees the job after a day of silence.
    private void CheckIdle()
    {
        RunUntil(Time.Elapsed + TimeSpan.FromSeconds(10));
        Invariants.CheckConnected();
        var actors = string.Join(", ", Cluster.Chosen.Root!.Children);
        Invariants.Require(actors.Length == 0, $"All jobs have ended, but these actors live: {actors}.");
        // A day of empty questions and answers would take longer than the whole run.
        Cluster.Chosen.Leader.Stop();
        Cluster.Chosen.Gateway.Stop();
        foreach (var hospital in Hospitals.Values)
            hospital.Connection.Stop();
        if (HasHadFaults)
            RunUntil(Time.Elapsed + TimeSpan.FromHours(26));
        foreach (var hospital in Hospitals.Values)
            Invariants.Require(hospital.OpenJobs == 0, $"All jobs have ended, but {hospital} keeps one open.");
    }
}
