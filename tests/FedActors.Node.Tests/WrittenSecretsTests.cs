using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hub.Adding;
using FedActors.Hub.Jobs;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Storage;
using FedActors.Simulation.Federation;

namespace FedActors.Node.Tests;

/// <summary>Searches the files and logs of a job with secure sums for secrets that must stay in memory.</summary>
public sealed class WrittenSecretsTests
{
    private static readonly SmallJob Job = Plans.Small(rounds: 1, patients: 39);

    private const string HospitalsJournal = "hospitals-journal";

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;

    [OneTimeTearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task Case_33_no_database_spool_or_log_holds_a_seed_a_mask_an_update_or_a_patients_value()
    {
        var sites = Plans.Sites(3);
        var randoms = sites.ToDictionary(site => site.Hospital, _ => new Recorded());
        var (log, masked) = await TrainAsync(sites, randoms);

        var written = Directory.GetFiles(_folder, "*", SearchOption.AllDirectories)
            .ToDictionary(file => Path.GetRelativePath(_folder, file), File.ReadAllBytes);
        written["the log"] = Encoding.UTF8.GetBytes(log);
        var initial = Job.Open().Start(GlobalModel.None).Weights;
        foreach (var site in sites)
        {
            // Each key, the seed, the public beacon, and then the coefficients of the shares of both secrets.
            var drawn = randoms[site.Hospital].Drawn.ToArray();
            foreach (var secret in (byte[][])[.. drawn[..3], .. drawn[4].Chunk(16), .. drawn[5].Chunk(16)])
                AssertNowhere(written, secret, $"a seed of {site.Hospital}");
            var update = Plans.Encoded(Job.Bind(), initial, site, sites.Length);
            AssertNowhere(written, update, $"the update of {site.Hospital}");
            AssertNowhere(written, Difference(masked[site.Hospital], update), $"the mask of {site.Hospital}");
            foreach (var value in site.Patients.Values)
                AssertNowhere(written, BitConverter.GetBytes(value), $"{value} of {site.Hospital}", $"{value}");

            // Control check: the search finds data that is known to be there.
            Assert.That(Holders(written, masked[site.Hospital]), Has.Count.EqualTo(1).And.All.EndsWith(".masked"));
            Assert.That(Holders(written, Digest.Of(masked[site.Hospital]).ToBytes()),
                Has.Some.StartsWith("hospitals.db"));
        }
        Assert.That(log, Does.Contain("is open for 3 hospitals"));
    }

    // Trains like a simulation on disk, except that random bytes are recorded and the spools delete nothing.
    private async Task<(string Log, Dictionary<HospitalId, byte[]> Masked)> TrainAsync(
        Plans.SampleSite[] sites, Dictionary<HospitalId, Recorded> randoms)
    {
        ImmutableArray<HospitalId> cohort = [.. sites.Select(site => site.Hospital)];
        var (storage, consortium) = (SimulationStorage.In(_folder), ThrowawayConsortium.Of(cohort));
        var (hospitals, models, lines) = (new LocalHospitals(), new ModelCaches(), new ConcurrentQueue<string>());
        var spools = cohort.ToDictionary(hospital => hospital, hospital => new Kept(storage.SpoolOf(hospital)));
        var ofHospitals = SqliteDatabase.Open(Path.Combine(_folder, "hospitals.db")).JournalConfig(HospitalsJournal);
        var system = ActorSystem.Create("federation",
            ConfigurationFactory.ParseString("akka { loglevel = DEBUG, stdout-loglevel = OFF, loggers = [] }")
                .WithFallback(storage.Hub.PersistenceConfig()).WithFallback(ofHospitals)
                .WithFallback(HubJournal.Config).WithFallback(HospitalJournal.Config).WithFallback(Reference.Config));
        LogLine.Keep(system, "", lines);
        foreach (var site in sites)
        {
            var security = consortium.SecurityOf(site.Hospital, spools[site.Hospital]) with
            {
                Random = randoms[site.Hospital],
            };
            var own = new HospitalSite(site.Hospital, site.ToData(), security, Plans.OnlyTraining);
            hospitals.Attach(site.Hospital, system.ActorOf(HospitalAgent.Props(own, models, HospitalsJournal)));
        }
        var hub = new HubServices(hospitals, system.ActorOf(BlobStore.Props(storage.Hub)), models, TimeProvider.System,
            consortium.Hub, Plans.OnlyTraining);

        var inbox = Inbox.Create(system);
        var start = new PaperStudy(consortium.Hub).Start(Job.Compile(), Plans.OnlyTraining);
        inbox.Send(system.ActorOf(Coordinator.Props(hub, "coordinator")), start);
        object told;
        do
        {
            told = await inbox.ReceiveAsync(TimeSpan.FromSeconds(60));
        }
        while (told is not (JobProtocol.JobFinished or JobProtocol.JobFailed or Status.Failure));
        await system.Terminate();
        Assert.That(told, Is.InstanceOf<JobProtocol.JobFinished>());
        return (string.Join('\n', lines), spools.ToDictionary(spool => spool.Key, spool => spool.Value.Last));
    }

    private static void AssertNowhere(
        Dictionary<string, byte[]> written, byte[] secret, string what, string? text = null)
    {
        foreach (var form in (byte[][])
        [
            secret, Encoding.UTF8.GetBytes(text ?? Convert.ToHexString(secret)),
            Encoding.UTF8.GetBytes(text ?? Convert.ToHexStringLower(secret)),
            Encoding.UTF8.GetBytes(text ?? Convert.ToBase64String(secret)[..^4]),
        ])
            Assert.That(Holders(written, form), Is.Empty, what);
    }

    private static List<string> Holders(Dictionary<string, byte[]> written, byte[] bytes) =>
        [.. written.Where(file => file.Value.AsSpan().IndexOf(bytes) >= 0).Select(file => file.Key)];

    private static byte[] Difference(byte[] masked, byte[] update)
    {
        var mask = (byte[])masked.Clone();
        var words = MemoryMarshal.Cast<byte, uint>(mask.AsSpan());
        for (var i = 0; i < words.Length; i++)
            words[i] = unchecked(words[i] - BitConverter.ToUInt32(update, 4 * i));
        return mask;
    }

    private sealed class Recorded : IRandomSource
    {
        public ConcurrentQueue<byte[]> Drawn { get; } = new();

        public void Fill(Span<byte> bytes)
        {
            SecureRandomSource.Instance.Fill(bytes);
            Drawn.Enqueue(bytes.ToArray());
        }
    }

    /// <summary>A spool that deletes nothing, so that the test can search the files of a finished round.</summary>
    private sealed class Kept(ISpool spool) : ISpool
    {
        public byte[] Last { get; private set; } = [];

        public void Write(Digest name, byte[] bytes)
        {
            Last = (byte[])bytes.Clone();
            spool.Write(name, bytes);
        }

        public byte[]? Read(Digest name) => spool.Read(name);

        public IEnumerable<ByteString> Read(Digest name, int offset, int size, int most) =>
            spool.Read(name, offset, size, most);

        public void Remove(Digest name) { }
    }
}
