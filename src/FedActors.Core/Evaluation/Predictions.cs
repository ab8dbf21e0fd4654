using FedActors.Core.Jobs;

namespace FedActors.Core.Evaluation;

/// <summary>A model's predictions for some cases, with the true outcomes.</summary>
public sealed record Predictions
{
    /// <param name="answers">Case after case: the probability of label 1, the probability of each class, the expected
    /// number, or the log of the relative hazard.</param>
    /// <exception cref="ArgumentException">The number of answers does not fit the number of cases.</exception>
    public Predictions(ReadOnlyMemory<double> answers, Outcomes truth)
    {
        (Answers, Truth) = (answers, truth);
        if (answers.Length != truth.Rows * Outputs)
            throw new ArgumentException(
                $"{truth.Rows} cases need {truth.Rows * Outputs} answers, not {answers.Length}.", nameof(answers));
    }

    public ReadOnlyMemory<double> Answers { get; }

    public Outcomes Truth { get; }

    /// <summary>The patient of each case, numbered 0, 1, 2, ... in the order of the cases. Empty if each case is a
    /// patient.</summary>
    public ReadOnlyMemory<int> Patients { get; init; }

    /// <summary>The number of patients that the first <paramref name="cases"/> belong to.</summary>
    public int PatientsOf(int cases) => cases == 0 || Patients.IsEmpty ? cases : Patients.Span[cases - 1] + 1;

    /// <summary>Answers for each case.</summary>
    public int Outputs => Truth.Kind == OutcomeKind.Class ? Truth.Classes : 1;

    /// <summary>The answers for the first <paramref name="cases"/>.</summary>
    public ReadOnlySpan<double> First(int cases) => Answers.Span[..(cases * Outputs)];
}
