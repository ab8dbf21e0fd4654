using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Questions;

/// <summary>A question whose answer is a function of a hospital's patients.</summary>
/// <param name="Answer">Gives <paramref name="Length"/> whole numbers from 0 on.</param>
public sealed record TableQuestion(int Length, Func<JobPatients, CancellationToken, ValueTask<double[]>> Answer)
    : ITableQuestion
{
    /// <summary>The hospital refuses the question if its table lacks one of these columns.</summary>
    public ImmutableArray<string> Columns { get; init; } = [];

    // Null if the question asks for counts.
    private int? Reals { get; init; }

    /// <summary>Asks for whole numbers from 0 on.</summary>
    public static TableQuestion AskForCounts(int length, Func<JobPatients, double[]> count) =>
        new(length, (patients, _) => new(count(patients)));

    /// <summary>Asks for any numbers. <see cref="MultiWordEncoding.Read"/> gives their totals.</summary>
    public static TableQuestion AskForReals(int length, Func<JobPatients, double[]> sum) =>
        AskForReals(length, (patients, _) => new(sum(patients)));

    /// <inheritdoc cref="AskForReals(int, Func{JobPatients, double[]})"/>
    public static TableQuestion AskForReals(
        int length, Func<JobPatients, CancellationToken, ValueTask<double[]>> sum) =>
        new(MultiWordEncoding.GetLength(length), async (patients, cancellationToken) =>
        {
            var answer = new double[MultiWordEncoding.GetLength(length)];
            MultiWordEncoding.Write(await sum(patients, cancellationToken), answer);
            return answer;
        })
        { Reals = length };

    public double[]? AnswerTooLarge() => Reals is { } reals ? MultiWordEncoding.FlagTooLarge(reals) : null;

    public Readiness Check(JobPatients patients) => new(TableRules.FindMissing(Columns, patients.Train.Table), 1);

    public async ValueTask AnswerAsync(
        JobPatients patients, Memory<double> answer, CancellationToken cancellationToken) =>
        (await Answer(patients, cancellationToken)).CopyTo(answer);
}
