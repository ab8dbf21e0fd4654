using FedActors.Core.Privacy;
using FedActors.Learning.Models;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Tests.Models;

/// <summary>What differential privacy needs from a built-in model.</summary>
[TestFixtureSource(typeof(MadeUpOutcomes), nameof(MadeUpOutcomes.PerPatient))]
public sealed class PatientGradientTests
{
    private const int Features = 13;
    private const int Rows = 120;
    private const int RowsEach = 3;

    private static readonly int[] PatientOfRow = [.. Enumerable.Range(0, Rows).Select(row => row / RowsEach)];

    private readonly IPerPatientModel _model;
    private readonly PatientTable _table;
    private readonly double[] _weights;

    public PatientGradientTests(string name)
    {
        _model = (IPerPatientModel)MadeUpOutcomes.Model(name, Features);
        _table = MadeUpOutcomes.Patients(_model, Rows, Features, 5, PatientOfRow);
        _weights = MadeUpOutcomes.Parameters(_model, 5);
    }

    [TestCase(false, Rows)]
    [TestCase(true, Rows / RowsEach)]
    public void The_patients_gradients_add_up_to_the_gradient_of_the_table(bool averagesRows, int weight)
    {
        var mean = new double[_weights.Length];
        _model.LossAndGradient(_weights, PatientBatch.All(_table), mean);

        var write = averagesRows
            ? _model.BindGradients(_weights, _table)
            : _model.BindSummedGradients(_weights, _table);

        var sum = Releases.AddAll(new PatientVectors(_table.Units, write), mean.Length, clip: 1e9);
        Assert.That(sum, Is.EqualTo(mean.Select(value => weight * value)).Within(1e-3));
    }

    // Another model on the same thread shares the working memory.
    [Test]
    public void A_patient_with_one_row_has_the_gradient_of_that_row()
    {
        var table = _table.SeparateRows();
        var write = _model.BindGradients(_weights, table);
        var expected = new double[_weights.Length];
        _model.LossAndGradient(_weights, PatientBatch.Of(table, [7, 7]), expected);
        _model.Loss(new double[_weights.Length], PatientBatch.All(table));

        var actual = new double[_weights.Length];
        write(7, actual);

        Assert.That(actual, Is.EqualTo(expected).Within(1e-6));
    }

    // A model reuses its buffers.
    [Test]
    public async Task An_overflow_of_one_patient_changes_no_bit_of_the_next_one()
    {
        var values = _table.Values.ToArray();
        Array.Fill(values, 1e300, 0, RowsEach * Features);
        var hostile = new PatientTable(_table.FeatureNames, values, _table.Outcomes, PatientOfRow);
        var expected = new double[_weights.Length];
        var actual = new double[_weights.Length];
        await Releases.Split(_model, _weights, _table).WriteAsync(1, expected, default);

        var patients = Releases.Split(_model, _weights, hostile);
        await patients.WriteAsync(0, new double[_weights.Length], default);
        await patients.WriteAsync(1, actual, default);

        Assert.That(actual, Is.EqualTo(expected));
    }
}
