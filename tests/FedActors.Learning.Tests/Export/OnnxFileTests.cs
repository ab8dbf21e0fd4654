using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using Microsoft.ML.OnnxRuntime;
using Microsoft.ML.OnnxRuntime.Tensors;

namespace FedActors.Learning.Tests.Export;

/// <summary>Other programs get the same answers from <c>model.onnx</c>. ONNX Runtime stands for them here.</summary>
public class OnnxFileTests
{
    // Perceptrons train and predict in single precision here, and the file computes in double precision.
    private const double SinglePrecision = 1e-5;

    [Test]
    public void ONNX_Runtime_gives_the_models_own_answers_to_raw_columns(
        [ValueSource(typeof(MadeUpModel), nameof(MadeUpModel.Names))] string name)
    {
        var (model, patients) = (MadeUpModel.Of(name), MadeUpModel.Patients(500));
        var (own, theirs) = (model.Predict(model.Known(patients)), Answers(model, patients));
        var difference = own.Zip(theirs, (one, other) => Math.Abs(one - other) / Math.Max(1, Math.Abs(one))).Max();
        TestContext.Out.WriteLine($"{name}: {difference:e1}");
        Assert.That(theirs, Has.Length.EqualTo(own.Length));
        Assert.That(difference, Is.LessThan(model.Model.Kind == ModelKind.Mlp ? SinglePrecision : 1e-12));
    }

    private static double[] Answers(TrainedModel model, Table patients)
    {
        using var session = new InferenceSession(OnnxFile.Of(model));
        Assert.That(session.InputMetadata.Keys, Is.EquivalentTo(patients.Columns.Select(column => column.Name)));
        using var results = session.Run([.. model.Form.Inputs.Select(input =>
        {
            var (column, rows) = (patients.Find(input.Column)!, Enumerable.Range(0, patients.Rows));
            return input.Kind == ColumnKind.Number
                ? NamedOnnxValue.CreateFromTensor(input.Column, Column(rows.Select(column.Number)))
                : NamedOnnxValue.CreateFromTensor(input.Column, Column(rows.Select(row => column.Text(row) ?? "")));
        })]);
        Assert.That(results.Single().Name, Is.EqualTo(OnnxFile.Output));
        return [.. results.Single().AsEnumerable<double>()];
    }

    private static DenseTensor<T> Column<T>(IEnumerable<T> values)
    {
        T[] all = [.. values];
        return new DenseTensor<T>(all, [all.Length, 1]);
    }
}
