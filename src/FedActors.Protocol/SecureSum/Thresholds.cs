namespace FedActors.Protocol.SecureSum;

//  Thresholds
//      Computes how many hospitals must agree before a sum is opened. This depends on the number of invited hospitals,
//      and on how many of them may collude with the hub.
//  Source:   Bonawitz et al., CCS 2017, active adversary: 2q > n + n_c,
//            one threshold for signatures and shares (t = q).
//  Numbers:  n_c = max(1, ceil(n/3) - 1) unless the job assumes more; q = floor((n + n_c)/2) + 1; least survivors =
//            max(3, n_c + 2, q, policy).
//  Proof:    Thresholds.md

/// <summary>A round's secure aggregation thresholds, which every hospital computes for itself.</summary>
/// <param name="Hospitals">Invited hospitals: n.</param>
/// <param name="Corrupt">Hospitals that may collude with the hub: n_c.</param>
/// <param name="Quorum">Needed signatures on the survivor set, and needed shares to recover a secret: q = t.</param>
/// <param name="MinSurvivors">The least number of masked updates for a sum.</param>
public sealed record Thresholds(int Hospitals, int Corrupt, int Quorum, int MinSurvivors)
{
    /// <summary>The least number of hospitals. With fewer, a sum does not hide single updates.</summary>
    public const int MinHospitals = 3;

    /// <summary>The most hospitals of a job. Each pair of them has a mask in every round.</summary>
    public const int MaxHospitals = 256;

    /// <summary>Hospitals that may drop out before the survivors are fixed without preventing a sum.</summary>
    public int ToleratedDropouts => Hospitals - MinSurvivors;

    /// <summary>The default for <paramref name="hospitals"/>.</summary>
    public static int DefaultCorrupt(int hospitals) => Math.Max(1, (hospitals + 2) / 3 - 1);

    /// <summary>The thresholds for a set of participants.</summary>
    /// <param name="hospitals">At least 3.</param>
    /// <param name="corrupt">1 to hospitals - 2; null for the default.</param>
    /// <param name="minSurvivors">The policy's floor, at most <paramref name="hospitals"/>.</param>
    /// <exception cref="ArgumentOutOfRangeException">A number is out of its range.</exception>
    public static Thresholds For(int hospitals, int? corrupt = null, int minSurvivors = MinHospitals)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(hospitals, MinHospitals);
        var c = corrupt ?? DefaultCorrupt(hospitals);
        ArgumentOutOfRangeException.ThrowIfLessThan(c, 1, nameof(corrupt));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(c, hospitals - 2, nameof(corrupt));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(minSurvivors, hospitals);
        var quorum = (hospitals + c) / 2 + 1;
        return new Thresholds(hospitals, c, quorum,
            Math.Max(Math.Max(MinHospitals, c + 2), Math.Max(quorum, minSurvivors)));
    }

    /// <summary>The thresholds of a round whose sum needs at least <paramref name="min"/> hospitals. A set of
    /// participants that is too small gets thresholds that it cannot meet.</summary>
    /// <param name="colluders">The hospitals that the job's shared noise assumes to collude. They count as corrupt.
    /// </param>
    public static Thresholds Choose(int invited, int min, int colluders = 0)
    {
        if (invited < MinHospitals || invited < min)
            return new Thresholds(invited, Corrupt: 0, Quorum: invited, MinSurvivors: Math.Max(invited, min));
        // With n - 2 corrupt hospitals, a sum already needs all hospitals.
        var corrupt = Math.Clamp(colluders, DefaultCorrupt(invited), invited - 2);
        return For(invited, corrupt, min);
    }

    /// <summary>The hospitals whose equal answers convince the hub: n_c + 1. At least one of them is honest.</summary>
    public int SignatureThreshold => Corrupt + 1;
}
