using FedActors.Protocol.Faults;

namespace FedActors.Statistics.Evaluation;

/// <summary>The faults and warnings of the folder Evaluation.</summary>
public static class EvaluationFaults
{
    /// <summary>A warning in a result. Some patients have no value for an input, or a value without a logarithm. The
    /// model took the mean of a number, or the reference of a category. The table of patients counts the empty
    /// values.</summary>
    /// <remedy>For a study of effects, compare with a formula, which takes complete cases.</remedy>
    public static readonly FaultNumber ValuesFilledIn = new(4094, ExitCode.Done);

    /// <summary>A warning in a result. The AUROC over all hospitals exceeds the AUROC within hospitals by more than
    /// 0.03, and by more than chance. The hospitals differ in their share of cases, and the model recognises the
    /// hospital, for example by its scanner or by the kind of patients that it treats.</summary>
    /// <remedy>Report <c>aurocWithinHospitals</c>. Add <c>hospital</c> to the subgroups to see each hospital. To learn
    /// what a new hospital can expect, leave one out with <c>where</c>, and test the model there with
    /// <c>analysis = validate</c>.</remedy>
    public static readonly FaultNumber AurocRewardsHospitals = new(4091, ExitCode.Done);

    /// <summary>A warning in a result. The table <c>performance</c> lacks the estimates of a level, or a whole
    /// subgroup. A level had fewer tested patients than the study's minimum-count, or a script did not keep the order
    /// of its patients.</summary>
    /// <remedy>Choose subgroups with larger levels, or test more patients. Let a script send its predictions in the
    /// order of <c>patients.csv</c>.</remedy>
    public static readonly FaultNumber SubgroupsChanged = new(4092, ExitCode.Done);

    /// <summary>A warning in the result of a training with differential privacy. The test on the held-out patients
    /// cannot tell the model from chance, or the model gives nearly all patients the same class.</summary>
    /// <remedy>Do not use the model. <c>fedactors privacy plan</c> says how many patients the noise needs. Include more
    /// patients, choose fewer inputs, or raise <c>privacy.epsilon</c>. Each new job costs budget.</remedy>
    public static readonly FaultNumber ModelUseless = new(4089, ExitCode.Done);

    /// <summary>A warning in the result of a segmentation. A class of the mask has no Dice, because too few of the
    /// evaluated patients have it: none, fewer than the study's minimum-count, or too few for the noise of differential
    /// privacy. The overall Dice leaves that class out, so it says nothing about it.</summary>
    /// <remedy>Check that the mask's <c>labels</c> match the files. Otherwise evaluate more patients, or join the class
    /// with another one, as in <c>labels=[[1, 4], 2]</c>. When you publish the Dice, say which classes it covers.
    /// </remedy>
    public static readonly FaultNumber ClassWithoutDice = new(4096, ExitCode.Done);
}
