using FedActors.Protocol.Faults;

namespace FedActors.Tables.Checks;

/// <summary>The faults and warnings of the folder Checks.</summary>
public static class CheckFaults
{
    /// <summary>A warning in a result. The values of a column look as if they had two units or two spellings, or some
    /// lie far from the rest.</summary>
    /// <remedy>Ask the hospitals to check the column against its dictionary.</remedy>
    public static readonly FaultNumber ColumnDoubtful = new(4086, ExitCode.Done);

    /// <summary>A warning in a result. At some hospitals, a column differs widely from that of the others: it is empty
    /// or constant, has a heap at one value, lies far away as with another unit, or has other shares. The result uses
    /// these values as they are. A real difference of the patients can cause it too. For a network, the warning also
    /// covers images that are much darker or brighter, and masks that cover much more or less. If the outcome differs,
    /// a training with local steps can suffer from [client drift](../research/training.md#client-drift).</summary>
    /// <remedy>Ask the data officers. The console of each such hospital shows the details under "Check your data". A
    /// hospital corrects its query, declares the code under <c>missing</c> or exports its images again, and renews the
    /// study. Then run the job under a new name. If the data are right, the officer marks the finding as checked, and
    /// later jobs say so instead of this warning.</remedy>
    public static readonly FaultNumber HospitalDiffers = new(4108, ExitCode.Done);

    /// <summary>A warning in a result. Rows that count as different patients have the same image, or the same value in
    /// a column such as <c>patient_id</c>. If they are one person, that person can be in both the training set and the
    /// test set, standard errors are too small, and epsilon covers only part of their data.</summary>
    /// <remedy>Give all rows of a person the same value in the column <c>patient</c>, and remove accidental copies. In
    /// a Python or R simulation, name the column with <c>patient="patient_id"</c>.</remedy>
    public static readonly FaultNumber IdentifierShared = new(4109, ExitCode.Done);

    /// <summary>A warning in a result. At some hospitals, the outcome goes against the model of the others, or against
    /// their relation to one column. Or its events happen at other times, as if event and censoring were swapped.
    /// </summary>
    /// <remedy>As for FA-4108. The hospital should check whether it has swapped yes and no, or event and censoring,
    /// whether its joins keep each patient's values together, and whether its images are inverted.</remedy>
    public static readonly FaultNumber OutcomeContradicts = new(4112, ExitCode.Done);

    /// <summary>A warning in a result. A column or a term has one value at each hospital, such as a care bundle or the
    /// number of beds. The hospitals are then the units of its comparison, as in a cluster-randomised trial. Errors
    /// that count patients are far too small.</summary>
    /// <remedy>Fit a regression with <c>(1 | hospital)</c>, and report the number of hospitals. That needs the family
    /// <c>gaussian</c>, <c>binomial</c> or <c>poisson</c>.</remedy>
    public static readonly FaultNumber ExposureOfHospitals = new(4130, ExitCode.Done);
}
