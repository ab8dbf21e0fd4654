using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Protocol.SecureSum;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Federation;

/// <summary>What an <see cref="InProcessFederation"/> has beside its job and its hospitals.</summary>
internal sealed record FederationSetup
{
    /// <summary>The most hospitals that mask their vectors. The work of masks grows with the square of their number.
    /// </summary>
    public const int MaxMasked = 32;

    /// <summary>Builds the job's analysis at the hospitals.</summary>
    public AnalysisFactory Analyses { get; init; } = AnalysisCatalog.BuiltIn.Create;

    public SimulationStorage Storage { get; init; } = SimulationStorage.InMemory;

    /// <summary>The hospitals' policies and ledgers. A job with differential privacy needs them.</summary>
    public SimulatedPrivacy Privacy { get; init; } = SimulatedPrivacy.None;

    /// <summary>The weights that the job starts from; null if it names none.</summary>
    public GlobalModel? Start { get; init; }

    /// <summary>Held-out patients on which the simulation tests the models of a training; null for no test.</summary>
    public Func<ModelDesign, PatientTable>? GetTestSet { get; init; }

    /// <summary>The disconnections and crashes of hospitals.</summary>
    public ImmutableArray<Outage> Outages { get; init; } = [];

    /// <summary>Whether the hospitals mask and sign. Null: as <see cref="UsesMasks"/> says.</summary>
    public bool? Masks { get; init; }

    /// <summary>Whether so many hospitals mask and sign, unless <see cref="Masks"/> decides.</summary>
    public static bool UsesMasks(int hospitals) => hospitals is >= Thresholds.MinHospitals and <= MaxMasked;
}
