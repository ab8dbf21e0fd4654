using System.Text;
using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Site;

/// <summary>A job's <see cref="JobFileKind.Local"/>. It holds the states after the two newest rounds that the hospital
/// has answered, each after its round's number.</summary>
internal sealed class LocalStateFile(HospitalSite site, string job) : ILocalState
{
    // The hospitals of a simulation share one folder.
    private string Name =>
        site.SharedHistory is null ? job : $"{job}.{Digest.Of(Encoding.UTF8.GetBytes($"{site.Hospital}"))}";

    public byte[]? ReadBefore(int round) => FindBefore(round)?[1];

    public void Write(int round, ReadOnlyMemory<byte> state)
    {
        var earlier = (FindBefore(round) ?? []).Select(part => new ReadOnlyMemory<byte>(part));
        try
        {
            site.Store.Write(Name, JobFileKind.Local, [.. earlier, BitConverter.GetBytes(round), state]);
        }
        catch (FaultException e)
        {
            throw new HospitalFailedException(e.Faults[0]);
        }
    }

    public void Delete() => site.Store.Delete(Name, JobFileKind.Local);

    private static List<byte[][]>? Parse(IReadOnlyList<byte[]> parts)
    {
        var entries = parts.Chunk(2).ToList();
        return entries.TrueForAll(entry => entry is [{ Length: sizeof(int) }, _]) ? entries : null;
    }

    private byte[][]? FindBefore(int round)
    {
        try
        {
            var entries = site.Store.Read(Name, JobFileKind.Local, Parse);
            return entries?.FindLast(entry => BitConverter.ToInt32(entry[0]) < round);
        }
        catch (FaultException e)
        {
            throw new HospitalFailedException(e.Faults[0]);
        }
    }
}
