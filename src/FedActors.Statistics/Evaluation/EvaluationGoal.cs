using System.Collections.Immutable;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Evaluation;

/// <summary>What predictions are about, and how they are judged.</summary>
/// <param name="Target">Its kind, its classes, and the scale of a number.</param>
public sealed record EvaluationGoal(TargetPlan Target)
{
    public const double DefaultSpecificity = 0.9;

    /// <summary>Whether the model reads files, which a warning about its predictions should then mention.</summary>
    public bool ReadsFiles { get; init; }

    /// <summary>For yes or no: the probability from which a case counts as positive.</summary>
    public double Threshold { get; init; } = 0.5;

    /// <summary>For yes or no: the result also gives the threshold that reaches this specificity.</summary>
    public double Specificity { get; init; } = DefaultSpecificity;

    /// <summary>For yes or no: the risks at which the result gives the net benefit.</summary>
    public ImmutableArray<double> Decisions { get; init; } = [];

    /// <summary>Of the labels as the model sees them, or of the times of survival. It places the bins.</summary>
    public MeanAndSd Outcome { get; init; } = new(Mean: 0, Deviation: 1);

    /// <summary>Where the logits of the risks lie, or the logs of the relative hazards. Null suits a calibrated or
    /// centred model.</summary>
    public MeanAndSd? Logits { get; init; }

    /// <summary>For survival: gives the risks to test. Null if the model only ranks patients.</summary>
    public BaselineHazard? Baseline { get; init; }

    /// <summary>For a network's mask: the names of its classes.</summary>
    public ImmutableArray<string> MaskClasses { get; init; } = [];

    /// <summary>The goal for outcomes that lie in one place. Their classes get numbers as names.</summary>
    public static EvaluationGoal Describe(Outcomes truth)
    {
        var classes = Enumerable.Range(0, truth.Classes).Select(number => $"{number}");
        var target = new TargetPlan { Kind = truth.Kind, Classes = [.. classes], Scale = truth.Unit };
        return new EvaluationGoal(target) { Outcome = MeanAndSd.FromOutcomes(truth) };
    }
}

/// <summary>The mean and the standard deviation of some numbers.</summary>
public sealed record MeanAndSd(double Mean, double Deviation)
{
    /// <summary>Of the labels, or of the times of survival.</summary>
    /// <param name="truth">At least one row.</param>
    public static MeanAndSd FromOutcomes(Outcomes truth)
    {
        var values = (truth.Kind == OutcomeKind.Survival ? truth.Times : truth.Labels).ToArray();
        var mean = values.Average();
        return new MeanAndSd(mean, Math.Sqrt(values.Average(value => (value - mean) * (value - mean))));
    }
}
