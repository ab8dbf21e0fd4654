using System.Collections.Immutable;
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using FedActors.Analyses.Tables;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Connection;
using FedActors.Hub.Adding;
using FedActors.Hub.Gateway;
using FedActors.Hub.Jobs;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Storage;
using FedActors.Simulation.Rehearsals;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Benchmarks;

/// <summary>The connection between hospitals and their hub, over TLS on loopback, with both ends in this process.</summary>
internal static class ConnectionBench
{
    /// <summary>How fast large files travel, compared with a bare TLS copy.</summary>
    public static async Task TransferAsync(int megabytes)
    {
        using var federation = new Federation(1);
        var (files, models, bytes) = (new HospitalFiles(), new ModelCaches(), megabytes * 1_000_000 / 8 * 8);
        using var system = ActorSystem.Create("bench", Reference.Config);
        await using var port = await federation.ListenAsync(ActorRefs.Nobody, files, system);
        using var client = federation.ClientOf("h0000");
        files.Open(models);
        var model = GlobalModel.Of(new double[bytes / 8]);
        models.Open("bench").Add(model);
        files.Offer("bench", new HospitalId("h0000"), model.Hash);
        var update = new byte[bytes];
        Array.Fill(update, (byte)1);
        var hashing = await Measure(() => Task.FromResult(Digest.Of(update)));
        Console.WriteLine($"SHA-256 alone: {hashing:F0} MB/s");
        await CompareAsync("model to the hospital", async _ =>
        {
            var file = new Download(Path.Combine(federation.Folder, "models"), model.Hash, TimeProvider.System);
            await client.FetchAsync(file, default);
            if (file.End() is null)
                throw new InvalidDataException("The model arrived damaged.");
        });
        await CompareAsync("masked update to the hub", async run =>
        {
            var request = new RoundProtocol.UploadRequested(new RoundId("bench", run, 1), 0, 16)
            {
                Session = model.Hash,
                Total = bytes,
                File = model.Hash,
            };
            var done = new TaskCompletionSource();
            var aggregator = system.ActorOf(Props.Create<Aggregator>(files, request, done));
            await client.SendAsync(model.Hash, 0, bytes, (offset, _) => Task.FromResult(ByteString.Own(
                update.AsMemory((int)offset, (int)Math.Min(ChunkSize, bytes - offset)))), default);
            await done.Task;
            system.Stop(aggregator);
        });

        // The first run only makes the runtime compile the code.
        async Task CompareAsync(string what, Func<int, Task> work)
        {
            for (var run = 0; run <= 3; run++)
            {
                var (bare, rate) = (await Measure(() => CopyAsync(federation, bytes)), await Measure(() => work(run)));
                if (run > 0)
                    Console.WriteLine(FormattableString.Invariant(
                        $"{what}: {rate:F0} MB/s, {rate / bare:F2} of a bare TLS copy ({bare:F0} MB/s)"));
            }
            Console.WriteLine($"{what}: both ends together grow by {await GrowthAsync(() => work(4)) / 1e6:F0} MB");
        }

        async Task<double> Measure(Func<Task> work)
        {
            GC.Collect();
            var watch = Stopwatch.StartNew();
            await work();
            return bytes / 1e6 / watch.Elapsed.TotalSeconds;
        }
    }

