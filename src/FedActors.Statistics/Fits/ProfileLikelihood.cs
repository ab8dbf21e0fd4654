//  Own parameters at each hospital
//      A hospital finds its own parameters g for the shared ones b alone, and keeps them. Its sums are those of the
//      profile likelihood. With the Hessian H of the whole model, each derivative by b loses Hbg Hgg⁻¹ times the
//      derivative by g. The estimates and their errors equal those of a factor "hospital".
//      HospitalIntercept does the same for one linear predictor, with less work.
//  Source:   Patefield, Sankhya B 1977;39:92.

using FedActors.Core.Numerics;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>A model with <c>strata(hospital)</c> whose outcome has several classes.</summary>
internal abstract record ProfileLikelihood(int Columns) : Likelihood(Columns, InterceptKind.EachHospital)
{
    private const int MaxSteps = 200;

    // In log odds.
    private const double MaxStep = 5;

    // A class without patients has an infinite intercept. The search ends where its chance no longer counts.
    private const double MinGain = 1e-14;

    private const double RoundingError = 1e-12;

    public sealed override int Parameters => SharedParameters.Length;

    /// <summary>The model of one hospital. Its first column is 1, and the other ones follow.</summary>
    protected abstract RowLikelihood FullLikelihood { get; }

    /// <summary>The places of this model's parameters among those of <see cref="FullLikelihood"/>.</summary>
    protected abstract int[] SharedParameters { get; }

    /// <summary>The places of the hospital's own parameters. Any further parameter stays 0.</summary>
    protected abstract int[] LocalParameters { get; }

    // With centred columns, one that does not vary here becomes exactly 0.
    public sealed override PatientTable Profile(PatientTable rows, double[] point)
    {
        var centres = rows.Rows == 0 ? [] : HospitalIntercept.Average(rows, [.. Enumerable.Repeat(1.0, rows.Rows)]);
        var values = new double[rows.Rows * (Columns + 1)];
        for (var row = 0; row < rows.Rows; row++)
        {
            var into = values.AsSpan(row * (Columns + 1));
            into[0] = 1;
            for (var k = 0; k < Columns; k++)
                into[k + 1] = rows.Row(row)[k] - centres[k];
        }
        var patients = rows.HasSeveralRows ? rows.UnitOfRow.ToArray() : null;
        return new PatientTable(rows.FeatureNames.Insert(0, ""), values, rows.Outcomes, patients)
        {
            Weights = rows.Weights,
            Offsets = rows.Offsets,
        };
    }

    public sealed override Derivatives Differentiate(PatientTable rows, double[] point)
    {
        var (_, sums) = FitLocalParameters(rows, point);
        var shares = ListShares(sums);
        var hessian = new List<double>();
        foreach (var (k, first) in SharedParameters.Index())
        {
            var row = Reduce([.. sums.Gradient.Select((_, second) => sums.ReadCurvature(first, second))], shares);
            hessian.AddRange(row[k..]);
        }
        return new Derivatives(rows.Rows, sums.Loss, Reduce(sums.Gradient, shares), [.. hessian]);
    }

    public sealed override IEnumerable<double[]> ListScores(PatientTable rows, double[] point)
    {
        var (whole, sums) = FitLocalParameters(rows, point);
        var shares = ListShares(sums);
        return FullLikelihood.ListScores(rows, whole).Select(score => Reduce(score, shares));
    }

    public sealed override int CountExtraParameters() => FullLikelihood.Parameters - Parameters;

    public sealed override int GetDiagnosticsLength() => 1;

    public sealed override double[] SumDiagnostics(PatientTable rows, PatientTable prepared, Fit fit) =>
        [LocalParameters.Length];

    public sealed override double CountProfiled(FinalSums final) => final.Diagnostics[0];

    // For each shared parameter: Hgg⁻¹ Hgb.
    private double[][] ListShares(Derivatives sums)
    {
        var own = Factorise(sums);
        return Array.ConvertAll(
            SharedParameters, shared => own.Solve([.. sums.Gradient.Select((_, k) => sums.ReadCurvature(k, shared))]));
    }

    private double[] Reduce(double[] derivatives, double[][] shares) =>
        [.. SharedParameters.Zip(
            shares, (index, share) => derivatives[index] - DeterministicSum.Dot(share, derivatives))];

    private Cholesky Factorise(Derivatives sums) => new(sums.ReadCurvature, LocalParameters, RoundingError);

    // Newton's method. A step that raises the loss is halved.
    private Fitted FitLocalParameters(PatientTable rows, double[] point)
    {
        var start = new double[FullLikelihood.Parameters];
        foreach (var (k, index) in SharedParameters.Index())
            start[index] = point[k];
        var best = new Fitted(start, FullLikelihood.Differentiate(rows, start));
        var share = 1.0;
        for (var k = 0; k < MaxSteps && double.IsFinite(best.Sums.Loss); k++)
        {
            var step = Factorise(best.Sums).Solve(best.Sums.Gradient);
            if (!(DeterministicSum.Dot(step, best.Sums.Gradient) > MinGain))
                break;
            var factor = share * Math.Min(1, MaxStep / step.Max(Math.Abs));
            double[] moved = [.. best.Point.Zip(step, (value, change) => value - factor * change)];
            var next = new Fitted(moved, FullLikelihood.Differentiate(rows, moved));
            var isBetter = next.Sums.Loss <= best.Sums.Loss * (1 + RoundingError);
            best = isBetter ? next : best;
            share = isBetter ? 1 : share / 2;
        }
        return best;
    }

    /// <param name="Point">Of the whole model.</param>
    private sealed record Fitted(double[] Point, Derivatives Sums);
}
