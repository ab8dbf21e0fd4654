using System.Runtime.CompilerServices;
using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Tables.Designs;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Trainers;

/// <summary>A private question about the rows of a built-in model.</summary>
internal sealed record ModelQuestion(TrainingJob Job, int Length, Func<IPatientQuery> CreateQuery)
    : PrivateQuestion(DeclareColumns(Job), Length, CreateQuery)
{
    private static readonly ConditionalWeakTable<TrainingJob, QueryColumns> Declared = [];

    /// <summary>The final model, if the question tests it.</summary>
    public GlobalModel? Tested { get; init; }

    /// <summary>The scaled terms, the target and the subgroups.</summary>
    public static QueryColumns DeclareColumns(TrainingJob job) => Declared.GetValue(job, _ =>
    {
        var model = job.Model;
        var design = model.Design;
        return new QueryColumns(job.Job)
        {
            Rules = [.. design.Matrix.Learnable.RowRules],
            MaxRows = job.OnlyEvaluates ? job.Privacy.RowsPerPatient : int.MaxValue,
            Design = design.Matrix.Design,
            Features = design.Features,
            Outcome = design.Target.ReadOutcome(),
            Values = job.Subgroups.BindPlaces(),
            ModelOperations = model.Layout.Length + (long)QueryColumns.OperationsOfFunction * model.Hidden.Sum(),
        };
    });

    /// <summary>The question about other columns: its values are the inputs that the model fills.</summary>
    public ModelQuestion AboutFilledInputs()
    {
        var filled = Job.Model.Design.Matrix.Filled.Select(input => input.Value);
        return this with { Columns = Columns with { Design = null, Features = [], Values = [.. filled] } };
    }

    public override async ValueTask<Readiness> PrepareAsync(IJobData data)
    {
        var readiness = await ((ITrainingData)data).Trainer.PrepareAsync(Job, default);
        return readiness.Fault is null ? data.Check(this) : readiness;
    }
}

/// <summary>Makes the sums of a training with differential privacy.</summary>
internal static class PrivateSteps
{
    extension(TrainingJob job)
    {
        /// <summary>A question about the model's rows, with the fills that the job's sums have found.</summary>
        public ModelQuestion CreateQuestion(State state, int length, Func<IPatientQuery> query) =>
            new(Fills.Complete(job, state), length, query);

        /// <summary>A sum in which each patient's vector is clipped to the length 1.</summary>
        /// <param name="parts">Its share of the job's budget.</param>
        /// <param name="sets">Null for the patients who train.</param>
        public SumStep Ask(State state, string name, int parts, IQuestion question, PatientSets? sets = null) =>
            new(name, job.Job, question, job.Budget!.PlanNoise(parts, question.Length))
            {
                Model = Fills.Complete(job, state),
                Sets = sets ?? TestFollows.ChooseTraining(job, state),
            };
    }
}
