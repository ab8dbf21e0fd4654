using System.Collections.Immutable;
using FedActors.Analyses.Questions;
using FedActors.Analyses.Tables;
using FedActors.Core.Privacy;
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
        if (PreparedTable.Missing(Questions.SelectMany(one => one.Columns), patients.Train.Table) is { } fault)
            return new Readiness(fault, 1);
        return new Readiness(null, 1) { Notes = patients.WantsAdvice ? [.. Advise(patients)] : [] };
    }

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        Question.Answer(Questions, patients.Train, answer.Span, patients.Test, Averaged);
        return ValueTask.CompletedTask;
    }

    public ValueTask<IClipsPatients> SplitByPatientAsync(JobPatients patients, CancellationToken stop) =>
        new(new ClippedCounts([.. Questions.Cast<GroupsQuestion>()], Records.All([patients.Train, patients.Test])));

    private IEnumerable<string> Advise(JobPatients patients) => Questions is [_, PatientsQuestion described, ..]
        ? ColumnChecks.OutOfRange(described.Who, patients.Train.Table)
        : [];

    private sealed class ClippedCounts(ImmutableArray<GroupsQuestion> questions, Records records) : IClipsPatients
    {
        public int Patients => records.Count;

        public ValueTask ClippedSumAsync(
            ReadOnlyMemory<double> model, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
            CancellationToken stop)
        {
            NoisyStatistics.ClippedSum(questions, records, patients.Span, clip, sum.Span);
            return ValueTask.CompletedTask;
        }
    }
}
