using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;

namespace FedActors.Hospital.Steps;

/// <summary>
/// Enforces the rule that a job with differential privacy reads no row before the privacy ledger is charged. Such a job
/// opens with a view that has columns but no patients, so no check or refusal can depend on anyone. The only way to
/// the real rows is <see cref="Open"/>, which requires a <see cref="ChargeReceipt"/>.
/// </summary>
/// <remarks>At a real node, <c>HospitalDatasets</c> in the project Runners builds the view without patients.</remarks>
/// <param name="JobHash">The hash of the job that the view was opened for.</param>
/// <param name="Snapshot">The snapshot that the job reads.</param>
/// <param name="View">The view that <see cref="IHospitalData.OpenAsync"/> returned.</param>
internal sealed record PatientGate(Digest JobHash, Digest Snapshot, DataView View)
{
    private IJobData? _allPatients;
    private DataView? _chargedPatients;
    private PatientSets _chargedSets;

    /// <summary>Returns the patients of the charged sets, and no others. The rows are read on the first call.</summary>
    public DataView Open(ChargeReceipt receipt)
    {
        if (_chargedPatients is not null && receipt.Sets == _chargedSets)
            return _chargedPatients;
        _chargedPatients = null;
        _allPatients ??= View.Data.ReadPatients();
        _chargedPatients = new DataView(_allPatients.Restrict(receipt.Sets));
        _chargedSets = receipt.Sets;
        return _chargedPatients;
    }

    /// <summary>Returns the view without patients, for a job whose filter excludes this hospital.</summary>
    public DataView OpenEmpty(PatientSets sets)
    {
        if (_chargedPatients is null || sets != _chargedSets)
            _chargedPatients = new DataView(View.Data.Restrict(sets));
        _chargedSets = sets;
        return _chargedPatients;
    }

    /// <summary>Reserves the hardware that a step on these sets needs. This reads no row.</summary>
    /// <inheritdoc cref="IJobData.ReserveAsync" path="/exception"/>
    public ValueTask<IDisposable?> ReserveAsync(PatientSets sets, CancellationToken cancellationToken)
    {
        var alreadyOpen = sets == _chargedSets ? _chargedPatients : null;
        return (alreadyOpen ?? View).Data.ReserveAsync(cancellationToken);
    }
}

/// <summary>A view of a job's patient data, and the model for which it was last prepared.</summary>
internal sealed class DataView(IJobData data)
{
    public IJobData Data => data;

    /// <summary>The description of the model that the data are prepared for, or null if there is none.</summary>
    public string? Model { get; set; }

    /// <summary>The outcome of that preparation.</summary>
    public Readiness? Readiness { get; set; }
}
