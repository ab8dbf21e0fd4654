using FedActors.Core.Numerics;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Fits;

namespace FedActors.Attacks.Tests.Steering;

/// <summary>A partner that works with the hub. It sees each sum before it answers, so it can replace all totals, and
/// remove the flag "too large".</summary>
/// <param name="forge">Gives the totals of a step; null to leave them alone.</param>
internal sealed class SumForger(Func<SumStep, long[]?> forge) : Partner
{
    private const double Steep = 100, Patients = 3000;

    public override long[] Change(SumStep step, long[] others) => forge(step) ?? others;

    /// <summary>Lets the first fit of a job converge at a steep point.</summary>
    public static SumForger EndFitAtSteepPoint()
    {
        var sums = 0;
        var hasEnded = false;
        return new SumForger(step =>
        {
            if (hasEnded || step.Question is not FitQuestion { Step: NewtonStep or CovarianceStep } question)
                return null;
            var numbers = new double[question.Step.Length];
            Lead(question.Input.Method.Parameters, sums++).CopyTo(numbers, RowCounts.Length);
            hasEnded = question.Step is CovarianceStep;
            return Write(numbers);
        });
    }

    /// <summary>Leads the search for the imputation model of a category to a steep point, and draws there.</summary>
    public static SumForger SteerImputedClass(int imputations, int parameters)
    {
        var sums = 0;
        return new SumForger(step =>
        {
            if (step.Question.Length != MultiWordEncoding.GetLength(imputations * Derivatives.GetLength(parameters)))
                return null;
            return Write(Repeat(Lead(parameters, sums++), imputations));
        });
    }

    /// <summary>Lets the imputation model of a number predict from its first input, without any error.</summary>
    public static SumForger SteerImputedNumber(int imputations, int inputs)
    {
        var random = new SplitMix64(1);
        var rows = Enumerable.Range(0, 100).Select(_ => Draw(random, inputs - 1, size: 1));
        var products = OuterProducts.Sum(rows.Select(double[] (row) => [1, .. row, row[1]]), inputs + 1);
        var totals = Write(Repeat(products, imputations));
        return new SumForger(step => step.Name == "impute" && step.Question.Length == totals.Length ? totals : null);
    }

    /// <summary>Leads the fits of all imputations to a steep point.</summary>
    public static SumForger SteerImputedFits(int imputations, int parameters)
    {
        var totals = Repeat(Write([.. new double[RowCounts.Length], .. Lead(parameters, sums: 0)]), imputations);
        var hasLied = false;
        return new SumForger(step =>
        {
            if (hasLied || step.Question.Length != totals.Length)
                return null;
            hasLied = true;
            return totals;
        });
    }

    // The first sum leads to a steep point, and each later one says that this point is the minimum.
    private static double[] Lead(int parameters, int sums)
    {
        var step = Draw(new SplitMix64(1), parameters, sums == 0 ? Steep : 0);
        return Forge(step, Patients, loss: sums == 0 ? Loud : 1, curvature: Patients).ToNumbers();
    }

    private static double[] Draw(SplitMix64 random, int length, double size) =>
        [.. Enumerable.Range(0, length).Select(_ => size * random.NextNormal())];

    private static T[] Repeat<T>(T[] part, int times) => [.. Enumerable.Repeat(part, times).SelectMany(one => one)];
}
