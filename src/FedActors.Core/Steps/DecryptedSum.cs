using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Core.Steps;

/// <summary>The decrypted aggregate of the hospitals' answers to one step.</summary>
/// <param name="Decoded">The weighted mean of the vectors, with its weight and its counts.</param>
public sealed record DecryptedSum(DecodedSum Decoded)
{
    /// <summary>For a <see cref="SumStep"/>: one total for each number of the question. Totals with noise need not be
    /// whole or positive. They are decoded on first use, because a step of a large model reads only blocks of the
    /// mean.</summary>
    public ImmutableArray<double> Totals
    {
        get
        {
            if (field.IsDefault)
                field = Step?.ReadTotals(Decoded) ?? [];
            return field;
        }
    }

    /// <summary>The standard deviation of the noise in each total; 0 without noise.</summary>
    public double Noise { get; init; }

    /// <summary>The hospitals that were asked, sorted.</summary>
    public ImmutableArray<HospitalId> Participants { get; init; } = [];

    /// <summary>The most hospitals that the step's code had room for.</summary>
    public int MaxParties { get; init; }

    internal SumStep? Step { get; init; }
}

/// <summary>
/// The state part that records how much of its <see cref="NoiseBudget"/> a job has used. It includes the sum being
/// applied, but not failed attempts.
/// </summary>
[StatePart("spent-parts")]
public sealed record SpentBudget(BudgetBySet Parts)
{
    /// <summary>The parts of the dearest of these sets of patients.</summary>
    public static int Read(AnalysisState state, PatientSets sets) => (int)Find(state).GetMax(sets);

    internal static AnalysisState Add(AnalysisState state, PatientSets sets, int parts) =>
        state.With(new SpentBudget(Find(state).Add(sets, parts)));

    private static BudgetBySet Find(AnalysisState state) => state.Find<SpentBudget>()?.Parts ?? default;
}

/// <summary>The state part that fixes an exact analysis's set of hospitals from its first sum onwards.</summary>
/// <param name="Names">Sorted.</param>
[StatePart("fixed-hospitals")]
public sealed record FixedHospitals(ImmutableArray<string> Names)
{
    public ImmutableArray<HospitalId> ToIds() => [.. Names.Select(name => new HospitalId(name))];
}

/// <summary>
/// The state part that records that some hospitals contributed no patients. Later sums contain only the remaining
/// hospitals, which could infer each other's contributions if there are few of them, so each hospital checks their
/// number against its policy.
/// </summary>
/// <param name="Hospitals">Those that gave a used patient.</param>
/// <param name="Causes">What has removed the other hospitals, in a sentence. It names no hospital.</param>
[StatePart("remaining-hospitals")]
public sealed record RemainingHospitals(int Hospitals, string Causes)
{
    /// <summary>The <c>minimum-hospitals</c> of a policy that names none.</summary>
    public const int DefaultMinimum = 3;

    /// <summary>Whether the job selects hospitals by name. Their figures are approved then, so one is enough.</summary>
    public bool AreSelected { get; init; }

    /// <summary>The value that the fewest hospitals have, if a sum holds only the patients with it.</summary>
    public HeldValue? Rarest { get; init; }

    /// <summary>The state with this finding. Each hospital then compares it with its policy.</summary>
    /// <exception cref="FaultException">FA-6016: the job itself needs more hospitals.</exception>
    public AnalysisState AddTo(AnalysisState state, JobContext job)
    {
        var earlier = state.Find<RemainingHospitals>() ?? this;
        var remaining = this with
        {
            AreSelected = AreSelected || earlier.AreSelected,
            Rarest = Rarest ?? earlier.Rarest,
        };
        // A job that allows fewer hospitals than usual leaves the decision to the hospitals' policies.
        if (remaining.Check(Math.Min(job.Participation.GetMinHospitals(), DefaultMinimum)) is { } tooFew)
            throw new FaultException(tooFew);
        return state.With(remaining);
    }

    /// <summary>FA-6016 if fewer hospitals remain; otherwise null.</summary>
    public Fault? Check(int minimum)
    {
        if (AreSelected)
            return null;
        if (Hospitals < minimum)
            return Refuse(minimum, $"{Hospitals} contributed patients", Causes);
        return Rarest?.Hospitals < minimum ? Refuse(minimum, $"{Rarest.Hospitals} have '{Rarest.Name}'", "") : null;
    }

    private static Fault Refuse(int minimum, string finding, string causes) => new(
        PrivacyFaults.HospitalsBelowPolicy,
        UntrustedText.Sanitize(
            $"The job needs patients from at least {minimum} hospitals (minimum-hospitals), but only {finding}. "
            + $"Their sums would reveal their own figures. {causes}".TrimEnd()),
        "job", "Leave out the column or the filter that removes hospitals, or ask these hospitals to correct their "
            + "data.");
}

/// <param name="Hospitals">Those at which a used patient has this value.</param>
public sealed record HeldValue(string Name, int Hospitals);
