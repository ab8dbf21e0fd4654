using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.Sealed;

/// <summary>Checks a dictionary that has come through the hub, before a job uses it.</summary>
internal static class SignedDictionary
{
    /// <summary>The hub's reply, with a dictionary's file that follows from the signed columns.</summary>
    /// <param name="name">The dataset that the person has asked for.</param>
    /// <exception cref="FaultException">FA-8213: none of the reply's hospitals has signed these columns.</exception>
    public static DatasetDetails Check(DatasetDetails reply, string name, Roster roster)
    {
        var offered = new OfferedDataset(name, reply.Columns) { Signature = reply.Signature };
        var hospitals = roster.Hospitals.Where(hospital => reply.Hospitals.Contains($"{hospital}"));
        if (!hospitals.Any(hospital => offered.IsSignedBy(hospital, roster)))
            throw new FaultException(new Fault(StudyFaults.SignatureWrong,
                "The hub has sent a dictionary that no hospital has signed.", $"dataset {name}",
                "Try again. If the fault stays, tell the federation's office, and get the dictionary from a hospital."));
        return reply with { Dictionary = DictionaryFile.Write(reply.Columns) };
    }
}
