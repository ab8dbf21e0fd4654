using System.Collections.Immutable;
using FedActors.Analyses.Inputs;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Describe;

/// <summary>Plans the second sum of <see cref="PatientStatistics"/> from the result of the first.</summary>
public static class CountingJob
{
    /// <summary>The questions that count records in groups.</summary>
    /// <param name="form">The columns that the job describes.</param>
    /// <param name="sums">The result of <see cref="InputStatistics.Before"/>.</param>
    /// <param name="divides">Whether the target may divide the patients, into groups or along a survival curve.</param>
    /// <exception cref="FaultException">FA-2005: no time is above
    /// 0. FA-2007: the event is not yes or no.</exception>
    public static Questionnaire Of(ShortForm form, ReadOnlySpan<double> sums, bool divides = true)
    {
        var (_, patients, records) = PatientsQuestion.Read(sums);
        var hasSeveralRecords = patients < records;
        var summaries = InputStatistics.SummariesOf(form, sums);
        var target = divides ? TargetAxis(form.Target, summaries) : null;
        // A target that does not divide the patients into groups is described like an input.
        var described = form.Target is { Column.Length: > 0 } own && target is null
            ? form.Inputs.Insert(0, own.AsInput())
            : form.Inputs;
        var questions = ImmutableArray.CreateBuilder<Question>();
        questions.Add(PatientsQuestion.Everybody);
        // Counts how many of those patients have a target.
        questions.Add(new PatientsQuestion(form));
        foreach (var question in InputStatistics.ColumnsOf(form))
            questions.Add(question);
        foreach (var input in described)
        {
            var axis = AxisOf(input, summaries[input.Column]);
            questions.Add(new GroupsQuestion(target is null ? [axis] : [target, axis]));
            if (hasSeveralRecords)
                questions.Add(new CrossTableQuestion(target,
                    axis.Edges.Length <= 1 ? axis : axis with { Edges = Histogram.UsualOf(summaries[input.Column]) }));
        }
        if (divides && form.Target is { Time.Length: > 0 } survival)
            questions.Add(summaries[survival.Event] is { IsBinary: true, Known: > 0 } || patients == 0
                ? new GroupsQuestion(
                    [CountAxis.YesOrNo(survival.Event), Histogram.TimeAxis(survival.Time, summaries[survival.Time])])
                {
                    IsSurvival = hasSeveralRecords,
                }
                : throw new FaultException(InputStatistics.EventFault(survival.Event)));
        var numbers = described.Where(input => input.Kind != ColumnKind.Category && !summaries[input.Column].IsBinary);
        return new Questionnaire(questions.ToImmutable()) { Averaged = [.. numbers.Select(input => input.Column)] };
    }

    private static CountAxis? TargetAxis(TargetPlan target, Dictionary<string, ColumnSummary> summaries) =>
        summaries.GetValueOrDefault(target.Column) switch
        {
            { Words.Length: >= 2 and var classes } when classes <= PatientStatistics.FindMostClasses(target.Column) =>
                CountAxis.OfWords(target.Column, target.Classes),
            { IsBinary: true, Known: > 0 } => CountAxis.YesOrNo(target.Column),
            _ => null,
        };

    private static CountAxis AxisOf(InputPlan input, ColumnSummary summary)
    {
        if (input.Kind == ColumnKind.Category)
            return new CountAxis(input, []);
        return new CountAxis(
            input with { Kind = ColumnKind.Number }, summary.IsBinary ? [0.5] : Histogram.EdgesOf(summary));
    }
}
