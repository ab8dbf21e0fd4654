using System.Collections.Immutable;
using System.Security.Cryptography;
using FedActors.Core.Privacy;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Releases;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Sessions;

/// <summary>One job's keys at a hospital: the job keys of its key file, the current key generation, and the open
/// attempt. See BlindSums.md.</summary>
public sealed class BlindSums : ISumProtection
{
    private JobKeys? _keys;

    // The hospitals whose newest Hello says that they review no result. The key file holds them too.
    private ImmutableSortedSet<HospitalId> _automatic = [];
    private Greeting? _greeting;
    private KeyGeneration? _generation;
    private GuardedAttempt? _guarded;

    public void Exchange(IRoundMessage message, int lastRound, SessionCall call)
    {
        if (message is KeyProtocol.HelloWanted wanted)
        {
            call.Reply(Greet(wanted, lastRound, call));
            return;
        }

        // Connections repeat messages.
        if (message is KeyProtocol.AllKeys { Generation: var named } && named != _greeting?.Exchange.Sent?.Generation)
            return;
        var greeting = _greeting ?? throw LackKeys();
        try
        {
            if (message is KeyProtocol.Members members)
                call.Reply(Answer(members, greeting, call));
            else
                Complete((KeyProtocol.AllKeys)message, greeting, call);
        }
        catch (Exception e) when (e is FaultException or ObjectionException)
        {
            EndGreeting();
            throw;
        }
    }

    public SecretKey RequireGeneration(Digest generation, SessionCall call) =>
        GetGeneration(call).Id == generation ? _keys!.Find(_generation!.KeyId)! : throw LackKeys();

    public void Check(Offer offer, RoundTask round, LastRelease last, SessionCall call)
    {
        GetGeneration(call).Check(offer);
        if (OfferRules.Check(offer, round, last, call.Job, call.StudyHospitals) is { } objection)
            throw new ObjectionException(objection);
    }

    public ReadOnlyMemory<byte>? Open(SealedSum sum, SumShape shape, SessionCall call, out bool isWellFormed)
    {
        var offer = sum.Offer;
        GetGeneration(call);
        if (_keys!.FindValid(offer) is not { } key)
            throw new ObjectionException(DropReason.CannotCatchUp, SumFaults.CannotCatchUp,
                $"No other hospital has given this hospital a key for the sum of round {offer.Id.Round}.");
        var seal = new Seal(key, offer, shape);
        isWellFormed = seal.Fits(sum) && OfferRules.CheckHospitals(offer, call.Job, call.StudyHospitals) is null;
        if (!isWellFormed || seal.Open(sum) is not { } words)
            return null;
        return words;
    }

    public IRoundAnswer Mask(Offer offer, SumShape shape, byte[] vector, SessionCall call)
    {
        EndAttempt();
        var seal = new Seal(RequireGeneration(offer.Generation, call), offer, shape);
        var keys = _generation!.Use(offer, seal);
        var note = call.Job.Outline.HasNoise ? call.Site.SignLedgerHead() : null;
        var padded = Pad(vector, shape);
        if (!offer.IsGuarded)
            return keys.MaskDirectly(padded, note);
        _guarded = new GuardedAttempt(keys, padded, note, call.Random);
        return _guarded.Deal;
    }

    public IRoundAnswer Answer(IRoundMessage question, SessionCall call)
    {
        GetGeneration(call);
        if (_guarded is not { } attempt || attempt.Id != question.Id)
            throw LackKeys();
        try
        {
            return question switch
            {
                RoundProtocol.Inbox inbox => attempt.Answer(inbox),
                RoundProtocol.Survivors survivors => attempt.Answer(survivors, call.Site.Security.Key),
                _ => attempt.Answer((RoundProtocol.UnmaskRequest)question, call.Roster),
            };
        }
        catch (FaultException)
        {
            EndAttempt();
            throw;
        }
    }

    public void EndAttempt()
    {
        _guarded?.Dispose();
        _guarded = null;
    }

    // A hospital whose Hello this one has never seen counts as reviewing. The voters come from the first sum, because
    // the results of all rounds share it.
    public ReleaseRule ChooseReleaseRule(JobHistory history, SessionCall call)
    {
        var reviewers = history.Hospitals.Except(_automatic);
        var hasVoters = !call.Job.Outline.HasNoise && !history.Rounds.IsEmpty;
        return new ReleaseRule([.. reviewers], hasVoters ? history.Rounds[0].Included : []);
    }

    public void Dispose()
    {
        EndGreeting();
        EndGeneration();
        _keys?.Dispose();
        _keys = null;
    }

    private static ObjectionException LackKeys() => new(
        DropReason.NeedsKeys, SumFaults.SecaggSecretsLost, "The hospital does not have the keys of this attempt.");

    // The masks cover the zeros too.
    private static byte[] Pad(byte[] vector, SumShape shape)
    {
        if (vector.Length == shape.Bytes)
            return vector;
        var padded = new byte[shape.Bytes];
        vector.CopyTo(padded, 0);
        CryptographicOperations.ZeroMemory(vector);
        return padded;
    }

