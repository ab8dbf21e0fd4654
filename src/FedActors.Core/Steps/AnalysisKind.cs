using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;

namespace FedActors.Core.Steps;

/// <summary>An analysis that jobs can name with <c>analysis = NAME</c>.</summary>
public abstract class AnalysisKind
{
    private protected AnalysisKind() { }

    /// <summary>The name in job files.</summary>
    public abstract string Name { get; }

    /// <summary>One sentence for <c>reference.conf</c>.</summary>
    public abstract string Summary { get; }

    /// <summary>The record of the analysis's own settings. Each property with a <see cref="SettingAttribute"/> is a key
    /// of the job file. A property that is such a record itself is a section.</summary>
    public abstract Type SettingsType { get; }

    /// <summary>The job's own settings, as a record of <see cref="SettingsType"/>.</summary>
    /// <exception cref="FaultException">The settings are unknown or out of range.</exception>
    public abstract object ReadOwnSettings(JobContext job);

    /// <summary>Reads the job's own settings, and builds the analysis.</summary>
    /// <exception cref="FaultException">The settings are unknown, out of range, or do not fit together.</exception>
    public abstract IAnalysis Create(JobContext job);
}

/// <inheritdoc/>
/// <typeparam name="TSettings">Holds only what a job file can say. Every node derives the rest itself.</typeparam>
public abstract class AnalysisKind<TSettings> : AnalysisKind where TSettings : notnull
{
    public sealed override Type SettingsType => typeof(TSettings);

    /// <summary>Whether a proof covers the sums of this analysis with noise.</summary>
    protected virtual bool AllowsNoise => false;

    /// <summary>The job's own settings, within their ranges.</summary>
    /// <inheritdoc cref="SettingsJson.Read" path="/exception"/>
    public TSettings ReadSettings(JobContext job) => SettingsJson.Read<TSettings>(job.Settings.Own.GetRawText());

    public sealed override object ReadOwnSettings(JobContext job) => ReadSettings(job);

    public sealed override IAnalysis Create(JobContext job)
    {
        if (job.HasNoise && !AllowsNoise)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"Differential privacy is not supported for the analysis {Name}: no proof covers its sums.",
                "job.privacy.mode", "Set mode = off. docs/analyses.md says which analyses can have noise."));
        return Create(ReadSettings(job), job);
    }

    /// <summary>Builds the analysis. It gives the same answer on every node.</summary>
    /// <exception cref="FaultException">The settings do not fit together, or do not fit the dictionary.</exception>
    protected abstract IAnalysis Create(TSettings settings, JobContext job);
}
