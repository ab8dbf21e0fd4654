using CsCheck;
using FedActors.Core.Numerics;

namespace FedActors.Core.Tests.Numerics;

public sealed class OuterProductsTests
{
    private static readonly Gen<double> Value = Gen.Frequency((8, Gen.Double[-3, 3]), (1, Gen.Const(0.0)));

    [Test]
    public void Several_rows_at_once_give_the_bits_of_one_row_after_the_other() =>
        (from order in Gen.Int[0, 13]
         from weights in Value.Array[0, 14]
         from rows in Value.Array[order * weights.Length]
         from isDiagonal in Gen.Bool
         select (order, weights, rows, isDiagonal)).Sample((order, weights, rows, isDiagonal) =>
        {
            var expected = new double[isDiagonal ? order : PackedSymmetricMatrix.Length(order)];
            var actual = new double[expected.Length];
            for (var row = 0; row < weights.Length; row++)
                OuterProducts.Add(rows.AsSpan(row * order, order), weights[row], expected);

            OuterProducts.AddRows(rows, weights, actual);

            return actual.Select(BitConverter.DoubleToInt64Bits)
                .SequenceEqual(expected.Select(BitConverter.DoubleToInt64Bits));
        });
}
