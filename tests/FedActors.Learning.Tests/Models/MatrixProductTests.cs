using CsCheck;
using FedActors.Learning.Models;

namespace FedActors.Learning.Tests.Models;

public sealed class MatrixProductTests
{
    // The sizes reach beyond a tile and beyond a panel.
    [Test]
    public void Both_products_have_the_bits_of_the_plain_loops() =>
        Gen.Select(Gen.Int[1, 11], Gen.Int[1, 140], Gen.Int[1, 37]).Sample((rows, terms, columns) =>
        {
            double[] left = [.. Enumerable.Range(0, rows * terms).Select(k => Math.Sin(k))];
            double[] right = [.. Enumerable.Range(0, terms * columns).Select(k => Math.Cos(k))];
            double[] transposed = [.. left.Select((_, k) => left[k % rows * terms + k / rows])];
            double[] start = [.. Enumerable.Range(0, rows * columns).Select(k => k / 7.0)];
            double[] direct = [.. start], ofTransposed = [.. start];

            MatrixProduct.Add(left, right, columns, direct);
            MatrixProduct.AddTransposed(transposed, right, columns, ofTransposed);

            var expected = start.Select((first, k) => Enumerable.Range(0, terms).Aggregate(
                first, (sum, term) => left[k / columns * terms + term] * right[term * columns + k % columns] + sum));
            return direct.SequenceEqual(expected) && ofTransposed.SequenceEqual(direct);
        });
}
