//  Cox proportional hazards, stratified
//      A patient's hazard is exp(w·x) times the baseline hazard of the stratum. This model does not fit the baseline.
//      Parameters: w in the order of the features; there is no bias.
//  Loss:     minus the log partial likelihood over the patients: a sum over events of
//            log sum_{at risk} exp(w·x_j) - w·x_i. At risk are the stratum's patients whose time is not shorter.
//            Ties follow Breslow: all patients of a tie are at risk for each of its events.
//            The loss is divided by the batch's size. A hospital compares only its own patients, so the sum over
//            hospitals is the likelihood stratified by hospital.
//  Source:   Cox, J. R. Stat. Soc. B 1972;34:187; Breslow, Biometrics 1974;30:89; Kalbfleisch, Prentice, "The
//            Statistical Analysis of Failure Time Data", 2002, 4.1-4.4.
//  Repeats:  rows in the order of risk; the bits do not depend on vector widths or threads.
//  Size:     O(n d) for the gradient, O((n + events) d²) for the Hessian.

using System.Buffers;
using System.Numerics.Tensors;
using FedActors.Analyses.Tables;
using FedActors.Core.Jobs;
using FedActors.Core.Numerics;

namespace FedActors.Analyses.Models;

/// <summary>Cox regression for a fixed number of features. A patient's loss depends on the other patients at risk, so
/// there is no gradient per patient.</summary>
/// <param name="features">At least 1.</param>
/// <exception cref="ArgumentOutOfRangeException">Fewer than 1 feature.</exception>
public sealed class CoxRegression(int features) : SecondOrderModel(features, hasBias: false, OutcomeKind.Survival)
{
    /// <inheritdoc />
    public override string Formula =>
        "risk until a time = 1 - exp(-H * exp(sum of weight * input)), with H = cumulativeHazard at that time";

    /// <inheritdoc />
    public override string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs) =>
        graph.Linear(inputs, parameters, Features, outputs: 1);

    private protected override void Answer(
        ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers)
    {
        for (var row = 0; row < patients.Rows; row++)
            answers[row] = EightLanes.Dot(parameters, patients.Row(row));
    }

    private protected override double Pass(
        ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, Span<double> hessian)
    {
        var ranks = ArrayPool<int>.Shared.Rent(batch.Count);
        var numbers = ArrayPool<double>.Shared.Rent(2 * batch.Count + 2 * Features);
        var order = ranks.AsSpan(0, batch.Count);
        var scores = numbers.AsSpan(0, batch.Count);
        var hazards = numbers.AsSpan(batch.Count, batch.Count);
        InOrderOfRisk(batch, order);
        for (var i = 0; i < order.Length; i++)
            scores[i] = EightLanes.Dot(parameters, batch.Patients.Row(order[i]));
        var loss = 0.0;
        for (int first = 0, end; first < order.Length; first = end)
        {
            var strata = batch.Patients.Outcomes.Strata;
            for (end = first + 1; end < order.Length && strata[order[end]] == strata[order[first]];)
                end++;
            loss += Stratum(batch.Patients, order[first..end], scores[first..end], hazards[first..end],
                numbers.AsSpan(2 * batch.Count, 2 * Features), gradient, hessian);
        }
        ArrayPool<int>.Shared.Return(ranks);
        ArrayPool<double>.Shared.Return(numbers, clearArray: true);
        TensorPrimitives.Multiply(gradient, 1.0 / batch.Count, gradient);
        TensorPrimitives.Multiply(hessian, 1.0 / batch.Count, hessian);
        return loss / batch.Count;
    }

    // The rows of a stratum start with the longest time. The pass back computes the cumulative hazard of each time, and
    // from it the residual of every row: expected minus observed events.
    private double Stratum(
        PatientTable patients, ReadOnlySpan<int> rows, ReadOnlySpan<double> scores, Span<double> hazards,
        Span<double> scratch, Span<double> gradient, Span<double> hessian)
    {
        var times = patients.Outcomes.Times;
        var events = patients.Outcomes.Labels;
        var largest = TensorPrimitives.Max(scores);
        var weighted = scratch[..Features];
        var mean = scratch[Features..];
        weighted.Clear();
        var (loss, atRisk) = (0.0, 0.0);
        for (int first = 0, end; first < rows.Length; first = end)
        {
            var deaths = 0;
            for (end = first; end < rows.Length && times[rows[end]] == times[rows[first]]; end++)
            {
                var risk = Math.Exp(scores[end] - largest);
                atRisk += risk;
                if (!hessian.IsEmpty)
                    TensorPrimitives.MultiplyAdd(patients.Row(rows[end]), risk, weighted, weighted);
                if (events[rows[end]] == 1)
                {
                    deaths++;
                    loss -= scores[end] - largest;
                }
            }
            loss += deaths * Math.Log(atRisk);
            // Stores the hazard of this time alone, at the last row of the tie.
            hazards[first..end].Clear();
            hazards[end - 1] = deaths == 0 ? 0 : deaths / atRisk;
            if (hessian.IsEmpty || deaths == 0)
                continue;
            TensorPrimitives.Multiply(weighted, 1 / atRisk, mean);
            AddOuter(mean, -deaths, hessian);
        }
        if (gradient.IsEmpty)
            return loss;
        var cumulative = 0.0;
        for (var i = rows.Length - 1; i >= 0; i--)
        {
            cumulative += hazards[i];
            var expected = Math.Exp(scores[i] - largest) * cumulative;
            var row = patients.Row(rows[i]);
            TensorPrimitives.MultiplyAdd(row, expected - events[rows[i]], gradient, gradient);
            if (!hessian.IsEmpty)
                AddOuter(row, expected, hessian);
        }
        return loss;
    }

    private static void AddOuter(ReadOnlySpan<double> x, double weight, Span<double> hessian)
    {
        var at = 0;
        for (var k = 0; k < x.Length; k++)
        {
            var into = hessian.Slice(at, x.Length - k);
            TensorPrimitives.MultiplyAdd(x[k..], weight * x[k], into, into);
            at += into.Length;
        }
    }

    private static void InOrderOfRisk(PatientBatch batch, Span<int> order)
    {
        var outcomes = batch.Patients.Outcomes;
        if (batch.IsAll)
        {
            outcomes.RiskOrder.CopyTo(order);
            return;
        }
        for (var i = 0; i < order.Length; i++)
            order[i] = outcomes.RiskRank[batch.RowAt(i)];
        order.Sort();
        for (var i = 0; i < order.Length; i++)
            order[i] = outcomes.RiskOrder[order[i]];
    }
}
