using FedActors.Client.Tracking;

namespace FedActors;

/// <summary>The state of a running job. It is reported after each aggregation, which is one secure sum over the
/// hospitals, and whenever a real federation has to wait.</summary>
/// <remarks>In a real federation, no signature covers these values. The hospitals report the planned rounds, the
/// epsilon and the metrics with a later aggregation, so these can lag behind.</remarks>
public sealed record JobProgress
{
    internal JobProgress() { }

    /// <summary>The number of the latest aggregation, from 1; 0 before the first. Besides the training rounds, a job
    /// has aggregations that count patients, check the data and evaluate the model.</summary>
    public int Aggregation { get; internal init; }

    /// <summary>One of <c>preparing</c>, <c>training</c>, <c>evaluating</c> and <c>finishing</c>. A job that trains no
    /// model is mostly <c>analysing</c>.</summary>
    public string Phase { get; internal init; } = "preparing";

    /// <summary>The number of the training round, from 1; null if the aggregation did not train.</summary>
    public int? TrainingRound { get; internal init; }

    /// <summary>The planned number of training rounds; null until it is known, and for a fit that runs until
    /// convergence.</summary>
    public int? TrainingRounds { get; internal init; }

    /// <summary>The completed share of the <see cref="TrainingRounds"/>, from 0 to 1; null if they are unknown.
    /// </summary>
    public double? Fraction { get; internal init; }

    /// <summary>The estimated time until the last training round ends; null if there is no estimate.</summary>
    public TimeSpan? TimeLeft { get; internal init; }

    /// <summary>The hospitals that took part in the aggregation.</summary>
    public IReadOnlyList<string> Hospitals { get; internal init; } = [];

    /// <summary>The number of hospitals in the study; null until it is known.</summary>
    public int? TotalHospitals { get; internal init; }

    /// <summary>The epsilon that the aggregations so far have spent, including failed attempts; null without
    /// differential privacy.</summary>
    public double? SpentEpsilon { get; internal init; }

    /// <summary>The job's epsilon, as its result and the disclosure logs state it; null without differential privacy.
    /// It includes a reserve for failed attempts, so a job usually spends a little less.</summary>
    public double? TotalEpsilon { get; internal init; }

    /// <summary>The name of <see cref="Metric"/>, such as <c>AUROC</c>; null if there is none.</summary>
    public string? MetricName { get; internal init; }

    /// <summary>The main metric from the latest evaluation during training; null if there has been none.</summary>
    public double? Metric { get; internal init; }

    /// <summary>The latest mean training loss; null if the job releases none.</summary>
    public double? Loss { get; internal init; }

    /// <summary>Why the job cannot continue yet, according to the hub; null if it is running.</summary>
    public string? WaitingReason { get; internal init; }

    /// <summary>Describes the progress in one line, which fits 80 columns unless it quotes a
    /// <see cref="WaitingReason"/>.</summary>
    public override string ToString() => JobProgressText.FormatLine(this);
}
