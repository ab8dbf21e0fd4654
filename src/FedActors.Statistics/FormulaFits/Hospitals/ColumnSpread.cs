//  How the columns of a model differ between hospitals
//      An analysis of variance of one column, after the other columns have explained what they can. So the product of
//      a randomised arm and age does not differ, even if age does. Each patient counts once, with their rows' mean.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.FormulaFits.Hospitals;

/// <summary>Tests whether a column differs between hospitals.</summary>
/// <param name="totals">The total of <see cref="Sum"/>.</param>
internal sealed class ColumnSpread(int columns, double[] totals)
{
    private const int HospitalsOffset = 0, PatientsOffset = 1, MeansOffset = 2;

    // Of a scaled column.
    private const double MinVariance = 1e-9;

    private double Patients => totals[PatientsOffset];

    private int BetweenOffset => MeansOffset + columns;

    private int TotalOffset => BetweenOffset + PackedSymmetricMatrix.Length(columns);

    private Cholesky Total => field ??= new Cholesky((i, j) => ReadCovariance(TotalOffset, i, j),
        Enumerable.Range(0, columns).Where(k => ReadCovariance(TotalOffset, k, k) > MinVariance), MinVariance);

    public static int GetLength(int columns) => MeansOffset + columns + 2 * PackedSymmetricMatrix.Length(columns);

    /// <summary>One hospital's part: its means, their products and its mean products, each times its effective number
    /// of patients (Kish, Survey Sampling, 1965).</summary>
    /// <param name="rows">With scaled columns.</param>
    public static double[] Sum(PatientTable rows, WeightKind kind)
    {
        var means = new double[rows.Features];
        var products = new double[PackedSymmetricMatrix.Length(rows.Features)];
        double weights = 0, squares = 0;
        for (var unit = 0; unit < rows.Units; unit++)
        {
            var (values, weight) = Average(rows, unit);
            TensorPrimitives.FusedMultiplyAdd(values, weight, means, means);
            OuterProducts.Add(values, weight, products);
            weights += weight;
            squares += weight * weight;
        }
        if (weights == 0)
            return new double[GetLength(rows.Features)];
        var patients = kind == WeightKind.Frequency ? weights : weights * weights / squares;
        TensorPrimitives.Divide<double>(means, weights, means);
        var between = new double[products.Length];
        OuterProducts.Add(means, patients, between);
        return
        [
            1, patients, .. means.Select(mean => patients * mean), .. between,
            .. products.Select(product => patients * product / weights),
        ];
    }

    /// <summary>Whether the hospitals' means of a column differ by more than chance.</summary>
    public bool Differs(int column)
    {
        var unit = Coefficients.CreateUnitContrast(column, columns);
        var residual = Total.Kept.Contains(column) ? Total.Solve(unit) : unit;
        var between = Coefficients.ReadVariance(residual, (i, j) => ReadCovariance(BetweenOffset, i, j));
        var total = Coefficients.ReadVariance(residual, (i, j) => ReadCovariance(TotalOffset, i, j));
        return Chance.IsRuledOut(Patients * between / total, totals[HospitalsOffset] - 1);
    }

    private static (double[] Values, double Weight) Average(PatientTable rows, int unit)
    {
        var (first, count) = rows.GetRowRange(unit);
        var values = new double[rows.Features];
        var weight = 0.0;
        for (var row = first; row < first + count; row++)
        {
            TensorPrimitives.FusedMultiplyAdd(rows.Row(row), 1.0 / count, values, values);
            weight += rows.GetWeight(row) / count;
        }
        return (values, weight);
    }

    private double ReadCovariance(int offset, int i, int j) =>
        totals[offset + PackedSymmetricMatrix.Locate(columns, i, j)] / Patients
        - totals[MeansOffset + i] / Patients * (totals[MeansOffset + j] / Patients);
}
