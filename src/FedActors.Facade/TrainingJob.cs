using FedActors.Client.JobFiles;
using FedActors.Protocol.Faults;

namespace FedActors;

/// <summary>A job that trains a model and evaluates it on held-out patients. Anything that you leave unset has the
/// same default as in a job file.</summary>
/// <remarks>Name a column as it is spelled in the data, or use <c>nameof</c> on a property of your row type.</remarks>
/// <example><code>
/// var job = new TrainingJob(nameof(Patient.Died))
/// {
///     Inputs = [nameof(Patient.Age), nameof(Patient.LabValues)],
///     Model = ModelType.NeuralNetwork(16),
///     Epsilon = 2,
/// };
/// </code></example>
/// <param name="Target">The column to predict. For a Cox model, this is the event indicator.</param>
public sealed record TrainingJob(string Target) : FederatedJob
{
    /// <summary>The job's name within its study. By default, the name is derived from the job's content.</summary>
    public string? Name { get; init; }

    /// <summary>The columns that the model reads. A property that holds an array of numbers stands for all of its
    /// elements. By default, the model reads every column except the target.</summary>
    public IReadOnlyList<string>? Inputs { get; init; }

    /// <summary>The kind of model. The default is <see cref="ModelType.LogisticRegression"/>.</summary>
    public ModelType? Model { get; init; }

    /// <summary>The maximum number of training rounds, at least 1. The default depends on the algorithm.</summary>
    public int? Rounds { get; init; }

    /// <summary>The job's differential privacy budget, above 0. A smaller value protects patients better and costs more
    /// accuracy. <b>By default, the job has no differential privacy.</b></summary>
    public double? Epsilon { get; init; }

    /// <summary>The number of hospitals that every round needs, at least 3. The default is 80% of the hospitals with
    /// differential privacy, all of them for an exact regression, and 3 otherwise. By default, the job also waits for
    /// all hospitals before it starts.</summary>
    public int? MinimumHospitals { get; init; }

    /// <summary>Further keys of the job in HOCON, such as <c>where = "age >= 65", training.l2 = 10</c>. They cannot
    /// repeat a property that is set, and they spell columns as the data does.</summary>
    public string Settings { get; init; } = "";

    internal override JobSource ToSource(ColumnNames columns)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(Target);
        if (Inputs is [])
            throw new ArgumentException($"{nameof(Inputs)} is empty. List some columns, or leave it null for all.");
        var job = new HoconSection("job", Settings, nameof(TrainingJob));
        job.Add("name", Name);
        if (Model?.TimeColumn is { } time)
        {
            job.Add("target.time", columns.Resolve(time));
            job.Add("target.event", columns.Resolve(Target));
        }
        else
        {
            // A section lets the settings say more about the target, such as the order of its classes.
            job.Add(job.HasSection("target") ? "target.column" : "target", columns.Resolve(Target));
        }
        job.Add("inputs", Inputs?.SelectMany(columns.Expand).Select(RejectPattern));
        job.Add("model.kind", Model?.Kind);
        job.Add("model.hidden", Model?.HiddenLayers?.Select(width => $"{width}"));
        job.Add("training.rounds", Rounds);
        job.Add("privacy.epsilon", Epsilon);
        job.Add("participation.minimum", MinimumHospitals);
        return new JobSource(job.ToHocon(), InlineName);
    }

    private static string RejectPattern(string column) => column is not [.. var prefix, '_', '*']
        ? column
        : throw new FaultException(new Fault(JobFaults.JobNotForFederation,
            $"The dictionary declares '{column}' as a pattern, so the array's length is unknown.",
            $"{nameof(TrainingJob)}.{nameof(Inputs)}",
            $"List the elements, as in Inputs = [.. Enumerable.Range(0, length).Select(k => $\"{prefix}_{{k}}\")]."));
}
