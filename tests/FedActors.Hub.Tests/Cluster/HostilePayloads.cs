using CsCheck;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using Hyperion;
using static FedActors.Hub.SecureAggregators.AggregationProtocol;

namespace FedActors.Hub.Tests.Cluster;

/// <summary>Payloads for Hyperion that must never be deserialized. Node.Tests also sends them.</summary>
public static class HostilePayloads
{
    private static readonly RoundId Round = new("job", 3, 1);

    public static IEnumerable<byte[]> All => ListCases().Select(data => (byte[])data.Arguments[0]!);

    public static IEnumerable<TestCaseData> ListCases()
    {
        yield return new TestCaseData(AsAnAttacker(new Gadget())).SetArgDisplayNames("a foreign class");
        yield return new TestCaseData(AsAnAttacker((Action)Gadget.Fire)).SetArgDisplayNames("a delegate");
        yield return new TestCaseData(AsAnAttacker(new FileInfo("file"))).SetArgDisplayNames("a file");
        yield return new TestCaseData(AsAnAttacker(typeof(FileInfo))).SetArgDisplayNames("a type");
        yield return new TestCaseData(AsAnAttacker(new List<object> { new Gadget() })).SetArgDisplayNames("a list");
        yield return new TestCaseData(AsAnAttacker(new SumRequested[] { new(Round, 0) }))
            .SetArgDisplayNames("an array");
        yield return new TestCaseData(AsAnAttacker(Round)).SetArgDisplayNames("part of a message");
        yield return new TestCaseData(AsAnAttacker("text")).SetArgDisplayNames("a text");
        yield return new TestCaseData(Nested(100_000)).SetArgDisplayNames("nested without end");
        yield return new TestCaseData(Nested(500)).SetArgDisplayNames("nested, within the limit");
        // The first payload claims two billion numbers. The second claims a type name of a billion characters.
        yield return new TestCaseData((byte[])[252, 13, 0xC7, 0xFF, 0xFF, 0x7F]).SetArgDisplayNames("a fake length");
        yield return new TestCaseData((byte[])[255, 0, 0, 0, 64, 1]).SetArgDisplayNames("a fake length of a name");
        // The reason has one character, but claims to have a billion.
        yield return new TestCaseData((byte[])
            [.. AsAnAttacker(new SumRefused(Round, JobFaults.TooFewHospitals, "x"))[..^2], 255, 0, 0, 0, 64, 1])
            .SetArgDisplayNames("a fake length of a text");
        yield return new TestCaseData((byte[])[.. AsAnAttacker(new SumRequested(Round, 0)), 0])
            .SetArgDisplayNames("a message and more");
        yield return new TestCaseData(Array.Empty<byte>()).SetArgDisplayNames("nothing");
        yield return new TestCaseData(AsAnAttacker(new SumRequested(Round, 0))[..^3]).SetArgDisplayNames("cut short");
        // These messages hold invalid values.
        yield return new TestCaseData(AsAnAttacker(new SumRequested(null!, 0))).SetArgDisplayNames("no round");
        yield return new TestCaseData(AsAnAttacker(new SumRequested(Round with { Round = 0 }, 0)))
            .SetArgDisplayNames("round 0");
        yield return new TestCaseData(AsAnAttacker(new SumRequested(Round, -1))).SetArgDisplayNames("no group");
        yield return new TestCaseData(AsAnAttacker(new SumRefused(Round, JobFaults.TooFewHospitals, null!)))
            .SetArgDisplayNames("no reason");
        yield return new TestCaseData(AsAnAttacker(new SumRefused(Round, default, ""))).SetArgDisplayNames("no number");
    }

    // A link ends with a 0 byte if its next link is null. Repeating the bytes before that 0 nests the links.
    private static byte[] Nested(int links)
    {
        var link = AsAnAttacker(new Chain())[..^1];
        return [.. Enumerable.Repeat(link, links).SelectMany(one => one), 0];
    }

    public static byte[] AsAnAttacker(object payload)
    {
        using var stream = new MemoryStream();
        new Serializer(new SerializerOptions(
            versionTolerance: false, preserveObjectReferences: false, surrogates: [], serializerFactories: null,
            knownTypes: null, ignoreISerializable: true, packageNameOverrides: null, disallowUnsafeTypes: false,
            DisabledTypeFilter.Instance)).Serialize(payload, stream);
        return stream.ToArray();
    }

    /// <summary>Has a side effect when it is created or called.</summary>
    public sealed class Gadget
    {
        public static int Effects { get; private set; }

        public static void Fire() => Effects++;
    }

    public sealed class Chain
    {
        public Chain? Next { get; init; }
    }
}
