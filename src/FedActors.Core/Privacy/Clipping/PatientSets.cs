namespace FedActors.Core.Privacy.Clipping;

/// <summary>
/// The sets of patients that a noisy sum reads. Within a job, each patient belongs to exactly one set, so a sum over
/// one set costs the other nothing (parallel composition). See PrivacyLedger.md.
/// </summary>
[Flags]
public enum PatientSets
{
    /// <summary>Those who train a model. In any other job, these are all patients.</summary>
    Training = 1,

    /// <summary>Those who test a model.</summary>
    HeldOut = 2,

    /// <summary>Both sets.</summary>
    All = Training | HeldOut,
}

/// <summary>How many parts of a job's privacy budget each patient set has spent.</summary>
public readonly record struct BudgetBySet(long Training, long HeldOut)
{
    /// <summary>The largest amount that any of these sets has spent.</summary>
    public long GetMax(PatientSets sets) => sets switch
    {
        PatientSets.Training => Training,
        PatientSets.HeldOut => HeldOut,
        _ => Math.Max(Training, HeldOut),
    };

    /// <summary>The totals after a sum that reads these sets.</summary>
    public BudgetBySet Add(PatientSets sets, long parts) => sets switch
    {
        PatientSets.Training => this with { Training = Training + parts },
        PatientSets.HeldOut => this with { HeldOut = HeldOut + parts },
        _ => new BudgetBySet(Training + parts, HeldOut + parts),
    };
}
