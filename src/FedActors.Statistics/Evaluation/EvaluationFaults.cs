using FedActors.Protocol.Faults;

namespace FedActors.Statistics.Evaluation;

/// <summary>Warnings about a model's evaluation.</summary>
public static class EvaluationFaults
{
    /// <summary>Some patients have a missing input, or a value whose logarithm is undefined. The model substituted the
    /// mean for numeric inputs and the reference level for categorical ones. The patient table in the result counts the
    /// missing values.</summary>
    /// <remedy>If you are estimating effects, compare the result with a formula-based model, which uses complete cases
    /// only.</remedy>
    public static readonly FaultNumber ValuesFilledIn = new(4094, ExitCode.Done);

    /// <summary>The overall AUROC in this result exceeds the within-hospital AUROC by more than 0.03, and by more than
    /// chance would explain. The proportion of cases differs between hospitals, and the model has learned to recognise
    /// the hospital, for example from its scanner or case mix.</summary>
    /// <remedy>Report <c>aurocWithinHospitals</c>, and add <c>hospital</c> to the subgroups to see each hospital
    /// separately. To estimate performance at a new hospital, exclude one with <c>where</c> and evaluate the model
    /// there with <c>analysis = validate</c>.</remedy>
    public static readonly FaultNumber AurocRewardsHospitals = new(4091, ExitCode.Done);

    /// <summary>The result's <c>performance</c> table is missing the estimates for a level or an entire subgroup.
    /// Either a level had fewer evaluated patients than the study's minimum-count, or a script did not preserve the
    /// order of its patients.</summary>
    /// <remedy>Choose subgroups with larger levels, or evaluate more patients. A script must send its predictions in
    /// the same order as <c>patients.csv</c>.</remedy>
    public static readonly FaultNumber SubgroupsChanged = new(4092, ExitCode.Done);

    /// <summary>The differentially private model in this result cannot be distinguished from chance on the test set, or
    /// it assigns nearly all patients to the same class.</summary>
    /// <remedy>Do not use the model. Run <c>fedactors privacy plan</c> to see how many patients you need at this noise
    /// level, then include more patients, use fewer inputs or increase <c>privacy.epsilon</c>. Each new job spends more
    /// budget.</remedy>
    public static readonly FaultNumber ModelUseless = new(4089, ExitCode.Done);

    /// <summary>This segmentation result has no Dice score for one of the mask's classes, because the class occurs in
    /// none of the evaluated patients, in fewer than the study's minimum-count, or in too few for the differential
    /// privacy noise. The overall Dice score excludes that class and says nothing about it.</summary>
    /// <remedy>Check that the mask's <c>labels</c> match the files. If they do, evaluate more patients or merge the
    /// class with another, as in <c>labels=[[1, 4], 2]</c>. When you publish the Dice score, state which classes it
    /// covers.</remedy>
    public static readonly FaultNumber ClassWithoutDice = new(4096, ExitCode.Done);
}
