using System.Collections.Immutable;
using FedActors.Core.Profiles;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Client.Verification;

/// <summary>Checks the profiles and budgets that have come through the hub with a dictionary.</summary>
internal sealed class SignedProfiles(OperatorRequest.ShowDataset asked, MembersFile members)
{
    /// <summary>The hub's reply, with the findings that follow from its profiles.</summary>
    /// <exception cref="FaultException">FA-8213: a hospital has not signed one of them.</exception>
    public DatasetDetails Check(DatasetDetails reply)
    {
        var profiles = KeepSigned(reply.Profiles, profile => profile.Hospital,
            (profile, hospital) => profile.Dataset == asked.Name && profile.IsSignedBy(hospital, members.Roster));
        var budgets = KeepSigned(reply.Budgets, budget => budget.Hospital,
            (budget, hospital) => budget.IsSignedBy(hospital, members.Roster));
        var findings = ProfileComparison.Compare(profiles);
        return reply with { Profiles = profiles, Budgets = budgets, Findings = [.. findings] };
    }

    // The hub may not know yet that a key was revoked. What such a key has signed is treated as absent.
    private ImmutableArray<T> KeepSigned<T>(
        ImmutableArray<T> items, Func<T, string> getName, Func<T, HospitalId, bool> isSigned)
    {
        var kept = new SortedDictionary<HospitalId, T>();
        foreach (var item in items)
        {
            var hospital = HospitalId.IsValid(getName(item)) ? new HospitalId(getName(item)) : throw Refuse();
            if (asked.Includes(hospital) && isSigned(item, hospital))
                kept[hospital] = item;
            else if (!members.HasFormerKey(hospital))
                throw Refuse();
        }
        return [.. kept.Values];

        static FaultException Refuse() => UnverifiedReply.CreateVerificationFault(
            "The hub sent a profile or a privacy budget that its hospital has not signed.");
    }
}
