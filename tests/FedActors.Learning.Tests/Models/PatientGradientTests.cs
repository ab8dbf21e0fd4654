using FedActors.Learning.Models;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Tests.Models;

/// <summary>What differential privacy needs from a built-in model.</summary>
[TestFixtureSource(typeof(MadeUpOutcomes), nameof(MadeUpOutcomes.PerPatient))]
public sealed class PatientGradientTests
{
    private const int Features = 13;
    private const int Rows = 120;
    private const int RowsEach = 3;

    private static readonly int[] PatientOfRow = [.. Enumerable.Range(0, Rows).Select(row => row / RowsEach)];

    private readonly IModel _model;
    private readonly PatientTable _table;
    private readonly double[] _weights;

    public PatientGradientTests(string name)
    {
        _model = MadeUpOutcomes.Model(name, Features);
        _table = MadeUpOutcomes.Patients(_model, Rows, Features, 5, PatientOfRow);
        _weights = MadeUpOutcomes.Parameters(_model, 5);
    }

    [Test]
    public void The_patients_gradients_add_up_to_the_gradient_of_the_table()
    {
        var mean = new double[_weights.Length];
        _model.LossAndGradient(_weights, PatientBatch.All(_table), mean);

        var sum = Releases.AddAll(Releases.Split(_model, _weights, _table), mean.Length, clip: 1e9);

        Assert.That(sum, Is.EqualTo(mean.Select(value => Rows * value)).Within(1e-3));
    }

    // A patient's rows share the scratch.
    [Test]
    public void What_an_earlier_row_has_left_in_the_scratch_changes_no_bit()
    {
        var row = new PatientRow { Weight = 1, Terms = _table.Row(7), Outcome = _table.Labels[7] };
        var scratch = new double[_model.ScratchLength];
        var expected = new double[_weights.Length];
        var actual = new double[_weights.Length];
        _model.AddGradient(_weights, row, expected, scratch);

        Array.Fill(scratch, double.NaN);
        _model.AddGradient(_weights, row, actual, scratch);

        Assert.That(actual, Is.EqualTo(expected));
    }
}
