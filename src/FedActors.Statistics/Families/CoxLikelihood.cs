using System.Runtime.CompilerServices;
using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary>The sums of the test of proportional hazards. Each event counts with g = log(time).</summary>
/// <param name="EventsAtZero">Events whose time has no logarithm.</param>
/// <param name="SecondHessian">With g² instead of g.</param>
internal sealed record TimeTrend(double EventsAtZero, double[] Gradient, double[] Hessian, double[] SecondHessian)
{
    public static int GetLength(int columns) => 1 + columns + 2 * PackedSymmetricMatrix.Length(columns);

    public static TimeTrend Read(double[] numbers, int columns)
    {
        var hessianAt = 1 + columns;
        var secondAt = hessianAt + PackedSymmetricMatrix.Length(columns);
        return new TimeTrend(numbers[0], numbers[1..hessianAt], numbers[hessianAt..secondAt], numbers[secondAt..]);
    }

    public double[] ToNumbers() => [EventsAtZero, .. Gradient, .. Hessian, .. SecondHessian];
}

/// <summary>The <see cref="PartialLikelihood"/> of each hospital.</summary>
public record CoxLikelihood(int Columns, bool IsBreslow) : Likelihood(Columns, InterceptKind.EachHospital)
{
    // Each step of a fit has the same rows, and sorting them takes as long as the step.
    private static readonly ConditionalWeakTable<PatientTable, PartialLikelihood> Opened = [];

    // The search begins without any effect.
    public override bool KeepsFirstSums => !IsWide;

    private bool IsWide => Columns > Derivatives.MaxForHessian;

    public override Derivatives Differentiate(PatientTable rows, double[] point)
    {
        var gradient = new double[Columns];
        var hessian = new double[Derivatives.GetHessianLength(Columns)];
        var loss = Open(rows).Add(point, gradient, hessian);
        return new Derivatives(rows.Rows, loss, gradient, hessian);
    }

    public override IEnumerable<double[]> ListScores(PatientTable rows, double[] point) => Open(rows).ListScores(point);

    public override int GetDiagnosticsLength() => IsWide ? 0 : TimeTrend.GetLength(Columns);

    public override double[] SumDiagnostics(PatientTable rows, PatientTable prepared, Fit fit)
    {
        if (IsWide)
            return [];
        var outcomes = prepared.Outcomes;
        var atZero = Enumerable.Range(0, prepared.Rows)
            .Count(row => outcomes.Times[row] == 0 && outcomes.Labels[row] == 1);
        var triangle = PackedSymmetricMatrix.Length(Columns);
        var trend = new TimeTrend(atZero, new double[Columns], new double[triangle], new double[triangle]);
        var point = fit.Search!.Point;
        var likelihood = Open(prepared);
        likelihood.Add(point, trend.Gradient, trend.Hessian, Transform);
        likelihood.Add(point, new double[Columns], trend.SecondHessian, time => Transform(time) * Transform(time));
        return trend.ToNumbers();

        static double Transform(double time) => time > 0 ? Math.Log(time) : 0;
    }

    private protected virtual IPartialLikelihood Open(PatientTable rows)
    {
        if (!Opened.TryGetValue(rows, out var likelihood) || likelihood.IsBreslow != IsBreslow)
            Opened.AddOrUpdate(rows, likelihood = new PartialLikelihood(rows, IsBreslow));
        return likelihood;
    }
}
