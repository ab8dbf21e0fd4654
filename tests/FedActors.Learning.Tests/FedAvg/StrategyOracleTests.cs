using FedActors.Core.Quantization;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.FedAvg;

/// <summary>Compares each strategy over several rounds with its paper's algorithm, written in plain loops.</summary>
public class StrategyOracleTests
{
    private const int Features = 4;
    private const int D = Features + 1;
    private const int Rounds = 6;
    private const int Steps = 3;
    private const double LocalRate = 0.3;
    private const double L2 = 2;

    private static readonly LinearModel Model = new(OutcomeKind.Binary, Features);
    private static readonly PatientTable[] Hospitals =
        [MadeUpPatients.Of(31, Features, 1), MadeUpPatients.Of(12, Features, 2), MadeUpPatients.Of(57, Features, 3)];

    [Test]
    public void FedAvgM_is_a_heavy_ball_on_the_mean_update()
    {
        var v = new double[D];
        Compare(Plan(Algorithm.FedAvgM), (w, update) =>
        {
            for (var i = 0; i < D; i++)
            {
                v[i] = 0.8 * v[i] + update[i];
                w[i] += 0.4 * v[i];
            }
        });
    }

    [Test]
    public void FedAdam_Yogi_and_Adagrad_follow_algorithm_2(
        [Values(Algorithm.FedAdam, Algorithm.FedYogi, Algorithm.FedAdagrad)] Algorithm algorithm)
    {
        var (m, v) = (new double[D], Enumerable.Repeat(0.01 * 0.01, D).ToArray());
        var beta1 = algorithm == Algorithm.FedAdagrad ? 0 : 0.7;
        Compare(Plan(algorithm), (w, update) =>
        {
            for (var i = 0; i < D; i++)
            {
                var square = update[i] * update[i];
                m[i] = beta1 * m[i] + (1 - beta1) * update[i];
                v[i] = algorithm switch
                {
                    Algorithm.FedAdagrad => v[i] + square,
                    Algorithm.FedYogi => v[i] - 0.1 * square * Math.Sign(v[i] - square),
                    _ => 0.9 * v[i] + 0.1 * square,
                };
                w[i] += 0.4 * m[i] / (Math.Sqrt(v[i]) + 0.01);
            }
        });
    }

    [Test]
    public void FedProx_pulls_every_step_back_to_the_rounds_model() =>
        Compare(Plan(Algorithm.FedProx, pull: 1.5), Add, pull: 1.5);

    [Test]
    public void FedProx_without_its_term_is_FedAvg()
    {
        var prox = Run(Plan(Algorithm.FedProx, pull: 0));
        Assert.That(prox, Is.EqualTo(Run(Plan(Algorithm.FedAvg))));
    }

    [Test]
    public void A_state_that_is_not_finite_ends_training_and_the_last_good_model_stays()
    {
        var model = GlobalModel.Of([0], [double.MaxValue]);
        var sum = new DecodedSum([double.MaxValue], 10, 2, 0);
        var layout = ModelLayout.Parse(["weight 1"], OutcomeKind.Binary, 1);
        Assert.That(() => new ServerUpdate(new ServerMomentum(1e-300, 0.5), layout).Advance(model, sum),
            Throws.InstanceOf<FaultException>().With.Message.Contains("FA-4004"));
        Assert.That(model.State.ToArray(), Is.EqualTo(new[] { double.MaxValue }));
    }

    [Test]
    public void A_state_of_another_length_is_refused()
    {
        Algorithm[] algorithms = [Algorithm.FedAvg, Algorithm.FedAvgM, Algorithm.FedAdam, Algorithm.FedAdagrad];
        foreach (var algorithm in algorithms)
        {
            var strategy = Plan(algorithm).CreateServerOptimizer();
            var state = new double[strategy.CreateInitialState(D).Length + 1];
            Assert.That(() => strategy.Apply(new double[D], state, new AggregatedUpdate(new double[D], 10, 2)),
                Throws.ArgumentException, $"{algorithm}");
        }
    }

    private static FedAvgSettings Plan(Algorithm algorithm, double pull = 0)
    {
        var own = new FurtherKeys(ServerLearningRate: 0.4, Momentum: 0.8, Beta1: 0.7, Beta2: 0.9, Tau: 0.01, pull);
        return SameSteps.Take(Rounds, Steps, LocalRate, null, L2).AsLocal(algorithm, own);
    }

    private static void Add(double[] w, double[] update)
    {
        for (var i = 0; i < D; i++)
            w[i] += update[i];
    }

    // All hospitals train in every round. Their only gradient correction is the proximal pull. The caller supplies the
    // server's step.
    private static void Compare(FedAvgSettings settings, Action<double[], double[]> server, double pull = 0)
    {
        var w = new double[D];
        var patients = (double)Hospitals.Sum(hospital => hospital.Rows);
        for (var round = 0; round < Rounds; round++)
        {
            var update = new double[D];
            foreach (var hospital in Hospitals)
            {
                var y = RunSgd(w, hospital, (gradient, local, start) =>
                {
                    for (var i = 0; i < D; i++)
                        gradient[i] += pull * (local[i] - start[i]);
                });
                for (var i = 0; i < D; i++)
                    update[i] += hospital.Rows / patients * (y[i] - w[i]);
            }
            server(w, update);
        }
        Assert.That(Run(settings), Is.EqualTo(w).Within(1e-12));
    }

    // Gradient descent with a correction; the gradient itself from finite sums, not from the model.
    private static double[] RunSgd(double[] start, PatientTable patients, Action<double[], double[], double[]> correct)
    {
        var w = start.ToArray();
        var total = (double)Hospitals.Sum(hospital => hospital.Rows);
        for (var step = 0; step < Steps; step++)
        {
            var gradient = new double[D];
            for (var row = 0; row < patients.Rows; row++)
            {
                var z = w[Features];
                for (var k = 0; k < Features; k++)
                    z += w[k] * patients.Row(row)[k];
                var residual = (1 / (1 + Math.Exp(-z)) - patients.Labels[row]) / patients.Rows;
                for (var k = 0; k < Features; k++)
                    gradient[k] += residual * patients.Row(row)[k];
                gradient[Features] += residual;
            }
            for (var k = 0; k < Features; k++)
                gradient[k] += L2 / total * w[k];
            correct(gradient, w, start);
            for (var k = 0; k < D; k++)
                w[k] -= LocalRate * gradient[k];
        }
        return w;
    }

    // The library's own path: local training, weighted mean, next global model.
    private static double[] Run(FedAvgSettings settings)
    {
        long patients = Hospitals.Sum(hospital => hospital.Rows);
        var server = new ServerUpdate(settings.CreateServerOptimizer(), Model.Layout);
        var model = server.Start(GlobalModel.Of(new double[D]));
        var update = new double[D];
        for (var round = 0; round < Rounds; round++)
        {
            var mean = new double[D];
            foreach (var hospital in Hospitals)
            {
                TabularClientUpdate.Run(
                    settings, patients, Model, model.Parameters, hospital, 1, update, new TrainingScratch());
                for (var i = 0; i < D; i++)
                    mean[i] += (double)hospital.Rows / patients * update[i];
            }
            model = server.Advance(model, new DecodedSum([.. mean], patients, Hospitals.Length, 0));
        }
        return [.. model.Parameters];
    }
}
