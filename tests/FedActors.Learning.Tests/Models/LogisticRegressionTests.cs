using FedActors.Learning.Models;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Tests.Models;

public class LogisticRegressionTests
{
    // The widths lie around multiples of the 8 SIMD lanes. The heights lie around the chunk size of 64 rows.
    private static readonly int[] Widths = [1, 2, 7, 8, 9, 13, 16, 30, 31, 36, 64, 67];
    private static readonly int[] Heights = [1, 7, 8, 63, 64, 65, 200];

    [Test]
    public void Loss_and_gradient_are_those_of_the_plain_sums(
        [ValueSource(nameof(Widths))] int features, [ValueSource(nameof(Heights))] int rows, [Values] bool all)
    {
        var patients = MadeUpPatients.Of(rows, features);
        var source = new SplitMix64(2);
        var chosen = all ? [.. Enumerable.Range(0, rows)]
            : Enumerable.Range(0, rows + 3).Select(_ => (int)(source.NextUniform() * rows)).ToArray();
        var batch = all ? PatientBatch.All(patients) : PatientBatch.FromRows(patients, chosen);
        var model = new LinearModel(OutcomeKind.Binary, features);
        var parameters = MadeUpPatients.Normals(source, features + 1);
        var (loss, gradient) = Plain(parameters, patients, chosen);

        var g1 = new double[features + 1];
        Array.Fill(g1, double.NaN);
        var loss1 = model.LossAndGradient(parameters, batch, g1);
        var lossAlone = model.Loss(parameters, batch);
        Assert.Multiple(() =>
        {
            Assert.That(loss1, Is.EqualTo(loss).Within(1e-12));
            Assert.That(g1, Is.EqualTo(gradient).Within(1e-12));
            Assert.That(lossAlone, Is.EqualTo(loss1));
        });
    }

    [Test]
    public void Probabilities_are_logistic_and_stay_between_0_and_1_for_extreme_scores(
        [ValueSource(nameof(Widths))] int features)
    {
        var patients = MadeUpPatients.Of(70, features);
        var model = new LinearModel(OutcomeKind.Binary, features);
        var parameters = MadeUpPatients.Normals(new SplitMix64(4), features + 1);
        var probabilities = new double[70];
        model.Predict(parameters, patients, probabilities);
        Assert.That(probabilities,
            Is.EqualTo(Enumerable.Range(0, 70).Select(i => 1 / (1 + Math.Exp(-Score(parameters, patients, i)))))
                .Within(1e-13));
        foreach (var factor in new[] { 1e3, 1e6, 1e200 })
        {
            model.Predict(parameters.Select(w => factor * w).ToArray(), patients, probabilities);
            Assert.That(probabilities, Is.All.InRange(0.0, 1.0));
        }
    }

    [Test]
    public void The_loss_of_an_extremely_wrong_score_equals_the_score()
    {
        var patients = new PatientTable(["x"], [1, 1], [0, 1]);
        var loss = new LinearModel(OutcomeKind.Binary, 1).Loss([1000, 0], PatientBatch.All(patients));
        Assert.That(loss, Is.EqualTo(500));
    }

    [Test]
    public void Arguments_of_the_wrong_size_are_refused()
    {
        var (model, patients) = (new LinearModel(OutcomeKind.Binary, 3), MadeUpPatients.Of(5, 3));
        Assert.That(() => new LinearModel(OutcomeKind.Binary, 0), Throws.InstanceOf<ArgumentException>());
        Assert.That(() => model.Loss(new double[3], PatientBatch.All(patients)), Throws.ArgumentException);
        Assert.That(() => model.Loss(new double[4], PatientBatch.All(MadeUpPatients.Of(5, 2))),
            Throws.ArgumentException);
        Assert.That(() => model.Loss(new double[4], PatientBatch.FromRows(patients, [])), Throws.ArgumentException);
        Assert.That(() => model.Loss(new double[4], PatientBatch.FromRows(patients, [5])),
            Throws.InstanceOf<ArgumentException>());
        Assert.That(() => model.LossAndGradient(new double[4], PatientBatch.All(patients), new double[3]),
            Throws.ArgumentException);
        Assert.That(() => model.Predict(new double[4], patients, new double[4]), Throws.ArgumentException);
    }

    [Test]
    public void Tensors_cover_all_parameters_and_the_bias_is_not_regularized()
    {
        var views = new LinearModel(OutcomeKind.Binary, 5).Layout.Tensors;
        Assert.That(views.Select(view => (view.Name, view.Offset, view.Length, view.IsRegularized)),
            Is.EqualTo(new[] { ("weights", 0, 5, true), ("bias", 5, 1, false) }));
    }

    private static double Score(double[] parameters, PatientTable patients, int row)
    {
        var z = parameters[^1];
        for (var k = 0; k < patients.Features; k++)
            z += parameters[k] * patients.Row(row)[k];
        return z;
    }

    private static (double Loss, double[] Gradient) Plain(double[] parameters, PatientTable patients, int[] rows)
    {
        var d = parameters.Length;
        var (loss, gradient) = (0.0, new double[d]);
        foreach (var row in rows)
        {
            var (z, y) = (Score(parameters, patients, row), patients.Labels[row]);
            var p = 1 / (1 + Math.Exp(-z));
            loss += (y == 1 ? Math.Log(1 + Math.Exp(-z)) : Math.Log(1 + Math.Exp(z))) / rows.Length;
            double[] x = [.. patients.Row(row), 1];
            for (var i = 0; i < d; i++)
                gradient[i] += (p - y) * x[i] / rows.Length;
        }
        return (loss, gradient);
    }
}
