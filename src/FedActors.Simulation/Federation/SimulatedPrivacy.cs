using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Settings;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Simulation.Federation;

/// <summary>
/// The privacy policy and ledger of every simulated hospital. The policy allows every mode, an epsilon of up to
/// <see cref="EpsilonPerJob"/> for each job, and up to <see cref="EpsilonLifetime"/> for all jobs together. The files
/// of the ledgers stay unless a run is fresh. They are not flushed to disk, which only a simulation may do.
/// </summary>
internal sealed class SimulatedPrivacy : IDisposable
{
    public const double EpsilonPerJob = 8;
    public const double EpsilonLifetime = 10;
    public const double DeltaPerJob = 1e-5;
    public const double DeltaLifetime = 1e-4;

    private static readonly FaultNumber[] RefusalsOfLedgers =
    [
        PrivacyFaults.BudgetExhausted, PrivacyFaults.GrantExhausted, PrivacyFaults.LedgerLocked,
        PrivacyFaults.LedgerDamaged, PrivacyFaults.LedgerRollback, PrivacyFaults.LedgerMissing,
        PrivacyFaults.LedgerOfAnotherScope, PrivacyFaults.PlanChanged, PrivacyFaults.LedgerReplaced,
        PrivacyFaults.LedgerOfAnotherVersion,
    ];

    private readonly ImmutableSortedDictionary<HospitalId, HospitalPrivacyOptions> _sites;

    private SimulatedPrivacy(ImmutableSortedDictionary<HospitalId, HospitalPrivacyOptions> sites, string? folder)
    {
        _sites = sites;
        Folder = folder;
    }

    /// <summary>For jobs without differential privacy: no hospital needs a ledger.</summary>
    public static SimulatedPrivacy None { get; } =
        new(ImmutableSortedDictionary<HospitalId, HospitalPrivacyOptions>.Empty, null);

    /// <summary>The folder of the ledgers; null if they are in memory.</summary>
    public string? Folder { get; }

    /// <param name="folder">The folder for one file per hospital; null keeps the ledgers in memory.</param>
    /// <param name="patients">The number of patients of each hospital. In a simulation, the public number is the true
    /// one.</param>
    /// <param name="change">Changes a hospital's policy; null for no change.</param>
    /// <param name="patientId">The column that says which patient a row belongs to; null if each row is a
    /// patient.</param>
    /// <exception cref="FaultException">FA-3001: the folder cannot be written.</exception>
    public static SimulatedPrivacy Open(
        string? folder, IEnumerable<KeyValuePair<HospitalId, long>> patients, TimeProvider clock,
        Func<HospitalId, HospitalPolicy, HospitalPolicy>? change = null, string? patientId = null)
    {
        try
        {
            if (folder is not null)
                Directory.CreateDirectory(folder);
            return new SimulatedPrivacy(patients.ToImmutableSortedDictionary(pair => pair.Key, pair =>
            {
                var policy = CreatePolicy(pair.Key, pair.Value);
                return CreateOptions(folder, pair.Key, change?.Invoke(pair.Key, policy) ?? policy, clock) with
                {
                    PatientId = patientId,
                };
            }), folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"Could not write to the folder for the hospitals' privacy ledgers: {e.Message.TrimEnd('.')}.",
                folder ?? "", "Specify a different folder with --out."));
        }
    }

    /// <summary>A simulated hospital's rules.</summary>
    /// <param name="nominalPatients">At least 1.</param>
    public static HospitalPolicy CreatePolicy(HospitalId hospital, long nominalPatients) => new(
        hospital.ToString(),
        [PrivacyMode.PatientLocal, PrivacyMode.PatientDistributed],
        new PrivacyBudget(EpsilonLifetime, DeltaLifetime), new PrivacyBudget(EpsilonPerJob, DeltaPerJob),
        CompositionRule.For(new PrivacyBudget(EpsilonLifetime, DeltaLifetime)), nominalPatients, MinimumHospitals: 1,
        MinimumPatients: 0,
        PrivacyRange.MinNoiseMultiplier, MaximumSamplingRate: 1, MaximumRounds: 1_000_000, MinimumSurvivors: 3,
        AssumedColluders: 1);

    /// <summary>The hospital's rules and ledger; null in a job without differential privacy.</summary>
    public HospitalPrivacyOptions? FindOptions(HospitalId hospital) => _sites.GetValueOrDefault(hospital);

    /// <summary>The spent budget of each hospital over all jobs, and its limit.</summary>
    public IEnumerable<(HospitalId Hospital, PrivacyBudget Spent, PrivacyBudget Limit)> Spent => _sites.Select(pair =>
        (pair.Key, pair.Value.Ledger?.Ledger.Spent ?? default, pair.Value.Policy.Lifetime));

    /// <summary>What remains of a hospital's budget; null if its ledger could not be opened.</summary>
    public BudgetLeft? DescribeBudget(HospitalId hospital) =>
        _sites[hospital].Ledger?.Ledger.OpenAccount(_sites[hospital].Policy.Lifetime).Describe();

    /// <summary>The fault that has ended a job. If a ledger has refused the job, the fault names the ledgers' folder:
    /// a simulation has no data officers to ask.</summary>
    public Fault Explain(Fault fault)
    {
        if (Folder is null || !fault.Number.IsAnyOf(RefusalsOfLedgers))
            return fault;
        return fault with
        {
            Where = Folder,
            Fix = "This folder records the privacy budget spent on the simulated patients. To start with a full "
                + "budget, add --fresh. Real hospitals cannot do that.",
        };
    }

    public void Dispose()
    {
        foreach (var site in _sites.Values)
            site.Ledger?.Dispose();
    }

    private static HospitalPrivacyOptions CreateOptions(
        string? folder, HospitalId hospital, HospitalPolicy policy, TimeProvider clock)
    {
        PrivacyRefusal? refusal = null;
        PrivacyLedgerFile? ledger;
        var path = folder is null ? null : Path.Combine(folder, $"{hospital.FileName}.ledger");
        if (path is null)
            ledger = PrivacyLedgerFile.InMemory(policy.Scope, policy.Rule, clock.GetUtcNow(), policy.Lifetime);
        else if (File.Exists(path))
            ledger = PrivacyLedgerFile.Open(path, policy.Scope, isFlushed: false, out refusal);
        else
            ledger = PrivacyLedgerFile.Create(
                path, policy.Scope, policy.Rule, isFlushed: false, clock.GetUtcNow(), policy.Lifetime);
        return new HospitalPrivacyOptions(
            policy, ledger, refusal, SecureRandomSource.Instance, clock)
        { AllowsRepeats = true };
    }
}
