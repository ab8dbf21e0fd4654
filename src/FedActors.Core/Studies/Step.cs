using System.Diagnostics.CodeAnalysis;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;

namespace FedActors.Core.Studies;

/// <summary>What the hospitals compute in one round. A step is never sent: each node derives it itself.</summary>
/// <param name="Name">One word for operators and results, such as prepare, train or evaluate.</param>
/// <param name="Plan">The job, with everything that earlier sums have decided.</param>
[SuppressMessage("Naming", "CA1716", Justification = "Step is a keyword only in Visual Basic.")]
public abstract record Step(string Name, JobPlan Plan)
{
    /// <summary>For a step that improves the model: its number among such steps, from 1. Else 0.</summary>
    public int Iteration { get; init; }
}

/// <summary>Each hospital trains the state's weights. The sum is the weighted mean of the updates.</summary>
public sealed record TrainingStep : Step
{
    public TrainingStep(JobPlan plan, int round) : base("train", plan) => Iteration = round;
}

/// <summary>All hospitals answer a question with whole numbers. The sum is exact, and caps no hospital.</summary>
public sealed record SumStep : Step
{
    /// <summary>The largest number in an answer. A double then holds the sum of 2^17 hospitals exactly.</summary>
    public const long LargestNumber = 1L << 36;

    /// <param name="plan">If it has noise, the step is one release that costs the whole epsilon of
    /// <see cref="JobPlan.Privacy"/>. Its clip limits the length of one patient's numbers.</param>
    public SumStep(string name, JobPlan plan, IQuestion question) : base(name, plan.ForSum(question.Length)) =>
        Question = question;

    public IQuestion Question { get; }
}

/// <summary>Something that each hospital counts. The federation knows only the length of the answer.</summary>
public interface IQuestion
{
    /// <summary>How many numbers answer the question.</summary>
    int Length { get; }

    /// <summary>The question as one hospital answers it. Only a job with figures of single hospitals needs the name.
    /// </summary>
    IQuestion For(HospitalId hospital) => this;
}
