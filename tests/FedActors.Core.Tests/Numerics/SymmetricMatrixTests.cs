using CsCheck;
using FedActors.Core.Numerics;

namespace FedActors.Core.Tests.Numerics;

public sealed class SymmetricMatrixTests
{
    [Test]
    public void The_inverse_root_turns_its_matrix_into_the_unit_matrix() => Gen.Double[-1, 1].Array[36].Sample(values =>
    {
        var matrix = SymmetricMatrix.Create(6, (i, j) => values[6 * i + j]).Sandwich(Unit).AddToDiagonal(0.01);

        var whitened = matrix.Apply(value => 1 / Math.Sqrt(value)).Sandwich(matrix);

        Assert.That(whitened.Add(Unit.Multiply(-1)).SquaredNorm, Is.LessThan(1e-20));
    });

    private static SymmetricMatrix Unit => SymmetricMatrix.FromDiagonal([1, 1, 1, 1, 1, 1]);
}
