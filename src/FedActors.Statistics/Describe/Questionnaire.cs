using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Describe;

/// <summary>Several questions that one sum answers, one after another.</summary>
public sealed record Questionnaire(ImmutableArray<Question> Questions) : ITableQuestion
{
    public int Length { get; } = Questions.Sum(question => question.Length);

    public Readiness Check(JobPatients patients) =>
        new(TableRules.FindMissing(Questions.SelectMany(one => one.Columns), patients.Train.Table), 1);

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        Question.Answer(Questions, patients.Train, answer.Span);
        return ValueTask.CompletedTask;
    }
}
