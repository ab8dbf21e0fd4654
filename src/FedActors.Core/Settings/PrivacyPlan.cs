using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Settings;

/// <summary>
/// Where noise is added, and therefore from whom patients are protected. Never change the names or numbers, because
/// policies and hashes contain them.
/// </summary>
public enum PrivacyMode
{
    /// <summary>No noise. What hospitals send is not protected.</summary>
    [Caption("none")]
    Off = 0,

    /// <summary>Each hospital adds all the noise itself. This protects patients from the hub, all other hospitals and
    /// the model's users.</summary>
    [Caption("each hospital adds all the noise itself")]
    PatientLocal = 1,

    /// <summary>
    /// Each hospital adds a share of the noise, and the secure sum contains all of it. Each round has one clipped
    /// gradient sum. This protects patients from the model's users and from any hub, even
    /// together with up to <see cref="PrivacyPlan.AssumedColluders"/> hospitals.
    /// </summary>
    [Caption("each hospital adds a share of the noise")]
    PatientDistributed = 2,
}

/// <summary>
/// A job's privacy guarantee for each patient at a hospital, covering all of that patient's records. The accountants
/// validate the ranges of most of these numbers.
/// </summary>
public sealed record PrivacyPlan(
    [Setting("Who adds the noise that protects patients. off: nobody. patient-local: each hospital adds all the noise "
        + "itself. patient-distributed: each adds a share, and the secure sum holds all of it (one local step per "
        + "round). auto: patient-distributed if the job has an epsilon, and off otherwise.",
        Default = "off", IsAutomatic = true)]
    [Caption("Differential privacy")]
    PrivacyMode Mode,
    [Setting("Privacy budget of the whole job. Setting it turns on differential privacy, and FedActors calculates the "
        + "noise from it.",
        Example = "2", Minimum = double.MinValue)]
    [Caption("Epsilon")]
    double? Epsilon = null,
    [Setting("Standard deviation of the noise divided by the clip. Specify either this or epsilon.",
        Example = "1.1", Minimum = double.MinValue)]
    [Caption("Noise multiplier")]
    double? NoiseMultiplier = null,
    [Setting("Probability that the privacy guarantee fails: above 0, at most 1 divided by the number of patients.",
        Minimum = double.MinValue)]
    [Caption("Delta")]
    double Delta = 1e-6,
    [Setting("Largest norm that one patient can add to a step, in model units. auto: the algorithm dp-auto finds it. "
        + "For the others, it is the length of the longest inputs that the dictionary allows, or 1 for a program.",
        Default = "auto", Minimum = double.MinValue, Word = "auto")]
    [Caption("Clipping norm")]
    double Clip = 1,
    [Setting("Probability that a patient takes part in a step, above 0 to 1. Below 1, it needs an "
        + "algorithm such as dp-sgd.", Minimum = double.MinValue)]
    [Caption("Sampling rate")]
    double SamplingRate = 1,
    [Setting("Reserve in the privacy budget for failed attempts, as a share of the planned sums: 0 to 10. Above 0, it "
        + "is at least the most expensive sum. The noise is calculated for all of it.", Maximum = 10)]
    [Caption("Budget reserve for retries")]
    double Spare = 0.1,
    [Setting("Shared noise: minimum number of hospitals per aggregate. auto: participation.minimum, and at least 3.",
        IsAutomatic = true, Minimum = 1, Maximum = 100_000)]
    [Caption("Minimum noise contributors")]
    int MinimumSurvivors = 3,
    [Setting("Shared noise: number of hospitals that may reveal their noise. The others add enough without them.",
        Maximum = 100_000)]
    [Caption("Colluders tolerated")]
    int AssumedColluders = 1,
    [Setting("Column that identifies the patient of a row. Hospitals whose data use another column decline the job. "
        + "The column of a query is always called patient. If omitted, each hospital decides. Without the column, "
        + "each row is a patient.", Example = "patient")]
    [Caption("Patient ID column")]
    string? PatientId = null,
    [Setting("Shared noise: minimum fraction of the invited hospitals per aggregate, from 0 to 1, rounded up. The "
        + "larger of the two limits applies. auto: 0 if participation.minimum is a number. Otherwise 0.8 for a "
        + "training job, and 1 for any other job.", IsAutomatic = true, Maximum = 1)]
    [Caption("Minimum share adding noise")]
    double MinimumSurvivorShare = 0)
{
    /// <summary>Whether the job leaves the clip to its analysis.</summary>
    [Caption("Automatic clipping norm")]
    public bool DerivesClip { get; init; }

    [Setting("Share of epsilon's budget that the held-out patients spend on evaluating the final model. They are never "
        + "used for training, so this takes nothing from the training budget. 0: no evaluation. auto: 1 for a training "
        + "job that sets epsilon, and 0 otherwise.", IsAutomatic = true, Maximum = 1)]
    [Caption("Evaluation budget share")]
    public double EvaluationShare { get; init; }

    [Setting("describe, regression, survival and validate: the most rows that a patient may have. Each patient counts "
        + "once, with the mean of their rows. A patient with more contributes nothing and counts as dropped.",
        Minimum = 1, Maximum = 1_000_000)]
    [Caption("Maximum rows per patient")]
    public int RowsPerPatient { get; init; } = 1;

    /// <remarks>The client replaces it with an epsilon, so no signed job has one.</remarks>
    [Setting("For a planned job, instead of epsilon. Jobs with a weight share what the other planned jobs leave of "
        + "the study's budget, in proportion to their weights.", Example = "2", Minimum = 1e-6, Maximum = 1e6)]
    [Caption("Weight in the study's budget")]
    public double? Weight { get; init; }

    /// <summary>Minimum number of hospitals in a sum with shared noise, if <paramref name="participants"/> hospitals
    /// were invited.</summary>
    public int CountSurvivors(int participants) => DescribeSharing().CountSurvivors(participants);

    /// <summary>What the noise demands of a sum, if the hospitals share it.</summary>
    public SharedNoise DescribeSharing() => new(MinimumSurvivors, MinimumSurvivorShare, AssumedColluders);

    /// <summary>Minimum number of honest hospitals whose noise is in such a sum.</summary>
    public int CountHonestShares(int participants) => CountSurvivors(participants) - AssumedColluders;

    /// <summary>Whether the noise is shared among the hospitals of a secure sum.</summary>
    public bool IsDistributed => Mode == PrivacyMode.PatientDistributed;

    /// <summary>Whether the job has differential privacy.</summary>
    public bool HasNoise => Mode != PrivacyMode.Off;

    /// <summary>The faults within the section. Each fault names a key of <c>job.privacy</c>.</summary>
    public IEnumerable<Fault> FindFaults()
    {
        List<Fault> faults = [];
        if (Epsilon is { } epsilon)
            faults.AddRange(PrivacyRange.CheckEpsilon(epsilon));
        if (NoiseMultiplier is { } noise)
            faults.AddRange(PrivacyRange.CheckNoiseMultiplier(noise));
        if (Mode != PrivacyMode.Off)
            faults.AddRange(RequireEpsilonOrNoise());
        faults.AddRange(PrivacyRange.CheckDelta(Delta));
        faults.AddRange(PrivacyRange.CheckSamplingRate(SamplingRate));
        faults.AddRange(PrivacyRange.CheckClip(Clip));
        if (IsDistributed && MinimumSurvivorShare == 0 && CountHonestShares(0) < 1)
            faults.Add(
                CreateNoHonestHospitalFault(0, "minimum-survivors", $"Set it to {AssumedColluders + 1} or more."));
        return faults;
    }

    /// <summary>Why so many invited hospitals cannot share the noise; empty if they can.</summary>
    public IEnumerable<Fault> FindFaults(int participants)
    {
        if (!IsDistributed)
            yield break;
        var survivors = CountSurvivors(participants);
        if (survivors <= participants && CountHonestShares(participants) < 1)
            yield return CreateNoHonestHospitalFault(
                participants, "assumed-colluders", $"Set it to {survivors - 1} or fewer.");
        if (MinimumSurvivors > participants)
            yield return new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                $"The noise is shared by at least {MinimumSurvivors} survivors, "
                    + $"but a round invites only {participants} hospitals.",
                "minimum-survivors", $"Set it to {participants} or fewer, or raise job.participation.fraction.");
    }

    /// <summary>Why delta is too large for so many patients; null if it is not, or if their number is 0.</summary>
    public Fault? CheckDelta(long patients)
    {
        if (patients <= 0 || Delta is not (> 0 and < 1) || Delta <= 1.0 / patients)
            return null;
        return new Fault(PrivacyFaults.DeltaOutOfRange,
            $"delta = {NumberText.Of(Delta)} is above 1/{patients}: "
                + "this would allow publishing all records of one patient.",
            "delta", $"Specify a delta above 0 and at most {NumberText.Of(1.0 / patients)}.");
    }

    private IEnumerable<Fault> RequireEpsilonOrNoise()
    {
        if (Epsilon is null && NoiseMultiplier is null)
            yield return new Fault(PrivacyFaults.NoiseOrEpsilon, "Neither epsilon nor noise-multiplier is set.",
                "epsilon", "Set one of them.");
        if (Epsilon is not null && NoiseMultiplier is not null)
            yield return new Fault(PrivacyFaults.NoiseOrEpsilon, "Both epsilon and noise-multiplier are set.",
                "noise-multiplier", "Set only one of them, because each determines the other.");
    }

    private Fault CreateNoHonestHospitalFault(int participants, string key, string fix) =>
        new(PrivacyFaults.ModeNeedsOtherSettings,
        $"The job assumes that {AssumedColluders} of {CountSurvivors(participants)} survivors collude, "
            + "in which case no honest hospital adds noise.", key, fix);
}
