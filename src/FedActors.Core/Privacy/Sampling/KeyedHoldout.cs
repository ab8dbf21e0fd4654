using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Core.Privacy.Sampling;

//  Keyed holdout
//      HMAC-SHA256(key, patient), read as a fraction, puts each patient into one of several equal parts. The patients
//      of one part test models.
//  Why:      differential privacy limits the effect of one patient on a sum. So the decision about a patient may depend
//            only on that patient, never on the number, the order or the values of others.
//  Input:    canonical encoding: "holdout" and the patient's id. Without an id: "holdout-row" and a hash of the row's
//            values, sorted by the names of their columns.
//  Groups:   the same with "group" and "group-row" divides all patients into groups, for training by groups.
//  Key:      secret at a hospital, so that no other party knows the test patients. Public in a simulation.
//  Size:     the number of patients in a part varies around n/parts by about its square root.

/// <summary>Uses a secret key to decide, independently for each patient, whether they belong to the test set.</summary>
/// <param name="key">Always use the same key for the same patients. Another key selects other patients.</param>
/// <param name="parts">The number of parts, at least 2. The default holds out a fifth of the patients.</param>
/// <param name="heldOut">The part that is held out, from 0.</param>
public sealed class KeyedHoldout(byte[] key, int parts = 5, int heldOut = 0)
{
    /// <summary>Length of a hospital's key.</summary>
    public const int KeyBytes = 32;

    /// <summary>The share that is held out unless a job names another.</summary>
    public const double DefaultShare = 0.2;

    /// <summary>The share of patients that is held out, instead of one part. A larger share holds out the patients of
    /// a smaller one too.</summary>
    public double? Share { get; init; }

    /// <summary>A key that everyone can compute. Simulations use it so that their results can be repeated.</summary>
    public static byte[] DeriveSimulationKey(long seed) =>
        new CanonicalWriter("FA/holdout-key/v1").Int64(seed).ToDigest().ToBytes();

    /// <param name="patients">The ids in the hospital's table.</param>
    /// <returns>Whether each patient is a test patient.</returns>
    public bool[] HoldsOut(IReadOnlyList<string> patients) => HoldsOut(Draw("holdout", patients));

    /// <param name="rows">Hashes of the values of rows. For patients without an id.</param>
    /// <inheritdoc cref="HoldsOut(IReadOnlyList{string})"/>
    public bool[] HoldsOut(UInt128[] rows) => HoldsOut(Draw("holdout-row", rows));

    /// <summary>
    /// A number from 0 to 1 for each patient. Every <see cref="Share"/> above it holds the patient out.
    /// </summary>
    /// <inheritdoc cref="HoldsOut(IReadOnlyList{string})" path="/param"/>
    public double[] ToUnitInterval(IReadOnlyList<string> patients) =>
        Array.ConvertAll(Draw("holdout", patients), ToUnitInterval);

    /// <inheritdoc cref="ToUnitInterval(IReadOnlyList{string})" path="/summary"/>
    /// <inheritdoc cref="HoldsOut(UInt128[])" path="/param"/>
    public double[] ToUnitInterval(UInt128[] rows) => Array.ConvertAll(Draw("holdout-row", rows), ToUnitInterval);

    /// <summary>A number for each patient, from which <see cref="GetPartition"/> gives the patient's group. It says
    /// nothing about who is held out.</summary>
    /// <inheritdoc cref="HoldsOut(IReadOnlyList{string})" path="/param"/>
    public ulong[] HashPatients(IReadOnlyList<string> patients) => Draw("group", patients);

    /// <inheritdoc cref="HashPatients(IReadOnlyList{string})" path="/summary"/>
    /// <inheritdoc cref="HoldsOut(UInt128[])" path="/param"/>
    public ulong[] HashPatients(UInt128[] rows) => Draw("group-row", rows);

    /// <summary>The part that a number belongs to, from 0: the whole part of number / 2^64 * parts, without
    /// rounding.</summary>
    public static int GetPartition(ulong patientHash, int parts) => (int)Math.BigMul(patientHash, (ulong)parts, out _);

    private static double ToUnitInterval(ulong patientHash) => Math.ScaleB(patientHash, -64);

    private bool[] HoldsOut(ulong[] patientHashes) => Array.ConvertAll(
        patientHashes, patientHash =>
            Share is { } share ? ToUnitInterval(patientHash) < share : GetPartition(patientHash, parts) == heldOut);

    private ulong[] Draw(string label, IReadOnlyList<string> patients) =>
        Draw(label, patients.Count, (input, i) => input.Text(patients[i]));

    private ulong[] Draw(string label, UInt128[] rows) =>
        Draw(label, rows.Length, (input, i) => input.Bytes(MemoryMarshal.AsBytes(rows.AsSpan(i, 1))));

    private ulong[] Draw(string label, int patients, Action<CanonicalWriter, int> write)
    {
        var patientHashes = new ulong[patients];
        // Setting up the key takes longer than a hash, so each thread does it once.
        Parallel.For(0, patients,
            () => (Code: IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, key), Input: new CanonicalWriter(label)),
            (i, _, own) =>
            {
                Span<byte> hash = stackalloc byte[HMACSHA256.HashSizeInBytes];
                write(own.Input, i);
                own.Code.AppendData(own.Input.Written);
                own.Code.GetHashAndReset(hash);
                own.Input.Restart();
                patientHashes[i] = BinaryPrimitives.ReadUInt64BigEndian(hash);
                return own;
            },
            own =>
            {
                own.Code.Dispose();
                own.Input.Dispose();
            });
        return patientHashes;
    }
}
