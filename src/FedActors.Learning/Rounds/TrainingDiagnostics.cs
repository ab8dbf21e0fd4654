using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>Adds to a result what the records of a training's rounds show.</summary>
internal static class TrainingDiagnostics
{
    /// <summary>Adds the training curve, the participation of each hospital, and warnings.</summary>
    /// <param name="job">With its inputs decided.</param>
    /// <param name="rounds">All committed rounds of the job.</param>
    public static JobResult AddTo(JobResult result, TrainingPlan job, IReadOnlyList<RoundRecord> rounds)
    {
        var iterations = RoundRecord.ListIterations(rounds);
        if (iterations.IsEmpty)
            return result;

        var summary =
            new TrainingSummary(job.Algorithm.Name, iterations.Length, job.Algorithm.Penalty, job.Context.Terms.Seed);
        var included = RoundSummary.CountRounds(iterations);
        var rows = result.Hospitals.Select(name => new ParticipationRow(name, included.GetValueOrDefault(name)));
        var tests = rounds.ListEvaluations();
        result = WarnOfUnvalidatedClasses(result, job, tests.Values).WithTraining(summary)
            .Add(TraceTraining(job, iterations, tests))
            .Add(ParticipationRow.Table.Write(rows));
        result = WarnOfCountMismatch(result, counted: rounds[0], [.. included.Keys.Order(StringComparer.Ordinal)]);
        // A job that draws a share of the hospitals expects each to miss most rounds.
        if (job.Context.Participation.Fraction >= 1)
            result = CountOnlyParticipants(result, included, iterations.Length);

        if (DescribePath(job) is { } path)
            result = result with { Methods = [path, .. result.Methods] };
        if (job.Algorithm.Describe(job) is { } training)
            result = result.Explain(training);
        if (job.HasNoisyLoss)
            result = result.Explain("The loss curve contains noise. Each patient's loss was clipped to the range from "
                + $"0 to {NumberText.Of(GradientAndLoss.ChooseMaxLoss(job.Model), 3)}.");

        foreach (var fault in ConvergenceCheck.ListWarnings(job, rounds))
            result = result.Warn(fault.Number, $"{fault.What} {fault.Fix}");
        var sampleSize = SampleSizeCheck.TryCreate(job, RoundSummary.CountInvited(rounds));
        if (sampleSize?.Verdict != SampleSizeVerdict.TooFew || result.Metrics is not null)
            return result;
        return result.Warn(AnalysisFaults.NoiseCaveat, "The hospitals did not evaluate the model, and there were "
            + Invariant(
                $"very few patients for {sampleSize.Weights:#,0} weights with this noise. Evaluate the model before ")
                    + "any use.");
    }

    // Says whether a network was trained with its own loss, or as a linear probe.
    private static string? DescribePath(TrainingPlan plan)
    {
        if (plan.Model.Network is not { } network)
            return null;
        if (plan.Model.IsProbe)
            return DescribeProbe(plan);
        if (network.Loss is { } loss)
            return $"The network was trained with the job's own loss, {loss}.";
        if (network.Probe is not null)
            return "Only the last layer was trained, but not as a linear probe, because the job chose "
                + $"{plan.Algorithm.Name}.";
        return network.FrozenWeights == 0
            ? null
            : "The network has frozen weights, but it is not a linear probe, so it was trained as a general network.";
    }

    private static string DescribeProbe(TrainingPlan plan)
    {
        var kind = EnumText.Of(plan.Model.AsTableModel().Kind);
        var features = plan.Model.Network!.Probe!.Features;
        var source = features == 0 ? "" : Invariant($" on {features:#,0} features from the frozen layers");
        var start = plan.Context.Terms.StartFrom is null ? ", and its initial weights were not used" : "";
        return $"The network is a linear probe. Its last layer was trained as a built-in model ({kind})"
            + $"{source}{start}.";
    }

    // The validation patients are fewer than the test patients, so they can lack a class that the final test has.
    private static JobResult WarnOfUnvalidatedClasses(JobResult result, TrainingPlan plan, IEnumerable<Metrics> tests)
    {
        var missing = tests.SelectMany(test => test.ListClassesWithoutDice()).Distinct().ToList();
        if (!plan.Evaluation.Selects || missing.Count == 0)
            return result;
        return result.Warn(EvaluationFaults.ClassWithoutDice,
            $"Too few validation patients have {MaskMetrics.NameClasses(missing)}, so the Dice that compares the "
            + "rounds is incomplete. Raise evaluation.validation.");
    }

    private static JobResult CountOnlyParticipants(JobResult result, Dictionary<string, int> included, int rounds)
    {
        var absent = result.Hospitals.RemoveAll(name => 2 * included.GetValueOrDefault(name) >= rounds);
        if (absent.IsEmpty)
            return result;
        result = result.WithParticipants(result.Hospitals.RemoveRange(absent));
        return result.Explain($"{TruncatedList.Of(absent)} missed most training rounds. Such a hospital is not counted "
            + "as a participant, although its patients may be among those counted or evaluated.");
    }

    private static JobResult WarnOfCountMismatch(JobResult result, RoundRecord counted, List<string> trainingHospitals)
    {
        var names = counted.Included.Select(hospital => $"{hospital}").ToHashSet();
        if (counted.Iteration > 0 || names.SetEquals(trainingHospitals))
            return result;
        var sentence = "The patient counts do not refer to training. They were counted at "
            + $"{TruncatedList.Of(names.Order(StringComparer.Ordinal))}, "
            + $"but {TruncatedList.Of(trainingHospitals)} trained the "
            + "model.";
        return result.Explain(sentence).Warn(JobFaults.HospitalsAbsent, sentence);
    }

    // A round has the loss of the model that it starts from. All points have the same metric: the first declared one
    // that has a value, under its own name, or else the first metric of the target.
    private static ResultCurve TraceTraining(
        TrainingPlan plan, ImmutableArray<RoundRecord> rounds, Dictionary<int, Metrics> tests)
    {
        var declared = plan.Evaluation.Metrics
            .FirstOrDefault(metric => tests.Values.Any(test => test.FindCustom(metric) is not null));
        var shown = declared ?? Metric.ListFor(plan.Model.Outcome).FirstOrDefault(Metric.Auto);

        var column = declared?.Name ?? TrainingPoint.FirstMetric;
        var points = new List<TrainingPoint>();
        foreach (var (round, loss) in rounds.Select(record => record.Loss).Append(double.NaN).Index())
        {
            var test = tests.GetValueOrDefault(round);
            var metric = new NamedValue(column, test?.GetValue(shown) ?? double.NaN);
            if (double.IsFinite(loss) || test is not null)
                points.Add(new TrainingPoint(round, loss, metric));
        }

        return TrainingPoint.Curve.Write(points);
    }
}
