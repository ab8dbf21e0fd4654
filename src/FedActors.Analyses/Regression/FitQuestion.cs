using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Regression;

/// <summary>The hospital's half of a fit: the loss and its derivatives, summed over all training rows.</summary>
/// <param name="Plan">The job with its inputs decided.</param>
/// <param name="Point">The model's parameters.</param>
public sealed record FitQuestion(JobPlan Plan, double[] Point) : ITableQuestion
{
    /// <inheritdoc cref="Disclosure.Sums"/>
    internal const string Sums = "weighted sums of the inputs, and of their products with each other and the outcome";

    /// <summary>Whether the answer also has the sums for cluster-robust errors.</summary>
    public bool AsksForClusters { get; init; }

    /// <summary>Whether the hospital writes its doubts about the prepared table to its own log.</summary>
    public bool GivesAdvice { get; init; }

    public int Length => WideNumbers.Measure(Numbers);

    private int ProductsAt => RowCounts.Length + Derivatives.Measure(Point.Length);

    private int SidesAt => ProductsAt + PackedUpper.Length(Point.Length);

    private int Numbers => AsksForClusters ? SidesAt + 2 * Plan.Model.Features.Length : ProductsAt;

    public Readiness Check(JobPatients patients)
    {
        try
        {
            var trainer = FindTrainer(patients);
            if (trainer.PrepareTable(Plan.Model) is null || !GivesAdvice)
                return new Readiness(null, 1);
            return new Readiness(null, 1) { Notes = [.. trainer.Advise(Plan)] };
        }
        catch (FaultException e)
        {
            return new Readiness(e.Faults[0], 1);
        }
    }

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        var table = FindTrainer(patients).PrepareTable(Plan.Model);
        WideNumbers.Write(table is null ? new double[Numbers] : Sum(table), answer.Span);
        return ValueTask.CompletedTask;
    }

    /// <summary>The totals of all hospitals; null if a number was too large or not finite.</summary>
    public FitSums? Read(OpenSum sum)
    {
        if (WideNumbers.Read(sum.Totals.AsSpan()) is not { } numbers)
            return null;
        var derivatives = Derivatives.Read(numbers.AsSpan(RowCounts.Length), Point.Length);
        var sums = new FitSums(RowCounts.Read(numbers), derivatives);
        if (!AsksForClusters)
            return sums;
        return sums with
        {
            ScoreProducts = numbers[ProductsAt..SidesAt],
            SmallerSides = [.. numbers[SidesAt..].Chunk(2).Select(sides => sides.Min())],
        };
    }

    // The trainer keeps the prepared table from one round to the next.
    private static TabularTrainer FindTrainer(JobPatients patients) =>
        (patients.Trainer as ITrainsTables)?.Tables ?? new TabularTrainer(patients.Train, patients.Test);

    private double[] Sum(PatientTable table)
    {
        var model = (SecondOrderModel)ModelCatalog.Create(Plan.Model);
        var derivatives = Derivatives.Compute(model, Point, table);
        double[] numbers = [.. RowCounts.Count(table).ToNumbers(), .. derivatives.ToNumbers()];
        return AsksForClusters ? [.. numbers, .. model.SumScoreProducts(Point, table), .. CountSides(table)] : numbers;
    }

    // For each input: the patients with another value than 0, then those with another value than 1.
    private static double[] CountSides(PatientTable table)
    {
        var counts = new double[2 * table.Features];
        var lastCounted = Enumerable.Repeat(-1, counts.Length).ToArray();
        for (var row = 0; row < table.Rows; row++)
        {
            for (var k = 0; k < counts.Length; k++)
            {
                if (table.Row(row)[k / 2] == k % 2 || lastCounted[k] == table.UnitOf(row))
                    continue;
                lastCounted[k] = table.UnitOf(row);
                counts[k]++;
            }
        }
        return counts;
    }
}

/// <summary>The totals of a <see cref="FitQuestion"/>.</summary>
public sealed record FitSums(RowCounts Counts, Derivatives Derivatives)
{
    /// <summary>See <see cref="SecondOrderModel.SumScoreProducts"/>. Empty if nobody asked for clusters.</summary>
    public double[] ScoreProducts { get; init; } = [];

    /// <summary>For each indicator: the patients who have it or those who lack it, whichever are fewer.</summary>
    public double[] SmallerSides { get; init; } = [];
}
