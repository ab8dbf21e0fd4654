using FedActors.Protocol.Faults;

namespace FedActors.Tables.Checks;

/// <summary>Warnings from the data quality checks.</summary>
public static class CheckFaults
{
    /// <summary>A column used in this result appears to mix two units or two spellings, or contains outliers.</summary>
    /// <remedy>Ask the hospitals to check the column against its dictionary entry.</remedy>
    public static readonly FaultNumber ColumnDoubtful = new(4086, ExitCode.Done);

    /// <summary>A column differs markedly between some hospitals and the rest: it is empty or constant, has a spike at
    /// one value, is shifted as if it used another unit, or has different proportions. The result uses these values as
    /// they are, and they may reflect a real difference between patient populations. For a network, the warning also
    /// covers images that are much darker or brighter and masks that cover much more or less. If the outcome is what
    /// differs, training with local steps can suffer from [client
    /// drift](../research/training.md#client-drift).</summary>
    /// <remedy>Contact the data officers, who can see the details under "Check your data" in each affected hospital's
    /// console. The hospital should fix its query, declare the code under <c>missing</c> or re-export its images, and
    /// then renew the study, after which you can run the job under a new name. If the data is correct, the officer
    /// marks the finding as checked, and later jobs report that instead of this warning.</remedy>
    public static readonly FaultNumber HospitalDiffers = new(4108, ExitCode.Done);

    /// <summary>Rows that this result counts as different patients share the same image. If they belong to one person,
    /// that person may be in both the training and test sets, standard errors are too small, and epsilon covers only
    /// part of their data.</summary>
    /// <remedy>Give all of a person's rows the same value in the <c>patient</c> column, and remove accidental
    /// duplicates. In a Python or R simulation, specify the column with <c>patient="patient_id"</c>.</remedy>
    public static readonly FaultNumber IdentifierShared = new(4109, ExitCode.Done);

    /// <summary>At some hospitals in this result, the outcome contradicts the other hospitals' model or the association
    /// that they show with a particular column. The warning also appears if events occur at different times, as though
    /// event and censoring were swapped.</summary>
    /// <remedy>Proceed as for FA-4108. The hospital should check whether it has swapped yes and no or event and
    /// censoring, whether its joins keep each patient's values together, and whether its images are inverted.</remedy>
    public static readonly FaultNumber OutcomeContradicts = new(4112, ExitCode.Done);

    /// <summary>A column or term in this result is constant within each hospital, such as a care bundle or the number
    /// of beds. The units of comparison are therefore hospitals, as in a cluster-randomised trial, and standard errors
    /// based on the number of patients would be far too small, so by default the term has no estimate.</summary>
    /// <remedy>Fit a regression with <c>(1 | hospital)</c>, which requires the <c>gaussian</c>, <c>binomial</c> or
    /// <c>poisson</c> family, and report the number of hospitals. If patients of different hospitals can be compared
    /// directly, write <c>hospitals-alike = true</c>.</remedy>
    public static readonly FaultNumber ExposureOfHospitals = new(4130, ExitCode.Done);
}
