using FedActors.Client.JobFiles;

namespace FedActors;

/// <summary>A question for the hospitals. Use <see cref="TrainingJob"/> to train a model, and <see cref="Parse"/> or
/// <see cref="Load"/> for any other analysis. The same job runs in a simulation and in a real study.</summary>
public abstract record FederatedJob
{
    /// <summary>The name under which errors refer to a job that has no file.</summary>
    private protected const string InlineName = "job";

    /// <summary>Creates a job from the text of a job file. The text is validated when the job runs.</summary>
    /// <param name="hocon">A section <c>job { ... }</c>. Paths in it are relative to the current directory.</param>
    public static FederatedJob Parse(string hocon)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(hocon);
        return new HoconJob(new JobSource(hocon, InlineName));
    }

    /// <summary>Reads a job file. Its content is validated when the job runs.</summary>
    /// <param name="path">The job file. Paths in it are relative to its folder.</param>
    /// <exception cref="FedActorsException">The file cannot be read.</exception>
    public static FederatedJob Load(string path) => new HoconJob(JobSource.Read(path));

    /// <summary>Converts the job to the form in which a job file enters FedActors.</summary>
    /// <param name="columns">The columns that the hospitals have.</param>
    internal abstract JobSource ToSource(ColumnNames columns);

    private sealed record HoconJob(JobSource Source) : FederatedJob
    {
        internal override JobSource ToSource(ColumnNames columns) => Source;
    }
}
