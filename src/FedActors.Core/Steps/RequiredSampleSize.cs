namespace FedActors.Core.Steps;

/// <summary>
/// A rule-of-thumb estimate of the sample size that a differentially private analysis needs, compared with what the
/// hospitals have.
/// </summary>
/// <param name="Purpose">Completes "The job needs 100 patients".</param>
/// <param name="Events">Patients with the rarer outcome; 0 if the analysis has no such outcome.</param>
public sealed record RequiredSampleSize(string Purpose, double Patients, double Events)
{
    /// <summary>Null if nobody knows the patients.</summary>
    public long? GivenPatients { get; init; }

    /// <summary>Null if nobody knows the events.</summary>
    public long? GivenEvents { get; init; }

    /// <summary>With so many patients, the noise is about as large as the sampling error. Null if there is no such
    /// rule.</summary>
    public double? EvenPatients { get; init; }

    /// <summary>The expected width of an interval, as a multiple of the exact one; null if it is unknown.</summary>
    public double? Widening =>
        EvenPatients / GivenPatients is { } ratio and >= 0 and < 1e9 ? Math.Sqrt(1 + ratio) : null;

    /// <summary>Null if the patients are unknown.</summary>
    public bool? IsMet => GivenPatients is { } given ? given >= Patients && !(GivenEvents < Events) : null;

    /// <summary>The verdict in plain words.</summary>
    public string Describe()
    {
        var need = $"about {Name(Patients, Events > 0 ? Events : null)} {Purpose}.";
        if (GivenPatients is not { } patients)
            return $"The job needs {need}";
        var given = $"The job has {Name(patients, Events > 0 ? GivenEvents : null)} and needs {need}";
        if (IsMet == true)
            return $"There are enough patients. {given} A rare value, a wide range or an interval with few events can "
                + "still hide figures, so try the job with fedactors simulate first.";
        var missing = patients < Patients ? "patients" : "events";
        return $"There are not enough {missing}. {given} Include more patients, ask for less, or raise "
            + "privacy.epsilon.";
    }

    private static string Name(double patients, double? events) => events is null
        ? Invariant($"{patients:#,0} patients")
        : Invariant($"{patients:#,0} patients and {events:#,0} events (of the rarer outcome)");
}