    private KeyProtocol.HelloSent Greet(KeyProtocol.HelloWanted wanted, int lastRound, SessionCall call)
    {
        if (_greeting?.Ticket != wanted.Ticket)
        {
            EndGreeting();
            _keys ??= LoadKeys(call);
            var head = call.Job.Outline.HasNoise ? ShowLedger(wanted, call) : null;
            var reviews = call.Site.ReviewsResults;
            var exchange = new KeyExchange(call.Site.ToSigner(), call.Job.Hash, lastRound, reviews, head);
            _greeting = new Greeting(wanted.Ticket, exchange, call.Witness);
        }
        return new KeyProtocol.HelloSent(wanted.Id, wanted.Ticket, _greeting.Exchange.Hello);
    }

    // The ledger must contain every head that this hospital has signed.
    private static SignedLedgerHead ShowLedger(KeyProtocol.HelloWanted wanted, SessionCall call)
    {
        var rules = call.Site.Privacy;
        var refusal = rules?.ForRound(call.Site.Security.Key.Public) is { } privacy
            ? privacy.Compare(wanted.Ledgers, call.Hospital)
            : rules?.Unavailable ?? new PrivacyRefusal.PolicyMissing();
        if (refusal is not null)
            throw new ObjectionException(Objection.Of(refusal));
        return call.Site.SignLedgerHead()!;
    }

    private KeyProtocol.Keys Answer(KeyProtocol.Members members, Greeting greeting, SessionCall call)
    {
        if (call.Site.Keeper is { } keeper)
        {
            var own = call.UseDisk(keeper.Sign);
            greeting.Exchange.Testify = (receiver, all) => keeper.Testify(own, receiver, all);
        }
        var keys = greeting.Exchange.Answer(members, call.StudyHospitals, _keys!, call.Site.ToSigner());
        if (!call.Job.Outline.HasNoise)
            return keys;
        foreach (var hello in members.Hellos.Where(hello => hello.Hospital != call.Hospital))
            CheckLedger(hello, greeting.Witness, call.Roster);
        return keys;
    }

    private static void CheckLedger(Hello hello, LedgerWitness witness, Roster roster)
    {
        var isShown = hello.Ledger is { } head && head.Hospital == hello.Hospital
            && head.IsSignedBy(roster.KeyOf(hello.Hospital)!);
        var ahead = witness.Against(hello.Hospital, hello.Ledger);
        if (isShown && ahead is null)
            return;
        var objection = Objection.Of(DropReason.Withdrew, SumFaults.SecaggLedgerBehind,
            $"The privacy ledger of {hello.Hospital} is missing, or lacks a record that this hospital has seen.");
        throw new ObjectionException(objection with { Ledger = ahead });
    }

    private void Complete(KeyProtocol.AllKeys all, Greeting greeting, SessionCall call)
    {
        var generation = greeting.Exchange.Complete(all.Parcels, _keys!, call.Site.ToSigner());
        EndGreeting();
        EndGeneration();
        call.Tell(new SessionNews.NewGeneration());
        var reviewing = generation.Hellos.Where(hello => hello.Reviews).Select(hello => hello.Hospital);
        _automatic = _automatic.Union(generation.Members).Except(reviewing);
        // Without its key file, the hospital must not upload.
        try
        {
            // If a member remembers a lost head, the machine leaves the job before it hears of this key generation.
            call.UseDisk(() => call.Site.Keeper?.Hear(all.Parcels));
            SaveKeys(call);
            _generation = generation;
        }
        catch (ObjectionException)
        {
            generation.Dispose();
            throw;
        }

        ImmutableArray<SignedLedgerHead> heads =
            [.. generation.Hellos.Select(hello => hello.Ledger).OfType<SignedLedgerHead>()];
        if (call.Witness.NewsIn(heads.RemoveAll(head => head.Hospital == call.Hospital), call.Roster) is [_, ..] news)
            call.Effects.Write(new LedgerHeadsSeen(news));
    }

    private JobKeys LoadKeys(SessionCall call)
    {
        var keys = new JobKeys();
        if (call.Read(call.JobName, KeptFile.Keys) is not [var secret, var automatic])
            return keys;
        keys.Import(secret);
        CryptographicOperations.ZeroMemory(secret);
        _automatic = [.. OutcomeJson.Read<HospitalId[]>(automatic) ?? []];
        return keys;
    }

    private void SaveKeys(SessionCall call)
    {
        using var exported = _keys!.Export();
        var secret = exported.Span.ToArray();
        try
        {
            call.Write(call.JobName, KeptFile.Keys, secret, OutcomeJson.Write(_automatic.ToArray()));
        }
        finally
        {
            CryptographicOperations.ZeroMemory(secret);
        }
    }

    private KeyGeneration GetGeneration(SessionCall call)
    {
        if (_generation?.HasSameMembers(call.Roster) == false)
            EndGeneration();
        return _generation ?? throw LackKeys();
    }

    private void EndGreeting()
    {
        _greeting?.Exchange.Dispose();
        _greeting = null;
    }

    private void EndGeneration()
    {
        EndAttempt();
        _generation?.Dispose();
        _generation = null;
    }

    /// <param name="Witness">As it was before this hospital's Hello. A head from another job's later round would make
    /// the other Hellos look old.</param>
    private sealed record Greeting(long Ticket, KeyExchange Exchange, LedgerWitness Witness);
}
