using Akka.Actor;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using static FedActors.Node.Tests.Transport.AkkaFrames;

namespace FedActors.Node.Tests.Transport;

/// <summary>Turns a seed into frames that are almost valid, so that they reach deep into the receiving node.</summary>
internal sealed class HostileFrames(Random random, Address from, Address to, Address hub)
{
    private static readonly string[] Actors =
    [
        Daemon, "/system/cluster/heartbeatReceiver", "/user/hospitals", "/user/hub", "/user/turn", "/user/*",
        "/temp/$a", "/temp/../user/hospital", "/remote", "/system/*/..", "/user/monitor", "/user/monitor/$a",
    ];

    private static readonly string[] Manifests =
    [
        NestedArrays, new('\u001b', 100_000), "System.Diagnostics.Process, System", "K", "PP", "A", "HB", "HBR", Gossip,
        Action("InitJoin"), Action("Welcome"), "hello/1", "mail/1", "posted/1", "envelope/1", "",
        "readiness/1", "readiness-wanted/1",
    ];

    /// <summary>Some frames that may pass, and then one that probably does not.</summary>
    public IEnumerable<byte[]> Draw()
    {
        for (var count = random.Next(40); count > 0; count--)
            yield return DrawAllowed();
        var frame = random.Next(3) == 0 ? DrawAllowed() : DrawForeign();
        yield return random.Next(4) switch
        {
            0 => Damage(frame),
            1 => [.. DrawAllowed(), .. frame],
            _ => frame,
        };
    }

    // These make the receiver answer, log, or read a body that makes no sense.
    private byte[] DrawAllowed() => random.Next(5) switch
    {
        0 => Tell("/system/cluster/heartbeatReceiver", Heartbeat(from)),
        1 => Tell(Daemon, Payload(Cluster, Action("ExitingConfirmed"), WriteUnique(from))),
        2 when to == hub => Tell("/user/hospitals", Payload(CreateHello())),
        3 when to == hub => Tell("/user/monitor/$a", Payload(CreateReport())),
        _ => Tell(Daemon, Payload(Cluster, Gossip, Field(1, WriteUnique(from)), Field(2, WriteUnique(to)),
            Field(3, DrawBytes()))),
    };

    private byte[] DrawForeign()
    {
        var serializer = Pick([Json, Json, Bytes, Bytes, Cluster, Selection, WireSerializer.Id, random.Next(25)]);
        var payload = random.Next(8) == 0 ? Down(hub) : Payload(serializer, Pick(Manifests), DrawBytes());
        var actor = Pick(Actors);
        return random.Next(4) switch
        {
            0 => Tell("/", Select(actor, payload)),
            1 => Envelope($"{from}/", $"{to}{actor}", payload, number: (ulong)random.Next()),
            2 => Envelope($"{hub}/{new string('x', random.Next(100_000))}", $"{to}{actor}", payload),
            _ => Tell(actor, payload),
        };
    }

    private SessionProtocol.SessionHello CreateHello() => new(new HospitalId("madrid"), default)
    {
        Version = new string('x', random.Next(10_000)),
        Protocol = random.Next(),
    };

    private NodeProtocol.ReadinessReport CreateReport() =>
        new([new Fault(JobFaults.HubNotReady, new string('\u001b', random.Next(10_000)), "", "")]);

    private byte[] Tell(string actor, byte[] payload) => Envelope($"{from}/temp/$b", $"{to}{actor}", payload);

    private byte[] Damage(byte[] frame)
    {
        frame[random.Next(Math.Min(frame.Length, 300))] = (byte)random.Next(256);
        return frame;
    }

    private byte[] DrawBytes()
    {
        var bytes = new byte[random.Next(2000)];
        random.NextBytes(bytes);
        return bytes;
    }

    private T Pick<T>(T[] choices) => choices[random.Next(choices.Length)];
}
