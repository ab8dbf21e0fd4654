using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Verification;

/// <summary>Checks a dictionary that has come through the hub, before a job uses it.</summary>
internal static class SignedDictionary
{
    /// <summary>The hub's reply, with a dictionary's file that follows from the signed columns.</summary>
    /// <exception cref="FaultException">FA-8213: no hospital that was asked has signed these columns.</exception>
    public static DatasetDetails Check(DatasetDetails reply, OperatorRequest.ShowDataset asked, Roster roster)
    {
        var offered = new OfferedDataset(asked.Name, reply.Columns) { Signature = reply.Signature };
        var hospitals = roster.Hospitals.Where(asked.Includes)
            .Where(hospital => reply.Hospitals.Contains($"{hospital}"));
        if (!hospitals.Any(hospital => offered.IsSignedBy(hospital, roster)))
            throw new FaultException(new Fault(StudyFaults.SignatureWrong,
                "The hub sent a dictionary that none of your hospitals has signed.", $"dataset {asked.Name}",
                "Try again. If the error persists, tell the federation's office and get the dictionary from a "
                    + "hospital."));
        return reply with { Dictionary = DictionaryFile.Write(reply.Columns) };
    }
}
