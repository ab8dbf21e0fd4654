using System.Numerics.Tensors;
using FedActors.Core.Dictionaries;
using FedActors.Hospital.Admin.Officer;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>A dataset's profile on two tables that differ in one hostile patient, who is the last one.</summary>
public sealed class ProfileNeighbourTests
{
    private const int Others = 6;

    private static readonly double[] Numbers =
        [0, 1, 2, -1, 0.5, 60, 1e300, -1e300, double.NaN, double.PositiveInfinity, double.NegativeInfinity];

    private static readonly DataDictionary Dictionary = new(
    [
        new DeclaredColumn("age", ColumnType.Number) { Minimum = 0, Maximum = 120, Step = 1 },
        new DeclaredColumn("unbounded", ColumnType.Number),
        new DeclaredColumn("sick", ColumnType.Boolean),
        new DeclaredColumn("stage", ColumnType.Category) { Values = ["I", "II"] },
        new DeclaredColumn("absent", ColumnType.Boolean),
    ]);

    [Test]
    public async Task One_patient_adds_a_vector_of_length_1_at_most_and_changes_no_other([Range(1, 30)] int seed)
    {
        var random = new Random(seed);
        int[] patients = [.. Enumerable.Range(0, Others), .. Enumerable.Repeat(Others, random.Next(1, 40))];
        var numbers = ((string[])["age", "unbounded", "sick"])
            .Select(name => new Column(name, random.GetItems(Numbers, patients.Length)));
        var stage = new Column("stage", random.GetItems([0, 1, 2], patients.Length), ["II", "undeclared", "I"]);
        var table = new Table([.. numbers, stage], patients.Length);
        int[] rows = [.. Enumerable.Range(0, patients.Length)];

        var with = await ListVectorsAsync(new PatientRecords(table, rows, patients));
        var without = await ListVectorsAsync(new PatientRecords(table, rows[..Others], patients[..Others]));

        Assert.That(with[..Others], Is.EqualTo(without));
        Assert.That(with.Select(vector => TensorPrimitives.Norm<double>(vector)), Is.All.InRange(0.1, 1 + 1e-12));
    }

    private static async Task<double[][]> ListVectorsAsync(PatientRecords records)
    {
        var query = new ProfileQuery(Dictionary, records);
        var vectors = new double[query.Patients][];
        for (var patient = 0; patient < vectors.Length; patient++)
            await query.WriteAsync(patient, vectors[patient] = new double[query.Length], CancellationToken.None);
        return vectors;
    }
}
