using System.Collections.Immutable;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>The context available to an aggregation party while it handles one request.</summary>
/// <param name="Site">With the members for which the job is approved.</param>
/// <param name="Witness">The heads of the other hospitals' ledgers that the journal holds.</param>
/// <param name="Sender">Gets the answer.</param>
public sealed record AggregationContext(
    HospitalSite Site, JobAuthorization Authorization, LedgerWitness Witness, Peer Sender, DateTimeOffset Now)
{
    public ReactionBuilder Effects { get; } = new();

    public HospitalId Hospital => Site.Hospital;

    public SignedJob SignedJob => Authorization.SignedJob;

    public string JobName => SignedJob.Terms.FullName;

    public Roster Roster => Site.Security.Roster;

    public IRandomSource Random => Site.Security.Random;

    /// <summary>The study's hospitals, sorted.</summary>
    public ImmutableArray<HospitalId> StudyHospitals => Authorization.Study.Plan.Hospitals;

    /// <summary>What the hub may know of a file that cannot be used. Only the hospital's log names the file.</summary>
    public static RoundRefusal DescribeStorage(FaultNumber number) => RoundRefusal.Of(DropReason.StateNotKept, number,
        "The hospital cannot use its records, so it releases nothing. Ask its data officer.");

    /// <summary>The study's people who are members now. An approved study has no key that the officer has not seen.
    /// </summary>
    public ImmutableArray<Person> ListReaders() =>
        [.. Authorization.Readers.Distinct().Select(Roster.FindPerson).OfType<Person>()];

    public void Reply(IWireMessage message) => Effects.Send(Sender, message);

    public void Tell(AggregationNotification notification) => Effects.Send(Peer.Self, notification);

    /// <summary>Uses the release record or the job's files.</summary>
    /// <exception cref="RoundRefusedException">They cannot be used.</exception>
    public T UseDisk<T>(Func<T> use)
    {
        try
        {
            return use();
        }
        catch (FaultException e)
        {
            throw RefuseStorage(e);
        }
    }

    /// <summary>Logs why the disk cannot be used. The hub learns only the error's number.</summary>
    public RoundRefusedException RefuseStorage(FaultException failure)
    {
        var fault = failure.Faults[0];
        Effects.Error("{Hospital} cannot release anything for job {Job}: {Fault}", Hospital, JobName, fault);
        return new RoundRefusedException(DescribeStorage(fault.Number));
    }

    /// <inheritdoc cref="IJobStore.Read"/>
    public IReadOnlyList<byte[]>? Read(string job, JobFileKind file) => UseDisk(() => Site.Store.Read(job, file));

    /// <inheritdoc cref="JobStoreReader.Read"/>
    public T? Read<T>(string job, JobFileKind file, Func<IReadOnlyList<byte[]>, T?> parse) where T : class =>
        UseDisk(() => Site.Store.Read(job, file, parse));

    /// <inheritdoc cref="IJobStore.Write"/>
    public void Write(string job, JobFileKind file, params ImmutableArray<ReadOnlyMemory<byte>> parts) => UseDisk(() =>
    {
        Site.Store.Write(job, file, parts);
        return true;
    });
}
