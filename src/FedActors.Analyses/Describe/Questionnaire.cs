using System.Collections.Immutable;
using FedActors.Analyses.Questions;
using FedActors.Analyses.Tables;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Describe;

/// <summary>Several questions that one sum answers, one after another.</summary>
public sealed record Questionnaire(ImmutableArray<Question> Questions) : ITableQuestion
{
    public int Length { get; } = Questions.Sum(question => question.Length);

    /// <summary>Columns in which a patient counts once, with the mean of the records.</summary>
    public ImmutableArray<string> Averaged { get; init; } = [];

    public Readiness Check(JobPatients patients)
    {
        if (TableRules.FindMissing(Questions.SelectMany(one => one.Columns), patients.Train.Table) is { } fault)
            return new Readiness(fault, 1);
        return new Readiness(null, 1) { Notes = patients.WantsAdvice ? [.. Advise(patients)] : [] };
    }

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        Question.Answer(Questions, patients.Train, answer.Span, patients.Test, Averaged);
        return ValueTask.CompletedTask;
    }

    private IEnumerable<string> Advise(JobPatients patients) => Questions is [_, PatientsQuestion described, ..]
        ? ColumnChecks.OutOfRange(described.Who, patients.Train.Table)
        : [];
}
