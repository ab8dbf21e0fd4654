using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Studies;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit;

namespace FedActors.Benchmarks;

/// <summary>A job that only trains: its inputs x0, x1, ... are scaled already, and nobody tests its model.</summary>
/// <param name="Patients">At all hospitals together.</param>
internal sealed record MadeUpTraining(int Features, long Patients, FedAvgSettings Training)
{
    public const string Dataset = "made-up";

    public static AnalysisFactory Analyses { get; } = context =>
    {
        var plan = BindUnscaled(context);
        return new AnalysisSequence(plan.Algorithm.CreateTraining(plan, _ => plan)).Parts[0];
    };

    public ModelSettings Model { get; init; } = new();

    /// <summary>The number of classes of the target; 0 for yes or no.</summary>
    public int Classes { get; init; }

    /// <summary>The fewest hospitals in a sum.</summary>
    public int Minimum { get; init; } = 3;

    public int WeightCap { get; init; } = 4096;

    public PrivacyPlan Privacy { get; init; } = new(PrivacyMode.Off);

    public static ImmutableArray<string> NameFeatures(int count) =>
        [.. Enumerable.Range(0, count).Select(i => $"x{i}")];

    /// <summary>One gradient step in each round.</summary>
    public static FedAvgSettings TakeSingleSteps(int rounds) =>
        new() { Rounds = rounds, LocalSteps = 1, LearningRate = 0.1, L2 = 0 };

    public static IHospitalData ToData(PatientTable patients) => new TrainerData(new TabularTrainer(patients));

    public TrainingPlan Bind() => BindUnscaled(JobContext.Read(Compile()));

    public CompiledJob Compile()
    {
        ImmutableArray<string> classes = [.. Enumerable.Range(0, Classes).Select(i => $"{i}")];
        var target = Classes == 0
            ? new DeclaredColumn("y", ColumnType.Boolean)
            : new DeclaredColumn("y", ColumnType.Category) { Values = classes };
        var settings = new JobSettings
        {
            Dataset = Dataset,
            Patients = Patients,
            Dictionary = [new DeclaredColumn("x*", ColumnType.Number) { Minimum = -1.5, Maximum = 1.5 }, target],
            SecureAggregation = new SecureAggregationPlan { RingBits = 32, WeightCap = WeightCap },
            Privacy = Privacy,
        };
        var train = new TrainSettings
        {
            Model = Model,
            Inputs = [.. NameFeatures(Features)],
            Target = new TargetSettings { Column = "y", Classes = classes },
            Training = Training,
            Evaluation = new EvaluationPlan { ByHospitals = false },
        };
        var deadline = TimeSpan.FromHours(1);
        var cohort = new ParticipationRules { Minimum = Minimum, Deadline = deadline, Attempts = 1 };
        var terms = new JobTerms("bench", cohort) { PhaseDeadline = deadline };
        return new JobContext(terms, settings.WithOwn(train)).Compile();
    }

    private static TrainingPlan BindUnscaled(JobContext context)
    {
        var plan = TrainKind.Bind(context);
        return plan.With(plan.Model.Design.WithoutScaling());
    }
}
