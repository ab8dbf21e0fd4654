using System.Numerics.Tensors;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Simulation.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Analyses.Tests.Samples;

/// <summary>A federation without actors or encoding. It aggregates in doubles, to test only the learning.</summary>
internal static class BareFederation
{
    public static FedAvgSettings FedAvg(int rounds, int localSteps = 5) =>
        SameSteps.Take(rounds, localSteps, 0.5, null, 1.0);

    /// <summary>The parameters of the federation's exact fit.</summary>
    /// <param name="plan">Null for a logistic regression.</param>
    public static double[] FitExactly(FederatedData data, TrainingPlan? plan = null)
    {
        plan ??= Job(data);
        plan = plan with { Algorithm = new NewtonSettings { Rounds = 12, L2 = plan.Algorithm.Penalty } };
        if (plan.Model.Design.Inputs.IsEmpty)
            plan = plan with { Model = plan.Model.WithPlainForm() };
        var hospitals = data.Hospitals.Select(one =>
            new ModelPatients(one.TrainRecords!, one.TestRecords!, new TabularTrainer(one.Train)));
        var run = TestPlans.Small().Open(_ => new TrainedRegression(plan, _ => plan));
        var (state, _) = DirectFederation.RunAsync(run, [.. hospitals]).GetAwaiter().GetResult();
        return [.. state.Weights.Parameters];
    }

    /// <param name="plan">Null for a logistic regression.</param>
    public static Baselines Compare(FederatedData data, TrainingPlan? plan = null) =>
        PlanBaselines(data, plan ?? Job(data)).RunAsync(default).GetAwaiter().GetResult();

    /// <summary>The parameters of the baseline that has these patients.</summary>
    public static double[] FitAlone(PatientTable patients, FederatedData data, TrainingPlan plan)
    {
        var run = PlanBaselines(data, plan).TryRunAsync([data.Hospitals[0] with { Train = patients }], default);
        return [.. InMemoryRun.Wait(run).Parameters];
    }

    /// <summary>The parameters of one hospital's baseline.</summary>
    public static double[] FitAlone(string hospital, FederatedData data, TrainingPlan? plan = null) =>
        FitAlone(data.Hospitals.Single(one => $"{one.Hospital}" == hospital).Train, data, plan ?? Job(data));

    /// <summary>The model after each round.</summary>
    /// <param name="start">The initial model; null for a job's default.</param>
    /// <param name="server">The strategy of a round; null for the plan's.</param>
    public static IEnumerable<double[]> Rounds(
        FederatedData data, LocalSgdSettings settings, IModel? other = null, long seed = 1, double[]? start = null,
        Func<int, IServerOptimizer>? server = null)
    {
        var model = other ?? new LinearModel(OutcomeKind.Binary, data.Test.Features);
        long patients = data.Hospitals.Sum(hospital => hospital.Train.Rows);
        var planned = settings.CreateServerOptimizer();
        server ??= _ => planned;
        var parameters = new double[model.Layout.Length];
        model.Layout.CreateInitialParameters(seed).CopyTo(parameters);
        parameters = start ?? parameters;
        var state = server(1).CreateInitialState(parameters.Length);
        var update = new double[model.Layout.Length];
        var scratch = new TrainingScratch();
        for (var round = 1; round <= settings.Rounds; round++)
        {
            var mean = new double[update.Length];
            foreach (var hospital in data.Hospitals)
            {
                var outcome = TabularClientUpdate.Run(settings, patients, model, parameters, hospital.Train,
                    RoundSeed.Derive(seed, hospital.Hospital, round), update, scratch);
                // A constraint would take longer than a small round.
                if (outcome.HasFailed)
                    Assert.Fail($"The training of {hospital.Hospital} failed in round {round}.");
                TensorPrimitives.MultiplyAdd(update, (double)hospital.Train.Rows / patients, mean, mean);
            }
            parameters = server(round).Apply(
                parameters, state, new AggregatedUpdate(mean, patients, data.Hospitals.Length));
            yield return parameters;
        }
    }

    public static Metrics Judge(double[] parameters, PatientTable patients) =>
        Evaluator.Score(new LinearModel(OutcomeKind.Binary, patients.Features).Predict(parameters, patients));

    /// <summary>The logistic regression metrics that the reference summaries list, under the same names.</summary>
    public static Dictionary<string, Metrics> Figures(FederatedData data)
    {
        var baselines = Compare(data);
        var figures = baselines.Alone.ByHospital.ToDictionary(
            one => $"LR alone {one.Hospital}", Metrics (one) => one, StringComparer.OrdinalIgnoreCase);
        figures["LR pooled"] = baselines.Pooled;
        figures["LR ensemble-of-alone"] = baselines.Ensemble;
        figures["LR FedAvg R30E5"] = After(FedAvg(30));
        figures["LR FedAvg R200E5"] = After(FedAvg(200));
        figures["LR FedSGD R1000E1"] = After(FedAvg(1000, localSteps: 1));
        return figures;

        Metrics After(FedAvgSettings settings) => Judge(Rounds(data, settings).Last(), data.Test);
    }

    /// <summary>A job on these patients; the baselines read its model and its l2.</summary>
    public static TrainingPlan Job(FederatedData data, long seed = 7)
    {
        var small = TestPlans.Small();
        return (small with { Terms = small.Terms with { Seed = seed } }).Bind() with
        {
            Patients = data.Hospitals.Sum(hospital => hospital.Train.Rows),
            Model = new ModelPlan(ModelKind.LogisticRegression, data.Test.FeatureNames),
            Algorithm = FedAvg(1),
        };
    }

    private static BaselineRuns PlanBaselines(FederatedData data, TrainingPlan plan) =>
        new(data, new TrainableModel(plan with { Model = plan.Model.WithPlainForm() }));
}
