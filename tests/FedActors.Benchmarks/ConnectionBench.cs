using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using FedActors.Hospital.Connection;
using FedActors.Hub.Gateway;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Storage;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Benchmarks;

/// <summary>The connection between hospitals and their hub, over TLS on loopback, with both ends in this process.</summary>
internal static class ConnectionBench
{
    /// <summary>How fast large files travel, compared with a bare TLS copy.</summary>
    public static async Task TransferAsync(int megabytes)
    {
        using var federation = new Federation();
        var files = new HospitalFiles(federation.Folder);
        var bytes = megabytes * 1_000_000 / 8 * 8;
        using var system = ActorSystem.Create("bench", Reference.Config);
        await using var port = await federation.ListenAsync(ActorRefs.Nobody, files, system);
        using var client = federation.ClientOf("h0000");
        var hospital = new HospitalId("h0000");
        var round = new RoundId("bench", 1, 1);
        var update = new byte[bytes];
        Array.Fill(update, (byte)1);
        var payload = Payload.Of(ByteString.Own(update)).Name();
        var name = payload.File!.Value;
        files.Open();
        files.Allow(round.Job, bytes);
        files.Offer(hospital, new RoundProtocol.StartSent(round, payload));
        var hashing = await Measure(() => Task.FromResult(Digest.Of(update)));
        Console.WriteLine($"SHA-256 alone: {hashing:F0} MB/s");
        await CompareAsync("sum to the hospital", async () =>
        {
            var file = new Download(name, update.Length);
            await client.FetchAsync(file, default);
            if (file.Bytes is null)
                throw new InvalidDataException("The sum arrived damaged.");
        });
        await CompareAsync("masked update to the hub", async () =>
        {
            var vector = new SealedVector(32, default, payload.WithoutBytes());
            var upload = new RoundProtocol.Upload(round, default, new Contribution(hospital, default, null), vector);
            files.Expect(hospital, upload, whole => whole.GetPayload().Spool!.Dispose());
            await client.SendAsync(name, bytes, offset => ByteString.Own(
                update.AsMemory((int)offset, (int)Math.Min(1 << 18, bytes - offset))), default);
        });

        // The first run only makes the runtime compile the code.
        async Task CompareAsync(string what, Func<Task> work)
        {
            for (var run = 0; run <= 3; run++)
            {
                var (bare, rate) = (await Measure(() => CopyAsync(federation, bytes)), await Measure(work));
                if (run > 0)
                    Console.WriteLine(FormattableString.Invariant(
                        $"{what}: {rate:F0} MB/s, {rate / bare:F2} of a bare TLS copy ({bare:F0} MB/s)"));
            }
            Console.WriteLine($"{what}: both ends together grow by {await GrowthAsync(work) / 1e6:F0} MB");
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

    /// <summary>An office and the identities of all sites, in a temporary folder.</summary>
    private sealed class Federation : IDisposable
    {
        private const string Host = "127.0.0.1";

        public Federation()
        {
            Folder = Directory.CreateTempSubdirectory("fedactors-bench-").FullName;
            using (var free = new TcpListener(IPAddress.Loopback, 0))
            {
                free.Start();
                Port = ((IPEndPoint)free.LocalEndpoint).Port;
            }
            var local = new LocalFederation("bench", Path.Combine(Folder, "office"), Folder, Port, TimeProvider.System);
            local.Enrol(LocalFederation.Hub, "h0000");
        }

        public int Port { get; }

        public string Folder { get; }

        public MemberIdentity Open(string site) => MemberIdentity.Open(FolderOf(site).Location);

        public IdentityFolder FolderOf(string site) => new(Path.Combine(Folder, site, IdentityFolder.UsualName));

        public ECDsa KeyOf(string site) => PrivateFile.Read(FolderOf(site).KeyFile);

        public HubClient ClientOf(string site) =>
            new(Open(site), [new HostPort(Host, Port)], new ProxyPlan(null, "", ""),
                TimeProvider.System);

        public Task<HospitalPort> ListenAsync(IActorRef gateway, HospitalFiles files, ActorSystem system) =>
            HospitalPort.OpenAsync(Host, Port, Open("hub"), gateway, files,
                TimeProvider.System, system.Log);

        public void Dispose() => Directory.Delete(Folder, recursive: true);
    }
}
