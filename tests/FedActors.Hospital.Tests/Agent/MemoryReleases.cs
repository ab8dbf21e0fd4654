using FedActors.Hospital.Faults;
using FedActors.Hospital.Releases;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.TestKit;

/// <summary>A release record in memory, whose disk a test can fill.</summary>
internal sealed class MemoryReleases : IReleaseRecord
{
    public List<ReleaseEntry> Entries { get; } = [];

    public bool IsFull { get; set; }

    public bool IsDamaged { get; set; }

    public void RequireWritable()
    {
        if (IsDamaged)
            throw new FaultException(new Fault(HospitalFaults.ReleaseRecordDamaged, "A test.", "/secret/path", ""));
    }

    public LastRelease FindLast(string job) => Entries.Where(entry => $"{entry.Study}.{entry.Job}" == job)
        .Aggregate(LastRelease.None, (last, entry) => last.After(entry));

    public Digest Append(ReleaseEntry entry)
    {
        if (IsFull)
            throw new FaultException(new Fault(HospitalFaults.ReleaseNotRecorded, "A test.", "/secret/path", ""));
        Entries.Add(entry);
        return Digest.Of([(byte)Entries.Count]);
    }
}
