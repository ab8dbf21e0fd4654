using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Releases;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Site;

/// <summary>A hospital's own patient data, key and rules, none of which ever leave the hospital.</summary>
/// <param name="Hospital">The hospital's name.</param>
/// <param name="Data">The patients. Nothing else reads them.</param>
/// <param name="Security">The signing key and the rules for secure sums.</param>
/// <param name="Analyses">Builds the analysis of a job. The hospital answers only the questions that follow from it.
/// </param>
public sealed record HospitalSite(
    HospitalId Hospital, IHospitalData Data, SecureAggregationOptions Security, AnalysisFactory Analyses)
{
    /// <summary>Keeps each job's keys, state and result.</summary>
    public IJobStore Store { get; init; } = new MemoryJobStore();

    /// <summary>
    /// Lets the hospitals of one process share a job history, so that each aggregate is applied only once. Only a
    /// simulation sets this.
    /// </summary>
    public IJobHistoryCache? SharedHistory { get; init; }

    /// <inheritdoc cref="HospitalPolicy.ReviewsResults"/>
    public bool ReviewsResults => Privacy?.Policy.ReviewsResults == true;

    /// <summary>The one job of a simulated hospital that has no <see cref="Studies"/>.</summary>
    public JobAuthorization? FixedAuthorization { get; init; }

    /// <summary>
    /// The data officer's rules and the privacy ledger. Null if the hospital takes part in no job with differential
    /// privacy.
    /// </summary>
    public HospitalPrivacyOptions? Privacy { get; init; }

    /// <summary>Reads the rules as they are now. It returns the same object until they change. Null if they never
    /// change.</summary>
    public Func<HospitalPrivacyOptions>? ReadPrivacy { get; init; }

    /// <summary>What the data officer has approved. Null only in a simulation that leaves out
    /// signatures.</summary>
    public HospitalStudies? Studies { get; init; }

    /// <summary>Reads a file that has travelled with a job of a study; null if it is missing or damaged.</summary>
    public Func<string, AttachedFile, byte[]?> ReadFile { get; init; } = (_, _) => null;

    /// <summary>
    /// This site with the current list of members. Call this before a new attempt at a round, never during one.
    /// </summary>
    public HospitalSite WithCurrentRoster()
    {
        if (Security.Newest?.Invoke() is not { } roster || ReferenceEquals(roster, Security.Roster))
            return this;
        return this with { Security = Security with { Roster = roster } };
    }

    /// <summary>This site under changed rules.</summary>
    public HospitalSite With(HospitalPrivacyOptions privacy) => this with { Privacy = privacy };

    /// <summary>This hospital as a party of the protocol.</summary>
    public Signer ToSigner() => new(Hospital, Security.Key, Security.Roster, Security.Random);

    /// <summary>The ledger's head for a job with differential privacy; null without a ledger. Hub and other hospitals
    /// remember it. So nobody can put back an older ledger unnoticed.</summary>
    public SignedLedgerHead? SignLedgerHead()
    {
        if (Privacy?.Ledger?.Ledger is not { } ledger)
            return null;
        return SignedLedgerHead.Sign(Security.Key, Hospital, ledger.Scope, ledger.Head);
    }

    /// <summary>What <see cref="JobAuthorizer"/> must know, under the rules that this site has.</summary>
    public HospitalFacts GetFacts(DateTimeOffset now)
    {
        var facts = new HospitalFacts(Hospital, WithCurrentRoster().Security.Roster, now) { Limits = Updates };
        return Privacy is null ? facts : facts with
        {
            Limits = Privacy.Policy.Updates,
            PolicyFault = Privacy.PolicyFault,
            Scope = Privacy.Ledger is { Ledger: var ledger } ? PrivacyScope.Identify(ledger) : null,
            LedgerReconciledAt = Privacy.Ledger?.Ledger.ReconciledAt ?? -1,
            NominalPatients = Privacy.Policy.NominalPatients,
        };
    }

    /// <summary>As <see cref="GetFacts"/>, but reads the policy, the opt-outs and the clock. Only for the agent's
    /// workers.</summary>
    public HospitalFacts GatherFacts()
    {
        var current = ReadPrivacy is null ? this : With(ReadPrivacy());
        var facts = current.GetFacts(Studies!.Clock.GetUtcNow());
        return facts with { OptOuts = Studies.HashOptOuts(), LacksPatientIds = Studies.LacksPatientIds };
    }

    /// <summary>Gets an entry before anything leaves the hospital. Null in a simulation.</summary>
    public IReleaseRecord? ReleaseRecord { get; init; }

    /// <summary>Detects a rollback of the records. Null in a simulation, which has no disk.</summary>
    public RollbackDetector? RollbackDetector { get; init; }

    /// <summary>Records incidents. Null in a simulation, which has no officer.</summary>
    public IncidentRecorder? Incidents { get; init; }

    /// <summary>Gets the name of a job and its outcome, unless the hospital disputes it. It never throws.</summary>
    public Action<string, JobOutcome> StoreResult { get; init; } = (_, _) => { };

    /// <summary>How many jobs may run a program of this hospital at the same time; at least 1.</summary>
    public int ProgramsAtOnce { get; init; } = 1;

    /// <summary>Called when a script or a network has failed, before the hospital leaves the round.</summary>
    public Action<Fault> OnFailed { get; init; } = _ => { };

    /// <summary>The limits on a job's updates, for a hospital without a policy. Null sets no limit.</summary>
    public UpdateLimits? Updates { get; init; }
}

/// <summary>A hospital's rules and privacy ledger for differentially private jobs.</summary>
/// <param name="Policy">The data officer's rules.</param>
/// <param name="Ledger">The record of the spent privacy budget. Null if the file could not be opened.</param>
/// <param name="Unavailable">Why the ledger could not be opened. The hospital then declines every job with differential
/// privacy for this reason.</param>
/// <param name="Random">The source of noise and samples: the operating system's generator.</param>
/// <param name="Clock">The clock for the ledger's records.</param>
/// <param name="PatientId">The column that tells which rows belong to one patient. Null if each row is a
/// patient.</param>
public sealed record HospitalPrivacyOptions(
    HospitalPolicy Policy, IStoredLedger? Ledger, PrivacyRefusal? Unavailable, IRandomSource Random,
    TimeProvider Clock, string? PatientId = null)
{
    /// <summary>Why the policy file cannot be used now; null if it can. The hospital then releases nothing, and
    /// <see cref="Policy"/> is the last sound one.</summary>
    public Fault? PolicyFault { get; init; }

    /// <summary>Whether a job of a study may start over, at the cost of a new grant. Only a simulation sets this.
    /// </summary>
    public bool AllowsRepeats { get; init; }

    /// <summary>The parts that a round with differential privacy needs. Null without a ledger.</summary>
    public RoundPrivacy? ForRound(SigningPublicKey ownKey)
    {
        if (Ledger is null)
            return null;
        var noise = new NoiseSource(Random, Policy.NominalPatients);
        return new RoundPrivacy(Ledger, Policy.Lifetime, noise, Clock, ownKey);
    }
}

/// <summary>A hospital's secure aggregation settings.</summary>
/// <param name="Key">The hospital's signing key.</param>
/// <param name="Roster">The members that the hospital trusts.</param>
/// <param name="Random">The source of keys, seeds and shares.</param>
public sealed record SecureAggregationOptions(SigningKey Key, Roster Roster, IRandomSource Random)
{
    /// <summary>Returns the current roster. Null if the members never change.</summary>
    public Func<Roster>? Newest { get; init; }
}