    // The largest growth of the resident memory during the work, in bytes.
    private static async Task<long> GrowthAsync(Func<Task> work)
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        var (before, most) = (Environment.WorkingSet, 0L);
        var working = Task.Run(work);
        while (await Task.WhenAny(working, Task.Delay(5)) != working)
            most = Math.Max(most, Environment.WorkingSet);
        await working;
        return Math.Max(most, Environment.WorkingSet) - before;
    }

    /// <summary>Rounds of a small model with many hospitals, each with its own connection and agent. All hospitals run in a
    /// second process.</summary>
    public static async Task CrowdAsync(int hospitals, int rounds)
    {
        using var federation = new Federation(hospitals);
        var plan = new MadeUpTraining(TwoPatients.Features, 2L * hospitals, MadeUpTraining.TakeSingleSteps(rounds))
        {
            Minimum = Math.Max(3, hospitals * 9 / 10),
            WeightCap = 2,
        };
        var (hubMember, ids, files) = (federation.Open("hub"), federation.Hospitals, new HospitalFiles());
        using var hubKey = SiteKey.Own(federation.KeyOf("hub"));
        using var hub = ActorSystem.Create("hub", NodeSettings());
        var identity = new HubIdentity(hubKey, hubMember.Roster);
        var gateway = hub.ActorOf(HospitalGateway.Props(identity, TimeProvider.System, files));
        await using var port = await federation.ListenAsync(gateway, files, hub);
        var members = ImmutableArray.CreateRange(ids);
        var directory = new RemoteHospitals(() => members, TimeSpan.FromMinutes(10), TimeProvider.System);
        var models = new ModelCaches();
        directory.Open(gateway);
        gateway.Tell(new HospitalGateway.Open(directory, models, Digest.Of("crowd"u8), 0));
        using var sites = Process.Start(
            Environment.ProcessPath!, ["crowd-sites", federation.Folder, $"{federation.Port}", $"{hospitals}"]);
        try
        {
            while (ids.Count(directory.IsAttached) is var attached && attached < hospitals)
            {
                Console.WriteLine($"{attached} of {hospitals} hospitals are connected.");
                await Task.Delay(1000);
            }
            var database = StateDatabase.Open(new StoragePlan(StorageProvider.Sqlite, null), federation.Folder);
            var blobs = hub.ActorOf(BlobStore.Props(database));
            var services = new HubServices(
                directory, blobs, models, TimeProvider.System, identity, MadeUpTraining.Analyses);
            var ended = new TaskCompletionSource();
            hub.ActorOf(Props.Create<Submitter>(services, Approve(plan.Compile(), members, hubKey), ended));
            await ended.Task;
            // In the first span, the runtime still compiles the code of the rounds.
            for (var span = 1; span <= 3; span++)
            {
                TimeSpan[] before = [Environment.CpuUsage.TotalTime, sites.TotalProcessorTime];
                await Task.Delay(TimeSpan.FromSeconds(30));
                sites.Refresh();
                TimeSpan[] after = [Environment.CpuUsage.TotalTime, sites.TotalProcessorTime];
                foreach (var (k, who, memory) in new[] { (0, "hub", Environment.WorkingSet), (1, "hospitals", sites.WorkingSet64) })
                    Console.WriteLine(FormattableString.Invariant(
                        $"Idle {who}: {(after[k] - before[k]).TotalSeconds / 30:P1} of a core, {memory / 1e6:F0} MB"));
            }
        }
        finally
        {
            sites.Kill();
            await sites.WaitForExitAsync();
        }
    }

    /// <summary>The hospitals of <see cref="CrowdAsync"/>.</summary>
    public static async Task RunSitesAsync(string folder, int port, int hospitals)
    {
        using var federation = new Federation(hospitals, folder, port);
        // A node has one thread for masking. Here all hospitals share the threads.
        using var sites = ActorSystem.Create("sites", NodeSettings(
            $"fedactors.masking-dispatcher.dedicated-thread-pool.thread-count = {Environment.ProcessorCount}"));
        var roster = federation.Open("hub").Roster;
        foreach (var id in federation.Hospitals)
        {
            var (key, cache) = (SiteKey.Own(federation.KeyOf($"{id}")), new ModelCaches());
            var spool = new FileSpool(Path.Combine(federation.Folder, "spool", $"{id}"), isFlushed: false);
            var security = new SiteSecurity(key, roster, new MaskingPolicy(), SecureRandomSource.Instance, spool);
            var site = new HospitalSite(id, MadeUpTraining.ToData(TwoPatients), security, MadeUpTraining.Analyses);
            var agent = sites.ActorOf(HospitalAgent.Props(site, cache));
            sites.ActorOf(HubConnection.Props(
                new HubConnection.Settings(id, key, () => roster, federation.ClientOf($"{id}"), SecureRandomSource.Instance,
                    TimeProvider.System),
                agent, cache, Path.Combine(federation.Folder, "models", $"{id}")));
        }
        await Task.Delay(Timeout.Infinite);
    }

    // The hospitals of this benchmark keep no book of studies. So they ask nobody who has signed the job.
    private static JobProtocol.StartJob Approve(CompiledJob job, ImmutableArray<HospitalId> hospitals, SiteKey key)
    {
        const string Author = LocalFederation.Researcher;
        var plan = new StudyPlan(
            "bench", "A benchmark.", "", DateOnly.MaxValue, [Author], hospitals, MadeUpTraining.Dataset, ["*"], []);
        var study = SignedStudy.Sign(federation: default, plan, Author, key);
        var signed = SignedJob.Sign(study.Hash, job.Within(plan.Name), Author, key);
        var approval = new StudyProtocol.Answer(signed.Hash, Verdict.Approved);
        var consent = new Consent(hospitals, hospitals.ToImmutableDictionary(hospital => hospital, _ => approval));
        return new JobProtocol.StartJob(AnalysisRun.Open(signed.Job, MadeUpTraining.Analyses), hospitals,
            GlobalModel.None, new JobProtocol.JobOrigin(study, signed), consent);
    }

    // A node ticks as rarely as this.
    private static Config NodeSettings(string more = "") =>
        ConfigurationFactory.ParseString($"akka.scheduler.tick-duration = 100ms\n{more}")
            .WithFallback(HubJournal.Config).WithFallback(HospitalJournal.Config).WithFallback(Reference.Config);

    private static PatientTable TwoPatients => new(["x0", "x1"], [0.5, -1, 1, 0.25], [0, 1]);

    // What the platform can do, without HTTP, hashes and files.
    private static async Task CopyAsync(Federation federation, int bytes)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var key = federation.KeyOf("hub");
        using var certificate = federation.Open("hub").Certificate.CopyWithPrivateKey(key);
        var sending = Task.Run(async () =>
        {
            using var client = await listener.AcceptTcpClientAsync();
            await using var stream = new SslStream(client.GetStream());
            await stream.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
            {
                ServerCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
            });
            var piece = new byte[1 << 18];
            for (var left = bytes; left > 0; left -= piece.Length)
                await stream.WriteAsync(piece.AsMemory(0, Math.Min(piece.Length, left)));
        });
        using var own = new TcpClient("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port);
        await using var reader = new SslStream(own.GetStream(), false, (_, shown, _, _) =>
            shown?.GetSerialNumberString() == certificate.SerialNumber);
        await reader.AuthenticateAsClientAsync("hub");
        var buffer = new byte[1 << 18];
        for (var read = 0; read < bytes;)
            read += await reader.ReadAsync(buffer);
        await sending;
    }

    /// <summary>Requests an update piece by piece, as the hub's aggregator does. Parent: the benchmark. Children: none.</summary>
    private sealed class Aggregator : ReceiveActor
    {
        public Aggregator(HospitalFiles files, RoundProtocol.UploadRequested request, TaskCompletionSource done)
        {
            var received = 0L;
            files.Request(new HospitalId("h0000"), request, Self);
            Receive<MaskedChunk>(chunk => Take(chunk.Bytes.Length));

            void Take(int length)
            {
                received += length;
                if (received == request.Total)
                    done.SetResult();
                else if (received % (request.Credit * ChunkSize) == 0)
                    files.Request(new HospitalId("h0000"), request with { FromOffset = received }, Self);
            }
        }
    }

    /// <summary>Starts a job and prints each round. Parent: the benchmark. Children: the coordinator.</summary>
    private sealed class Submitter : ReceiveActor
    {
        public Submitter(HubServices hub, JobProtocol.StartJob start, TaskCompletionSource ended)
        {
            var coordinator = Context.ActorOf(Coordinator.Props(hub, "bench"), "coordinator");
            var watch = Stopwatch.StartNew();
            var cpu = Environment.CpuUsage.TotalTime;
            Receive<JobProtocol.RoundReported>(round =>
            {
                Console.WriteLine(FormattableString.Invariant(
                    $"round {round.Record.Id.Round}: {round.Record.Included.Length} hospitals in {watch.Elapsed.TotalSeconds:F1} s")
                    + FormattableString.Invariant($", CPU time of the hub {(Environment.CpuUsage.TotalTime - cpu).TotalSeconds:F1} s"));
                watch.Restart();
                cpu = Environment.CpuUsage.TotalTime;
            });
            Receive<JobProtocol.JobFinished>(_ => ended.TrySetResult());
            Receive<JobProtocol.JobFailed>(failed => ended.TrySetException(new InvalidOperationException($"{failed}")));
            ReceiveAny(_ => { });
            coordinator.Tell(start);
        }
    }

    /// <summary>An office and the identities of all sites, in a temporary folder.</summary>
    private sealed class Federation : IDisposable
    {
        private const string Host = "127.0.0.1";

        private readonly bool _isOwn;

        public Federation(int hospitals, string? folder = null, int port = 0)
        {
            (_isOwn, Port) = (folder is null, port);
            Folder = folder ?? Directory.CreateTempSubdirectory("fedactors-bench-").FullName;
            Hospitals = [.. Enumerable.Range(0, hospitals).Select(i => new HospitalId($"h{i:0000}"))];
            if (!_isOwn)
                return;
            using (var free = new TcpListener(IPAddress.Loopback, 0))
            {
                free.Start();
                Port = ((IPEndPoint)free.LocalEndpoint).Port;
            }
            var local = new LocalFederation("bench", Path.Combine(Folder, "office"), Folder, Port, TimeProvider.System);
            local.Enrol([LocalFederation.Hub, .. Hospitals.Select(id => $"{id}")]);
        }

        public int Port { get; }

        public string Folder { get; }

        public HospitalId[] Hospitals { get; }

        public MemberIdentity Open(string site) => MemberIdentity.Open(FolderOf(site).Location);

        public IdentityFolder FolderOf(string site) => new(Path.Combine(Folder, site, IdentityFolder.UsualName));

        public ECDsa KeyOf(string site) => PrivateFile.Read(FolderOf(site).KeyFile);

        public HubClient ClientOf(string site) =>
            new(Open(site), [new HostPort(Host, Port)], new ProxyPlan(null, "", ""),
                TimeProvider.System);

        public Task<HospitalPort> ListenAsync(IActorRef gateway, HospitalFiles files, ActorSystem system) =>
            HospitalPort.OpenAsync(Host, Port, Open("hub"), gateway, files,
                TimeProvider.System, system.Log);

        public void Dispose()
        {
            if (_isOwn)
                Directory.Delete(Folder, recursive: true);
        }
    }
}
